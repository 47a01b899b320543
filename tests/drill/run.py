"""run.py [NAME...] - the drill: runs cells of the table of subjects and incidents side by side, and judges each by judge.py.

A name is a cell such as postgres/silent, a subject, an incident, a pattern such as 'to-*', or `ci` for the cells in ci.txt (default: all).
`list` prints the table. The cells in failing.txt are known to fail, and do not fail the run. A cell that fails keeps its folder.
Environment variables: those of drill.mk, CELLS, the number of cells at once (default: 64), and KEEP=1, which keeps every cell's folder."""
from __future__ import annotations

import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from fnmatch import fnmatch
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(1, str(HERE.parent / "integration"))
import busy  # noqa: F401 (it adds rows)
import deployments  # noqa: F401 (it adds its rows to INCIDENTS)
import links  # noqa: F401 (it adds rows)
import releases  # noqa: F401 (it adds rows)
import stalls  # noqa: F401 (it adds rows)
from cell import Cell
from incidents import INCIDENTS, LACKS
from listings import LISTINGS
from services import SERVICES, UNAFFECTED
from sources import SOURCES
from subjects import DESTINATIONS, STORAGES, Postgres, start_server

SUBJECTS = {**STORAGES, **DESTINATIONS, **SOURCES, **SERVICES}
TABLE = [f"{subject}/{incident}" for incident in INCIDENTS for subject in SUBJECTS]
CELL_TIMEOUT_S = 900
STAGGER_S = 0.5
start_lock = threading.Lock()


def why_left_out(cell: str) -> str | None:
    subject, incident = cell.split("/")
    if not SUBJECTS[subject].has_all_incidents and not INCIDENTS[incident].has_services:
        return "left out: the incident is not among those of the printed services"
    if cell in UNAFFECTED:
        return f"left out: {UNAFFECTED[cell]}"
    for trait in INCIDENTS[incident].needs:
        if trait not in SUBJECTS[subject].traits:
            return f"left out: {LACKS[trait]}"
    return None


def read_list(name: str) -> dict[str, str]:
    """Return the cell that begins each line of a file, with the rest of the line."""
    rows = [line.partition(" ") for line in (HERE / name).read_text().splitlines() if line and not line.startswith("#")]
    for cell, _, _ in rows:
        if cell not in TABLE or why_left_out(cell):
            sys.exit(f"tests/drill/{name} names {cell}, which is no cell; T=list prints them")
    return {cell: rest.strip() for cell, _, rest in rows}


def cells_named(name: str) -> list[str]:
    if name == "ci":
        return list(read_list("ci.txt"))
    cells = [cell for cell in TABLE if not why_left_out(cell) and any(fnmatch(word, name) for word in (cell, *cell.split("/")))]
    if not cells:
        sys.exit(f"{name} is {why_left_out(name)}" if name in TABLE else f"no cell matches {name}; T=list prints them")
    return cells


def enter_namespaces() -> None:
    """The drill gets only loopback, and may mount a small disk. PostgreSQL does not run as root."""
    if os.environ.get("LI_IN_DRILL"):
        return
    os.environ["LI_IN_DRILL"] = "1"
    os.execvp("unshare", ["unshare", "--map-user=65534", "--map-group=65534", "--keep-caps", "--net", "--mount",
                          "sh", "-c", 'ip link set lo up && exec "$@"', "sh", sys.executable, "-B", *sys.argv])


def build_services(names: set[str], folder: Path) -> None:
    """This comes before the first cell, because compilers would disturb its time limits."""
    os.environ["SERVICES"] = str(folder)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        list(pool.map(lambda name: LISTINGS[name].build(folder / name), names))


def be_cell(name: str) -> None:
    subject, incident = name.split("/")
    errors: list[threading.ExceptHookArgs] = []
    threading.excepthook = errors.append
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    signal.alarm(CELL_TIMEOUT_S)
    with contextlib.ExitStack() as stack:
        found = Cell(SUBJECTS[subject], INCIDENTS[incident], stack).run()
    if errors:
        raise errors[0].exc_value
    Path("violations.json").write_text(json.dumps(found))


def run_cell(name: str, top: Path, known: dict[str, str]) -> str:
    """Print the cell's result, and return its first word. A crash or an error of the drill is never a known failure."""
    folder = top / name.replace("/", "_")
    folder.mkdir()
    with start_lock:
        time.sleep(STAGGER_S)
    began = time.monotonic()
    process = subprocess.run([sys.executable, "-B", HERE / "run.py", "--cell", name], cwd=folder, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, text=True, check=False)
    if process.returncode != 0:
        verdict = "FAILED"
        details = [f"the cell exited with status {process.returncode}", *process.stdout.splitlines()[-12:]]
    elif found := json.loads((folder / "violations.json").read_text()):
        verdict = "known" if name in known else "FAILED"
        details = [f"rule {rule}: {text}" for rule, text in found]
    else:
        verdict = "ok"
        details = ["it has passed; remove it from tests/drill/failing.txt if it is cured"] if name in known else []
    if verdict == "ok" and not os.environ.get("KEEP"):
        shutil.rmtree(folder, ignore_errors=True)      # a mount point stays
    else:
        details.append(f"see {folder}/ledger")
    print("\n    ".join([f"{verdict}: drill/{name} ({time.monotonic() - began:.0f} s)", *details]) + "\n", end="", flush=True)
    return verdict


def main(names: list[str]) -> int:
    known = read_list("failing.txt")
    if names == ["list"]:
        for cell in sorted(TABLE):
            print(f"{cell:40}", why_left_out(cell) or (f"fails {known[cell]}" if cell in known else "runs"))
        return 0
    cells = list(dict.fromkeys(cell for name in names or ["*"] for cell in cells_named(name)))
    enter_namespaces()
    top = Path(tempfile.mkdtemp(prefix="li-drill-"))
    print(f"drill: {len(cells)} cells of about four minutes each, in {top}", flush=True)
    subjects = [SUBJECTS[cell.split("/")[0]] for cell in cells]
    build_services({subject.listing for subject in subjects} - {""}, top / "services")
    with contextlib.ExitStack() as stack:
        if any(isinstance(subject, Postgres) for subject in subjects):
            Postgres.create_template(stack)
        pool = ThreadPoolExecutor(int(os.environ.get("CELLS") or 64))
        try:
            servers = {subject.server for subject in subjects} - {""}
            list(pool.map(lambda kind: start_server(kind, top / kind, stack), servers))
            verdicts = list(pool.map(lambda cell: run_cell(cell, top, known), cells))
        finally:
            pool.shutdown(cancel_futures=True)
    for kind in servers:
        shutil.rmtree(top / kind / "data")
    if set(verdicts) == {"ok"} and not os.environ.get("KEEP"):
        shutil.rmtree(top, ignore_errors=True)
    print(f"{verdicts.count('known')} cells failed that are known to fail (tests/drill/failing.txt)")
    print(f"{verdicts.count('ok')} passed, {verdicts.count('FAILED')} failed, 0 skipped")
    return 1 if "FAILED" in verdicts else 0


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if sys.argv[1:2] == ["--cell"]:
        be_cell(sys.argv[2])
    else:
        sys.exit(main(sys.argv[1:]))
