"""The data folders and the PostgreSQL database of release 0.2: code, layers, mappings, queue messages, events and durable executions.

    stored.py write MODULE      with BUILD of the release: write folders.tar.gz, database.sql and answers.json, once
    stored.py folder MODULE     with BUILD of today: open the folder of a server that was stopped, and of one that was killed
    stored.py database MODULE   with BUILD of today: restore the dump and open it

MODULE is module.c as a shared object. Release 0.2 stores neither zip files nor the list of layers in a database. There, only the
function's configuration is checked, which names its code and layers; from the folders the function also runs.
"""
import base64
import io
import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
import zipfile
from pathlib import Path
from urllib.parse import quote

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "integration"))
from database import database  # noqa: E402
from serve import BUILD, serve  # noqa: E402

FUNCTIONS, MAPPINGS, LAYER = "/2015-03-31/functions", "/2015-03-31/event-source-mappings", "/2018-10-31/layers/words/versions"
BOOTSTRAP = """#!/bin/sh
api=http://$AWS_LAMBDA_RUNTIME_API/2018-06-01/runtime/invocation
while id=$(curl -sf -o /dev/null -D - "$api/next" | tr -d '\\r' | sed -n 's/^lambda-runtime-aws-request-id: //Ip') && [ -n "$id" ]; do
    curl -s -o /dev/null -d "\\"CODE $(word) $STAGE\\"" "$api/$id/response"
done
"""


def start(*options):
    return serve("--allow-code", "--handlers", sys.argv[2], *options, handlers=False)


def ask(server, method, path, body=None, headers=None):
    status, _, text = server.call(method, path, body, headers)
    assert status < 300, (method, path, status, text)
    return json.loads(text.replace(b"127.0.0.1:%d" % server.port, b"SERVER")) if text else None


def until(server, what, holds):
    deadline = time.monotonic() + 60
    while not holds():
        assert time.monotonic() < deadline, f"{what}; the ledger has {ledger()}"
        server.advance(1000)
        time.sleep(0.05)


def ledger():
    """What the functions of module.c have done: the step of each execution, events, and messages with their attributes."""
    done = []
    for line in Path(os.environ["LEDGER"]).read_text().splitlines():
        noted = json.loads(line)
        done += [f"{r['body']} {r['messageAttributes']['a']['stringValue']}" for r in noted["Records"]] if "Records" in noted else [noted]
    return sorted(done)


def zipped(name, text):
    file, entry = io.BytesIO(), zipfile.ZipInfo(name)
    entry.external_attr = 0o100755 << 16
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr(entry, text)
    return {"ZipFile": base64.b64encode(file.getvalue()).decode()}


def execution(arn):
    return "/2025-12-01/durable-executions/" + quote(arn, safe="")


def history(arn):
    return execution(arn) + "/history?IncludeExecutionData=true"


def fill(server):
    """Returns the names that the server has made up, and what it answers about everything that it has stored."""
    layers = [ask(server, "POST", LAYER, {"Content": zipped("bin/word", f"#!/bin/sh\necho layer {n}\n")})["LayerVersionArn"] for n in (1, 2)]
    ask(server, "POST", FUNCTIONS, {"FunctionName": "zip", "Runtime": "provided.al2023", "Handler": "none", "Timeout": 60, "Publish": True,
                                    "Role": "arn:aws:iam::000000000000:role/any", "Layers": layers[:1], "Tags": {"team": "a"},
                                    "Environment": {"Variables": {"STAGE": "Köln"}}, "Code": zipped("bootstrap", BOOTSTRAP.replace("CODE", "one"))})
    ask(server, "PUT", FUNCTIONS + "/zip/code", zipped("bootstrap", BOOTSTRAP.replace("CODE", "two")))
    ask(server, "PUT", FUNCTIONS + "/zip/configuration", {"Layers": layers[1:]})
    ask(server, "POST", FUNCTIONS + "/zip/aliases", {"Name": "live", "FunctionVersion": "1"})
    ask(server, "POST", "/2021-10-31/functions/zip/url", {"AuthType": "NONE", "Cors": {"AllowOrigins": ["*"]}})
    mappings = [ask(server, "POST", MAPPINGS, {"FunctionName": "note", "Enabled": False, **more})["UUID"] for more in (
        {"EventSourceArn": "arn:aws:sqs:us-east-1:000000000000:jobs", "BatchSize": 2,
         "FilterCriteria": {"Filters": [{"Pattern": '{"body":[{"prefix":"job"}]}'}]}},
        {"EventSourceArn": "arn:aws:sqs:us-east-1:000000000000:ordered.fifo"},
        {"EventSourceArn": "arn:aws:kinesis:us-east-1:000000000000:stream/clicks", "StartingPosition": "TRIM_HORIZON", "ParallelizationFactor": 2})]
    runs = {name: server.invoke(name + ":$LATEST", X_Amz_Invocation_Type="Event")[1]["x-amz-durable-execution-arn"] for name in ("sleeps", "asks")}
    until(server, "the executions do not pause", lambda: all("InvocationCompleted" in str(ask(server, "GET", history(arn))) for arn in runs.values()))
    for n in range(3):
        ask(server, "POST", "/_lambdainvoke/queues/jobs/messages",
            {"MessageBody": f"job {n}", "MessageAttributes": {"a": {"DataType": "String", "StringValue": "ß"}}})
    ask(server, "POST", "/_lambdainvoke/functions/note/pause")
    ask(server, "POST", FUNCTIONS + "/note/invocations", '"event"', {"X-Amz-Invocation-Type": "Event"})
    paths = [FUNCTIONS + "/zip/versions", FUNCTIONS + "/zip/aliases", "/2021-10-31/functions/zip/url", LAYER,
             "/2017-03-31/tags/arn:aws:lambda:us-east-1:000000000000:function:zip", "/_lambdainvoke/queues/jobs/messages",
             *(f"{MAPPINGS}/{uuid}" for uuid in mappings), *map(execution, runs.values()), *map(history, runs.values())]
    return {"jobs": mappings[0], "runs": runs, "answers": {path: ask(server, "GET", path) for path in paths}}


def write(tmp):
    with start("--data", str(tmp / "stopped")) as server:
        written = {"folder": fill(server)}
        shutil.copytree(tmp / "stopped", tmp / "killed")   # The server is idle, so this is what kill -9 would leave.
    subprocess.run(["tar", "-C", tmp, "--owner=0", "--group=0", "-czf", HERE / "folders.tar.gz", "stopped", "killed"], check=True)
    with database() as db:
        with start("--queue", db.uri("?name=released")) as server:
            written["database"] = fill(server)
        del written["database"]["answers"][LAYER]
        dump = subprocess.run([f"{db.programs}/pg_dump", "--no-owner", db.uri()], check=True, capture_output=True, text=True).stdout
    # Older versions of psql do not know the commands \restrict and \unrestrict.
    (HERE / "database.sql").write_text("".join(line for line in dump.splitlines(True) if not line.startswith(("\\restrict", "\\unrestrict"))))
    (HERE / "answers.json").write_text(json.dumps(written, indent=1, ensure_ascii=False) + "\n")


def assert_contains(old, new, where):
    """An answer may have gained members, and has lost or changed none."""
    if isinstance(old, dict):
        for key, value in old.items():
            assert key in new, f"{where} has lost {key}"
            assert_contains(value, new[key], f"{where}.{key}")
    elif isinstance(old, list):
        assert len(old) == len(new), f"{where} has {len(new)} items instead of {len(old)}"
        for i, value in enumerate(old):
            assert_contains(value, new[i], f"{where}[{i}]")
    else:
        assert old == new, f"{where} is {new!r} instead of {old!r}"


def assert_succeeds(server, arn):
    until(server, arn + " does not end", lambda: ask(server, "GET", execution(arn))["Status"] != "RUNNING")
    assert_contains({"Status": "SUCCEEDED", "Result": '{"id":9007199254740993}'}, ask(server, "GET", execution(arn)), arn)


def finish(server, written):
    """Everything is still there, whatever was waiting runs once, and no step of an execution is repeated."""
    Path(os.environ["LEDGER"]).write_text("")
    for path, old in written["answers"].items():
        assert_contains(old, ask(server, "GET", path), path)
    sleeps, asks = written["runs"]["sleeps"], written["runs"]["asks"]
    callback = next(e["CallbackStartedDetails"]["CallbackId"] for e in written["answers"][history(asks)]["Events"] if e["EventType"] == "CallbackStarted")
    ask(server, "POST", f"/2025-12-01/durable-execution-callbacks/{quote(callback, safe='')}/succeed", '"yes"')
    ask(server, "POST", "/_lambdainvoke/functions/note/resume")
    ask(server, "PUT", f"{MAPPINGS}/{written['jobs']}", {"Enabled": True})
    wanted = ["event", "job 0 ß", "job 1 ß", "job 2 ß"]
    until(server, "the event and the messages do not run", lambda: set(wanted) <= set(ledger()))
    assert_succeeds(server, asks)
    assert ask(server, "GET", execution(sleeps))["Status"] == "RUNNING"
    server.advance(15 * 86_400_000)
    assert_succeeds(server, sleeps)
    assert ledger() == wanted, ledger()


def read_folders(tmp):
    written = json.loads((HERE / "answers.json").read_text())["folder"]
    with tarfile.open(HERE / "folders.tar.gz") as archive:
        archive.extractall(tmp)
    for folder in ("stopped", "killed"):
        with start("--data", str(tmp / folder)) as server:
            finish(server, written)
            assert ask(server, "POST", FUNCTIONS + "/zip:live/invocations", {}) == "one layer 1 Köln"
            assert ask(server, "POST", FUNCTIONS + "/zip/invocations", {}) == "two layer 2 Köln"
    print("the folders of a stopped and of a killed server of 0.2 open, and their work is finished")


def read_database(tmp):
    with database() as db:
        subprocess.run([f"{db.programs}/psql", "-qX", "-v", "ON_ERROR_STOP=1", "-o", tmp / "restored", "-d", db.uri(), "-f", HERE / "database.sql"], check=True)
        exported = subprocess.run([f"{BUILD}/lambdainvoke", "queue", "export", db.uri()], check=True, stdout=subprocess.PIPE).stdout
        assert len(exported.splitlines()) == 27, "the export of tables that are not migrated has lost rows"
        with start("--queue", db.uri()) as server:
            finish(server, json.loads((HERE / "answers.json").read_text())["database"])
    print("the database of 0.2 opens, and its work is finished")


with tempfile.TemporaryDirectory() as temporary:
    os.environ["LEDGER"] = os.path.join(temporary, "ledger")
    Path(os.environ["LEDGER"]).touch()
    {"write": write, "folder": read_folders, "database": read_database}[sys.argv[1]](Path(temporary))
