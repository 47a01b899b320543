"""Runs a test once for each fault that can happen on AWS (lambdainvoke-explore(3)). The library has the search, faults.py carries out
the faults of SDK calls, and the pytest plugin has the marker."""

from __future__ import annotations

import json
import os
import random
import re
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Callable, Iterable, Iterator, Mapping, NamedTuple

from ._lambdainvoke import ffi, lib
from .errors import Error
from .history import forget_recent
from .http_mocks import excusing_uncalled_routes
from .native import CData, attempt, check, new_sized, new_struct, text_of
from .things import need_number

if TYPE_CHECKING:
    from .core import Core
    from .function import Function

__tracebackhide__ = True
_VERDICTS = {
    lib.LI_EXPLORE_PASSES: "passes",
    lib.LI_EXPLORE_BUG: "bug",
    lib.LI_EXPLORE_FAILS: "fails",
    lib.LI_EXPLORE_UNSTABLE: "unstable",
}
_NAME_IN_FAULT = re.compile(r"^(FAULT: |    )(\S+)", re.MULTILINE)
_FIRST_RANDOM_STATE = random.Random(0).getstate()
_running: list[Explorer] = []  # at most one


class Exploration(NamedTuple):
    verdict: str  # passes, bug, fails (also without faults) or unstable (it does something different on a second run)
    text: str
    token: str  # of the failing scenario
    n_scenarios: int
    n_dead_letters: (
        int  # scenarios that failed after a fault sent an event to a dead-letter queue or failure destination
    )
    is_complete: bool  # all possible scenarios ran, and none showed a bug


def _join(option: str, texts: str | Iterable[str] | None, separator: str = ",") -> Any:
    if texts is None:
        return ffi.NULL
    try:
        return ffi.new("char[]", (texts if isinstance(texts, str) else separator.join(texts)).encode())
    except TypeError:
        raise TypeError(f"{option} must be a string or a list of strings, but is {texts!r}") from None


class Explorer:
    """The search for one test. explore() describes the options."""

    def __init__(
        self,
        *,
        faults: int = 1,
        scenarios: int = 200,
        only: str | Iterable[str] | None = None,
        skip: str | Iterable[str] | None = None,
        synchronous: bool = False,
        all_findings: bool = False,
        accept: str | Iterable[str] | None = None,
        stale_answers: bool = False,
        replay: str | None = None,
        **unknown: object,
    ) -> None:
        for name in unknown:
            raise TypeError(
                f"there is no option {name!r}; the valid ones are: faults, scenarios, only, skip, synchronous, "
                "all_findings, accept, stale_answers"
            )
        options, made = new_struct("li_explore_options"), ffi.new("li_explorer **")
        for name, value in (("faults", faults), ("scenarios", scenarios)):
            if type(value) is not int:
                raise TypeError(f"{name} must be of type int, but is {value!r}")
        for name, value, flag in (
            ("synchronous", synchronous, lib.LI_EXPLORE_SYNCHRONOUS),
            ("all_findings", all_findings, lib.LI_EXPLORE_ALL_FINDINGS),
            ("stale_answers", stale_answers, lib.LI_EXPLORE_STALE_ANSWERS),
        ):
            if type(value) is not bool:
                raise TypeError(f"{name} must be of type bool, but is {value!r}")
            options.flags |= flag if value else 0
        texts = [_join("only", only), _join("skip", skip), _join("replay", replay), _join("accept", accept, "\n")]
        options.only, options.skip, options.token, options.accept = texts
        options.max_faults, options.max_scenarios = need_number(faults, "faults"), need_number(scenarios, "scenarios")
        attempt(lib.li_explorer_new, options, made)
        self._accepted = [line for line in text_of(texts[-1]).split("\n") if line]
        del texts
        self._handle = ffi.gc(made[0], lib.li_explorer_free)
        self.folder = os.getcwd()  # the report has paths relative to it
        self._lists_all = all_findings
        self._functions: Mapping[str, Function] = {}  # of the newest engine
        self._random_state = _FIRST_RANDOM_STATE
        self.is_last = False  # the current scenario's failure is the test's
        self.has_refused_request = False  # the current scenario has had an http_error
        self._is_suspect = True if replay else None  # None: no scenario has ended

    def begin(self) -> bool:
        """Begin the next scenario. False: the search has ended."""
        what = lib.li_explorer_next(self._handle)
        self._random_state = _FIRST_RANDOM_STATE
        self.is_last = what == lib.LI_EXPLORE_SHOW
        self.has_refused_request = False
        return bool(what != lib.LI_EXPLORE_OVER)

    @property
    def needs_lines(self) -> bool:
        """Whether the report or an accepted finding may name the current scenario's calls."""
        return self.is_last or self._lists_all or bool(self._accepted)

    def draw(self, n: int) -> bytes | None:
        """Random bytes that are the same in each scenario. None: handlers are to get real ones."""
        data = ffi.new("unsigned char[]", n)
        return bytes(ffi.buffer(data)) if lib.li_private_explorer_random(self._handle, data, n) else None

    @contextmanager
    def injecting(self) -> Iterator[None]:
        """The engines that are first used inside the block get the scenario's faults."""
        outer, _running[:] = _running[:], [self]
        try:
            with excusing_uncalled_routes(lambda: self.has_refused_request):
                yield
        finally:
            _running[:] = outer

    def swap_random_state(self) -> None:
        """Handlers get the same random numbers in each scenario, because a jitter changes the order of their calls."""
        state, self._random_state = self._random_state, random.getstate()
        random.setstate(state)

    def attach(self, engine: Core) -> None:
        attempt(lib.li_explorer_attach, self._handle, engine.handle)
        self._functions = engine.functions

    def use_logical_ids(self, text: str) -> str:
        """The library begins the sentence of a fault with the function's name, but the timeline has its logical ID."""
        names = {name: function.logical_id for name, function in self._functions.items()}
        return _NAME_IN_FAULT.sub(lambda match: match[1] + names.get(match[2], match[2]), text)

    def note_failure(self, error: BaseException) -> None:
        """An accepted finding may name a part of the message."""
        if self._accepted:
            lib.li_private_explorer_message(self._handle, str(error).encode(errors="replace"))

    def end(self, has_passed: bool) -> None:
        if self._is_suspect is None:
            self._is_suspect = not has_passed
        check(lib.li_explorer_end(self._handle, has_passed))

    def must_fail(self) -> bool:
        """An unstable test is not accused, unless its first run has failed or its token does not fit."""
        verdict = self.report().verdict
        return verdict in ("bug", "fails") or (verdict == "unstable" and bool(self._is_suspect))

    def _read_report(self) -> CData:
        report = new_sized("li_explore_report")
        check(lib.li_explorer_report(self._handle, report))
        return report

    def describe_accepting(self) -> str:
        """The last line of a failure, or "". Its option keeps what the test accepts already."""
        findings = text_of(self._read_report().findings).split("\n")[:-1]
        option = f"accept={json.dumps(self._accepted + findings, ensure_ascii=False)}"
        return f"\nTo accept {'it' if len(findings) == 1 else 'them'}, add the option {option}" if findings else ""

    def report(self) -> Exploration:
        report = self._read_report()
        text, token = self.use_logical_ids(text_of(report.text)), text_of(report.token)
        return Exploration(
            _VERDICTS[report.verdict], text, token, report.n_scenarios, report.n_dead_letters, bool(report.is_complete)
        )


def get_explorer() -> Explorer | None:
    return _running[0] if _running else None


def explore(test: Callable[[], object], **options: Any) -> Exploration:
    """Call a test once for each scenario. It must create its own engine and other state. If it fails in a scenario, its exception is
    raised, with a note that names the faults. If it cannot be explored, the result's verdict is "unstable".

    faults         how many in one scenario (default: 1)
    scenarios      the budget (default: 200)
    only, skip     names of faults, such as "crash"; the guide to exploring lists them.
                   A release, such as only="0.5", stands for the faults that it had (default: all)
    synchronous    True: also inject crashes and errors into invocations whose result goes straight to the test
    all_findings   True: go on after a failure, and list each distinct finding once
    accept         findings that do not fail the test, as a report prints them; " (app.py:12)" or " => message" narrows one
    stale_answers  True: also make reads stale in a synchronous invocation that changes nothing
    replay         the token of the only scenario to run
    """
    explorer, errors = Explorer(**options), list[BaseException]()
    while explorer.begin():
        forget_recent()
        try:
            with explorer.injecting():
                test()
        except (KeyboardInterrupt, SystemExit):
            raise
        except BaseException as error:  # pytest.fail() raises no Exception
            errors[:] = [error]
            explorer.note_failure(error)
            explorer.end(False)
        else:
            explorer.end(True)
    report = explorer.report()
    if not explorer.must_fail():
        return report
    failure = errors[0] if errors else Error("LI_E_INVALID", report.text)
    replaying = report.token and f"\nTo run only this scenario, pass replay={report.token!r}"
    failure.add_note(report.text + replaying + explorer.describe_accepting())
    raise failure
