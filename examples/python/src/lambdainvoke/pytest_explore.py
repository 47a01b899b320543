"""The marker lambda_explore. The pytest plugin calls this for a test that has it.

The scenarios run without reports, each with fresh fixtures. Then either the failing scenario runs as any test does, with its report and
--pdb, or the reports of the first scenario stand for the test."""

from __future__ import annotations

import os
import shlex
from typing import Any, Literal

import pytest
from _pytest import runner

from . import private
from .explorer import Explorer

PROPERTY = "lambda_explore"


class Search:
    def __init__(self, item: pytest.Item) -> None:
        """The options of a test's marker take precedence over those of its class and its module."""
        private.check("_pytest")
        options: dict[str, Any] = {}
        for marker in reversed(list(item.iter_markers(PROPERTY))):
            if marker.args:
                raise TypeError(f"it takes only keywords, such as faults=2, but has {marker.args}")
            options |= marker.kwargs
        token = item.config.getoption("lambda_replay")
        self._item: Any = item
        self._explorer = Explorer(**options | ({"replay": token} if token else {}))
        self._first: list[pytest.TestReport] = []
        self._has_first_failed = False
        self._has_failed = False  # in the current scenario
        self._is_showing = False

    def run(self, next_item: pytest.Item | None) -> None:
        item = self._item
        item.config.pluginmanager.register(self)
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        try:
            with self._explorer.injecting():
                self._search(next_item)
        finally:
            item.config.pluginmanager.unregister(self)
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)

    def _search(self, next_item: pytest.Item | None) -> None:
        while self._explorer.begin():
            self._has_failed = False
            if self._explorer.is_last:
                self._is_showing = True
                runner.runtestprotocol(self._item, nextitem=next_item)
                return
            reports = self._run_quietly()
            if not self._first or self._has_first_failed:  # the search may begin again
                self._first, self._has_first_failed = reports, self._has_failed
            self._explorer.end(not self._has_failed)
        self._report_first(next_item)

    def _run_phase(self, when: Literal["setup", "call", "teardown"], **more: object) -> pytest.TestReport:
        """The exception decides, because xfail changes the report. A skip ends the search only in the first scenario."""
        item, interrupts = self._item, (pytest.exit.Exception, KeyboardInterrupt)
        hook = getattr(item.ihook, f"pytest_runtest_{when}")
        call = pytest.CallInfo.from_call(lambda: hook(item=item, **more), when, reraise=interrupts)
        report: pytest.TestReport = item.ihook.pytest_runtest_makereport(item=item, call=call)
        if call.excinfo is not None and not (self._first and call.excinfo.errisinstance(pytest.skip.Exception)):
            if not self._has_failed:
                self._explorer.note_failure(call.excinfo.value)
            self._has_failed = True
        return report

    def _run_quietly(self) -> list[pytest.TestReport]:
        """With the item's parent as the next item, only the fixtures of the function end."""
        item = self._item
        n_properties = len(item.user_properties)
        item._initrequest()
        reports = [self._run_phase("setup")]
        if reports[0].passed:
            reports.append(self._run_phase("call"))
        reports.append(self._run_phase("teardown", nextitem=item.parent))
        item._report_sections.clear()
        del item.user_properties[n_properties:]
        item._request = False
        if item.cls is not None:  # a method gets a new instance
            vars(item).pop("_instance", None)
            item._obj = None
        return reports

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Notices a failed subtest. The scenario that is shown ends at its first failure, or else at its teardown."""
        self._has_failed |= not report.passed
        if not self._is_showing or (report.passed and report.when != "teardown"):
            return
        self._is_showing = False
        self._explorer.end(report.passed)
        result = self._explorer.report()
        path = os.path.relpath(self._item.path, self._item.config.invocation_params.dir)
        test = path + "::" + self._item.nodeid.partition("::")[2]
        command = f"pytest {shlex.quote(test)} --lambda-replay={result.token}"
        text = result.text + (f"\nTo run only this scenario: {command}" if result.token else "")
        text += self._explorer.describe_accepting()
        if report.failed and hasattr(report.longrepr, "addsection"):
            report.longrepr.addsection(PROPERTY, text)  # type: ignore[union-attr]
        elif report.passed and self._explorer.must_fail():
            report.outcome, report.longrepr = "failed", text
        elif not report.skipped:
            self._summarize(report, text)

    def _summarize(self, report: pytest.TestReport, text: str) -> None:
        """A test that could not be explored must not count as passed."""
        report.user_properties.append((PROPERTY, text))
        if report.passed and self._explorer.report().verdict == "unstable":
            path, line, _ = self._item.reportinfo()
            report.outcome, report.longrepr = "skipped", (os.fspath(path), (line or 0) + 1, f"Skipped: {text}")

    def _report_first(self, next_item: pytest.Item | None) -> None:
        """The fixtures of wider scopes end only now."""
        item = self._item
        setup, call, teardown = self._first
        self._summarize(call, self._explorer.report().text)
        ending = pytest.CallInfo.from_call(lambda: item.session._setupstate.teardown_exact(next_item), "teardown")
        if ending.excinfo is not None:
            teardown = item.ihook.pytest_runtest_makereport(item=item, call=ending)
        for report in (setup, call, teardown):
            item.ihook.pytest_runtest_logreport(report=report)
