"""What release 0.4 stores and 0.3 did not: two stacks with the same logical IDs, and a job queue. Its PostgreSQL tables have version 4.

    stored.py write JOBS      with BUILD of the release: write written.tar.gz, once
    stored.py folder JOBS     with BUILD of today: open the files of programs that were stopped, and of some that were killed
    stored.py database JOBS   with BUILD of today: restore the dump and open it

JOBS is the program of jobs.cc.
"""
import json
import shutil
import subprocess
import sys
import tempfile
from contextlib import AbstractContextManager
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "integration"))
from database import database  # noqa: E402
from harness import TIMEOUT_S  # noqa: E402
from serve import Host, serve  # noqa: E402

QUEUES = ["Orders", "billing-Orders"]
FINISHED_JOBS = """failed "failed" 1 Köln
hour 0: "failed", attempt 1
hour 5: "retried", attempt 2
hour 15: "retried", attempt 3
hour 27: "retried", attempt 4
hour 48: "unique", attempt 1
hour 96: "delayed", attempt 1
failed "retried" 4 down
"""


def run(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, encoding="utf-8", timeout=TIMEOUT_S).stdout


def start(tmp: Path, billing: list[str], *options: str) -> AbstractContextManager[Host]:
    """Starts a server with two stacks. `billing` names the functions of the second."""
    function = {"Type": "AWS::Serverless::Function", "Properties": {"Runtime": "python3.13", "Handler": "index.handler", "InlineCode": "pass"}}
    for stack, functions in ("shop", ["Kept", "Old"]), ("billing", billing):
        resources = {"Orders": {"Type": "AWS::SQS::Queue"}, **dict.fromkeys(functions, function)}
        template = tmp / stack / "template.json"
        template.parent.mkdir(exist_ok=True)
        template.write_text(json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources}))
        options += ("--template", str(template))
    return serve(*options, handlers=False)


def fill(server: Host) -> None:
    for queue in QUEUES:
        assert server.call("POST", f"/_lambdainvoke/queues/{queue}/messages", {"MessageBody": queue})[0] < 300


def write(tmp: Path) -> None:
    out = tmp / "written"
    out.mkdir()
    with start(tmp, ["Kept", "Old"], "--region", "eu-west-1", "--data", str(out / "stopped")) as server:
        fill(server)
        shutil.copytree(out / "stopped", out / "killed")  # The server is idle, so this is what kill -9 would leave.
    for kind, mode in ("stopped", "write"), ("killed", "crash"):
        (out / f"{kind}.id").write_text(run(sys.argv[2], mode, out / f"{kind}.db"))
    with database() as db:
        with start(tmp, ["Kept", "Old"], "--region", "eu-west-1", "--queue", db.uri("?name=released")) as server:
            fill(server)
        (out / "database.id").write_text(run(sys.argv[2], "write", db.uri("?schema=jobs&name=released")))
        dump = run(f"{db.programs}/pg_dump", "--no-owner", db.uri()).splitlines(True)
    # Older versions of psql do not know these two commands.
    (out / "database.sql").write_text("".join(line for line in dump if not line.startswith(("\\restrict", "\\unrestrict"))))
    run("tar", "-C", out, "--owner=0", "--group=0", "-czf", HERE / "written.tar.gz", ".")


def check_stacks(tmp: Path, *storage: str) -> None:
    """Only the stored record has the region, and tells which stack has lost a function."""
    with start(tmp, ["Kept"], *storage) as server:
        functions = json.loads(server.call("GET", "/2015-03-31/functions")[2])["Functions"]
        arns = sorted(function["FunctionArn"] for function in functions)
        assert arns == [f"arn:aws:lambda:eu-west-1:000000000000:function:{name}" for name in ("Kept", "Old", "billing-Kept")], arns
        for queue in QUEUES:
            assert [message["Body"] for message in server.messages(queue)] == [queue], server.messages(queue)


def check_jobs(where: str | Path, unique_id: Path) -> None:
    printed = run(sys.argv[2], "read", where)
    assert printed == unique_id.read_text() + FINISHED_JOBS, f"{where}:\n{printed}"


def read_folders(tmp: Path) -> None:
    run("tar", "-C", tmp, "-xzf", HERE / "written.tar.gz")
    for kind in "stopped", "killed":
        check_stacks(tmp, "--data", str(tmp / kind))
        check_jobs(tmp / f"{kind}.db", tmp / f"{kind}.id")


def read_database(tmp: Path) -> None:
    run("tar", "-C", tmp, "-xzf", HERE / "written.tar.gz")
    with database() as db:
        run(f"{db.programs}/psql", "-qX", "-v", "ON_ERROR_STOP=1", "-d", db.uri(), "-f", tmp / "database.sql")
        check_stacks(tmp, "--queue", db.uri())
        check_jobs(db.uri("?schema=jobs"), tmp / "database.id")
    print("the database of 0.4 opens, and its jobs are finished")


with tempfile.TemporaryDirectory() as temporary:
    {"write": write, "folder": read_folders, "database": read_database}[sys.argv[1]](Path(temporary))
