"""What release 0.5 stores and 0.4 did not: job queues of open_jobs, outbox tables, and stacks whose resources were changed through the API.
Its PostgreSQL tables have version 5.

    stored.py write JOBS      with BUILD of the release: write written.tar.gz, once
    stored.py folder JOBS     with BUILD of today: open the files of programs that were stopped, and of some that were killed
    stored.py database JOBS   with BUILD of today: restore the dump and open it

JOBS is the program of jobs.cc.
"""
import contextlib
import json
import shutil
import sqlite3
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "integration"))
from database import database  # noqa: E402
from harness import TIMEOUT_S  # noqa: E402
from serve import Host, serve  # noqa: E402

OUTBOX = "CREATE TABLE lambdainvoke_outbox (id INTEGER PRIMARY KEY, function TEXT NOT NULL, payload TEXT, run_at REAL, unique_key TEXT, error TEXT, claim TEXT)"
INSERT = "INSERT INTO lambdainvoke_outbox (function, payload, unique_key) VALUES "
CONFIGURATION = "/2015-03-31/functions/{}/configuration"
FOUND = [
    "ran while paused: 0",
    "has the dated job: 1",
    "has the schedule: 1",
    "has failed: 2 Köln",
    "retried 1, attempt 2",
    'paused "sent", attempt 1',
    "paused 4, attempt 1",
    "paused 5, attempt 1",
]
RECORD = "record of 3: 1"


def run(*command: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, encoding="utf-8", timeout=TIMEOUT_S, cwd=cwd).stdout


def sql(path: Path, statement: str) -> list[tuple[object, ...]]:
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection:
        return connection.execute(statement).fetchall()


def start(tmp: Path, stacks: list[str], *options: str) -> contextlib.AbstractContextManager[Host]:
    """Starts a server with stacks that have the same logical IDs. Each function's description is the name of its stack."""
    for stack in stacks:
        properties = {"Runtime": "python3.13", "Handler": "index.handler", "InlineCode": "pass", "Description": stack}
        resources = {"Work": {"Type": "AWS::Serverless::Function", "Properties": properties}}
        (tmp / stack).mkdir(exist_ok=True)
        (tmp / stack / "template.json").write_text(json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources}))
        (tmp / stack / "samconfig.toml").write_text(f'version = 0.1\n[default.deploy.parameters]\nstack_name = "{stack}"\n')
        options += ("--template", str(tmp / stack / "template.json"))
    return serve(*options, handlers=False)


def write_stacks(tmp: Path, *storage: str) -> None:
    with start(tmp, ["shop", "billing"], *storage) as server:
        assert server.call("PUT", CONFIGURATION.format("Work"), {"Timeout": 77})[0] == 200


def write(_: Path) -> None:
    tmp = Path("/tmp/release-0.5")  # The data contains the paths of templates and outboxes.
    out = tmp / "written"
    out.mkdir(parents=True)
    write_stacks(tmp, "--data", str(out / "data"))
    for kind, mode in ("stopped", "write"), ("killed", "crash"):
        outbox = out / f"{kind}-shop.db"
        sql(outbox, OUTBOX)
        sql(outbox, INSERT + "('misspelled', '0', NULL), ('paused', '4', 'four')")
        run(sys.argv[2], mode, f"{kind}.db", outbox.name, cwd=out)
        sql(outbox, INSERT + "('paused', '4', 'four'), ('paused', '5', NULL)")
    with database() as db:
        write_stacks(tmp, "--queue", db.uri("?name=released"))
        run(sys.argv[2], "crash", db.uri("?schema=jobs&name=released"))
        for n in 4, 5:
            db.ask(f"SELECT jobs.submit('paused', '{n}', NULL, 'key {n}')")
        dump = run(f"{db.programs}/pg_dump", "--no-owner", db.uri()).splitlines(True)
    # Older versions of psql do not know these two commands.
    (out / "database.sql").write_text("".join(line for line in dump if not line.startswith(("\\restrict", "\\unrestrict"))))
    run("tar", "-C", out, "--owner=0", "--group=0", "-czf", HERE / "written.tar.gz", ".")
    shutil.rmtree(tmp)


def check_stacks(tmp: Path, *storage: str) -> None:
    """Only the stored record tells which stack has the plain name, and that the timeout was changed through the API."""
    with start(tmp, ["billing", "shop"], *storage) as server:
        functions = [json.loads(server.call("GET", CONFIGURATION.format(name))[2]) for name in ("Work", "billing-Work")]
        assert b"Runtime.HandlerNotFound" in server.invoke("Work")[2]  # It has no seal, and runs without --allow-code.
    found = [(function["Description"], function["Timeout"]) for function in functions]
    assert found == [("shop", 77), ("billing", 3)], found


def check_jobs(wanted: list[str], *where: str | Path) -> None:
    printed = run(sys.argv[2], "read", *where)
    assert sorted(printed.splitlines()) == sorted(wanted), f"{where[0]}:\n{printed}"


def read_folders(tmp: Path) -> None:
    run("tar", "-C", tmp, "-xzf", HERE / "written.tar.gz")
    check_stacks(tmp, "--data", str(tmp / "data"))
    for kind, wanted in ("stopped", FOUND), ("killed", [*FOUND, RECORD]):
        outbox = tmp / f"{kind}-shop.db"
        check_jobs(wanted, tmp / f"{kind}.db", outbox)
        rows = sql(outbox, "SELECT function, error IS NOT NULL FROM lambdainvoke_outbox")
        assert rows == [("misspelled", 1)], rows


def read_database(tmp: Path) -> None:
    run("tar", "-C", tmp, "-xzf", HERE / "written.tar.gz")
    with database() as db:
        run(f"{db.programs}/psql", "-qX", "-v", "ON_ERROR_STOP=1", "-d", db.uri(), "-f", tmp / "database.sql")
        check_stacks(tmp, "--queue", db.uri())
        db.ask("SELECT jobs.submit('paused', '4', NULL, 'key 4')")
        check_jobs([*FOUND, RECORD], db.uri("?schema=jobs&ttl=1000"))
    print("the database of 0.5 opens, and its jobs are finished")


with tempfile.TemporaryDirectory() as temporary:
    {"write": write, "folder": read_folders, "database": read_database}[sys.argv[1]](Path(temporary))
