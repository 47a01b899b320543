"""What pytest prints about lost work, refused calls and caught errors. test_rules.py has the cases that all languages share."""

import re
import sys
import threading
import unittest

import boto3
import pytest
from boto3.dynamodb.conditions import Attr, Key
from moto import mock_aws

import lambdainvoke
from lambdainvoke import findings
from lambdainvoke.current_test import find_test_name

PASSING = """
    import boto3, pytest

    def careless(event, context):
        try:
            boto3.client("ssm").get_parameter(Name="a")
        except Exception:
            pass
        raise RuntimeError("no mail server")

    @pytest.mark.parametrize("n", [1, 2])
    def test_it(lambda_engine, n):
        mail = lambda_engine.function("mail", careless)
        for _ in range(n):
            mail.send({})
        lambda_engine.settle()
"""


def test_passing_tests_print_a_loss_once_each_and_a_refused_call_once(pytester):
    pytester.makepyfile(PASSING)
    result = pytester.runpytest_subprocess("-p", "no:cacheprovider", "-W", "error::UserWarning")
    result.assert_outcomes(passed=2)
    result.stdout.fnmatch_lines(
        ["Work was lost:", "  *::test_it?1?: mail *is lost*", "A call was refused:", "  ssm GetParameter *"]
    )
    assert [result.stdout.str().count(text) for text in ("is lost", "was not sent to AWS")] == [2, 1]


LOSSES = """
    import lambdainvoke, unittest

    def lose(engine):
        engine.function("mail", lambda event, context: 1 / 0).send({})
        engine.settle()

    class Mail(unittest.TestCase):
        def setUp(self):
            self.engine = self.enterContext(lambdainvoke.Engine())

        def test_expects_it(self):
            lose(self.engine)
            assert self.engine.losses

        def test_has_a_bug(self):
            lose(self.engine)

        def test_reads_too_early(self):
            assert not self.engine.losses
            lose(self.engine)

        def test_reads_one_of_two_engines(self):
            with lambdainvoke.Engine() as other:
                lose(other)
                lose(self.engine)
                assert other.losses

    class Shared(unittest.TestCase):
        @classmethod
        def setUpClass(cls):
            cls.engine = cls.enterClassContext(lambdainvoke.Engine())

        def test_a_shares_a_bug(self):
            lose(self.engine)

        def test_b_expects_it(self):
            lose(self.engine)
            assert self.engine.losses
"""


@pytest.mark.parametrize("runner", ["pytest", "pytest -n 2", "unittest"])
def test_each_test_hears_of_the_losses_that_it_has_not_read(pytester, runner):
    if "-n" in runner:
        pytest.importorskip("xdist")
    pytester.makepyfile(test_mail=LOSSES)
    result = pytester.run(sys.executable, "-m", *runner.split())
    names = re.findall(r"(test_\w+): mail .*is lost", "\n".join(result.outlines + result.errlines))
    assert result.ret == 0
    assert sorted(names) == [
        "test_a_shares_a_bug",
        "test_has_a_bug",
        "test_reads_one_of_two_engines",
        "test_reads_too_early",
    ]


def test_a_handler_finds_the_name_of_its_unittest(lambda_engine, monkeypatch):
    class Case(unittest.TestCase):
        def runTest(self):
            names.append(lambda_engine.function("f", lambda *_: find_test_name(threading.get_ident())).invoke())

    names = []
    monkeypatch.setattr("lambdainvoke_pytest.current_test", "")
    Case().run()
    assert names == [Case().id()]


def test_the_losses_beyond_the_limit_are_mentioned(lambda_engine, monkeypatch):
    findings.take()
    monkeypatch.setattr(findings, "_KEPT", 1)
    for name in "ab":
        lambda_engine.function(name, lambda event, context: 1 / 0).send({})
    lambda_engine.settle()
    assert list(findings.take().values())[1:] == ["Work was lost: Only the first 1 losses are shown."]


def test_a_failed_test_has_a_report_although_nothing_has_happened(pytester, save):
    folder = save({"template.yaml": "Resources: {Jobs: {Type: AWS::SQS::Queue}}"})
    pytester.makepyfile(f"def test_it(lambda_engine): assert lambda_engine.load({str(folder)!r}).runs")
    pytester.runpytest_subprocess("-p", "no:cacheprovider").stdout.fnmatch_lines(["No handler has run."])


def test_the_report_has_the_output_of_runs_that_have_returned(lambda_engine):
    chatty = lambda_engine.function("chatty", lambda event, context: print(*range(500), sep="\n"))
    store = lambda_engine.function("store", lambda event, context: print("cannot store the order"))
    for function in chatty, store, store:
        function.invoke()
    report = lambda_engine.report()
    assert "Output of store:\n  cannot store the order\n  ... the same in 2 runs" in report
    assert "  29\n  ... 440 more lines ...\n  470\n" in report


def test_a_loss_after_an_injected_fault_is_listed_but_not_printed():
    engines = []

    def scenario():
        with lambdainvoke.Engine() as engine:
            stock = ["chair"]
            engine.function("once", lambda event, context: stock.pop()).send({})
            engine.settle()
            engines.append(engine)

    findings.take()
    lambdainvoke.explore(scenario)
    assert findings.take() == {} and any(engine.losses for engine in engines)


def test_the_timeline_spells_out_the_conditions_of_a_query():
    def query(event, context):
        table = boto3.resource("dynamodb").Table("missing")
        table.query(KeyConditionExpression=Key("id").eq("7"), FilterExpression=Attr("n").gt(1) & Attr("m").exists())

    def scenario():
        with mock_aws(), lambdainvoke.Engine() as engine:
            engine.function("query", query).call()
            raise AssertionError(engine.report())

    with pytest.raises(AssertionError) as failure:
        lambdainvoke.explore(scenario)
    assert "id = '7'" in str(failure.value) and "(n > 1 AND attribute_exists(m))" in str(failure.value)
