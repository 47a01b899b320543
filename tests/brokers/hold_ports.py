"""hold_ports.py N FILE - reserve N ports and print them. A background process holds the reservations until FILE is deleted.

lib.sh calls this, because a broker runs on after its recipe has exited."""
import math
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "integration"))
from harness import reserve_port, wait_until


def main(count, path):
    print(*(reserve_port() for _ in range(int(count))), flush=True)
    with open(path, "a", encoding="ascii") as file:
        if os.fork() != 0:
            return
        # The callers read these to their end.
        os.close(sys.stdout.fileno())
        os.close(sys.stderr.fileno())
        wait_until(f"{path} to be deleted", lambda: os.fstat(file.fileno()).st_nlink == 0, timeout_s=math.inf, interval_s=0.5)


main(*sys.argv[1:])
