"""Engine.load with other forms of projects, and with wrong input."""

import json
import os
import zipfile

import boto3
import pytest
from aws_durable_execution_sdk_python import durable_execution
from aws_durable_execution_sdk_python.config import Duration
from moto import mock_aws

from lambdainvoke import Engine, Error, NotFound

PROJECT = os.path.join(os.path.dirname(__file__), "project")
HEAD = "Transform: AWS::Serverless-2016-10-31\nGlobals: {Function: {Runtime: python3.13, Handler: index.handler}}\nResources:\n"
ECHO = "handler = lambda event, context: {'statusCode': 200, 'body': __import__('json').dumps(event)}"


def function(name, **properties):
    return f"  {name}: {json.dumps({'Type': 'AWS::Serverless::Function', 'Properties': properties})}\n"


def ignore(event, context):
    return None


@pytest.fixture
def app(lambda_engine):
    return lambda_engine.load(
        PROJECT,
        parameters={"Stage": "test"},
        handlers={"Worker": lambda event, context: os.environ["STAGE"]},
        env={"STAGE": "own"},
    )


def test_a_fake_replaces_a_function_and_nothing_needs_moto(app):
    app["Incoming"].send({"id": "7"})
    app.settle()
    assert [(run.function, run.result) for run in app.runs] == [("Intake", None), ("Worker", "own")]
    assert app.outputs["WorkUrl"] == app.queues["Work"].url and app.queues[app["Work"].name] is app["Work"]
    assert {one.logical_id for one in app.skipped} == {"Flow", "Orders", "Files", "Uploads"}
    app.tables["Files"].modify({"id": "a"}, {"id": "a", "n": 1})
    app.settle()
    assert app.functions["Index"].runs[0].result == ["MODIFY"]


def test_wrong_names_list_the_valid_ones(app, lambda_engine):
    for call, said in [
        (lambda: app.queues["Incomming"], "no queue 'Incomming'; the valid ones are: Incoming, IncomingDead, Work$"),
        (lambda: app.topics["News"], "no topic 'News'; there are none"),
        (lambda: app["Order"], "no resource 'Order'.* Orders,"),
        (lambda: app["Flow"], "Flow .*StateMachine.* was skipped"),
        (lambda: app["Place"].start(), "Place is not durable"),
        (lambda: app["Place"].http, "Place has no function URL"),
        (lambda: app.http.get("orders"), "must begin with a slash"),
        (lambda: app.http.get("/orders").headers["etag"], "no header 'etag'.* content-type"),
        (lambda: lambda_engine.table_stream("t", view="ALL"), "KEYS_ONLY, NEW_AND_OLD_IMAGES"),
        (
            lambda: lambda_engine.function("f", ignore, durable={"Timeout": 1}),
            "ExecutionTimeout, RetentionPeriodInDays",
        ),
        (
            lambda: lambda_engine.function("f", "main.handler", code=PROJECT + "/src/api"),
            "called 'main'; the valid ones are: app$",
        ),
        (lambda: lambda_engine.function("f", "app.handler", code="nowhere"), "nowhere is not a folder"),
        (
            lambda: lambda_engine.function("f", ignore).on_stream(lambda_engine.stream("s"), start="OLDEST"),
            "LATEST, TRIM_HORIZON",
        ),
        (lambda: lambda_engine.queue("q.fifo").send("m"), "needs a group"),
    ]:
        with pytest.raises(Error, match=said) as caught:
            call()
        assert "li_" not in str(caught.value)
    with pytest.raises(
        TypeError, match="no option 'data'; the valid ones are: body, headers, json, query, iam, claims"
    ):
        app.http.post("/orders", data="x")


@pytest.mark.parametrize(
    "options, said",
    [
        ({"parameters": {"Stage": "test", "Stgae": "x"}}, "Stgae.*Stage"),
        ({"parameters": {"Stage": "dev"}}, r"template.yaml:\d+:.*Stage"),
        ({"parameters": {"Stage": "test"}, "handlers": {"Wroker": ignore}}, "no function 'Wroker'.*Transform, Worker"),
    ],
)
def test_wrong_options_create_nothing(lambda_engine, options, said):
    with pytest.raises(Error, match=said):
        lambda_engine.load(PROJECT, **options)
    assert "Worker" in lambda_engine.load(PROJECT, parameters={"Stage": "test"})


def test_all_errors_of_a_template_come_with_their_lines(lambda_engine, save):
    folder = save(
        {
            "template.yaml": HEAD
            + function("A", InlineCode="x", Timeout=0)
            + function("B", InlineCode="x", Environment={"Variables": {"A": {"Ref": "Gone"}}})
        }
    )
    with pytest.raises(Error, match=r"(?s)template.yaml:\d+:.*(Timeout|Gone)"):
        lambda_engine.load(folder)
    with pytest.raises(Error, match="missing.yaml does not exist in the current directory"):
        lambda_engine.load("missing.yaml")


def test_a_function_in_another_language_needs_a_fake(lambda_engine, save):
    app = lambda_engine.load(
        save(
            {
                "template.yaml": HEAD
                + function("Other", InlineCode="x", Runtime="nodejs22.x")
                + function("Lost", CodeUri="gone")
            }
        )
    )
    assert [one.logical_id for one in app.skipped] == ["Other", "Lost"]
    app["Other"].send()
    with pytest.raises(Error, match=r"Other was invoked, but cannot run: it runs on nodejs22.x.*handlers=\{'Other'"):
        app.settle()


def test_inline_code_a_zip_file_and_a_layer_that_sam_would_build(lambda_engine, save):
    layer = "  Layer: {Type: AWS::Serverless::LayerVersion, Properties: {ContentUri: shared}, Metadata: {BuildMethod: python3.13}}\n"
    folder = save(
        {
            "shared/greeting.py": "TEXT = 'héllo'",
            "template.yaml": HEAD
            + layer
            + function("Zipped", CodeUri="code.zip")
            + function(
                "Inline",
                InlineCode="import greeting\nhandler = lambda event, context: greeting.TEXT",
                Layers=[{"Ref": "Layer"}],
            ),
        }
    )
    with zipfile.ZipFile(folder / "code.zip", "w") as package:
        package.writestr("index.py", "handler = lambda event, context: 'zipped'")
    app = lambda_engine.load(folder)
    assert (app["Inline"].invoke(), app["Zipped"].invoke()) == ("héllo", "zipped")


def test_cdk_out_with_two_stacks(lambda_engine, save):
    code = {"S3Bucket": "assets", "S3Key": "a" * 64 + ".zip"}
    app = lambda_engine.load(
        save(
            {
                "cdk.out/Data.template.json": json.dumps(
                    {
                        "Resources": {
                            "Jobs1A2B3C4D": {
                                "Type": "AWS::SQS::Queue",
                                "Metadata": {"aws:cdk:path": "Data/Jobs/Resource"},
                            }
                        },
                        "Outputs": {
                            "Arn": {"Value": {"Fn::GetAtt": ["Jobs1A2B3C4D", "Arn"]}, "Export": {"Name": "Data:Jobs"}}
                        },
                    }
                ),
                "cdk.out/Work.template.json": json.dumps(
                    {
                        "Resources": {
                            "Worker5E6F7A8B": {
                                "Type": "AWS::Lambda::Function",
                                "Properties": {
                                    "Code": code,
                                    "Handler": "index.handler",
                                    "Runtime": "python3.13",
                                    "Role": "r",
                                },
                            },
                            "Source": {
                                "Type": "AWS::Lambda::EventSourceMapping",
                                "Properties": {
                                    "FunctionName": {"Ref": "Worker5E6F7A8B"},
                                    "EventSourceArn": {"Fn::ImportValue": "Data:Jobs"},
                                },
                            },
                        }
                    }
                ),
                "cdk.out/Work.assets.json": json.dumps({"files": {"a" * 64: {"source": {"path": "asset.a"}}}}),
                "cdk.out/asset.a/index.py": "handler = lambda event, context: 'done'",
            }
        )
        / "cdk.out"
    )
    app.queues["Jobs"].send("job")
    app.settle()
    assert [run.result for run in app.functions["Worker"].runs] == ["done"]


@pytest.mark.parametrize("target", ["Worker", "Worker:live", "Worker:1"])
def test_a_mapping_invokes_a_function_of_an_earlier_load(lambda_engine, save, target):
    mapping = {"FunctionName": target, "EventSourceArn": {"Fn::GetAtt": ["Jobs", "Arn"]}}
    resources = {
        "Jobs": {"Type": "AWS::SQS::Queue"},
        "Source": {"Type": "AWS::Lambda::EventSourceMapping", "Properties": mapping},
    }
    folder = save(
        {
            "code/template.yaml": HEAD + function("Worker", InlineCode=ECHO, AutoPublishAlias="live"),
            "jobs/template.yaml": json.dumps({"Resources": resources}),
        }
    )
    worker = lambda_engine.load(folder / "code").functions["Worker"]
    lambda_engine.load(folder / "jobs").queues["Jobs"].send("job")
    lambda_engine.settle()
    assert [run.bodies for run in worker.runs] == [["job"]]


def test_two_stacks_of_cdk_with_the_same_construct(lambda_engine, save):
    def stack(name):
        return HEAD + function("Handler886CB40B", InlineCode=f"handler = lambda event, context: {name!r}")

    folder = save({f"cdk.out/{name}.template.json": stack(name) for name in ("Orders", "Users")})
    app = lambda_engine.load(folder / "cdk.out")
    assert [app.functions[name].invoke() for name in ("Handler", "Users-Handler")] == ["Orders", "Users"]


def test_a_bucket_with_a_very_short_id_gets_a_valid_name_only_in_moto(save):
    upload = {"E": {"Type": "S3", "Properties": {"Bucket": {"Ref": "S3"}, "Events": "s3:ObjectCreated:*"}}}
    resources = function("F", InlineCode=ECHO, Events=upload) + "  S3: {Type: AWS::S3::Bucket}\n"
    folder = save({"template.yaml": HEAD + resources})
    with Engine() as engine:
        assert engine.load(folder)["S3"].name == "s3"
    with mock_aws(), Engine() as engine:
        app = engine.load(folder)
        boto3.client("s3", region_name=engine.region).put_object(Bucket=app["S3"].name, Key="a", Body=b"")
        app.settle()
        assert [run.event["Records"][0]["s3"]["bucket"]["name"] for run in app["F"].runs] == ["s3-bucket"]


def test_each_request_finds_its_api(lambda_engine, save):
    def route(kind, path):
        return {"E": {"Type": kind, "Properties": {"Path": path, "Method": "any"}}}

    app = lambda_engine.load(
        save(
            {
                "template.yaml": HEAD
                + function("Rest", InlineCode=ECHO, Events=route("Api", "/old/{id}"))
                + function("Http", InlineCode=ECHO, Events=route("HttpApi", "/new/{rest+}"))
                + function("Url", InlineCode=ECHO, FunctionUrlConfig={"AuthType": "NONE"})
            }
        )
    )
    event = app.http.get("/old/7?a=1", query={"b": ["x y", "&"]}).json()
    assert (event["pathParameters"], event["multiValueQueryStringParameters"]) == (
        {"id": "7"},
        {"a": ["1"], "b": ["x y", "&"]},
    )
    event = app.http.put("/new/a/é", body=b"\xff", headers={"Cookie": "a=1"}).json()
    assert (event["cookies"], event["body"], event["isBase64Encoded"]) == (["a=1"], "/w==", True)
    assert app["Url"].http.delete("/x").json()["rawPath"] == "/x"
    with pytest.raises(NotFound, match=r"no route 'GET /none'.*ANY /new/\{rest\+\}, ANY /old/\{id\}"):
        app.http.get("/none")


def test_samconfig_gives_the_region_and_moto_has_the_parameters(save, monkeypatch):
    monkeypatch.delenv("AWS_DEFAULT_REGION", raising=False)
    folder = save(
        {
            "samconfig.toml": 'version = 0.1\n[default.deploy.parameters]\nregion = "eu-west-1"\n',
            "template.yaml": HEAD
            + """\
  Files: {Type: AWS::S3::Bucket}
  Color: {Type: AWS::SSM::Parameter, Properties: {Name: color, Type: String, Value: red}}
"""
            + function(
                "F",
                InlineCode="import os\nhandler = lambda event, context: os.environ['COLOR']",
                Environment={"Variables": {"COLOR": "{{resolve:ssm:color}}"}},
            ),
        }
    )
    with Engine() as engine:
        engine.set("env.idle_ms", 1000)
        with mock_aws():
            app = engine.load(folder)
            location = boto3.client("s3").get_bucket_location(Bucket=app["Files"].name)["LocationConstraint"]
        assert app["F"].invoke() == "red" and app["F"].arn.startswith("arn:aws:lambda:eu-west-1:123456789012:")
        engine.advance(seconds=2)
        app["F"].invoke()
        assert (location, app.runs[1].is_cold) == ("eu-west-1", True)


def test_a_queue_that_the_test_creates_can_subscribe_to_a_topic_of_the_template(lambda_engine, save):
    with mock_aws():
        app = lambda_engine.load(save({"template.yaml": HEAD + "  News: {Type: AWS::SNS::Topic}\n"}))
        sqs = boto3.client("sqs")
        url = sqs.create_queue(QueueName="spy")["QueueUrl"]
        arn = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
        boto3.client("sns").subscribe(TopicArn=app["News"].arn, Protocol="sqs", Endpoint=arn)
        app["News"].publish({"n": 1}, subject="s")
        assert json.loads(sqs.receive_message(QueueUrl=url)["Messages"][0]["Body"])["Message"] == '{"n":1}'


@pytest.mark.botocore("1.42", "durable functions")
def test_executions_wait_for_their_callbacks_and_can_be_read_after_their_retention(lambda_engine):
    @durable_execution
    def handler(event, context):
        context.wait(Duration.from_days(1))
        return context.create_callback("approval").result()

    f = lambda_engine.function("f", handler, durable={"RetentionPeriodInDays": 1})
    good, bad = f.start(name="good"), f.start()
    with pytest.raises(NotFound, match="(?s)no callback 'approval'.*WaitStarted"):
        good.callback("approval")
    lambda_engine.settle()
    assert [one.status for one in f.executions] == ["RUNNING"] * 2
    good.callback("approval").succeed("yes")
    bad.callback("approval").fail("refused")
    with pytest.raises(Error, match="already been answered"):
        good.callback("approval").succeed()
    lambda_engine.advance(days=30)
    assert [(one.name, one.status, one.result) for one in f.executions] == [
        ("good", "SUCCEEDED", "yes"),
        (bad.name, "FAILED", None),
    ]
    assert "refused" in bad.error["ErrorMessage"] and "refused" in lambda_engine.report()


def test_tenants_have_their_own_module_state(lambda_engine, tmp_path):
    code = "seen = []\ndef handler(event, context):\n    seen.append(context.tenant_id)\n    return seen"
    (tmp_path / "template.yaml").write_text(
        HEAD + function("F", InlineCode=code, TenancyConfig={"TenantIsolationMode": "PER_TENANT"})
    )
    isolated = lambda_engine.load(tmp_path).functions["F"]
    assert isolated.invoke(tenant="a") == ["a"]
    isolated.send(tenant="b")
    lambda_engine.advance()
    assert isolated.invoke(tenant="b") == ["b", "b"]
    with pytest.raises(Error, match="Add a valid tenant ID"):
        isolated.invoke()


def test_a_queue_has_the_url_that_it_has_on_aws(lambda_engine, tmp_path):
    (tmp_path / "template.yaml").write_text(
        "Resources: {Jobs: {Type: AWS::SQS::Queue}}\nOutputs: {Url: {Value: !Ref Jobs}}"
    )
    app = lambda_engine.load(tmp_path)
    jobs, sqs = app.queues["Jobs"], boto3.client("sqs")
    url = f"https://sqs.us-east-1.amazonaws.com/000000000000/{jobs.name}"
    assert url == app.outputs["Url"] == jobs.url == sqs.get_queue_url(QueueName=jobs.name)["QueueUrl"]
    for each in (url, f"http://localhost/000000000000/{jobs.name}"):
        sqs.send_message(QueueUrl=each, MessageBody="job")
    assert jobs.messages == ["job", "job"]


@pytest.mark.parametrize("account", [None, "000000000000"])
def test_a_url_keeps_its_queue_when_moto_gets_one_of_the_same_name(account):
    with mock_aws(), Engine(account=account) as engine:
        jobs, sqs = engine.queue("jobs"), boto3.client("sqs")
        url = jobs.url
        assert sqs.get_queue_url(QueueName="jobs")["QueueUrl"] == url
        sqs.send_message(QueueUrl=sqs.create_queue(QueueName="jobs")["QueueUrl"], MessageBody="for moto")
        sqs.send_message(QueueUrl=url, MessageBody="for the engine")
        assert (jobs.url, jobs.messages) == (url, ["for the engine"])
