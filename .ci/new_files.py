#!/usr/bin/env python3
"""new_files.py COMMIT SUFFIX... - the files with these endings that are new since a commit: written, not moved.

Git's own detection of renames pairs a file with one other. It misses those that were joined or cut out of several: when the
engine and the API moved into rooms, 19 files found no pair even at a similarity of 20 %. So this asks, for each file that a
commit adds, how many of its lines left an older file in the same commit. Of the files that were moved, 36 % and more; of those
that were written, 13 % at most: a quarter divides them. A file that was new stays new when it is moved.
"""

import subprocess
import sys
from collections import defaultdict

MOVED = 0.25  # of the lines of a file


def commits(base: str, suffixes: list[str]) -> list[str]:
    """The changes of each commit since base, the oldest first."""
    log = ["git", "log", "--reverse", "--format=%x00", "-p", "-U0", "--find-renames=70%", "-l0", "--no-ext-diff", "--no-color"]
    log += [f"{base}..HEAD", "--", *(f"*{suffix}" for suffix in suffixes)]
    return subprocess.run(log, check=True, capture_output=True).stdout.decode(errors="replace").split("\0")


def follow(commit: str, new: set[str]) -> None:
    """Brings the set of new files up to a commit."""
    added: dict[str, list[str]] = {}
    removed: set[str] = set()
    left, renamed = set(), set()
    for part in commit.split("\ndiff --git ")[1:]:
        head, _, body = part.partition("\n@@ ")
        name = head.split("\n", 1)[0].rsplit(" b/", 1)[1]
        lines = defaultdict(list)
        for line in body.split("\n"):
            if len(line.strip()) > 8:  # braces and blank lines say nothing
                lines[line[0]].append(line[1:].strip())
        if "\nrename from " in head:
            before = head.split("\nrename from ", 1)[1].split("\n", 1)[0]
            if before in new:
                left.add(before)
                renamed.add(name)
                continue
        elif "\nnew file mode" in head:
            added[name] = lines["+"]
        elif "\ndeleted file mode" in head and name in new:
            left.add(name)
        if name not in new:
            removed.update(lines["-"])
    new -= left
    new |= renamed
    for name, lines_added in added.items():
        moved = sum(line in removed for line in lines_added)
        if moved <= MOVED * len(lines_added):
            new.add(name)


def main() -> None:
    new: set[str] = set()
    for commit in commits(sys.argv[1], sys.argv[2:]):
        follow(commit, new)
    print("\n".join(sorted(new)))


if __name__ == "__main__":
    main()
