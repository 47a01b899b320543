"""lambdainvoked keeps proxies of its functions in ministack, and creates a template's state machines there."""
import contextlib
import datetime
import io
import json
import os
import subprocess
import sys
import urllib.request
import zipfile
from typing import Any

from aws_server import MINISTACK, Emulator, boto3
from botocore.config import Config
from botocore.exceptions import ClientError
from harness import reserve_port, wait_until
from project import Project
from serve import BUILD, skip

FUNCTION = "arn:aws:lambda:us-east-1:000000000000:function:"
MACHINE = "arn:aws:states:us-east-1:000000000000:stateMachine:"
ROLE = "arn:aws:iam::000000000000:role/any"
ASSET = "5e" * 32
HEAD = """Transform: AWS::Serverless-2016-10-31
Globals:
  Function: {Runtime: python3.13, CodeUri: src, Handler: app.handler, Timeout: 60}
Resources:
  Echo: {Type: AWS::Serverless::Function}
"""
TEMPLATE = HEAD + """  Live: {Type: AWS::Serverless::Function, Properties: {AutoPublishAlias: live}}
  Uploads: {Type: AWS::S3::Bucket}
  Index:
    Type: AWS::Serverless::Function
    Properties:
      Events:
        Upload: {Type: S3, Properties: {Bucket: !Ref Uploads, Events: "s3:ObjectCreated:*"}}
  FromYaml:
    Type: AWS::Serverless::StateMachine
    Properties:
      DefinitionUri: flow.yaml
      DefinitionSubstitutions: {Function: !Ref Live.Version}
  FromJson:
    Type: AWS::Serverless::StateMachine
    Properties:
      DefinitionUri: retry.json
      DefinitionSubstitutions: {Function: !GetAtt Echo.Arn, Attempts: 2}
  Inline:
    Type: AWS::Serverless::StateMachine
    Properties:
      Name: inline-name
      Type: STANDARD
      Definition:
        StartAt: A
        States:
          A: {Type: Task, Resource: "arn:aws:states:::lambda:invoke", Parameters: {FunctionName: !Ref Live.Alias}, OutputPath: $.Payload, End: true}
  FromString:
    Type: AWS::StepFunctions::StateMachine
    Properties:
      RoleArn: !Sub "arn:aws:iam::${AWS::AccountId}:role/any"
      DefinitionString: !Sub '{"StartAt": "A", "States": {"A": {"Type": "Task", "Resource": "${Echo.Arn}", "End": true}}}'
  FromAsset:
    Type: AWS::StepFunctions::StateMachine
    Properties:
      DefinitionS3Location: {Bucket: !Sub "cdk-assets-${AWS::AccountId}", Key: ASSET.yaml}
      DefinitionSubstitutions: {Function: !GetAtt Echo.Arn}
  Inner: {Type: AWS::Serverless::Application, Properties: {Location: inner/template.yaml, Parameters: {Function: !GetAtt Echo.Arn}}}
Outputs:
  ByRef: {Value: !Ref Inline}
  ByAttribute: {Value: !GetAtt FromString.Arn}
""".replace("ASSET", ASSET)
INNER = """Transform: AWS::Serverless-2016-10-31
Parameters:
  Function: {Type: String}
Resources:
  Nested:
    Type: AWS::Serverless::StateMachine
    Properties: {DefinitionUri: nested.yaml, DefinitionSubstitutions: {Function: !Ref Function}}
"""
FLOW = "StartAt: A\nStates:\n  A: {Type: Task, Resource: ${Function}, End: true}\n"
RETRY = """{"StartAt": "A", "States": {
  "A": {"Type": "Task", "Resource": "${Function}", "End": true,
        "Retry": [{"ErrorEquals": ["States.TaskFailed"], "MaxAttempts": ${Attempts}, "IntervalSeconds": 1, "BackoffRate": 1}],
        "Catch": [{"ErrorEquals": ["States.ALL"], "Next": "Caught"}]},
  "Caught": {"Type": "Pass", "End": true}}}
"""
APP = """def handler(event, context):
    name = context.invoked_function_arn.split(":function:")[1]
    for record in event.get("Records", []):
        print("got", record["s3"]["object"]["key"] if "s3" in record else record["Sns"]["Message"])
    if "say" in event:
        print("got", event["say"])
    if "fail" in event:
        print("attempt")
        raise KeyError("no luck")
    if "DurableExecutionArn" in event:
        return {"Status": "FAILED", "Error": {"ErrorType": "Late", "ErrorMessage": "too late"}}
    if "requestContext" in event:
        return {"statusCode": 201, "body": name}
    return name
"""
FILES = {"template.yaml": TEMPLATE, "src/app.py": APP, "flow.yaml": FLOW, "retry.json": RETRY, f"asset.{ASSET}.yaml": FLOW,
         "inner/template.yaml": INNER, "inner/nested.yaml": FLOW,
         "Stack.assets.json": json.dumps({"files": {ASSET: {"source": {"path": f"asset.{ASSET}.yaml", "packaging": "file"}}}})}
SMALL = {"template.yaml": HEAD, "src/app.py": APP}


class Ministack(Emulator):
    ready = "/_ministack/ready"

    def start(self) -> None:
        self.run([MINISTACK], {
            "BIND_HOST": "127.0.0.1", "GATEWAY_PORT": str(self.port), "IOT_MTLS_ENABLED": "0", "SFTP_ENABLED": "0",
            "SERVICES": "s3,sqs,sns,events,ssm,lambda,states,scheduler,pipes,apigateway,logs",
            "DOCKER_HOST": f"unix://{self.folder}/none", "TMPDIR": self.folder, "S3_DATA_DIR": os.path.join(self.folder, "s3")})


class Moto(Emulator):
    ready = "/moto-api/"

    def start(self) -> None:
        self.run([sys.executable, "-m", "moto.server", "-H", "127.0.0.1", "-p", str(self.port)], {})
        # moto imports a service at its first request, which on a busy machine takes longer than the server waits.
        for service, operation in (("sqs", "list_queues"), ("ssm", "describe_parameters"), ("lambda", "list_functions"),
                                   ("stepfunctions", "list_state_machines")):
            getattr(client(self.url, service), operation)()


def client(url: str, service: str) -> Any:
    return boto3.client(service, endpoint_url=url, region_name="us-east-1", aws_access_key_id="test", aws_secret_access_key="test",
                        config=Config(retries={"total_max_attempts": 1}))


def create_function(url: str, name: str, **more: Any) -> str:
    code = io.BytesIO()
    with zipfile.ZipFile(code, "w") as archive:
        archive.writestr("app.py", APP)
    client(url, "lambda").create_function(FunctionName=name, Runtime="python3.13", Handler="app.handler", Timeout=60, Role=ROLE,
                                          Code={"ZipFile": code.getvalue()}, **more)
    return FUNCTION + name


def descriptions(emulator: Emulator) -> dict[str, str]:
    return {each["FunctionName"]: each["Description"] for each in emulator.client("lambda").list_functions(MaxItems=10000)["Functions"]}


def execute(project: Project, arn: str, event: str = "{}") -> Any:
    """The output of an execution, or the name of its error."""
    states = client(project.host.url, "stepfunctions")
    execution = states.start_execution(stateMachineArn=arn, input=event)["executionArn"]
    wait_until("the end of the execution", lambda: states.describe_execution(executionArn=execution)["status"] != "RUNNING")
    result = states.describe_execution(executionArn=execution)
    return json.loads(result["output"]) if result["status"] == "SUCCEEDED" else result["error"]


def create_machine(project: Project, name: str, **task: Any) -> str:
    definition = {"StartAt": "A", "States": {"A": {"Type": "Task", "End": True, **task}}}
    return client(project.host.url, "stepfunctions").create_state_machine(name=name, roleArn=ROLE, definition=json.dumps(definition))["stateMachineArn"]


def want_all_proxies(project: Project, name: str) -> str:
    """Creates a state machine that invokes the function which its input names."""
    return create_machine(project, name, Resource="arn:aws:states:::lambda:invoke", Parameters={"FunctionName.$": "$.name"}, OutputPath="$.Payload")


def notify(project: Project, bucket: str, **configuration: Any) -> None:
    s3 = client(project.host.url, "s3")
    s3.create_bucket(Bucket=bucket)
    with contextlib.suppress(ClientError):  # an emulator may refuse a target that it does not have
        s3.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration=configuration)


def notify_function(project: Project, bucket: str, arn: str) -> None:
    notify(project, bucket, LambdaFunctionConfigurations=[{"LambdaFunctionArn": arn, "Events": ["s3:ObjectCreated:*"]}])


def schedule(project: Project, name: str, arn: str) -> None:
    now = datetime.datetime.now(datetime.timezone.utc)
    client(project.host.url, "scheduler").create_schedule(
        Name=name, ScheduleExpression=f"at({now:%Y-%m-%dT%H:%M:%S})", FlexibleTimeWindow={"Mode": "OFF"},
        Target={"Arn": arn, "RoleArn": ROLE, "Input": '{"say": "schedule"}'})


def error_of(call: Any) -> str:
    try:
        call()
    except ClientError as error:
        return str(error.response["Error"]["Code"])
    return ""


def expect(project: Project, pattern: str) -> None:
    """For lines whose order is not known."""
    with contextlib.suppress(AssertionError):
        project.find(f"({pattern})")
        return
    project.wait(pattern)


def test_each_form_of_definition_runs(project: Project) -> None:
    assert execute(project, MACHINE + "FromYaml") == "Live:1"
    assert execute(project, project.find("^ByRef = (.*)")) == "Live:live"
    assert execute(project, project.find("^ByAttribute = (.*)")) == "Echo"
    assert execute(project, MACHINE + "FromAsset") == "Echo"
    assert execute(project, MACHINE + "Nested") == "Echo"


def test_a_function_error_is_retried_and_caught(project: Project) -> None:
    assert execute(project, MACHINE + "FromString", '{"fail": 1}') == "Runtime.HandlerError"
    caught = execute(project, MACHINE + "FromJson", '{"fail": 1}')
    assert "KeyError" in caught["Cause"] and "no luck" in caught["Cause"], caught
    for _ in range(1 + 3):
        project.wait(r"Echo \| attempt")
    assert project.host.invoke("Echo", {"fail": 1})[0] == 200


def test_an_upload_fires_once(project: Project) -> None:
    s3 = client(project.host.url, "s3")
    for key in "first", "second", "third":
        s3.put_object(Bucket="uploads", Key=key, Body=b"")
        assert project.wait(r"Index \| got (.*)") == key
    assert "LambdaFunctionConfigurations" not in s3.get_bucket_notification_configuration(Bucket="uploads")


def test_saving_updates_state_machines_and_proxies(project: Project, emulator: Emulator) -> None:
    project.change("src/app.py", "def handler", "# saved\ndef handler")
    project.wait("Live: code reloaded")
    assert execute(project, MACHINE + "FromYaml") == "Live:2"
    project.change("flow.yaml", "End: true", "ResultPath: $.name, End: true")
    project.wait("^FromYaml: state machine")
    assert execute(project, MACHINE + "FromYaml") == {"name": "Live:2"}
    project.change("template.yaml", "Type: STANDARD", "Type: EXPRESS")
    project.wait("^inline-name: state machine")
    assert emulator.client("stepfunctions").describe_state_machine(stateMachineArn=MACHINE + "inline-name")["type"] == "EXPRESS"


def test_a_template(emulator: Emulator) -> None:
    with Project(FILES, "--emulator", emulator.url, "--strict") as project:
        test_each_form_of_definition_runs(project)
        test_a_function_error_is_retried_and_caught(project)
        test_an_upload_fires_once(project)
        test_saving_updates_state_machines_and_proxies(project, emulator)
        assert not [line for line in project.seen if "emulator cannot" in line], project.seen
        emulator.stop()
        emulator.start()
        project.wait("now has the template's resources")
        assert execute(project, MACHINE + "FromYaml") == {"name": "Live:2"}


def test_triggers_of_api_calls_fire(emulator: Emulator) -> None:
    endpoints = [word for service in ("events", "sns") for word in ("--endpoint", f"{service}={emulator.url}")]
    with Project(SMALL, "--emulator", emulator.url, "--allow-code", *endpoints) as project:
        url = project.host.url
        schedule(project, "soon", create_function(url, "timed"))
        notify_function(project, "by-api", create_function(url, "uploaded"))
        client(url, "s3").put_object(Bucket="by-api", Key="upload", Body=b"")

        events = client(url, "events")
        events.put_rule(Name="all", EventPattern='{"source": ["shop"]}')
        events.put_targets(Rule="all", Targets=[{"Id": "a", "Arn": create_function(url, "ruled"), "Input": '{"say": "rule"}'}])
        events.put_events(Entries=[{"Source": "shop", "DetailType": "a", "Detail": "{}"}])

        topic = client(url, "sns").create_topic(Name="news")["TopicArn"]
        client(url, "sns").subscribe(TopicArn=topic, Protocol="lambda", Endpoint=create_function(url, "subscribed"))
        client(url, "sns").publish(TopicArn=topic, Message="news")

        gateway = client(url, "apigatewayv2")
        api = gateway.create_api(Name="shop", ProtocolType="HTTP")["ApiId"]
        integration = gateway.create_integration(ApiId=api, IntegrationType="AWS_PROXY", PayloadFormatVersion="2.0",
                                                 IntegrationUri=create_function(url, "web"))["IntegrationId"]
        gateway.create_route(ApiId=api, RouteKey="GET /hello", Target=f"integrations/{integration}")
        gateway.create_stage(ApiId=api, StageName="dev", AutoDeploy=True)
        with urllib.request.urlopen(f"{emulator.url}/_aws/execute-api/{api}/dev/hello", timeout=60) as response:
            assert (response.status, response.read()) == (201, b"web")

        for line in "timed . got schedule", "uploaded . got upload", "ruled . got rule", "subscribed . got news":
            expect(project, line)
        assert not [line for line in project.seen if "emulator cannot" in line], project.seen


def test_proxies_follow_the_api_and_spare_other_functions(emulator: Emulator) -> None:
    theirs = emulator.client("lambda")
    create_function(emulator.url, "taken", Description="mine")
    address = f"127.0.0.1:{reserve_port()}"
    options = "--emulator", emulator.url, "--allow-code", "--listen", address
    with Project(SMALL, *options) as project:
        ours = client(project.host.url, "lambda")
        want_all_proxies(project, "follows")
        for name in "taken", "replaced", "kept", "versioned":
            create_function(project.host.url, name, Publish=True)
        project.wait("cannot invoke taken: ministack has another function")
        ours.create_alias(FunctionName="versioned", Name="blue", FunctionVersion="1")
        for qualified in "versioned:blue", "versioned:1", "versioned":
            assert execute(project, create_machine(project, qualified.replace(":", "-"), Resource=FUNCTION + qualified)) == qualified
        ours.delete_alias(FunctionName="versioned", Name="blue")
        wait_until("the removal of the alias", lambda: len(theirs.list_versions_by_function(FunctionName="versioned")["Versions"]) == 2)
        assert [alias["Name"] for alias in theirs.list_aliases(FunctionName="versioned")["Aliases"]] == ["1"]

        create_machine(project, "replaced", Resource=FUNCTION + "replaced")
        theirs.update_function_configuration(FunctionName="replaced", Description="mine")
        for name in "taken", "replaced", "versioned":
            ours.delete_function(FunctionName=name)
        wait_until("the removal of the proxy", lambda: "versioned" not in descriptions(emulator) and "kept" in descriptions(emulator))
    with Project(SMALL, "--emulator", emulator.url) as other:
        assert execute(other, create_machine(other, "taken-over", Resource=FUNCTION + "Echo")) == "Echo"
        assert "kept" in descriptions(emulator)
    with Project(SMALL, *options):
        wait_until("the removal of the previous run's proxy", lambda: "kept" not in descriptions(emulator))
    assert [descriptions(emulator)[name] for name in ("taken", "replaced")] == ["mine", "mine"]


def test_a_function_gets_its_proxy_when_the_name_is_free(emulator: Emulator) -> None:
    create_function(emulator.url, "Late", Description="mine")
    with Project({**SMALL, "template.yaml": HEAD.replace("Echo", "Late")}, "--emulator", emulator.url) as project:
        create_machine(project, "late", Resource=FUNCTION + "Late")
        expect(project, "cannot invoke Late")
        emulator.client("lambda").delete_function(FunctionName="Late")
        wait_until("the proxy", lambda: "Late" in descriptions(emulator))
        emulator.client("lambda").delete_function(FunctionName="Late")
        wait_until("the return of the proxy", lambda: "Late" in descriptions(emulator))


def with_flow(function: str, machine: str) -> dict[str, str]:
    flow = "{Type: AWS::Serverless::StateMachine, Properties: {DefinitionUri: flow.yaml, DefinitionSubstitutions: {Function: !GetAtt Echo.Arn}}}"
    return {**FILES, "template.yaml": f"{HEAD}  {machine}: {flow}\n".replace("Echo", function)}


def test_a_client_cannot_create_a_template_s_state_machine_again(emulator: Emulator) -> None:
    with Project(with_flow("Templated", "Taken"), "--emulator", emulator.url) as project:
        assert execute(project, MACHINE + "Taken") == "Templated"
        error = error_of(lambda: create_machine(project, "Taken", Resource=FUNCTION + "Templated", ResultPath="$.name"))
        assert error == "StateMachineAlreadyExists", error
        assert execute(project, MACHINE + "Taken") == "Templated"


def test_each_way_to_reach_a_function_creates_its_proxy(emulator: Emulator) -> None:
    files = with_flow("Inner", "InnerFlow")
    files["template.yaml"] += "  Named: {Type: AWS::Serverless::Function}\n  Direct: {Type: AWS::Serverless::Function}\n"
    with Project(files, "--emulator", emulator.url) as project:
        client(project.host.url, "ssm").put_parameter(Name="target", Type="String", Value=FUNCTION + "Named")
        assert {"Inner", "Named", "Direct"} & set(descriptions(emulator)) == {"Named"}
        definition = {"StartAt": "A", "States": {"A": {"Type": "Task", "Resource": FUNCTION + "Direct", "End": True}}}
        emulator.client("stepfunctions").create_state_machine(name="direct", roleArn=ROLE, definition=json.dumps(definition))
        assert execute(project, MACHINE + "direct") == "Direct"
        assert "Inner" not in descriptions(emulator)
        outer = create_machine(project, "outer", Resource="arn:aws:states:::states:startExecution.sync:2",
                               Parameters={"StateMachineArn": MACHINE + "InnerFlow"}, OutputPath="$.Output")
        assert execute(project, outer) == "Inner"


def test_a_log_group_is_deleted_in_the_emulator_too(emulator: Emulator) -> None:
    """Terraform creates and deletes the log groups of its functions."""
    group = "/aws/lambda/Echo"
    with Project(SMALL, "--emulator", emulator.url) as project:
        logs = client(project.host.url, "logs")
        logs.create_log_group(logGroupName=group)
        logs.delete_log_group(logGroupName=group)
        assert not emulator.client("logs").describe_log_groups(logGroupNamePrefix=group)["logGroups"]
        logs.delete_log_group(logGroupName=group)


def test_two_templates_cannot_share_the_name_of_a_state_machine(emulator: Emulator) -> None:
    template = """Resources:
  Flow:
    Type: AWS::StepFunctions::StateMachine
    Properties: {StateMachineName: same, Definition: {StartAt: A, States: {A: {Type: Succeed}}}}
"""
    project = Project({"a.yaml": template, "b.yaml": template})
    options = "--template", project.path("a.yaml"), "--template", project.path("b.yaml"), "--emulator", emulator.url, "--dry-run"
    run = subprocess.run([os.path.join(BUILD, "lambdainvoked"), *options], capture_output=True, text=True, check=False)
    assert run.returncode != 0 and 'already has the name "same"' in run.stderr, run


def test_many_functions_get_proxies_again_after_a_reset(emulator: Emulator) -> None:
    names = {f"F{n}" for n in range(120)}
    template = HEAD + "".join(f"  {name}: {{Type: AWS::Serverless::Function}}\n" for name in names)
    with Project({**SMALL, "template.yaml": template}, "--emulator", emulator.url) as project:
        assert execute(project, want_all_proxies(project, "many"), '{"name": "F77"}') == "F77"
        wait_until("the proxies", lambda: names <= set(descriptions(emulator)))
        urllib.request.urlopen(emulator.url + "/_ministack/reset", b"", timeout=60).close()
        wait_until("the new proxies", lambda: names <= set(descriptions(emulator)))


def test_the_route_has_the_rules_of_invoke(emulator: Emulator) -> None:
    route = "/2015-03-31/functions/Echo/invocations/proxy"
    with Project(SMALL, "--emulator", emulator.url, "--emulator-callback", "http://server.test:9001/", "--allow-code") as project:
        notify_function(project, "callback", FUNCTION + "Echo")
        wait_until("the proxy", lambda: descriptions(emulator).get("Echo", "").endswith(" http://server.test:9001"))
        assert project.host.call("POST", route, {}, {"Host": "server.test:9001"})[0] == 200
        assert project.host.call("POST", route, {"fail": 1})[0] == 502
        create_function(project.host.url, "durable", DurableConfig={"ExecutionTimeout": 60})
        failed = project.host.call("POST", route.replace("Echo", "durable"), {}, {"X-Amzn-Lambda-Function-Version": "$LATEST"})
        assert failed[0] == 502 and b"too late" in failed[2], failed
        assert project.host.call("POST", route, {}, {"Host": "other.test:9001"})[0] == 403
        assert project.host.call("POST", route, {}, {"Origin": "http://other.test"})[0] == 403
    project = Project({**SMALL, "template.yaml": HEAD.replace("Echo", "Signed"),
                       "keys": "[default]\naws_access_key_id = test\naws_secret_access_key = test\n"})
    project.more = "--emulator", emulator.url, "--auth", "sigv4", "--credentials", project.path("keys")
    with project:
        assert project.host.call("POST", route.replace("Echo", "Signed"), {})[0] == 403
        notify_function(project, "signed", FUNCTION + "Signed")
        project.wait("a function, Signed, .* --auth sigv4 requires signed invocations")
        assert "Signed" not in descriptions(emulator)
    for options, says in ((["--emulator-callback", "http://a:1"], "needs --emulator"),
                          (["--emulator", emulator.url, "--emulator-callback", "a:1"], "must be a URL")):
        run = subprocess.run([os.path.join(BUILD, "lambdainvoked"), *options], capture_output=True, text=True, check=False)
        assert run.returncode == 2 and says in run.stderr, run


def test_what_cannot_work_in_ministack_causes_a_warning(emulator: Emulator) -> None:
    template = HEAD + """  Timed:
    Type: AWS::Serverless::StateMachine
    Properties:
      Events: {Tick: {Type: Schedule, Properties: {Schedule: rate(1 hour)}}}
      Definition:
        StartAt: A
        States:
          A: {Type: Parallel, End: true, Branches: [{StartAt: B, States: {B: {Type: Task, Resource: "arn:aws:states:::sqs:sendMessage", End: true}}}]}
  Rule:
    Type: AWS::Events::Rule
    Properties: {ScheduleExpression: rate(1 hour), Targets: [{Id: a, Arn: !Ref Timed}]}
  Missing: {Type: AWS::Serverless::StateMachine, Properties: {DefinitionUri: none.json}}
  Remote: {Type: AWS::Serverless::StateMachine, Properties: {DefinitionUri: "s3://bucket/flow.json"}}
  Broken: {Type: AWS::StepFunctions::StateMachine, Properties: {DefinitionString: '{"StartAt": ]'}}
"""
    with Project({**SMALL, "template.yaml": template}, "--emulator", emulator.url) as project:
        for line in ("Missing: .*none.json cannot be read", "Remote: .*not a local file",
                     "Broken: .*an error in line 1"):
            project.find(f"({line})")
        expect(project, "Timed has a task for a queue, .* --endpoint sqs=")
        for service, noun in ("sns:publish", "a topic"), ("events:putEvents", "an event bus"), ("aws-sdk:kinesis:putRecord", "a stream"):
            create_machine(project, noun.split()[-1], Resource=f"arn:aws:states:::{service}")
            project.wait(f"has a task for {noun}, but the emulator cannot reach")
        expect(project, "--endpoint sns=.* and create the topic and its subscriptions there")
        create_machine(project, "named", Resource=FUNCTION + "Echo", Retry=[{"ErrorEquals": ["Lambda.ServiceException", "KeyError"]}])
        project.wait("ErrorEquals KeyError never matches")
        notify_function(project, "nobody", FUNCTION + "Nobody")
        project.wait("a function, Nobody, .* neither this server nor the emulator")
        notify(project, "queued", QueueConfigurations=[{"QueueArn": "arn:aws:sqs:us-east-1:000000000000:jobs", "Events": ["s3:ObjectCreated:*"]}])
        project.wait(r"/queued\?notification creates a trigger for a queue")
        schedule(project, "topic", "arn:aws:sns:us-east-1:000000000000:news")
        project.wait("/schedules/topic creates a trigger for a topic")
        with contextlib.suppress(ClientError):
            client(project.host.url, "pipes").create_pipe(Name="pipe", RoleArn=ROLE, Target=FUNCTION + "Echo",
                                                          Source="arn:aws:dynamodb:us-east-1:000000000000:table/t/stream/1")
        project.wait("a function, Echo, .* pipes invoke no functions")
    with Project(SMALL, "--emulator", emulator.url, "--account", "111122223333") as project:
        notify_function(project, "account", FUNCTION.replace("000000000000", "111122223333") + "Echo")
        project.wait("MINISTACK_ACCOUNT_ID=111122223333")


def test_triggers_in_moto_cause_a_warning(emulator: Emulator) -> None:
    why = "a function, Echo, .* only ministack can invoke"
    template = HEAD + "  Flow: {Type: AWS::Serverless::StateMachine, Properties: {DefinitionUri: flow.yaml, DefinitionSubstitutions: {Function: !GetAtt Echo.Arn}}}\n"
    with Project({**FILES, "template.yaml": template}, "--emulator", emulator.url) as project:
        project.find("(Flow: .* with --account)")
        expect(project, f"the state machine Flow has a task for {why}")
        notify_function(project, "uploads", FUNCTION + "Echo")
        project.wait(f"the s3 request .* {why}")
        schedule(project, "soon", FUNCTION + "Echo")
        project.wait(f"the scheduler request .* {why}")
        with contextlib.suppress(ClientError):  # moto's API Gateway needs optional packages
            client(project.host.url, "apigatewayv2").create_api(Name="shop", ProtocolType="HTTP", Target=FUNCTION + "Echo")
        project.wait(f"the apigateway request .* {why}")
        assert not emulator.client("lambda").list_functions()["Functions"]


def test_functions_find_what_was_stored_with_another_key(emulator: Emulator) -> None:
    boto3.client("ssm", endpoint_url=emulator.url, region_name="us-east-1", aws_access_key_id="lambdainvoke", aws_secret_access_key="5e" * 20,
                 aws_session_token="lambdainvoke").put_parameter(Name="old", Type="String", Value="stored")
    app = "import boto3\ndef handler(event, context):\n    return boto3.client('ssm').get_parameter(Name='old')['Parameter']['Value']\n"
    with Project({**SMALL, "src/app.py": app}, "--emulator", emulator.url) as project:
        assert json.loads(project.host.invoke("Echo")[2]) == "stored"


def main() -> None:
    if not os.path.exists(MINISTACK) or subprocess.run([sys.executable, "-c", "import flask_cors"], check=False).returncode:
        skip("ministack or moto's server is missing: make all-deps")
    with_ministack = [test_a_log_group_is_deleted_in_the_emulator_too, test_a_client_cannot_create_a_template_s_state_machine_again,
                      test_each_way_to_reach_a_function_creates_its_proxy, test_two_templates_cannot_share_the_name_of_a_state_machine,
                      test_a_template, test_triggers_of_api_calls_fire, test_proxies_follow_the_api_and_spare_other_functions,
                      test_the_route_has_the_rules_of_invoke, test_what_cannot_work_in_ministack_causes_a_warning,
                      test_a_function_gets_its_proxy_when_the_name_is_free, test_many_functions_get_proxies_again_after_a_reset]
    for kind, tests in (Ministack, with_ministack), (Moto, [test_triggers_in_moto_cause_a_warning]):
        emulator = kind()
        try:
            for test in *tests, test_functions_find_what_was_stored_with_another_key:
                test(emulator)
        finally:
            emulator.end()
    print("ministack invokes the server's functions, and what cannot work causes a warning")


main()
