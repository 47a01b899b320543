"""run.py LIFE VARIANT - the broker test: runs scenario.py on a real server or an emulator, and checks its ledger with rules.py.

LIFE is the program of life.c, and variants.py lists the variants. The test runs in a network namespace that has only loopback.
Environment variables: SEED (default: 1), ROUNDS (default: 1), and SECS, the longest wait for one condition (default: 240).
A failed run leaves its ledger and logs in a folder, whose name it prints."""
from __future__ import annotations

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parent.parent / "integration"))
import rules
from database import database
from ledger import Entry, records_of
from scenario import Scenario
from serve import skip
from servers import KafkaCluster, Server
from variants import BATCH, VARIANTS, WORKERS, Variant

SEED = int(os.environ.get("SEED") or 1)
ROUNDS = int(os.environ.get("ROUNDS") or 1)
SHOWN_VIOLATIONS = 5


def enter_namespace(variant: Variant) -> None:
    uses_own_server = variant.kind == "mongodb" and os.environ.get("LI_MONGODB_URI")
    if uses_own_server or os.environ.get("LI_IN_NAMESPACE"):
        return
    unshare = ["unshare", "-rn", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    if variant.has_checkpoints:
        unshare += ["unshare", "--map-user=65534", "--map-group=65534"]      # PostgreSQL does not run as the namespace's root
    if subprocess.run([*unshare, "true"], check=False).returncode != 0:
        skip("the server needs a network namespace, but `unshare -rn ip link set lo up` fails")
    os.execvpe(unshare[0], [*unshare, sys.executable, "-B", *sys.argv], {**os.environ, "LI_IN_NAMESPACE": "1"})


def run_scenario(life: str, variant: Variant, folder: Path) -> tuple[list[Entry], bool]:
    """Return the ledger, and whether the scenario has reached its end."""
    server = KafkaCluster(folder / "server") if variant.is_cluster else Server(variant, folder / "server")
    sizes = {"PARTITIONS": str(variant.promises.partitions), "KEYS": str(variant.promises.orders), "BATCH": str(BATCH), "WORKERS": str(WORKERS)}
    with contextlib.ExitStack() as stack:
        stack.callback(server.stop)
        environment = {**os.environ, **server.start(), **sizes, **variant.settings}
        environment["MONGOC_DISABLE_SHM"] = "1"      # or each killed process leaves a file in /dev/shm
        if variant.has_checkpoints:
            environment["STORE_URI"] = stack.enter_context(database("-c", "fsync=off")).uri("?ttl=10000")
        scenario = Scenario(variant, server, life, environment, folder, SEED)
        try:
            scenario.run(ROUNDS)
        except (AssertionError, subprocess.SubprocessError):
            traceback.print_exc(limit=0, file=sys.stdout)
            return scenario.ledger.read(), False
        return scenario.ledger.read(), True


def summarize(entries: list[Entry]) -> str:
    handled = len(records_of(entries, "end"))
    repeated = sum(len(entry.records) for entry in entries if entry.event == "end") - handled
    return f"sent {len(records_of(entries, 'sent'))}, handled {handled}, dead letters {len(records_of(entries, 'dead'))}, repeated {repeated}"


def main(life: str, name: str) -> int:
    variant = VARIANTS[name]
    enter_namespace(variant)
    if variant.kind not in subprocess.check_output([life, "kinds"], text=True).split():
        skip("its connector was not built; run make broker-deps")
    if variant.needs and not os.path.exists(variant.needs):
        skip(f"{variant.needs} is missing; run make broker-deps")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))      # so that the servers are stopped
    with tempfile.TemporaryDirectory(prefix=f"li-{name}-") as folder:
        entries, is_complete = run_scenario(os.path.abspath(life), variant, Path(folder))
        broken = rules.check(entries, variant.promises)
        if not is_complete:
            print("The scenario has ended early, so the records that were still waiting count as lost.")
        for rule, violations in broken.items():
            print(f"{rule} is broken {len(violations)} times:", *violations[:SHOWN_VIOLATIONS], sep="\n    ")
        print(summarize(entries))
        if is_complete and not broken:
            return 0
        kept = shutil.copytree(folder, f"{folder}-failed", ignore=shutil.ignore_patterns("data*", "state", "modules", "applications"))
    print(f"The ledger and the logs are in {kept}. Repeat the run with `make check-brokers KIND={name} SEED={SEED} ROUNDS={ROUNDS}`.")
    return 1


if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[2] not in VARIANTS:
        sys.exit(f"usage: run.py LIFE {'|'.join(VARIANTS)}")
    sys.exit(main(*sys.argv[1:]))
