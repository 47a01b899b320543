"""`lambdainvoke queue import` skips an event whose key another event has, and does not count it as imported.
Tenants and order keys survive a move between the storages."""

import base64
import contextlib
import json
import os
import resource
import signal
import sqlite3
import struct
import subprocess
import tempfile
import uuid
from typing import Any

from database import database
from serve import BUILD, skip

IDEMPOTENCY_KEY, UNIQUE_KEY, SENDER, ORDER_KEY = 3, 6, 10, 11  # LI_TAIL_*
PARKED_MS = 1 << 50
SKIPPED = "%d events skipped, because other events have their unique or idempotency keys"


def queue(*arguments: str, text: str = "") -> list[str]:
    command = [os.path.join(BUILD, "lambdainvoke"), "queue", *arguments]
    done = subprocess.run(command, input=text, check=False, capture_output=True, text=True)
    assert done.returncode == 0, done
    return done.stdout.splitlines()


def event(number: int, key: str, tag: int = UNIQUE_KEY, **more: Any) -> str:
    tail = base64.b64encode(struct.pack("=HHI", tag, 0, len(key)) + key.encode()).decode()
    members = {"requestId": f"11111111-1111-4111-8111-{number:012}", "function": "mail", "payload": str(number)}
    members |= {"acceptedMs": 1766000000000, "dueMs": 1766000000000, "tailBase64": tail}
    return json.dumps({"event": members | more}) + "\n"


def imported(n_events: int, n_known: int) -> str:
    return f"{n_events} events and 0 settings imported, {n_known} already existed"


def test_unique_keys(uri: str) -> None:
    assert queue("import", uri, text=event(1, "a") + event(2, "b")) == [imported(2, 0)]
    lines = event(3, "a") + event(4, "b", outcome=2, record="{}") + event(5, "c") + event(6, "c")
    lines += event(7, "a", function="other")
    assert queue("import", uri, text=lines) == [imported(2, 0), SKIPPED % 3]
    assert queue("import", uri, text=lines) == [imported(0, 2), SKIPPED % 3]
    assert sorted(json.loads(line)["event"]["payload"] for line in queue("export", uri)) == ["1", "2", "5", "7"]
    sender = event(10, "d")
    sender_id = uuid.UUID(json.loads(sender)["event"]["requestId"]).bytes
    tail = struct.pack("=HHI16sHHI1s", SENDER, 0, 16, sender_id, UNIQUE_KEY, 0, 1, b"d")
    follower = event(11, "d", tailBase64=base64.b64encode(tail).decode())
    assert queue("import", uri, text=sender + follower) == [imported(2, 0)]


def test_idempotency_keys(uri: str) -> None:
    assert queue("import", uri, text=event(8, "a", IDEMPOTENCY_KEY)) == [imported(1, 0)]
    assert queue("import", uri, text=event(9, "a", IDEMPOTENCY_KEY)) == [imported(0, 0), SKIPPED % 1]


def stored_order(path: str) -> list[tuple[str, bool, int]]:
    """The payload of each event in an SQLite file, whether it is parked, and its place, which ends its tail."""
    with contextlib.closing(sqlite3.connect(path)) as db:
        rows = db.execute("SELECT head, data FROM event ORDER BY seq").fetchall()
    return [(data[:2].decode(), struct.unpack_from("<Q", head, 24)[0] >= PARKED_MS, struct.unpack("=Q", data[-8:])[0]) for head, data in rows]


def test_tenants_and_order_survive_moves(folder: str, uri: str) -> None:
    first, last = os.path.join(folder, "first.db"), os.path.join(folder, "last.db")
    name = "mail:live@a b:c@" + "d" * 250
    lines = [event(n, "ab"[n % 2], ORDER_KEY, function=name, dueMs=1766000000100 - n) for n in range(20, 26)]
    queue("import", first, text="".join(lines))
    assert stored_order(first) == [(str(n), n > 21, n - 19) for n in range(20, 26)], stored_order(first)
    queue("import", uri, text="\n".join(queue("export", first)) + "\n")
    moved = [line for line in queue("export", uri) if name in line]
    assert all(base64.b64decode(json.loads(line)["event"]["tailBase64"])[9:] == b"" for line in moved), moved
    queue("import", last, text=event(19, "a", ORDER_KEY, function=name))
    queue("import", last, text="\n".join(moved) + "\n")
    stored = stored_order(last)
    assert [place for _, _, place in stored] == list(range(1, 8)), stored
    assert [payload for payload, is_parked, _ in stored if not is_parked] == ["19", "21"], stored
    events = [json.loads(line)["event"] for line in queue("export", last)]
    numbers = [int(one["payload"]) for one in events[1:]]
    assert sorted(numbers, key=lambda n: n % 2) == [20, 22, 24, 21, 23, 25], numbers
    assert all(one["function"] == name for one in events), events
    assert all(abs(one["dueMs"] + int(one["payload"]) - 1766000000100) < 60000 for one in events), events


def test_numbers_are_right_or_refused(path: str) -> None:
    queue("import", path, text=event(1, "a", dueMs="1898457794450", starts="2"))
    [exported] = [json.loads(line)["event"] for line in queue("export", path)]
    assert (exported["dueMs"], exported["starts"]) == (1898457794450, 2)
    for name, value in ("dueMs", "2030-02-28"), ("dueMs", -1), ("acceptedMs", 1.5), ("starts", 256), ("outcome", True):
        command = [os.path.join(BUILD, "lambdainvoke"), "queue", "import", path]
        done = subprocess.run(command, input=event(2, "b", **{name: value}), check=False, capture_output=True, text=True)
        assert done.returncode == 1 and f"line 1: {name} must be a whole number" in done.stderr, done


def test_a_setting_does_not_hide_a_failure(path: str) -> None:
    def limit_file_size() -> None:
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, 1 << 20))

    lines = event(1, "a", payload="1" * (3 << 20)) + json.dumps({"setting": {"table": "t", "key": "k", "value": "v"}}) + "\n"
    command = [os.path.join(BUILD, "lambdainvoke"), "queue", "import", path]
    done = subprocess.run(command, input=lines, preexec_fn=limit_file_size, check=False, capture_output=True, text=True)
    assert done.returncode == 1 and done.stderr, done


for library in "sqlite", "postgres":
    if not os.path.exists(os.path.join(BUILD, f"liblambdainvoke-{library}.so")):
        skip(f"liblambdainvoke-{library} is not built")
with tempfile.TemporaryDirectory() as folder:
    test_unique_keys(os.path.join(folder, "queue.db"))
    test_numbers_are_right_or_refused(os.path.join(folder, "numbers.db"))
    test_a_setting_does_not_hide_a_failure(os.path.join(folder, "full.db"))
with database("-c", "fsync=off") as db:
    test_unique_keys(db.uri())
    test_idempotency_keys(db.uri())
    with tempfile.TemporaryDirectory() as folder:
        test_tenants_and_order_survive_moves(folder, db.uri())
print("an import skips and reports the events whose keys are taken")
