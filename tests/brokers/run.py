"""run.py LIFE [KIND...] - `make check-brokers`: sends 10,000 records through each kind of event source, on its real server or an emulator.

The function fails at random. The engine is killed while a batch is in flight, and the server is restarted while another is. The last records
are sent after the restart, so the source has to reconnect. No record may be lost, and an ordered source must keep its order.

The script runs in a network namespace that has only loopback. It fails if a kind fails, and counts skipped kinds as tests/run.sh does.
Environment variables: SEED chooses the function's failures (default: 1), RECORDS is at least 5,000, SECS is the longest wait for the next
record (default: 120), and V=1 prints each step."""
import collections
import json
import os
import shlex
import signal
import subprocess
import sys
import tempfile
import time
import traceback

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "integration"))
from harness import ServerProcess, read_lines, wait_until

SEED = int(os.environ.get("SEED") or 1)
SENT = int(os.environ.get("RECORDS", "10000"))
SENT_BEFORE_RESTART = SENT * 8 // 10
HOLD = SENT // 4      # each engine holds its batches after it has processed this many records
MOST_S = int(os.environ.get("SECS", "120"))
LIFE = sys.argv[1]
SKIPPED = 77
UNSHARE = ["unshare", "-rn", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]


class Skip(Exception):
    """This machine cannot test a kind."""


def kafka_numbers(failure):
    """The numbers of the records that a failure record is about."""
    for partition, info in failure["KafkaBatchInfo"]["recordsInfo"].items():
        for offset in range(int(info["firstRecordOffset"]), int(info["lastRecordOffset"]) + 1):
            yield offset * 4 + int(partition.rsplit("-", 1)[1])


# kind: what orders its records by their numbers (None: nothing does), and which numbers a failure record is about (None: there are none)
KINDS = {
    "kafka": (lambda number: number % 4, kafka_numbers),
    "sqs": (None, None),
    "kinesis": (lambda number: number % 4, None),
    "dynamodb": (lambda number: 0, None),
    "rabbitmq": (lambda number: 0, None),
    "activemq": (None, None),            # its mapping promises no order
    "mongodb": (lambda number: 0, None),
}


class Recipe:
    """The shell script that starts, restarts and stops a broker."""

    def __init__(self, kind, folder):
        self.command = ["sh", os.path.join(HERE, kind + ".sh")]
        self.folder = folder

    def do(self, verb):
        result = subprocess.run(self.command + [verb, self.folder], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        if verb == "start" and result.returncode == SKIPPED:
            raise Skip(result.stdout.strip())
        assert result.returncode == 0, f"`{os.path.basename(self.command[1])} {verb}` exited with status {result.returncode}:\n{result.stdout}"

    def environment(self):
        with open(os.path.join(self.folder, "env"), encoding="utf-8") as lines:
            return dict(os.environ, **dict(shlex.split(line)[0].split("=", 1) for line in lines))


def read_ledger(path, numbers_of):
    """Numbers as they were processed, and those that were given up. A line that was being written when the engine was killed has no end."""
    processed, given_up = [], set()
    for line in read_lines(path):
        if line.startswith("p ") and len(line) == 8:
            processed.append(int(line[2:]))
        elif line.startswith("f "):
            given_up.update(numbers_of(json.loads(line[2:])))
    return processed, given_up


def disorder(processed, key_of):
    """Records that were processed for the first time after a later one of their key."""
    last, seen, wrong = {}, set(), 0
    for number in processed:
        if number not in seen:
            wrong += number < last.get(key_of(number), -1)
            last[key_of(number)] = number
            seen.add(number)
    return wrong


def drive(kind, server, folder):
    """Run the scenario on a server that has started. A failed check raises AssertionError."""
    key_of, numbers_of = KINDS[kind]
    environment = server.environment()
    ledger = os.path.join(folder, "ledger")
    begin = time.monotonic()

    def say(what):
        if os.environ.get("V"):
            print(f"  {time.monotonic() - begin:6.1f} s  {what}; {SENT - len(missing())} done, {count_repeats()} repeated", flush=True)

    def missing():
        processed, given_up = read_ledger(ledger, numbers_of)
        return set(range(SENT)) - set(processed) - given_up

    def count_repeats():
        processed, _ = read_ledger(ledger, numbers_of)
        return len(processed) - len(set(processed))

    def send(first, end):
        subprocess.run([LIFE, kind, "send", str(first), str(end)], env=environment, check=True, timeout=300)

    def start_engine(seed):
        return ServerProcess([LIFE, kind, "run", ledger, str(seed), str(HOLD)], name=f"the engine of {kind}", env=environment)

    def wait_for(condition):
        """The timeout begins again with each new record."""
        while not condition():
            before = missing()
            wait_until(f"one of the {len(before)} missing records, of which the first is {min(before, default=None)}",
                       lambda before=before: condition() or missing() != before, timeout_s=MOST_S, interval_s=0.2)
            time.sleep(0.2)      # reading the ledger is expensive

    with open(ledger, "w", encoding="utf-8"):
        pass
    send(0, SENT_BEFORE_RESTART)
    say("sent the first records")
    with start_engine(SEED) as life:
        try:
            wait_for(lambda: "holding" in life.read_log())
        finally:
            life.kill()
    say("killed the engine")
    with start_engine(SEED + 1) as life:
        try:
            wait_for(lambda: "holding" in life.read_log())
            # The Kinesis mapping runs two batches per shard, so one failed batch may hold the checkpoint far back (ESM-104).
            if kind != "kinesis":
                assert count_repeats() < HOLD // 2, f"{count_repeats()} records were processed again after the kill, so they were not acknowledged"
            say("stopping the server")
            server.do("halt")
        finally:
            life.send_signal(signal.SIGUSR1)
        say("starting the server")
        server.do("again")
        say("restarted the server")
        send(SENT_BEFORE_RESTART, SENT)
        say("sent the last records")
        wait_for(lambda: not missing())
        say("stopping the engine")
        if kind == "kafka":
            send(0, 0)      # the engine must also stop cleanly after its topic was deleted
        life.stop_and_check()
    processed, given_up = read_ledger(ledger, numbers_of)
    wrong = disorder(processed, key_of) if key_of else 0
    assert wrong == 0, f"{wrong} records were processed out of order"
    print(f"{kind}: sent {SENT}, processed {len(set(processed))}, in the on-failure destination {len(given_up)}, repeated {count_repeats()}")


def needs_namespace(kinds):
    """Whether these kinds start a server, and this process is not yet in its own network namespace."""
    uses_own_server = kinds == ["mongodb"] and os.environ.get("LI_MONGODB_URI")
    return not uses_own_server and not os.environ.get("LI_IN_NAMESPACE")


def check(kind):
    """Return if the kind passes, and raise Skip if this machine cannot test it."""
    if kind not in subprocess.check_output([LIFE, "kinds"], text=True).split():
        raise Skip("its connector was not built; run make broker-deps")
    if needs_namespace([kind]):
        raise Skip("the server needs a network namespace, but `unshare -rn ip link set lo up` fails")
    with tempfile.TemporaryDirectory() as folder:
        server = Recipe(kind, os.path.join(folder, "server"))
        try:
            server.do("start")
            drive(kind, server, folder)
        finally:
            server.do("stop")


def report(kind):
    """Check a kind, and print and return the result."""
    begin = time.monotonic()
    try:
        check(kind)
    except Skip as reason:
        print(f"skipped: brokers/{kind}: {reason}", flush=True)
        return "skipped"
    except Exception:
        traceback.print_exc(file=sys.stdout)
        print(f"FAILED: brokers/{kind}: repeat it with `make check-brokers KIND={kind} SEED={SEED}`", flush=True)
        return "failed"
    print(f"ok: brokers/{kind} ({time.monotonic() - begin:.0f} s)", flush=True)
    return "passed"


def main():
    kinds = sys.argv[2:] or list(KINDS)
    for kind in kinds:
        if kind not in KINDS:
            sys.exit(f"KIND must be one of {', '.join(KINDS)}, but is {kind}")
    if SENT < 5000:
        sys.exit(f"RECORDS must be at least 5000, but is {SENT}")
    if needs_namespace(kinds) and subprocess.run(f"{shlex.join(UNSHARE)} true", shell=True, check=False).returncode == 0:
        os.execvpe(UNSHARE[0], [*UNSHARE, sys.executable, *sys.argv], {**os.environ, "LI_IN_NAMESPACE": "1"})
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))      # so that the server is stopped
    print(f"SEED={SEED}", flush=True)
    results = collections.Counter(report(kind) for kind in kinds)
    print(f"{results['passed']} passed, {results['failed']} failed, {results['skipped']} skipped")
    return 1 if results["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
