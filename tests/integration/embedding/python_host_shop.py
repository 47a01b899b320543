"""The application of python_host.py. Release 2 adds the task `invoice` with a schedule, and release 3 has a wrong schedule.

Each handler writes its start into the file `ledger`."""
import asyncio
import contextlib
import os
import sqlite3
import subprocess
import sys
import time

import lijobs

RELEASE = int(os.environ["RELEASE"])
jobs = lijobs.Queue(os.environ["DATABASE"])


def note(name, value):
    with open("ledger", "a") as ledger:
        ledger.write(f"{name} {value} {lijobs.current.attempt} {RELEASE} {os.getpid()}\n")


@jobs.task(name="shop.tasks.ship")
def ship(order):
    note("ship", order)
    time.sleep(0.005)


@jobs.task()
def hold(gate):
    assert sys.stdin.read() == ""
    note("hold", gate)
    while not os.path.exists(gate):
        time.sleep(0.02)


@jobs.task(timeout=1, retries=1, backoff=0.01, limit=1)
def hang(seconds):
    with subprocess.Popen(["sleep", seconds]) as helper:
        note("hang", helper.pid)


@jobs.task(backoff=0.01)
async def trouble(kind):
    note("trouble", kind)
    await asyncio.sleep(0)
    if kind == "final":
        raise lijobs.NoRetry("x" * 5000 + "\nthe cause")
    if os.path.exists(kind):
        return
    os.mkdir(kind)
    if kind == "crash":
        os._exit(3)
    raise lijobs.Snooze(0.01) if kind == "snooze" else KeyError(kind)


@jobs.task(retries=0, schedule="30 3 * * *" if RELEASE == 3 else None)
def leave(message):
    raise SystemExit(message) from ValueError("x" * 5000)


if RELEASE >= 2:
    @jobs.task(schedule="rate(1 day)")
    def invoice(order):
        note("invoice", order)


@contextlib.contextmanager
def transaction():
    if jobs.is_postgres:
        import psycopg
        db = psycopg.connect(jobs.database)
    else:
        db = sqlite3.connect(jobs.database, timeout=120)
    with contextlib.closing(db), db:
        yield db


def create_app():
    import flask  # here, to keep the many child processes of the test cheap

    app = flask.Flask(__name__)

    @app.post("/orders/<int:order>")
    def create(order):
        with transaction() as db:
            db.execute(f"INSERT INTO orders VALUES ({order:d})")
            ship.send(db, order)
            if RELEASE >= 2:
                invoice.send(db, order=order)
            if order % 5 == 0:
                flask.abort(409)
        return ""

    @app.post("/send/<name>/<argument>")
    def send(name, argument):
        query = flask.request.args
        with transaction() as db:
            task = jobs.tasks[name]
            task.using(delay=float(query.get("delay", 0)), key=query.get("key"), replaces="replaces" in query).send(db, argument)
        return ""

    return app
