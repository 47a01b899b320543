"""Handlers that hold locks in a real PostgreSQL server do not hang the test. python.sh runs it, with the drivers on the module path."""

import functools
import os
import sys
import types
from unittest import mock

import boto3
import lambdainvoke
import psycopg
import pytest
import sqlalchemy

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "integration"))
from database import database

SHIP = """
import importlib, io, os, time, boto3
db = importlib.import_module(os.environ["DRIVER"]).connect(os.environ["DATABASE"])

def handler(event, context):
    db.cursor().execute("update parcels set n = n + 1")
    time.sleep(event.get("seconds", 0))
    if "copy" in event:
        db.cursor().copy_expert("copy parcels to stdout", io.StringIO())
    if "invoke" in event:
        boto3.client("lambda").invoke(FunctionName="ship", Payload="{}")
    boto3.client("sqs").send_message(QueueUrl=os.environ["QUEUE"], MessageBody="shipped")
    db.commit()
"""


@pytest.fixture(scope="module")
def uri():
    with database("-c", "fsync=off") as server:
        yield server.uri()


@pytest.fixture
def db(uri):
    """A lock that is left from an earlier test is an error here."""
    with psycopg.connect(uri, autocommit=True, options="-c lock_timeout=60s") as connection:
        connection.execute("drop table if exists parcels; create table parcels as select 0 n")
        yield connection


@pytest.fixture
def add(tmp_path, uri):
    (tmp_path / "ship.py").write_text(SHIP)

    def add_function(engine, driver="psycopg"):
        variables = {"DATABASE": uri, "DRIVER": driver, "QUEUE": engine.queue("news").url}
        return engine.function("ship", "ship.handler", code=tmp_path, env=variables)

    return add_function


def count(db):
    return db.execute("select n from parcels").fetchone()[0]


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2"])
def test_runs_wait_for_each_others_locks(db, lambda_engine, add, driver):
    ship = add(lambda_engine, driver)
    for _ in range(3):
        ship.send({"seconds": 0.5})
    lambda_engine.settle()
    assert count(db) == 3 and [run.error for run in ship.runs] == [None] * 3


def test_psycopg2_can_copy_while_another_run_is_suspended(db, lambda_engine, add):
    ship = add(lambda_engine, "psycopg2")
    for _ in range(2):
        ship.send({"seconds": 0.5, "copy": True})
    lambda_engine.settle()
    assert count(db) == 2 and [run.error for run in ship.runs] == [None] * 2


@pytest.mark.lambda_explore(only=["duplicate", "crash", "delay"])
def test_it_can_be_explored(db, lambda_engine, add):
    add(lambda_engine).send({})
    lambda_engine.settle()
    assert count(db) in (1, 2)


def test_a_timeout_releases_the_lock(db, lambda_engine, add):
    ship = add(lambda_engine)
    assert ship.call({"seconds": 10}).error["errorType"] == "Sandbox.Timedout"
    assert ship.call({}).error is None and count(db) == 1


def test_connections_end_with_their_execution_environments(db, add):
    engines = []  # their runs keep the handlers' modules
    for _ in range(120):  # more than the server allows at once
        with lambdainvoke.Engine() as engine:
            assert add(engine).call({"seconds": "wrong"}).error["errorType"] == "TypeError"
            engines.append(engine)
    assert count(db) == 0


def test_a_deadlock_is_an_error_with_both_stacks(db, lambda_engine, add):
    with pytest.raises(lambdainvoke.Error, match=r"(?s)ship is blocked here.*update parcels.*ship is suspended here"):
        add(lambda_engine).invoke({"invoke": True})


@pytest.fixture
def pool(uri):
    """It opens its connection at the first use."""
    engine = sqlalchemy.create_engine("postgresql+psycopg://", creator=lambda: psycopg.connect(uri))
    yield engine
    engine.dispose()


@pytest.mark.parametrize("source", ["library.pool", "library.get()", "sqlalchemy.create_engine('')"])
def test_a_connection_of_a_shared_pool_outlives_the_execution_environment(pool, tmp_path, monkeypatch, source):
    library = types.ModuleType("library")
    if source == "library.pool":
        library.pool = pool
    monkeypatch.setitem(sys.modules, "library", library)
    monkeypatch.setattr(library, "get", lambda: pool, raising=False)
    (tmp_path / "ask.py").write_text(
        f"import library, sqlalchemy\npool = {source}\n"
        "def handler(event, context):\n    with pool.connect() as db: return db.exec_driver_sql('select 1').scalar()"
    )
    for _ in range(2):
        with mock.patch("sqlalchemy.create_engine", return_value=pool), lambdainvoke.Engine() as engine:
            assert engine.function("ask", "ask.handler", code=tmp_path, strict=False).invoke() == 1


@pytest.mark.lambda_explore(only="crash")
def test_a_crash_spares_the_pool_of_a_function_object(lambda_engine, pool):
    def handler(event, context):
        with pool.connect():
            boto3.client("sqs").send_message(QueueUrl=news.url, MessageBody="shipped")

    news = lambda_engine.queue("news")
    lambda_engine.function("ship", handler).send({})
    lambda_engine.settle()
    lambda_engine.close()
    with pool.connect() as db:
        assert db.exec_driver_sql("select 1").scalar() == 1


@pytest.mark.parametrize("keep", ["global db", "pass"])
def test_the_handlers_own_pool_ends_beside_a_fake(db, uri, tmp_path, monkeypatch, keep):
    monkeypatch.setattr("shlex.quote", lambda text: text)
    (tmp_path / "lock.py").write_text(
        f"import psycopg, sqlalchemy\ndef handler(uri, context):\n    {keep}\n"
        "    db = sqlalchemy.create_engine('postgresql+psycopg://', creator=lambda: psycopg.connect(uri)).connect()\n"
        "    db.exec_driver_sql('update parcels set n = 1')\n    raise ValueError('locked')"
    )
    with lambdainvoke.Engine() as engine:
        assert engine.function("lock", "lock.handler", code=tmp_path).call(uri).error["errorMessage"] == "locked"
    assert db.execute("select n from parcels for update").fetchone() == (0,)


def test_a_connection_that_a_package_caches_outlives_the_execution_environment(uri, tmp_path, monkeypatch):
    library = types.ModuleType("library")
    library.get = functools.cache(lambda: psycopg.connect(uri, autocommit=True))
    monkeypatch.setitem(sys.modules, "library", library)
    (tmp_path / "ask.py").write_text("import library\ndb = library.get()\nhandler = lambda sql, context: db.execute(sql).fetchone()")
    for _ in range(2):
        with lambdainvoke.Engine() as engine:
            ask = engine.function("ask", "ask.handler", code=tmp_path, strict=False)
            assert ask.invoke("select 1") == [1] and ask.call("wrong").error["errorType"] == "SyntaxError"
    library.get().close()
