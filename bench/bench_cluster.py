"""bench_cluster.py BUILD - how long a change of one function takes to reach all three servers of a cluster, with few and with many functions.

The change switches the function's reserved concurrency between 0 and 200. Invocations show when a server has it, because they use the server's own
copy of the settings. A configuration read would fetch the change itself."""
import contextlib
import os
import random
import statistics
import sys
import time

os.environ["BUILD"] = sys.argv[1]
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "integration"))

from database import database
from harness import wait_until
from serve import serve
from shutdown_help import create, ok

FEW, MANY, LIMIT_MS = 10, 5000, 200
ROUNDS = int(os.environ.get("BENCH_ROUNDS") or 60)


def row(what, baseline, theirs, ours, most):
    print(f"PG8 | {what} | {baseline} {theirs:.1f} ms | {ours:.1f} ms | {ours / theirs:.2f} | <= {most} | {'ok' if ours <= most * theirs else 'short'}",
          flush=True)


def change(servers, reserved):
    """The milliseconds from the start of the call until its response, and until the other servers behave accordingly."""
    time.sleep(random.uniform(0, 0.05))          # the servers poll, so the calls must not fall into step with them
    start = time.perf_counter()
    ok(servers[0].call("PUT", "/2017-10-31/functions/echo/concurrency", {"ReservedConcurrentExecutions": reserved}))
    call_ms = (time.perf_counter() - start) * 1000
    for server in servers[1:]:
        wait_until("the change to take effect", lambda server=server: (server.invoke("echo")[0] == 429) == (reserved == 0), interval_s=0.001)
    return call_ms, (time.perf_counter() - start) * 1000


def measure(servers, n):
    calls, totals = zip(*(change(servers, 0 if i % 2 == 0 else 200) for i in range(ROUNDS + ROUNDS % 2)), strict=True)
    row(f"a change reaches three servers, {n} functions, slowest of {len(totals)}", "limit", LIMIT_MS, max(totals), 1)
    return statistics.median(calls), statistics.median(totals)


def main():
    with database() as db, contextlib.ExitStack() as stack:
        servers = [stack.enter_context(serve("--queue", db.uri(), clock="real")) for _ in range(3)]
        for server in servers:
            server.invoke("echo")                # a cold start would count as a delay of the first change
        results = []
        for first, n in ((0, FEW), (FEW, MANY)):
            for i in range(first, n):
                create(servers[0], "", f"function-{i}")
            results.append(measure(servers, n))
    row(f"the same, median, {MANY} functions", f"{FEW} functions", results[0][1], results[1][1], 1.5)
    row(f"the call itself, median, {MANY} functions", f"{FEW} functions", results[0][0], results[1][0], 1.5)


main()
