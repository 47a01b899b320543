"""What pytest prints about lost work, refused calls and caught errors. test_rules.py has the cases that all languages share."""

import boto3
import pytest
from boto3.dynamodb.conditions import Attr, Key
from moto import mock_aws

import lambdainvoke
from lambdainvoke import findings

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
        assert len(lambda_engine.losses) == n
"""


def test_passing_tests_print_a_loss_and_a_refused_call_once(pytester):
    pytester.makepyfile(PASSING)
    result = pytester.runpytest_subprocess("-p", "no:cacheprovider", "-W", "error::UserWarning")
    result.assert_outcomes(passed=2)
    result.stdout.fnmatch_lines(["Work was lost:", "  mail *is lost*", "A call was refused:", "  ssm GetParameter *"])
    assert [result.stdout.str().count(text) for text in ("is lost", "was not sent to AWS")] == [1, 1]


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
    losses = []

    def scenario():
        with lambdainvoke.Engine() as engine:
            stock = ["chair"]
            engine.function("once", lambda event, context: stock.pop()).send({})
            engine.settle()
            losses.extend(engine.losses)

    findings.take()
    lambdainvoke.explore(scenario)
    assert losses and findings.take() == {}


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
