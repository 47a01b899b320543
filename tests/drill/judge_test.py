"""Checks that judge.py accepts a good ledger and finds each kind of violation, that the drill's lists name only its cells,
and that it runs each service of the README and the guides."""
from dataclasses import replace

import listings
import run
from judge import Expected, violations
from timeline import Entry

BEGAN, ALARM, OVER, DONE = 20, 60, 130, 220
OUTAGE = Expected(cause="refused", culprit="queue", may_repeat=True, has_schedule=True)


def at(time, event, text="-"):
    return Entry(time, "p1", event, text)


def good_ledger():
    """Item N is sent at second N. Work stops during the incident."""
    yield from (at(0, "steady"), at(BEGAN, "incident"), at(OVER, "over"), at(DONE, "done"))
    yield from (at(ALARM, "warning", "connection refused"), at(180, "tick"))
    for second in range(DONE):
        yield at(second, "sent", str(second))
        yield at(second, "accepted", str(second))
        yield at(OVER + 5 if BEGAN <= second < OVER else second, "end", str(second))
        yield at(second, "unhealthy", "the queue fails") if ALARM <= second < OVER + 5 else at(second, "healthy")


def check(rule, words, *added, without=lambda entry: False, **expected):
    entries = [entry for entry in good_ledger() if not without(entry)]
    found = violations(sorted([*entries, *added]), replace(OUTAGE, **expected))
    assert [(number, words in text) for number, text in found] == ([(rule, True)] if rule else []), (rule, words, found)


def line(event, text):
    return lambda entry: (entry.event, entry.text) == (event, text)


def after(time, event):
    return lambda entry: entry.event == event and entry.time >= time


check(None, "a good ledger")
check(None, "the server has lost it", at(40, "forgotten", "30"), without=line("end", "30"))
check(None, "a dead letter", at(140, "dead", "30"), without=line("end", "30"))
check(None, "the server has missed the end", at(140, "end", "19"))
check(None, "its own backoff", at(200, "end", "30"), without=line("end", "30"), backoff_s=20)

check(1, "never finished", without=line("end", "30"))
check(1, "finished again", at(140, "end", "1"))
check(1, "finished again", at(210, "end", "200"))
check(1, "finished again", at(140, "end", "19"), may_repeat=False)
check(1, "up to 4 times", at(21, "end", "19"), at(22, "end", "19"), at(23, "end", "19"))
check(1, "its own check", at(50, "broken", "1 its own check"))

check(2, "checks passed", at(BEGAN + 76, "healthy"))
check(2, "checks passed", at(OVER - 1, "healthy"))
check(2, "did not return", without=after(100, "unhealthy"))
check(2, "does not match", at(100, "unhealthy", "something is wrong"))
check(2, "no warning", at(ALARM, "warning", "something is wrong"), without=after(0, "warning"))

check(3, "not resumed", without=after(BEGAN, "end"))
check(3, "finished late", at(200, "end", "30"), without=line("end", "30"))
check(3, "finished late", keeps_pace=True)
check(3, "did not accept", at(200, "duplicate", "200"), without=line("accepted", "200"))
check(3, "schedule", without=after(0, "tick"))
check(3, "fails 61 s after", at(OVER + 61, "unhealthy"))
check(3, "did not return", without=after(OVER, "healthy"))

check(4, "false alarms", at(BEGAN - 1, "unhealthy"))
check(4, "false alarms", is_quiet=True)

run.read_list("failing.txt")
assert run.read_list("ci.txt")

listings.check_pages()
assert {service.listing for service in run.SERVICES.values()} == set(listings.LISTINGS), "each listing needs a subject in services.py"
