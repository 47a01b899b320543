"""Handlers that hold locks in a real PostgreSQL server do not hang the test. python.sh runs it, with the drivers on the module path."""

import os
import sys

import lambdainvoke
import psycopg
import pytest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "integration"))
from database import database

SHIP = """
import importlib, os, time, boto3
db = importlib.import_module(os.environ["DRIVER"]).connect(os.environ["DATABASE"])

def handler(event, context):
    db.cursor().execute("update parcels set n = n + 1")
    time.sleep(event.get("seconds", 0))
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
