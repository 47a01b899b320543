"""The example host examples/jobs/lijobs.py runs the jobs of a Flask application under gunicorn, on SQLite and on PostgreSQL.

The application is python_host_shop.py. Every fifth order is rolled back after its jobs were sent."""
import asyncio
import collections
import contextlib
import http.client
import json
import os
import signal
import sqlite3
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace

from database import database
from harness import ServerProcess, read_lines, wait_until

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
BUILD = ROOT / os.environ["BUILD"]
VENV = ROOT / os.environ["VENV"]
ORDERS = "CREATE TABLE orders (id INTEGER PRIMARY KEY)"
N_PROCESSES = 2

Start = collections.namedtuple("Start", "name value attempt release pid")


def has_ended(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].startswith("Z")
    except (FileNotFoundError, ProcessLookupError):
        return True


class Shop:
    def __init__(self, stack, uri=None):
        self.stack, self.uri = stack, uri
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.n_orders, self.committed = 0, []
        (self.folder / "ledger").touch()
        if not uri:
            with contextlib.closing(sqlite3.connect(self.folder / "shop.db")) as db:
                db.executescript(f"PRAGMA journal_mode = WAL; {ORDERS}")

    def start(self, release, module, *arguments):
        env = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "LD_LIBRARY_PATH": str(BUILD), "PYTHONDONTWRITEBYTECODE": "1",
               "PYTHONPATH": f"{HERE}:{ROOT}/examples/jobs:{VENV}/libraries", "RELEASE": str(release), "DATABASE": self.uri or "shop.db"}
        command = [str(VENV / "bin/python"), "-m", module, *arguments]
        return self.stack.enter_context(ServerProcess(command, name=f"{module} {release}", cwd=self.folder, env=env))

    def start_worker(self, release, grace=100, is_first=False):
        worker = self.start(release, "lijobs", "python_host_shop:jobs", f"--processes={N_PROCESSES}", f"--grace={grace}")
        self.stack.callback(worker.kill)
        worker.wait_for_log("ready" if self.uri or is_first else "standing by")
        return worker

    def start_web(self, release):
        web = self.start(release, "gunicorn", "--preload", "-w2", "-b127.0.0.1:0", "python_host_shop:create_app()")
        self.port = int(web.wait_for_log(r"Listening at: http://127.0.0.1:(\d+) ")[1])
        return web

    def post(self, path, status=200):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)) as connection:
            connection.request("POST", path)
            assert connection.getresponse().status == status, path

    def order(self):
        """Places ten orders, and returns those that were committed."""
        orders = range(self.n_orders, self.n_orders + 10)
        self.n_orders += 10
        for order in orders:
            self.post(f"/orders/{order}", 200 if order % 5 else 409)
        committed = [str(order) for order in orders if order % 5]
        self.committed += committed
        return committed

    def starts(self, name, value=None):
        starts = [Start(*line.split()) for line in read_lines(self.folder / "ledger")]
        return [start for start in starts if start.name == name and value in (None, start.value)]

    def await_start(self, name, value, n=1):
        return wait_until(f"start {n} of {name} {value}", lambda: self.starts(name, value)[n - 1:])[0]

    def await_all(self, name, orders):
        wait_until(f"{name} of {orders}", lambda: {start.value for start in self.starts(name)} >= set(orders))

    def hold(self, gate):
        self.post(f"/send/hold/{gate}")
        return self.await_start("hold", gate)

    def command(self, *arguments):
        return subprocess.check_output([BUILD / "lambdainvoke", "jobs", self.uri or "shop.db.jobs", *arguments], cwd=self.folder, text=True)

    def await_jobs(self, name, state, n):
        def listed():
            jobs = json.loads(self.command("list", "--function", name, "--state", state, "--json"))["jobs"]
            return len(jobs) == n and [jobs]
        return wait_until(f"{n} {state} jobs of {name}", listed, interval_s=0.3)[0]


def check_handlers(shop):
    shop.post("/send/hang/600")
    for path in "hold/later?delay=3600&key=k", "hold/duplicate?key=k", "trouble/error", "trouble/crash", "trouble/snooze", "trouble/final":
        shop.post(f"/send/{path}")
    for kind, attempt in ("error", "2"), ("crash", "2"), ("snooze", "1"):
        assert shop.await_start("trouble", kind, 2).attempt == attempt, kind

    [failed] = shop.await_jobs("trouble", "failed", 1)
    assert failed["attempts"] == 1 and failed["error_message"].endswith("x\nthe cause"), failed
    listing = shop.command("list", "--function", "trouble", "--state", "failed")
    assert "NoRetry: xxx" in listing and " the cause\n" in listing, listing

    shop.post("/send/hold/newest?delay=3600&key=k&replaces")
    shop.post("/send/leave/goodbye")
    [failed] = shop.await_jobs("leave", "failed", 1)
    message, _, first_frame, *_ = failed["error_message"].splitlines()
    assert message == "goodbye" and first_frame.endswith("in leave"), failed

    [failed] = shop.await_jobs("hang", "failed", 1)
    assert failed["attempts"] == 2 and "timed out" in failed["error_message"], failed
    hung = shop.starts("hang")
    wait_until("the end of the hung processes", lambda: hung and all(has_ended(s.pid) and has_ended(s.value) for s in hung))

    assert "newest" in str(shop.await_jobs("hold", "scheduled", 1))
    assert not shop.starts("hold")
    cancelled = shop.hold("cancelled")
    shop.command("cancel", shop.await_jobs("hold", "running", 1)[0]["id"])
    wait_until("the end of the cancelled job", lambda: has_ended(cancelled.pid))
    shop.await_jobs("hold", "running", 0)


def check_wrong_schedule(shop):
    """The worker must not stand by, and then fail when the old one has gone."""
    worker = shop.start(3, "lijobs", "python_host_shop:jobs")
    assert worker.wait(120) == 1
    assert "task leave: not a schedule" in worker.log_tail(), worker.log_tail()
    worker.stop()  # or the harness would report its exit as a failure


def check_senders():
    """SQLAlchemy and Django are not installed, so small objects stand in for their connections."""
    sys.path.insert(0, str(ROOT / "examples/jobs"))
    sys.dont_write_bytecode = True
    import lijobs

    task = lijobs.Queue(Path("shop.db")).task(name="ship")(lambda order: None)
    rows = []
    task.send(SimpleNamespace(exec_driver_sql=lambda sql, row: rows.append(row)), 1)
    assert rows[0]["json"] == '{"order": 1}', rows
    with contextlib.closing(sqlite3.connect(":memory:")) as db:
        db.execute("CREATE TABLE lambdainvoke_outbox(function, payload, run_at, unique_key, order_key)")
        task.using(tenant="acme", order_key="7").send(db, 1)
        assert db.execute("SELECT function, order_key FROM lambdainvoke_outbox").fetchall() == [("ship@acme", "7")]
    task.send(SimpleNamespace(execute=lambda sql, row: sql % row), 2)  # as Django logs a query with DEBUG
    raises = unittest.TestCase().assertRaisesRegex
    with contextlib.closing(asyncio.sleep(0)) as coroutine, raises(TypeError, "ship was not queued"):
        task.send(SimpleNamespace(execute=lambda sql, row: coroutine), 3)
    with raises(ValueError, "the path of a SQLite file"):
        lijobs.Queue("sqlite:///shop.db")


def check_kill(shop, worker):
    interrupted = shop.hold("killed")
    successor = shop.start_worker(1)
    shop.order()
    worker.stop(signal.SIGKILL)
    shop.order()
    wait_until("the end of the killed worker's child", lambda: has_ended(interrupted.pid))
    shop.await_start("hold", "killed", 2)
    (shop.folder / "killed").touch()
    shop.await_all("ship", shop.committed)
    return successor


def check_deployment(shop, old, old_web):
    """The web processes are deployed first, so the old worker sees jobs for which it has no code."""
    finishing = shop.hold("finishing")
    shop.start_web(2)
    old_web.stop_and_check()
    orders = shop.order()
    shop.await_all("ship", orders)
    new = shop.start_worker(2, grace=0)
    orders += shop.order()
    old.terminate()
    os.kill(int(finishing.pid), signal.SIGTERM)  # as systemd does
    old.wait_for_log("stopping")
    orders += shop.order()
    assert not has_ended(finishing.pid)
    (shop.folder / "finishing").touch()
    assert old.wait(120) == 0, old.log_tail()
    for name, function in ("ship", "shop-tasks-ship"), ("invoice", "invoice"):
        shop.await_all(name, orders)
        shop.await_jobs(function, "running", 0)
        assert all([start.attempt for start in shop.starts(name, order)] == ["1"] for order in orders), shop.starts(name)
    return new


def check_rollback(shop, new):
    """The queue now knows `invoice`, but the old worker must leave its jobs alone. With SQLite, it removes its schedule.

    A job that outlasts the grace period loses no attempt."""
    shop.hold("long")
    old = shop.start_worker(1)
    new.stop_and_check()
    again = shop.await_start("hold", "long", 2)
    assert (again.attempt, again.release) == ("1", "1"), again
    (shop.folder / "long").touch()
    orders = shop.order()
    shop.await_all("ship", orders)
    old.stop_and_check()
    is_pruned = "removed the trigger invoice" in old.read_log()
    assert is_pruned == (shop.uri is None), old.log_tail()
    assert all(job["attempts"] == 0 for job in shop.await_jobs("invoice", "due", len(orders)))


def check(uri=None):
    with contextlib.ExitStack() as stack:
        shop = Shop(stack, uri)
        worker = shop.start_worker(1, is_first=True)
        web = shop.start_web(1)
        check_handlers(shop)
        check_wrong_schedule(shop)
        shop.start_worker(1).stop_and_check()
        worker = check_kill(shop, worker)
        worker = check_deployment(shop, worker, web)
        check_rollback(shop, worker)
        assert {start.value for start in shop.starts("ship")} == set(shop.committed)
        assert len(shop.starts("hold", "finishing")) == len(shop.starts("hold", "cancelled")) == 1
        return len(shop.committed)


if __name__ == "__main__":
    check_senders()
    with database("-c", "fsync=off") as server:
        server.ask(ORDERS)
        n_postgres = check(server.uri())
    print(f"{n_postgres} orders on PostgreSQL and {check()} on SQLite, through a kill, a deployment and a rollback")
