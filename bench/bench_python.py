"""bench_python.py WHEEL TESTS - what a call and an event cost from Python, beside the handler called plainly with JSON both ways; how
big the wheel is, and how long six tests take."""

import contextlib
import io
import json
import os
import statistics
import sys
import time

import pytest

from lambdainvoke import Engine

N = 3000
EVENT = {"order": 1, "card": "4242", "items": [{"sku": "a", "n": 2}]}


def handler(event, context):
    return {"charged": event["order"]}


def plain():
    for _ in range(N):
        json.loads(json.dumps(handler(json.loads(json.dumps(EVENT)), None)))


class Clock:
    """Adds up what pytest spends in tests, their setup and their end."""

    seconds = 0.0

    def pytest_runtest_logreport(self, report):
        self.seconds += report.duration


def row(what, against, ours, ratio, target):
    print(f"PY | {what} | {against} | {ours} | {ratio:.2f} | <= {target} | {'ok' if ratio <= target else 'short'}")


def main():
    engine = Engine()
    function = engine.function("orders", handler)

    def invoke():
        for _ in range(N):
            function.invoke(EVENT)

    def send():
        for _ in range(N):
            function.send(EVENT)
        engine.advance()

    cases = [plain, invoke, send]
    rounds = []
    for _ in range(int(os.environ.get("BENCH_ROUNDS", 9))):
        times = []
        for case in cases:
            start = time.thread_time_ns()
            case()
            times.append((time.thread_time_ns() - start) / N / 1000)
        rounds.append(times)
    floor = statistics.median(times[0] for times in rounds)
    for i, what, target in ((1, "invoke, a handler in Python", 3), (2, "an asynchronous event, a handler in Python", 2)):
        ratio = statistics.median(times[i] / times[0] for times in rounds)
        ours = statistics.median(times[i] for times in rounds)
        row(what, f"the plain call, JSON both ways {floor:.1f} us", f"{ours:.1f} us", ratio, target)
    size = os.path.getsize(sys.argv[1]) / 1e6
    print(f"PY | the wheel, with the library in it | - | {size:.2f} MB | - | - | -")
    times = []
    for _ in range(5):
        clock = Clock()
        with contextlib.redirect_stdout(io.StringIO()):
            assert pytest.main(["-q", "-p", "no:cacheprovider", sys.argv[2]], plugins=[clock]) == 0
        times.append(clock.seconds)
    seconds = statistics.median(times)
    row("six tests of hours and days", "0.1 s", f"{seconds:.3f} s", seconds / 0.1, 1)


main()
