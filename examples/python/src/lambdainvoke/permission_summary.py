"""Adds up the library's summaries of the engines that enforce permissions. The sum is printed when the process ends, or by the pytest plugin."""

from __future__ import annotations

import atexit
import sys
from typing import Any

_SUBJECTS_MAX = 50  # for each reason, as in the library

_calls: dict[str, int] = {}
_unjudged: dict[str, dict[str, int]] = {}  # counts, by reason and subject


def add(summary: dict[str, Any]) -> None:
    for result in ("Allowed", "NotAllowed", "NotJudged"):
        _calls[result] = _calls.get(result, 0) + summary[result]
    for one in summary["Unjudged"]:
        counts = _unjudged.setdefault(one["Reason"], {})
        subject = one["Subject"] if one["Subject"] in counts or len(counts) < _SUBJECTS_MAX else "and others"
        counts[subject] = counts.get(subject, 0) + one["Count"]


def _clear() -> None:
    _calls.clear()
    _unjudged.clear()


def take() -> dict[str, Any]:
    """The sum, for add() in another process. It is empty if no engine has enforced permissions."""
    rows = [
        {"Reason": reason, "Subject": subject, "Count": n}
        for reason, counts in _unjudged.items()
        for subject, n in counts.items()
    ]
    summary = {**_calls, "Unjudged": rows} if _calls else {}
    _clear()
    return summary


def take_text() -> str:
    """The sum, for the caller to print."""
    if not _calls:
        return ""
    allowed = "1 call" if _calls["Allowed"] == 1 else f"{_calls['Allowed']} calls"
    refused = f", {_calls['NotAllowed']} not allowed" if _calls["NotAllowed"] else ""
    lines = [f"Permissions: {allowed} allowed{refused}, {_calls['NotJudged']} not judged"]
    for reason, counts in _unjudged.items():
        lines.append(f"  {reason}")
        lines += (f"    {subject} ({n} times)" if n > 1 else f"    {subject}" for subject, n in counts.items())
    _clear()
    return "\n".join(lines)


@atexit.register
def _print() -> None:
    if _calls and sys.stderr is not None:
        print(take_text(), file=sys.stderr)
