"""The data folders and the PostgreSQL database of release 0.3, whose formats have version 3.

Each holds code, layers, mappings, messages of a standard and a FIFO queue, an event, durable executions and the record of a template.
The folders also hold the records of a stream, which a database does not store.

    stored.py write MODULE      with BUILD of the release: write folders.tar.gz, database.sql and answers.json, once
    stored.py folder MODULE     with BUILD of today: open the folder of a server that was stopped, and of one that was killed
    stored.py database MODULE   with BUILD of today: restore the dump and open it

MODULE is module.c as a shared object.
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
import zipfile
from pathlib import Path
from urllib.parse import quote

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "integration"))
from database import database  # noqa: E402
from harness import wait_until  # noqa: E402
from serve import serve  # noqa: E402

FUNCTIONS, MAPPINGS, LAYER = "/2015-03-31/functions", "/2015-03-31/event-source-mappings", "/2018-10-31/layers/words/versions"
BOOTSTRAP = """#!/bin/sh
api=http://$AWS_LAMBDA_RUNTIME_API/2018-06-01/runtime/invocation
while id=$(curl -sf -o /dev/null -D - "$api/next" | tr -d '\\r' | sed -n 's/^lambda-runtime-aws-request-id: //Ip') && [ -n "$id" ]; do
    curl -s -o /dev/null -d "\\"CODE $(word) $STAGE\\"" "$api/$id/response"
done
"""
TEMPLATE_FUNCTION = {"Type": "AWS::Serverless::Function", "Properties": {"Runtime": "provided.al2023", "Handler": "none", "CodeUri": "."}}


def start(tmp, functions, *options):
    """Starts a server with a template that has these functions."""
    project = tmp / "project"
    project.mkdir(exist_ok=True)
    (project / "bootstrap").write_text(BOOTSTRAP)
    (project / "bootstrap").chmod(0o755)
    (project / "samconfig.toml").write_text('version = 0.1\n[default.deploy.parameters]\nstack_name = "released"\n')
    resources = {name: {**TEMPLATE_FUNCTION, "Properties": {**TEMPLATE_FUNCTION["Properties"], "FunctionName": name}} for name in functions}
    (project / "template.json").write_text(json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources}))
    return serve("--allow-code", "--handlers", sys.argv[2], "--template", str(project / "template.json"), *options, handlers=False)


def ask(server, method, path, body=None, headers=None):
    status, _, text = server.call(method, path, body, headers)
    assert status < 300, (method, path, status, text)
    return json.loads(text.replace(b"127.0.0.1:%d" % server.port, b"SERVER")) if text else None


def until(server, what, holds):
    def advance_unless_it_holds():
        if holds():
            return True
        server.advance(1000)
        return False

    wait_until(what, advance_unless_it_holds)


def describe(record):
    if "kinesis" in record:
        return base64.b64decode(record["kinesis"]["data"]).decode()
    return " ".join([record["body"], *(a["stringValue"] for a in record["messageAttributes"].values())])


def ledger():
    """What the functions of module.c have done, in order: the step of each execution, events, messages and stream records."""
    done = []
    for line in Path(os.environ["LEDGER"]).read_text().splitlines():
        noted = json.loads(line)
        done += map(describe, noted["Records"]) if "Records" in noted else [noted]
    return done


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


def fifo_message(n):
    return {"MessageBody": f"line {n}", "MessageGroupId": "g", "MessageDeduplicationId": str(n)}


def fill(server, has_stream):
    """Returns the names that the server has made up, and what it answers about everything that it has stored."""
    layers = [ask(server, "POST", LAYER, {"Content": zipped("bin/word", f"#!/bin/sh\necho layer {n}\n")})["LayerVersionArn"] for n in (1, 2)]
    ask(server, "POST", FUNCTIONS, {"FunctionName": "zip", "Runtime": "provided.al2023", "Handler": "none", "Timeout": 60, "Publish": True,
                                    "Role": "arn:aws:iam::000000000000:role/any", "Layers": layers[:1], "Tags": {"team": "a"},
                                    "Environment": {"Variables": {"STAGE": "Köln"}}, "Code": zipped("bootstrap", BOOTSTRAP.replace("CODE", "one"))})
    ask(server, "PUT", FUNCTIONS + "/zip/code", zipped("bootstrap", BOOTSTRAP.replace("CODE", "two")))
    ask(server, "PUT", FUNCTIONS + "/zip/configuration", {"Layers": layers[1:]})
    ask(server, "POST", FUNCTIONS + "/zip/aliases", {"Name": "live", "FunctionVersion": "1"})
    ask(server, "POST", "/2021-10-31/functions/zip/url", {"AuthType": "NONE", "Cors": {"AllowOrigins": ["*"]}})
    sources = [
        {"EventSourceArn": "arn:aws:sqs:us-east-1:000000000000:jobs", "BatchSize": 2,
         "FilterCriteria": {"Filters": [{"Pattern": '{"body":[{"prefix":"job"}]}'}]}},
        {"EventSourceArn": "arn:aws:sqs:us-east-1:000000000000:ordered.fifo"}]
    if has_stream:
        sources.append({"EventSourceArn": "arn:aws:kinesis:us-east-1:000000000000:stream/clicks", "StartingPosition": "TRIM_HORIZON"})
    mappings = [ask(server, "POST", MAPPINGS, {"FunctionName": "note", "Enabled": False, **more})["UUID"] for more in sources]
    runs = {name: server.invoke(name + ":$LATEST", X_Amz_Invocation_Type="Event")[1]["x-amz-durable-execution-arn"] for name in ("sleeps", "asks")}
    until(server, "the executions to pause", lambda: all("InvocationCompleted" in str(ask(server, "GET", history(arn))) for arn in runs.values()))
    for n in range(3):
        ask(server, "POST", "/_lambdainvoke/queues/jobs/messages",
            {"MessageBody": f"job {n}", "MessageAttributes": {"a": {"DataType": "String", "StringValue": "ß"}}})
        ask(server, "POST", "/_lambdainvoke/queues/ordered.fifo/messages", fifo_message(n))
        if has_stream:
            record = {"PartitionKey": "k", "Data": base64.b64encode(b"click %d" % n).decode()}
            ask(server, "POST", "/_lambdainvoke/streams/clicks/records", record)
    ask(server, "POST", "/_lambdainvoke/functions/note/pause")
    ask(server, "POST", FUNCTIONS + "/note/invocations", '"event"', {"X-Amz-Invocation-Type": "Event"})
    paths = [FUNCTIONS + "/zip/versions", FUNCTIONS + "/zip/aliases", "/2021-10-31/functions/zip/url", LAYER,
             "/2017-03-31/tags/arn:aws:lambda:us-east-1:000000000000:function:zip", "/_lambdainvoke/queues/jobs/messages",
             "/_lambdainvoke/queues/ordered.fifo/messages", *(f"{MAPPINGS}/{uuid}" for uuid in mappings), *map(execution, runs.values()), *map(history, runs.values())]
    return {"mappings": mappings, "has_stream": has_stream, "runs": runs, "answers": {path: ask(server, "GET", path) for path in paths}}


def write(tmp):
    with start(tmp, ["kept", "removed"], "--data", str(tmp / "stopped")) as server:
        written = {"folder": fill(server, has_stream=True)}
        shutil.copytree(tmp / "stopped", tmp / "killed")   # The server is idle, so this is what kill -9 would leave.
    subprocess.run(["tar", "-C", tmp, "--owner=0", "--group=0", "-czf", HERE / "folders.tar.gz", "stopped", "killed"], check=True)
    with database() as db:
        with start(tmp, ["kept", "removed"], "--queue", db.uri("?name=released")) as server:
            written["database"] = fill(server, has_stream=False)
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
    until(server, arn + " to end", lambda: ask(server, "GET", execution(arn))["Status"] != "RUNNING")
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
    ask(server, "POST", "/_lambdainvoke/queues/ordered.fifo/messages", fifo_message(0))  # a duplicate
    for uuid in written["mappings"]:
        ask(server, "PUT", f"{MAPPINGS}/{uuid}", {"Enabled": True})
    lines = ["line 0", "line 1", "line 2"]
    clicks = ["click 0", "click 1", "click 2"] if written["has_stream"] else []
    wanted = [*clicks, "event", "job 0 ß", "job 1 ß", "job 2 ß", *lines]
    until(server, "the event, the messages and the records to run", lambda: set(wanted) <= set(ledger()))
    assert_succeeds(server, asks)
    assert ask(server, "GET", execution(sleeps))["Status"] == "RUNNING"
    server.advance(15 * 86_400_000)
    assert_succeeds(server, sleeps)
    assert sorted(ledger()) == wanted, ledger()
    for ordered in lines, clicks:
        assert [done for done in ledger() if done in ordered] == ordered, ledger()
    assert ask(server, "POST", FUNCTIONS + "/zip:live/invocations", {}) == "one layer 1 Köln"
    assert ask(server, "POST", FUNCTIONS + "/zip/invocations", {}) == "two layer 2 Köln"
    # Only the stored record tells that this function came from the template, which no longer has it.
    assert server.call("GET", FUNCTIONS + "/removed")[0] == 404
    ask(server, "GET", FUNCTIONS + "/kept")


def read_folders(tmp):
    written = json.loads((HERE / "answers.json").read_text())["folder"]
    with tarfile.open(HERE / "folders.tar.gz") as archive:
        archive.extractall(tmp)
    for folder in ("stopped", "killed"):
        with start(tmp, ["kept"], "--data", str(tmp / folder)) as server:
            finish(server, written)
    print("the folders of a stopped and of a killed server of 0.3 open, and their work is finished")


def read_database(tmp):
    with database() as db:
        subprocess.run([f"{db.programs}/psql", "-qX", "-v", "ON_ERROR_STOP=1", "-o", tmp / "restored", "-d", db.uri(), "-f", HERE / "database.sql"], check=True)
        with start(tmp, ["kept"], "--queue", db.uri()) as server:
            finish(server, json.loads((HERE / "answers.json").read_text())["database"])
    print("the database of 0.3 opens, and its work is finished")


with tempfile.TemporaryDirectory() as temporary:
    os.environ["LEDGER"] = os.path.join(temporary, "ledger")
    Path(os.environ["LEDGER"]).touch()
    {"write": write, "folder": read_folders, "database": read_database}[sys.argv[1]](Path(temporary))
