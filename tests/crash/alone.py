"""A function with reserved concurrency 1, called at many hosts for a while, by callers who wait and by events. The host that has the credit
is killed again and again: never do two run at once, and it goes on.

alone.py SECONDS HOSTS"""
import http.client
import os
import signal
import sys
import tempfile
import threading
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "integration"))     # which has a cluster.py, too
from cluster import NOTE, TTL_MS, Host
from database import database
from harness import wait_until

TASK = "/2015-03-31/functions/task/invocations"


def call(port, method, path, body, kind="RequestResponse"):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    try:
        connection.request(method, path, body, {"X-Amz-Invocation-Type": kind})
        answer = connection.getresponse()
        answer.read()
        return answer.status
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def work(host, over, counts):
    while not over.is_set():
        if not host.ready():
            time.sleep(0.01)
            continue
        kind = "Event" if counts["asked"] % 10 == 0 else "RequestResponse"
        counts["asked"] += 1
        status = call(host.port, "POST", TASK, '"s 1"', kind)
        counts[status] = counts.get(status, 0) + 1
        if status != 200:
            time.sleep(0.01)


def read(folder):
    """The notes in order: a start or an end, and whose."""
    with open(os.path.join(folder, "ledger"), "rb") as f:
        data = f.read()
    notes = [NOTE.unpack_from(data, at) for at in range(0, len(data) - NOTE.size + 1, NOTE.size)]
    return [(kind, pid) for kind, _, _, pid, _, _ in notes if kind in (b"S", b"E")]


def main():
    seconds, n_hosts = map(int, sys.argv[1:3])
    with tempfile.TemporaryDirectory(prefix="li-alone-") as folder, database() as server:
        uri = server.uri(f"?ttl={TTL_MS}")
        hosts = [Host(folder, i, lambda: uri) for i in range(n_hosts)]
        for host in hosts:
            host.start()
        wait_until("all hosts to be ready", lambda: all(h.ready() for h in hosts))
        assert call(hosts[0].port, "PUT", "/2017-10-31/functions/task/concurrency", '{"ReservedConcurrentExecutions":1}') == 200
        wait_until("all hosts to know the function", lambda: all(call(h.port, "GET", "/2019-09-30/functions/task/concurrency", None) == 200 for h in hosts))
        time.sleep(TTL_MS / 1000)                        # all have read it
        first, killed, pauses = len(read(folder)) if os.path.exists(os.path.join(folder, "ledger")) else 0, set(), []
        over, counts = threading.Event(), [{"asked": 0} for _ in hosts]
        callers = [threading.Thread(target=work, args=[h, over, c]) for h, c in zip(hosts, counts, strict=True) for _ in range(2)]
        for caller in callers:
            caller.start()
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            time.sleep(min(10, seconds / 3))
            last = read(folder)[-1][1]                   # who runs it has the credit
            victim = next(h for h in hosts if h.process.pid == last)
            killed.add(last)
            victim.end(signal.SIGKILL)
            began, n = time.monotonic(), len(read(folder))
            wait_until("another host to run the function", lambda n=n: len(read(folder)) > n)
            pauses.append(time.monotonic() - began)
            victim.start()
        over.set()
        for caller in callers:
            caller.join()
        for host in hosts:
            host.end(signal.SIGTERM)
        running, twice, runs, by = set(), 0, 0, set()
        for kind, pid in read(folder)[first:]:
            if kind == b"E":
                running.discard(pid)
                continue
            twice += bool(running - killed) or pid in running
            running = {pid}
            runs += 1
            by.add(pid)
        print(f"{runs} runs by {len(by)} processes, {len(killed)} killed, went on after {', '.join(f'{p:.1f}' for p in pauses)} s, "
              f"two at once: {twice}; answers {[c for c in counts]}")
        return 1 if twice or len(by) < n_hosts else 0


sys.exit(main())
