"""Starts and stops the servers of the broker test, for run.py and scenario.py."""
from __future__ import annotations

import os
import shlex
import signal
import subprocess
from pathlib import Path

from harness import ServerProcess, reserve_port
from serve import skip
from variants import VENV, Variant

SKIPPED = 77


class Server:
    """One server, which a shell script of this folder runs (lib.sh)."""

    def __init__(self, variant: Variant, folder: Path) -> None:
        self._script = Path(__file__).with_name(f"{variant.kind}.sh")
        self._environment = {**os.environ, **variant.server_settings}
        self._folder = folder

    def do(self, verb: str) -> None:
        result = subprocess.run(["sh", self._script, verb, self._folder], env=self._environment, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True, check=False)
        if verb == "start" and result.returncode == SKIPPED:
            skip(result.stdout.strip())
        assert result.returncode == 0, f"`{self._script.name} {verb}` exited with status {result.returncode}:\n{result.stdout}"

    def start(self) -> dict[str, str]:
        """Return the environment variables with which clients find the server."""
        self.do("start")
        return dict(word.split("=", 1) for word in shlex.split((self._folder / "env").read_text()))

    def stop(self) -> None:
        self.do("kill")


class KafkaCluster:
    """Three Kafka brokers, each of which is also a controller."""

    NODES = (1, 2, 3)
    JAVA = ("java", "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{VENV}/kafka/*")

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._brokers = {node: f"127.0.0.1:{reserve_port()}" for node in self.NODES}
        self._controllers = {node: f"127.0.0.1:{reserve_port()}" for node in self.NODES}
        self._processes: dict[int, ServerProcess] = {}

    def _format(self, node: int) -> None:
        settings = {
            "process.roles": "broker,controller",
            "node.id": node,
            "controller.quorum.voters": ",".join(f"{voter}@{address}" for voter, address in self._controllers.items()),
            "controller.listener.names": "CONTROLLER",
            "listeners": f"PLAINTEXT://{self._brokers[node]},CONTROLLER://{self._controllers[node]}",
            "log.dirs": self._folder / f"data-{node}",
            "log.cleaner.enable": "false",
            "min.insync.replicas": 2,
            "auto.leader.rebalance.enable": "false",      # so that the coordinator moves only in an outage
            "initial.broker.registration.timeout.ms": 240000,
            "offsets.topic.num.partitions": 1,
            "group.initial.rebalance.delay.ms": 0,
        }
        path = self._folder / f"{node}.properties"
        path.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
        result = subprocess.run([*self.JAVA, "kafka.tools.StorageTool", "format", "-t", "bGFtYmRhaW52b2tlLWthZg", "-c", path],
                                capture_output=True, text=True, check=False)
        assert result.returncode == 0, result.stdout + result.stderr

    def start_nodes(self, *nodes: int) -> None:
        for node in nodes:
            self._processes[node] = ServerProcess([*self.JAVA, "kafka.Kafka", f"{self._folder}/{node}.properties"], name=f"broker {node}",
                                                  log=f"{self._folder}/{node}.log")
        for node in nodes:
            self._processes[node].wait_for_log("Kafka Server started")

    def kill_node(self, node: int) -> None:
        self._processes.pop(node).stop(signal.SIGKILL)

    def start(self) -> dict[str, str]:
        if not os.path.exists(f"{VENV}/kafka/pins"):
            skip("Kafka is missing; run make broker-deps")
        self._folder.mkdir()
        for node in self.NODES:
            self._format(node)
        self.start_nodes(*self.NODES)
        return {"KAFKA_BROKERS": ",".join(self._brokers.values())}

    def stop(self) -> None:
        for node in list(self._processes):
            self.kill_node(node)
