"""check.py python|node FOLDER - the package that is installed in FOLDER behaves like AWS.

Each handler of cases.py gives its caller the same in the package as in AWS's runtime client, and every event that the package makes
passes Powertools' model of its kind.
"""
import base64
import ctypes
import io
import json
import os
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path
from unittest import mock

from cases import CASES, NODE_PRELUDE, PYTHON_PRELUDE

HERE = Path(__file__).resolve().parent
TESTS = HERE.parents[1]
sys.path.insert(0, str(TESTS / "integration"))
from serve import BUILD, serve  # noqa: E402

IS_PYTHON = sys.argv[1] == "python"
CLIENTS = Path(os.environ["VENV"], "readme")
ROWS = {f"case{i}": (name, python if IS_PYTHON else node, right) for i, (name, python, node, right) in enumerate(CASES) if (python if IS_PYTHON else node)}
if IS_PYTHON:
    FILE, SOURCE = "handlers.py", PYTHON_PRELUDE + "".join(f"def {name}(event, context): {row[1]}\n" for name, row in ROWS.items())
else:
    FILE, SOURCE = "handlers.js", NODE_PRELUDE + "".join(f"exports.{name} = {row[1]}\n" for name, row in ROWS.items())


def compare(where, name, got):
    title, _, right = ROWS[name]
    if isinstance(right, bytes):
        right = {"hex": right.hex()}
    elif isinstance(right, dict) and "errorType" in right:
        kind = right["errorType"]
        right = {**right, "errorType": kind if isinstance(kind, str) else kind[not IS_PYTHON]}
        got = {member: got.get(member) for member in right} if isinstance(got, dict) else got
    assert got == right, f"{title}: {where} gives {got!r}, but {right!r} is right"


def check_client(where, names, **environment):
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as files:
        files.writestr(FILE, SOURCE)
    with mock.patch.dict(os.environ, environment), serve("--allow-code", clock="real", handlers=False) as server:
        for name in names:
            status, _, body = server.call("POST", "/2015-03-31/functions", {
                "FunctionName": name, "Runtime": "python3.13" if IS_PYTHON else "nodejs22.x", "Handler": "handlers." + name, "Timeout": 60, "MemorySize": 512,
                "Role": "arn:aws:iam::000000000000:role/any", "Code": {"ZipFile": base64.b64encode(archive.getvalue()).decode()}})
            assert status == 201, body
            body = server.invoke(name, {"n": 1})[2]
            compare(where, name, {"hex": body.hex()} if body.startswith(b"\xff") else json.loads(body))
    return f"{len(names)} in {where}"


def check_clients():
    if IS_PYTHON:
        return [check_client("awslambdaric", list(ROWS), PATH=f"{CLIENTS}/python/bin:{os.environ['PATH']}")]
    folders = {"3": CLIENTS / "ric3/node_modules", "4": CLIENTS / "npm/lib/node_modules"}
    return [check_client("aws-lambda-ric " + version, [name for name, row in ROWS.items() if row[0][1] != ":" or row[0][0] == version], NODE_PATH=str(folder))
            for version, folder in folders.items()]


def examples():
    """The library's own example of each kind of trigger."""
    class Kind(ctypes.Structure):
        _fields_ = [("size", ctypes.c_size_t), *((name, ctypes.c_char_p) for name in "name label principal retries options occurrence".split())]

    core, engine, kinds = ctypes.CDLL(BUILD + "/liblambdainvoke.so"), ctypes.c_void_p(), []
    assert core.li_engine_new(ctypes.byref(engine), None, None) == 0
    assert core.li_services_add(engine, None) == 0
    each = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.POINTER(Kind))(lambda _, kind: kinds.append((kind[0].name, kind[0].options, kind[0].occurrence)))
    core.li_trigger_kind_each(engine, each, None)
    return [{"kind": name.decode(), "name": "example", "options": json.loads(options), "occurrence": None if name == b"schedule" else json.loads(occurrence)}
            for name, options, occurrence in kinds if options and name != b"sqs" and (occurrence or name == b"schedule")]


def event_jobs():
    """Every example, and each of them again without one of its members: people leave out what they can."""
    whole = examples() + [json.loads(line) for line in (TESTS / "data/occurrences.jsonl").read_text().splitlines()]
    fewer = [{**job, "name": f"{job['name']}.without-{member}", "occurrence": {k: v for k, v in job["occurrence"].items() if k != member}}
             for job in whole for member in job["occurrence"] or ()]
    return whole + fewer + [
        {"kind": "s3", "name": "readme", "options": {"bucket": "uploads"}, "occurrence": {"bucket": "uploads", "key": "cat.jpg"}},
        {"kind": "sqs", "name": "text", "occurrence": "Köln"}, {"kind": "sqs", "name": "json", "occurrence": {"n": 1}}]


def check_events(folder, jobs, events):
    os.mkdir(folder)
    for job, event in zip(jobs, events, strict=True):
        if event is not None:
            Path(folder, f"built.{job['kind']}.{job['name']}.json").write_text(json.dumps(event))
    for name in "s3.readme", "sqs.text", "sqs.json", "schedule.example", "sns.example", "apigw-rest.example":
        assert Path(folder, f"built.{name}.json").exists(), f"the package made no event for {name}"
    done = subprocess.run([sys.executable, TESTS / "integration/powertools.py", folder, "--without-samples"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return "Powertools: " + done.stdout.strip()


def main():
    jobs = event_jobs()
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, FILE).write_text(SOURCE)
        Path(folder, "jobs.json").write_text(json.dumps({"handlers": list(ROWS), "events": jobs}))
        subprocess.run([sys.executable, HERE / "in_package.py"] if IS_PYTHON else ["node", HERE / "in_package.js"], cwd=folder, check=True,
                       env={**os.environ, "PYTHONPATH" if IS_PYTHON else "NODE_PATH": sys.argv[2]})
        results = json.loads(Path(folder, "results.json").read_text())
        for name, got in zip(ROWS, results["responses"], strict=True):
            compare("the package", name, got)
        said = [f"{len(ROWS)} handlers in the package"]
        if not all((CLIENTS / name).is_dir() for name in (["python"] if IS_PYTHON else ["npm", "ric3"])):
            print("AWS's runtime client is missing: make all-deps")
            sys.exit(77)
        print(", ".join([*said, *check_clients(), check_events(folder + "/events", jobs, results["events"])]))


main()
