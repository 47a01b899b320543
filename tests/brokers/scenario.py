"""The driver of the broker test. It sends records all the time, does things to the consumers and the broker, and notes that in the ledger.

One process begins alone, and meets each trouble that a handler can have. In each round, two more join. Then, in an order that the seed
chooses, one stops, one is killed, one is replaced, and the broker restarts. The seed also chooses the processes and the troubled records.
Each step waits until work has resumed, so a slow machine only makes the run longer."""
from __future__ import annotations

import os
import random
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import rules
from harness import ServerProcess, wait_until
from ledger import Ledger
from servers import KafkaCluster, Server
from variants import BATCH, Variant

TIMEOUT_S = int(os.environ.get("SECS") or 240)
INTERVAL_S = 0.4


class Scenario:
    def __init__(self, variant: Variant, server: Server | KafkaCluster, life: str, environment: dict[str, str], folder: Path, seed: int) -> None:
        self.ledger = Ledger(folder / "ledger")
        self._variant = variant
        self._promises = variant.promises
        self._server = server
        self._life = [life, variant.kind]
        self._environment = environment
        self._folder = folder
        self._random = random.Random(seed)
        self._chunk = BATCH * max(self._promises.partitions, 6)
        self._processes: list[ServerProcess] = []
        self._consumers: dict[str, ServerProcess] = {}
        self._troubled: set[int] = set()
        self._n_sent = 0
        self._began = time.monotonic()

    # ---- records

    def _ask(self, *arguments: object) -> str:
        command = [*self._life, *map(str, arguments)]
        result = subprocess.run(command, env=self._environment, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
        assert result.returncode == 0, f"`{' '.join(command)}` exited with status {result.returncode}:\n{result.stderr}"
        return result.stdout

    def _send(self, *troubles: str) -> None:
        records = range(self._n_sent, self._n_sent + self._chunk)
        for trouble, record in zip(troubles, self._random.sample(records, len(troubles)), strict=True):
            (self._folder / f"{record}.{trouble}").touch()
            self._troubled.add(record)
        self.ledger.write("sent", records=records)
        print(self._ask("send", records.start, records.stop), end="")
        self._n_sent = records.stop

    def _unfinished(self) -> set[int]:
        return rules.unfinished(self.ledger.read())

    # ---- waiting

    def _wait(self, what: str, condition: Callable[[], object], *, is_sending: bool = True) -> None:
        def poll() -> bool:
            if condition():
                return True
            if is_sending and len(self._unfinished()) < 4 * self._chunk:
                self._send()
            return False

        wait_until(what, poll, timeout_s=TIMEOUT_S, interval_s=INTERVAL_S)

    def _wait_for_work(self, step: str) -> None:
        self.ledger.write("fault", step)
        self._wait(f"work to resume after the step '{step}'", lambda: not any(rules.work_resumes(self.ledger.read(), self._promises)))
        self._wait("the troubled records to be handled or dead letters", lambda: not self._troubled & self._unfinished())
        print(f"{time.monotonic() - self._began:6.1f} s  {step}: {' '.join(self._consumers)} running, {self._n_sent} records sent", flush=True)

    def _wait_for_commits(self, *, is_holding: bool = False) -> None:
        """Kafka's commits are asynchronous, so no number bounds the records in flight. Instead, the broker must get a commit for all that is handled."""
        if self._variant.kind != "kafka":
            return
        entries = self.ledger.read()
        late = rules.late_calls(entries)
        handled = [record for entry in entries if entry.event == "end" and entry.who not in late for record in entry.records]

        def is_committed() -> bool:
            firsts = list(map(int, self._ask("committed").split()))
            if not firsts:
                return False
            self.ledger.write("committed", records=firsts)
            gaps = rules.gaps(self.ledger.read()) if is_holding and self._promises.is_consumer else set()
            return all(record < firsts[record % len(firsts)] or firsts[record % len(firsts)] in gaps for record in handled)

        self._wait("the handled records to be committed", is_committed, is_sending=False)

    # ---- processes

    def _spawn(self, command: str, name: str) -> ServerProcess:
        process = ServerProcess([*self._life, command, name], name=name, log=f"{self._folder}/{name}.log", env=self._environment, cwd=self._folder)
        self._processes.append(process)
        process.wait_for_log("life: ready")
        return process

    def _choose_busy_consumer(self) -> str:
        if self._promises.shares_work:
            return self._random.choice(list(self._consumers))
        return next(entry.process for entry in reversed(self.ledger.read()) if entry.event == "begin")

    def _stop(self, name: str, *, is_sending: bool = True) -> None:
        process = self._consumers.pop(name)
        process.terminate()
        self._wait(f"{name} to exit", lambda: process.poll() is not None, is_sending=is_sending)
        process.stop_and_check()
        self.ledger.write("stopped", name)

    # ---- steps

    def join(self) -> None:
        name = f"p{len(self._processes)}"
        self.ledger.write("started", name)
        self._consumers[name] = self._spawn("consume", name)

    def stop(self) -> None:
        self._stop(self._choose_busy_consumer())

    def replace(self) -> None:
        """As in a rolling deployment, the old process stops while the new one is still joining."""
        old = self._choose_busy_consumer()
        self.join()
        self._stop(old)

    def kill(self) -> None:
        """The handlers are held first, so that the kill meets a running batch however fast the machine is."""
        name = self._choose_busy_consumer()
        process = self._consumers.pop(name)
        process.send_signal(signal.SIGUSR1)
        self._wait(f"{name} to hold a batch", lambda: any(entry.event == "held" and entry.process == name for entry in self.ledger.read()))
        self._wait_for_commits(is_holding=True)
        self.ledger.write("killed", name)
        process.stop(signal.SIGKILL)

    def restart(self) -> None:
        self._wait_for_commits()
        self._send()
        self.ledger.write("outage")
        if isinstance(self._server, KafkaCluster):
            leader = int(wait_until("all replicas to be in sync", lambda: self._ask("leader"), interval_s=INTERVAL_S))
            self._server.kill_node(leader)
            self._wait_for_work("kill-leader")
            self._server.start_nodes(leader)
        else:
            self._server.do("again")
        self._wait_for_work("reconnect")
        self._wait_for_commits()
        self.ledger.write("recovered")

    # ---- the whole run

    def _run_round(self) -> None:
        # A poison message blocks a queue's consumer for up to two minutes, so a queue gets only the first one.
        is_queue = self._promises.order != "always" and not self._promises.is_consumer
        troubles = [trouble for trouble in self._variant.troubles if not (is_queue and trouble == "poison")]
        faults = [self.stop, self.kill, self.replace, self.restart]
        self._random.shuffle(faults)
        for step in [self.join, self.join, *faults]:
            self._send("slow", self._random.choice(troubles))
            step()
            self._wait_for_work(step.__name__)

    def run(self, rounds: int) -> None:
        try:
            for trouble in self._variant.troubles:
                self._send(trouble)
            if "poison" in self._variant.troubles and not self._variant.has_checkpoints:
                self._spawn("dead-letters", "reader")
            self.join()
            self._wait_for_work("start")
            for _ in range(rounds):
                self._run_round()
            self._wait("the last records", lambda: not self._unfinished(), is_sending=False)
            if self._variant.deletes_topic:
                self._wait_for_commits()
                self._ask("delete")      # a process must also stop cleanly after its topic was deleted
            self._stop(self._choose_busy_consumer(), is_sending=False)
        finally:
            for process in self._processes:
                process.stop(signal.SIGKILL)
