"""Inside a handler, every way to read the time or to wait uses the virtual clock."""

import asyncio
import datetime
import queue
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime as imported_datetime
from time import monotonic, sleep as nap, time as imported_time

import pytest
import time_machine

START = 1767225600


def run(engine, handler, timeout=900):
    return engine.function("f", lambda event, context: handler(), timeout=timeout).call()


def test_all_clocks_move_with_a_sleep(lambda_engine):
    def read():
        return [
            time.time(),
            imported_time(),
            time.time_ns() / 1e9,
            datetime.datetime.now(datetime.UTC).timestamp(),
            imported_datetime.now().timestamp(),
            time.monotonic(),
            monotonic(),
            time.monotonic_ns() / 1e9,
            time.perf_counter(),
        ]

    def handler():
        before = read()
        nap(90)
        return before[:5], [round(after - then, 6) for after, then in zip(read(), before, strict=True)]

    real_start, real_uptime = time.time(), time.monotonic()
    lambda_engine.advance(days=1)
    assert run(lambda_engine, handler).payload == [[START + 86400] * 5, [90] * 9]
    assert (
        abs(time.time() - real_start - (time.monotonic() - real_uptime)) < 60 and time.monotonic() - real_uptime < 86400
    )


def test_a_sleep_that_another_module_has_bound_is_virtual(lambda_engine):
    def retry(wait=time.sleep):
        wait(600)

    assert run(lambda_engine, retry).duration_ms == 600_000


@pytest.mark.parametrize("pause", [lambda: time.sleep(0.05), lambda: None], ids=["sleeping", "spinning"])
def test_a_loop_on_the_monotonic_clock_ends(lambda_engine, pause):
    def handler():
        deadline = time.monotonic() + 0.25
        while time.monotonic() < deadline:
            pause()

    call = run(lambda_engine, handler, timeout=1)
    assert call.error is None and call.duration_ms == pytest.approx(250, abs=1)


def test_tasks_of_a_thread_pool_sleep_in_parallel_and_print_to_the_log(lambda_engine):
    def work(n):
        time.sleep(n)
        print("slept", n)

    def handler():
        start = time.time()
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(work, [10, 30, 20]))
            pool.submit(work, 5).result()
        return time.time() - start

    call = run(lambda_engine, handler)
    assert (call.payload, call.duration_ms) == (35, 35000) and "slept 30" in call.log


def test_a_task_that_sleeps_too_long_is_a_timeout(lambda_engine):
    def handler():
        with ThreadPoolExecutor() as pool:
            pool.submit(time.sleep, 5)

    assert run(lambda_engine, handler, timeout=3).error["errorType"] == "Sandbox.Timedout"


def test_a_heartbeat_thread_causes_no_timeout(lambda_engine):
    def handler():
        has_begun, stop = threading.Event(), threading.Event()

        def beat():
            for _ in range(3):
                time.sleep(0.01)
            has_begun.set()
            stop.wait()

        threading.Thread(target=beat).start()
        has_begun.wait()
        stop.set()

    assert run(lambda_engine, handler, timeout=0.01).error is None


def test_timed_waits_of_the_standard_library_end(lambda_engine):
    def handler():
        with pytest.raises(queue.Empty):
            queue.Queue().get(timeout=0.01)
        return subprocess.run(
            [sys.executable, "-c", "print(1)"], capture_output=True, text=True, timeout=600, check=True
        ).stdout

    call = run(lambda_engine, handler, timeout=1)
    assert (call.payload, call.duration_ms) == ("1\n", 0)


def test_asyncio_run_inside_a_handler_uses_virtual_time(lambda_engine):
    async def work():
        await asyncio.gather(asyncio.sleep(100), asyncio.sleep(200), asyncio.to_thread(lambda: 1))
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(asyncio.sleep(500), 50)
        return time.time() - START

    assert run(lambda_engine, lambda: asyncio.run(work())).payload == pytest.approx(250)


def test_an_async_handler_sees_the_clock_and_its_own_variables(lambda_engine):
    async def handler(event, context):
        import os

        await asyncio.sleep(event["s"])
        time.sleep(1)
        return [os.environ["WHO"], time.time() - START]

    for name, seconds in (("a", 20), ("b", 10)):
        lambda_engine.function(name, handler, timeout=60, env={"WHO": name}).send({"s": seconds})
    lambda_engine.settle()
    assert [(r.result, r.duration_ms) for r in lambda_engine.runs] == [(["a", 21], 21000), (["b", 11], 11000)]


def test_another_thread_keeps_the_real_clock(lambda_engine):
    asked, seen = threading.Event(), queue.Queue()
    threading.Thread(target=lambda: (asked.wait(), seen.put(time.time()))).start()
    before = time.time()
    assert run(lambda_engine, lambda: (asked.set(), seen.get())[1]).payload >= before - 1


def test_the_tests_own_time_travel_takes_precedence(lambda_engine):
    with time_machine.travel(1000, tick=False):
        assert run(lambda_engine, lambda: time.time()).payload == 1000


def test_a_called_function_uses_the_time_of_its_caller(lambda_engine):
    inner = lambda_engine.function(
        "inner", lambda event, context: (time.sleep(event), time.time() - START)[1], timeout=5
    )

    def handler():
        time.sleep(1)
        return [inner.invoke(2), inner.call(9).error["errorType"], time.time() - START]

    call = run(lambda_engine, handler)
    assert (call.payload, call.duration_ms) == ([3, "Sandbox.Timedout", 8], 8000)
