"""Hosts that share a database accept and run events while hosts and servers are killed, frozen, ended and started. A ledger outside of
them says in the end what became of each event.

cluster.py SERVERS HOSTS ROUNDS [KIND …]: 2 servers commit together, and the standby is promoted when the first is killed. Exit status 0:
nothing that was accepted is lost, nothing that was refused has run, only what a victim had taken has run twice, and each event ended in
one way: one of ten fails first, another always, which its destination is told."""
import bisect
import collections
import contextlib
import http.client
import itertools
import os
import random
import signal
import struct
import sys
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "integration"))
from database import Database, database
from harness import ServerProcess, WaitError, read_port_file, wait_until
from serve import BUILD

NOTE = struct.Struct("<cBBxI16sQ")                        # as ledger.h has it
TTL_MS = 2000
BEFORE_S = 3                                              # what a victim had taken it had begun within so long
KINDS = {0: "f", 5: "a"}                                  # of a number's last digit: fails first, fails always; others succeed


class Host:
    """One lambdainvoked; after its death the next life has another port."""

    def __init__(self, folder, number, uri):
        self.folder, self.number, self.uri = folder, number, uri
        self.port_file, self.port, self.process, self.accepted = os.path.join(folder, f"port{number}"), None, None, 0
        self.port_lock = threading.Lock()    # without it, ready() could store the old port after end() has cleared it

    def start(self):
        self.process = ServerProcess(
            [os.path.join(BUILD, "lambdainvoked"), "--listen", "127.0.0.1:0", "--port-file", self.port_file, "--clock", "real",
             "--handlers", os.path.join(BUILD, "tests", "crash", "ledger.so"), "--queue", self.uri()],
            log=os.path.join(self.folder, f"host{self.number}.log"), name=f"host {self.number}",
            env={**os.environ, "LEDGER": os.path.join(self.folder, "ledger")})

    def ready(self):
        with self.port_lock:
            self.port = self.port or read_port_file(self.port_file)
            return self.port is not None

    def end(self, sign):
        with self.port_lock, contextlib.suppress(FileNotFoundError):
            self.port = None
            os.remove(self.port_file)
        self.process.stop(sign)


class Client(threading.Thread):
    """Asks one host after the other, and writes down what it was told."""

    def __init__(self, hosts, numbers, over):
        super().__init__(daemon=True)
        self.hosts, self.numbers, self.over = hosts, numbers, over
        self.accepted, self.refused, self.unknown = {}, {}, 0

    def run(self):
        while not self.over.is_set():
            host = random.choice(self.hosts)
            port = host.port
            if port is None:
                time.sleep(0.01)
                continue
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
            try:
                for _ in range(50):
                    self.ask(connection, host)
            except (OSError, http.client.HTTPException):
                self.unknown += 1
                time.sleep(0.02)
            connection.close()

    def ask(self, connection, host):
        number = next(self.numbers)
        kind = KINDS.get(number % 10, "o")
        connection.request("POST", "/2015-03-31/functions/task/invocations", f'"{kind} {number}"', {"X-Amz-Invocation-Type": "Event"})
        answer = connection.getresponse()
        text = answer.read()
        if answer.status == 202:
            self.accepted[answer.getheader("x-amzn-RequestId")] = number
            host.accepted += 1
        elif b"may still run" in text or b"outcome unknown" in text:
            self.unknown += 1
        else:
            self.refused[number] = f"{answer.status} {text.decode()}"


class Victims:
    """Whose events may run twice: those that this process (None: any) began between two places of the ledger."""

    def __init__(self, folder):
        self.ledger, self.times, self.places, self.spans = os.path.join(folder, "ledger"), [], [], []

    def look(self):
        self.times.append(time.monotonic())
        self.places.append(os.path.getsize(self.ledger) if os.path.exists(self.ledger) else 0)

    def begin(self, pid=None):
        self.look()
        at = max(0, bisect.bisect_left(self.times, time.monotonic() - BEFORE_S) - 1)
        self.spans.append([pid, self.places[at], None])

    def end(self):
        self.look()
        self.spans[-1][2] = self.places[-1]

    def had(self, place, pid):
        return any(p in (None, pid) and a <= place < b for p, a, b in self.spans)


class Cluster:
    def __init__(self, folder, first, n_servers, n_hosts):
        self.folder, self.servers, self.n_servers, self.victims = folder, [first], n_servers, Victims(folder)
        if n_servers == 2:
            self.add_standby()
        self.hosts = [Host(folder, i, self.uri) for i in range(n_hosts)]

    def uri(self):
        at = ",".join(f"127.0.0.1:{s.port}" for s in self.servers)
        return f"postgresql://test@{at}/postgres?target_session_attrs=read-write&ttl={TTL_MS}"

    def add_standby(self, port=None):
        first = self.servers[0]
        second = Database(first.folder, first.programs, first.user, f"data{time.monotonic_ns()}")
        second.port = port or second.port
        second.run("pg_basebackup", "-R", "-c", "fast", "-D", second.data, "-d", first.uri())
        second.start()
        first.ask("ALTER SYSTEM SET synchronous_standby_names = '*'")
        first.ask("SELECT pg_reload_conf()")
        wait_until("a synchronous standby", lambda: first.ask("SELECT sync_state FROM pg_stat_replication") == "sync")
        self.servers.append(second)

    def kill_host(self):
        host = self.victim()
        self.victims.begin(host.process.pid)
        host.end(signal.SIGKILL)
        self.victims.end()
        host.start()

    def end_host(self):                  # nobody's victim: nothing runs twice by it
        host = self.victim()
        host.end(signal.SIGTERM)
        host.start()

    def freeze_host(self):
        host = self.victim()
        self.victims.begin(host.process.pid)
        with host.process.frozen():
            time.sleep(2 * TTL_MS / 1000)
        time.sleep(TTL_MS / 1000)        # until it knows
        self.victims.end()

    def restart_server(self):
        self.victim()
        self.victims.begin()
        self.servers[0].stop(signal.SIGQUIT)
        self.servers[0].start()
        self.victims.end()

    def promote(self):
        if self.n_servers < 2:
            return self.restart_server()
        self.victim()
        old, new = self.servers
        self.victims.begin()
        old.stop(signal.SIGQUIT)
        new.ask("ALTER SYSTEM SET synchronous_standby_names = ''")
        new.ask("SELECT pg_reload_conf(), pg_promote()")
        self.victims.end()
        before, began = sum(h.accepted for h in self.hosts), time.monotonic()
        wait_until("an accepted event after the promotion", lambda: sum(h.accepted for h in self.hosts) > before, interval_s=0.005)
        print(f"the first accept came {time.monotonic() - began:.2f} s after the promotion", flush=True)
        self.servers = [new]
        return self.add_standby(old.port)        # hosts know both places since their start

    def kill_both(self):
        self.kill_host()
        time.sleep(3)
        self.restart_server()

    def end_without_server(self):
        host = self.victim()
        self.victims.begin()
        self.servers[0].stop(signal.SIGQUIT)
        time.sleep(0.3)
        ending = threading.Thread(target=host.end, args=[signal.SIGTERM])
        ending.start()
        time.sleep(random.uniform(0, 2))
        self.servers[0].start()
        ending.join()
        self.victims.end()
        host.start()

    def lose_standby(self):
        if self.n_servers < 2:
            return self.kill_host()
        self.victim()
        self.servers[1].stop(signal.SIGINT)
        time.sleep(10)
        return self.servers[1].start()

    def new_host(self):
        host = Host(self.folder, len(self.hosts), self.uri)
        host.start()
        self.hosts.append(host)

    def victim(self):
        """A round is meaningful only if its victim has done some work."""
        return random.choice(wait_until("a host that has accepted events", lambda: [h for h in self.hosts if h.port and h.accepted > 20]))


class Ledger:
    """What became of each event, by its id."""

    def __init__(self, folder, victims):
        self.runs, self.ends, self.told, self.numbers = collections.Counter(), collections.defaultdict(set), collections.Counter(), {}
        begun = collections.defaultdict(list)
        with open(os.path.join(folder, "ledger"), "rb") as f:
            data = f.read()
        for at in range(0, len(data) - NOTE.size + 1, NOTE.size):
            kind, _, state, pid, request, number = NOTE.unpack_from(data, at)
            name = request.hex()
            if kind == b"S":
                self.runs[name] += 1
                self.numbers[name] = number
                begun[name].append((at, pid))
            elif kind == b"T":
                self.ends[name].add(state)
            elif kind == b"D":
                self.told[name] += 1
        self.again = [k for k, n in self.runs.items() if n > self.planned(k)]
        self.innocent = [k for k in self.again if not any(victims.had(at, pid) for at, pid in begun[k])]

    def planned(self, name):
        return 2 if self.numbers[name] % 10 in KINDS else 1

    def wrong_ends(self, accepted):
        """In two ways; or its destination knows of one that succeeded, or of none that failed."""
        return [k for k in accepted if k in self.runs and
                (len(self.ends[k]) > 1 or (self.told[k] > 0) != (KINDS.get(self.numbers[k] % 10) == "a"))]


def main():
    n_servers, n_hosts, n_rounds = map(int, sys.argv[1:4])
    kinds = sys.argv[4:] or ["kill_host", "restart_server", "promote", "kill_both", "freeze_host", "lose_standby", "end_host", "new_host",
                             "end_without_server"]
    random.seed(os.environ.get("SEED", "1"))
    with tempfile.TemporaryDirectory(prefix="li-crash-") as folder, database() as first:
        cluster = Cluster(folder, first, n_servers, n_hosts)
        over, numbers = threading.Event(), itertools.count(1)
        began = time.monotonic()
        for host in cluster.hosts:
            host.start()
        wait_until("all hosts to be ready", lambda: all(h.ready() for h in cluster.hosts))
        print(f"{n_hosts} hosts started at once on an empty database accept after {time.monotonic() - began:.1f} s", flush=True)
        clients = [Client(cluster.hosts, numbers, over) for _ in range(4 * n_hosts)]
        for client in clients:
            client.start()

        def watch():
            while not over.is_set():
                for host in list(cluster.hosts):
                    host.ready()
                cluster.victims.look()
                time.sleep(0.02)
        threading.Thread(target=watch, daemon=True).start()
        for i in range(n_rounds):
            time.sleep(random.uniform(0.5, 2))
            wait_until("all hosts to be ready", lambda: all(h.ready() for h in cluster.hosts))    # a host cannot start without its database
            kind = kinds[i % len(kinds)]
            getattr(cluster, kind)()
            print(f"round {i + 1}: {kind}; {sum(len(c.accepted) for c in clients)} accepted", flush=True)
        time.sleep(1)
        over.set()
        for client in clients:
            client.join(90)
        accepted = {k.replace("-", ""): v for c in clients for k, v in c.accepted.items()}
        refused = {k: v for c in clients for k, v in c.refused.items()}
        with contextlib.suppress(WaitError):     # the events that are left are reported below
            wait_until("the queue to be empty", lambda: cluster.servers[0].ask("SELECT count(*) FROM lambdainvoke.event") == "0", interval_s=0.2)
        for host in cluster.hosts:
            host.end(signal.SIGTERM)
        for server in cluster.servers[1:]:
            server.stop()
        ledger = Ledger(folder, cluster.victims)
        lost = [k for k in accepted if k not in ledger.runs]
        wrong = ledger.wrong_ends(accepted)
        refused_run = refused.keys() & set(ledger.numbers.values())
        left = cluster.servers[0].ask("SELECT count(*) FROM lambdainvoke.event")
        for host in cluster.hosts if os.environ.get("LOGS") else []:
            with open(os.path.join(folder, f"host{host.number}.log")) as log:
                print(f"--- host {host.number}:", log.read()[-3000:])
        print(f"accepted {len(accepted)}, lost {len(lost)}, run twice {len(ledger.again)}, of them not taken by a victim {len(ledger.innocent)}, "
              f"unknown {sum(c.unknown for c in clients)}, refused {len(refused)}, refused but run {len(refused_run)}, "
              f"ended in another way than theirs {len(wrong)}, still there {left}")
        for text, n in collections.Counter(refused[k] for k in refused_run).items():
            print(f"refused, and run: {n} with {text}")
        if cluster.servers[0] is not first:
            cluster.servers[0].stop()
        return 1 if lost or refused_run or wrong or ledger.innocent or left != "0" else 0


if __name__ == "__main__":
    sys.exit(main())
