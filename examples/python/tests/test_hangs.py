"""A run that makes no progress ends with its stack, and overlapping runs do not share a package's threading.local."""

import os
import subprocess
import sys

import lambdainvoke
import pytest

HANGING = """
import ctypes, os, sys, time
from lambdainvoke import hangs

def attach_debugger():
    sys.modules["_pydevd_bundle"] = sys
    while hangs._Watchdog.present.guard.most_ticks:
        ctypes.CDLL(None).usleep(10000)

def lock_twice(library):
    mutex = ctypes.create_string_buffer(128)
    for _ in range(2):
        library(None).pthread_mutex_lock(mutex)

def sleeper(event, context):
    time.sleep(2)

def stuck(event, context):
    {}

def test_it(lambda_engine):
    lambda_engine.function("other", sleeper).send(1)
    lambda_engine.advance(seconds=1)
    lambda_engine.function("f", stuck, timeout=1).invoke()

def test_next(lambda_engine):
    assert lambda_engine.function("f", lambda event, context: 1).invoke() == 1
"""
CASES = {
    "os.read(os.pipe()[0], 1)": ["f hangs", "in sleeper", "1 failed, 1 passed"],
    "while True: sum(range(9))": ["f hangs", "in sleeper", "1 failed, 1 passed"],
    "lock_twice(ctypes.CDLL)": ["f hangs", "in sleeper", "cannot be interrupted"],
    "lock_twice(ctypes.PyDLL)": ["holds the GIL"],
    # A debugger that attaches late stops the watching thread, as holding the GIL does.
    "attach_debugger(); ctypes.PyDLL(None).sleep(12); 1 / 0": [
        "ZeroDivisionError",
        "1 failed, 1 passed",
    ],
}


@pytest.mark.skipif(sys.platform != "linux", reason="it uses a mutex of zeros")
def test_a_hanging_run_ends_with_its_stack(tmp_path):
    """The cases mostly wait, so they run at once."""
    variables = os.environ | {"LAMBDAINVOKE_HANG_SECONDS": "1", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    children = []
    for i, statement in enumerate(CASES):
        (tmp_path / f"test_{i}.py").write_text(HANGING.format(statement))
        command = [sys.executable, "-m", "pytest", "-p", "lambdainvoke_pytest", f"test_{i}.py"]
        children.append(
            subprocess.Popen(
                command, cwd=tmp_path, env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
            )
        )
    try:
        for child, expected in zip(children, CASES.values(), strict=True):
            output = child.communicate(timeout=300)[0]
            assert child.returncode != 0 and all(text in output for text in ["in stuck", *expected]), output
    finally:
        for child in children:
            child.kill()


def test_a_wrong_allowance_is_refused(monkeypatch):
    monkeypatch.setenv("LAMBDAINVOKE_HANG_SECONDS", "soon")
    with pytest.raises(lambdainvoke.Error, match="LAMBDAINVOKE_HANG_SECONDS must be"):
        lambdainvoke.Engine()


def test_the_waits_of_a_debugger_take_no_virtual_time(lambda_engine, monkeypatch):
    monkeypatch.setitem(sys.modules, "_pydevd_bundle", sys)
    pause = compile("import threading, time; time.sleep(0.01); threading.Event().wait(0.01)", "pydevd.py", "exec")
    function = lambda_engine.function("f", lambda event, context: exec(pause, {}))
    function.invoke()
    assert function.runs[0].duration_ms == 0


GREEN_THREADS = """
import _thread, lambdainvoke

def start(function, args):
    function(*args)

start.__module__ = "gevent.thread"
_thread.start_new_thread = start
lambdainvoke.Engine().close()
"""


def test_the_guard_does_not_take_the_only_thread_of_gevent():
    subprocess.run([sys.executable, "-c", GREEN_THREADS], check=True, timeout=300)


SESSIONS = """
import threading

class Local(threading.local):
    def __init__(self, first):
        self.stack = [first]

local = Local("first")
local.setting = "of the import"
"""
HANDLER = """
import time
from local_sessions import local

def handler(event, context):
    local.stack.append(event)
    time.sleep(1)
    return [local.stack.pop(), *local.stack, local.setting]
"""


def test_overlapping_runs_have_their_own_thread_locals(lambda_engine, tmp_path):
    (tmp_path / "local_sessions-1.dist-info").mkdir()
    (tmp_path / "local_sessions-1.dist-info/RECORD").write_text("local_sessions.py,,")
    (tmp_path / "local_sessions.py").write_text(SESSIONS)
    (tmp_path / "work.py").write_text(HANDLER)
    function = lambda_engine.function("f", "work.handler", code=tmp_path)
    for events in ([0, 1, 2], [3, 4, 5]):
        for event in events:
            function.send(event)
        lambda_engine.settle()
    assert [run.result for run in function.runs] == [[n, "first", "of the import"] for n in range(6)]
