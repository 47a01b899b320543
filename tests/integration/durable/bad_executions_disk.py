"""Durable executions on a disk that gives trouble: each write fails while it is full, and what was answered goes on when there is room; a
damaged row sets its execution aside and no other; a file of release 0.1 is taken as it is. Run in a mount name space of its own."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import sqlite3
import subprocess
import tempfile
import urllib.parse
import uuid

from durable.executions import CALLBACKS, WRONG, Execution, create, refused, zipped
from harness import reserve_port, wait_until
from serve import BUILD, serve, skip
from durable.turns import Turns

LARGE = "x" * 300000
OLD = pathlib.Path(__file__).resolve().parents[2] / "stored/0.1/written.tar.gz"


@contextlib.contextmanager
def lives_in(folder, port, clock="real"):
    with serve("--attach", f"f={port}", "--data", folder, clock=clock) as host:
        yield host, Turns(port)


def begin(host):
    host.call("DELETE", "/2015-03-31/functions/f")       # it was made for the runtime, and is not durable
    create(host, "python3.13", zipped("app.py", "1"))


def no_room(answer, what):
    status, _, body = answer
    assert status in (500, 503, 507), (what, status, body[:300])


def step(id, payload):
    return [{"Id": id, "Type": "STEP", "Action": "SUCCEED", "Payload": payload}]


def fill(folder):
    """All that is left, to the last byte."""
    with open(os.path.join(folder, "ballast"), "wb", buffering=0) as f:
        for size in 1 << 20, 4096, 1:
            with contextlib.suppress(OSError):
                while f.write(b"x" * size) == size:
                    pass


def a_full_disk(folder):
    port = reserve_port()
    with lives_in(folder, port) as (host, turns):
        begin(host)
        one = Execution(host, turns, "one")
        id = one.go_on([{"Id": "c", "Type": "CALLBACK", "Action": "START"}])[0]["CallbackDetails"]["CallbackId"]
        callback = CALLBACKS + urllib.parse.quote(id, safe="") + "/succeed"
        one.go_on(step("known", "1"))
        fill(folder)
        token = one.token
        kept = ["known"]
        while (answer := one.send(step(f"reserved-{len(kept)}", LARGE)))[0] == 200:      # some room is kept for what has begun
            kept.append(f"reserved-{len(kept)}")
            one.token = json.loads(answer[2])["CheckpointToken"]
        no_room(answer, "a checkpoint")
        no_room(host.call("POST", callback, LARGE), "a callback's answer")
        no_room(host.call("POST", "/2015-03-31/functions/f/invocations?Qualifier=$LATEST", json.dumps(LARGE), {"X-Amz-Invocation-Type": "Event"}), "a start")
        no_room(host.call("POST", one.path + "/stop", json.dumps({"ErrorMessage": LARGE})), "a stop")
        assert json.loads(host.call("GET", one.path)[2])["Status"] == "RUNNING"
        turns.end(one.turn, Status="SUCCEEDED", Result=LARGE)
        # Its end could not be written, and it does not run again until there is room.
        wait_until("the event to wait", lambda: b"\nlambdainvoke_events_pending 1\n" in host.call("GET", "/_lambdainvoke/metrics")[2])
        os.unlink(os.path.join(folder, "ballast"))
        one.begin()
        assert one.token != token
        one.go_on(step("later", LARGE))
        assert host.call("POST", callback, "yes")[0] == 200
        assert [o["Id"] for o in one.go_on()] == ["c"]
        steps = [e["Id"] for e in one.history() if e["EventType"] == "StepSucceeded"]
        assert steps == [*kept, "later"], steps
        assert one.end(Status="SUCCEEDED", Result="1") == "SUCCEEDED"


def a_damaged_row(folder):
    """Of the step that was answered last: without it, the step would run again."""
    port = reserve_port()
    with lives_in(folder, port) as (host, turns):
        begin(host)
        whole = Execution(host, turns, "whole")
        first = whole.token
        id = whole.go_on([{"Id": "c", "Type": "CALLBACK", "Action": "START"}])[0]["CallbackDetails"]["CallbackId"]
        turns.end(whole.turn, Status="PENDING")
        damaged = Execution(host, turns, "damaged")
        damaged.go_on(step("charge", "1"))
    with contextlib.closing(sqlite3.connect(os.path.join(folder, "lambdainvoke.db"))) as file, file:
        key = uuid.UUID(damaged.arn.rsplit("/", 1)[1]).bytes          # its few events stand in its head
        n = file.execute("UPDATE setting SET value = x'0102' WHERE tab = ? AND key = ?", [b"durable", key]).rowcount
        assert n == 1, n
    with lives_in(folder, port) as (host, turns):
        assert host.call("POST", CALLBACKS + urllib.parse.quote(id, safe="") + "/succeed", "1")[0] == 200
        whole.host, whole.turns = host, turns
        whole.begin()
        refused(whole.send(step("again", "1"), first), WRONG, "Invalid checkpoint token", "a token of the life before")
        assert whole.end(Status="SUCCEEDED", Result="1") == "SUCCEEDED"
        status, _, body = host.call("GET", damaged.path)
        assert status == 500 and b"amaged" in body, (status, body)
        one = Execution(host, turns, "next")
        assert one.end(Status="SUCCEEDED", Result="1") == "SUCCEEDED"


def a_file_of_release_0_1(folder):
    port = reserve_port()
    subprocess.run(["tar", "--no-same-owner", "-xf", OLD, "-C", folder], check=True)
    for life in "stopped", "killed":
        for name in life, "again":                       # and in the life after
            with lives_in(os.path.join(folder, life), port, "virtual-auto") as (host, turns):
                begin(host)
                # A synchronous call advances the clock, so the invocation would time out at once if its runtime were not there yet.
                with contextlib.closing(turns.wait()) as runtime, concurrent.futures.ThreadPoolExecutor() as caller:
                    answer = caller.submit(host.call, "POST", "/2015-03-31/functions/f/invocations?Qualifier=$LATEST", "1", {"X-Amz-Durable-Execution-Name": name})
                    turns.end(runtime.getresponse().headers["Lambda-Runtime-Aws-Request-Id"], Status="SUCCEEDED", Result="7")
                assert answer.result()[0] == 200 and answer.result()[2] == b"7", answer.result()


def main():
    if not os.path.exists(os.path.join(BUILD, "liblambdainvoke-sqlite.so")):
        skip("liblambdainvoke-sqlite is not built (libsqlite3 is missing)")
    with tempfile.TemporaryDirectory() as place:
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m", "tmpfs", place], stderr=subprocess.DEVNULL, check=False).returncode:
            skip("a tmpfs cannot be mounted here")
        try:
            a_full_disk(place)
        finally:
            subprocess.run(["umount", place], check=False)
    for row in a_damaged_row, a_file_of_release_0_1:
        with tempfile.TemporaryDirectory() as place:
            row(place)


main()
