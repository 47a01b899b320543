"""One stack has the functions, and another has everything that invokes them, as CDK writes it for an app with an API stack."""
import json
import os
import subprocess
import tempfile
import urllib.request

from harness import wait_until
from project import BUILD, Project, get

CODE = """
def handler(event, context):
    if "methodArn" in event:
        statement = {"Action": "execute-api:Invoke", "Effect": event["authorizationToken"], "Resource": event["methodArn"]}
        return {"principalId": "a", "policyDocument": {"Version": "2012-10-17", "Statement": [statement]}}
    record = event.get("Records", [event])[0]
    print("got", record.get("eventSource") or record.get("EventSource") or record.get("source"))
    return {"statusCode": 200, "body": context.function_name}
"""
FUNCTION = {"Type": "AWS::Serverless::Function",
            "Properties": {"Runtime": "python3.13", "Handler": "index.handler", "InlineCode": CODE, "Timeout": 20}}
FUNCTIONS = {"Transform": "AWS::Serverless-2016-10-31", "Resources": {"Worker": FUNCTION},
             "Outputs": {"Arn": {"Value": {"Fn::GetAtt": ["Worker", "Arn"]}, "Export": {"Name": "WorkerArn"}}}}
IMPORTED = {"Fn::ImportValue": "WorkerArn"}
WRITTEN_OUT = {"Fn::Sub": "arn:aws:lambda:${AWS::Region}:${AWS::AccountId}:function:Worker"}  # as by Function.fromFunctionName


def resource(kind, **properties):
    return {"Type": "AWS::" + kind, "Properties": properties}


JOBS = resource("SQS::Queue", VisibilityTimeout=30)
MAPPING = resource("Lambda::EventSourceMapping", EventSourceArn="arn:aws:sqs:us-east-1:000000000000:Jobs", FunctionName=WRITTEN_OUT)


def invokers(arn):
    uri = {"Fn::Join": ["", ["arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/", arn, "/invocations"]]}
    rest, http = {"RestApiId": {"Ref": "Rest"}}, {"ApiId": {"Ref": "Http"}}
    permissions = {name: resource("Lambda::Permission", FunctionName=arn, Action="lambda:InvokeFunction", Principal=name + ".amazonaws.com")
                   for name in ("apigateway", "events", "sns")}
    return {"Resources": {
        **permissions,
        "Http": resource("ApiGatewayV2::Api", Name="http", ProtocolType="HTTP"),
        "Integration": resource("ApiGatewayV2::Integration", IntegrationType="AWS_PROXY", PayloadFormatVersion="2.0", IntegrationUri=arn, **http),
        "Route": resource("ApiGatewayV2::Route", RouteKey="GET /open", Target={"Fn::Sub": "integrations/${Integration}"}, **http),
        "Rest": resource("ApiGateway::RestApi", Name="rest"),
        "Path": resource("ApiGateway::Resource", ParentId={"Fn::GetAtt": ["Rest", "RootResourceId"]}, PathPart="closed", **rest),
        "Guard": resource("ApiGateway::Authorizer", Name="guard", Type="TOKEN", AuthorizerUri=uri,
                          IdentitySource="method.request.header.Authorization", **rest),
        "Get": resource("ApiGateway::Method", ResourceId={"Ref": "Path"}, HttpMethod="GET", AuthorizationType="CUSTOM", AuthorizerId={"Ref": "Guard"},
                        Integration={"Type": "AWS_PROXY", "IntegrationHttpMethod": "POST", "Uri": uri}, **rest),
        "Rule": resource("Events::Rule", ScheduleExpression="rate(1 minute)", Targets=[{"Id": "a", "Arn": arn}]),
        "News": resource("SNS::Topic"),
        "Subscription": resource("SNS::Subscription", TopicArn={"Ref": "News"}, Protocol="lambda", Endpoint=arn),
        "Jobs": resource("SQS::Queue"),
        "Mapping": resource("Lambda::EventSourceMapping", EventSourceArn={"Fn::GetAtt": ["Jobs", "Arn"]}, FunctionName=arn)}}


def get_with_token(url, token):
    return get(urllib.request.Request(url, headers={"Authorization": token}))


def send_query(p, service, query):
    headers = {"Content-Type": "application/x-www-form-urlencoded",
               "Authorization": f"AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/{service}/aws4_request"}
    status, _, body = p.host.call("POST", "/", query, headers)
    assert status == 200, body


def check_stacks(arn):
    """The stack that invokes comes first by its name."""
    p = Project({"Api.template.json": json.dumps(invokers(arn)), "Code.template.json": json.dumps(FUNCTIONS)}, clock="virtual")
    p.template = p.folder.name
    with p:
        assert not [line for line in p.seen if "501" in line and "responds" in line or "would fail on AWS" in line], p.seen
        open_url, closed_url = p.find(r"GET (\S+/open)"), p.find(r"GET (\S+/closed)")
        p.find("(event source .*:Jobs)")
        assert get(open_url) == (200, "Worker")
        assert get_with_token(closed_url, "Allow") == (200, "Worker")
        assert get_with_token(closed_url, "Deny")[0] == 403
        send_query(p, "sns", "Action=Publish&Message=a&TopicArn=arn:aws:sns:us-east-1:000000000000:News")
        p.host.advance(1000)
        p.wait("got aws:sns")
        send_query(p, "sqs", f"Action=SendMessage&MessageBody=a&QueueUrl={p.host.url}/000000000000/Jobs")
        p.host.advance(1000)
        p.wait("got aws:sqs")
        p.host.advance(60000)
        p.wait("got aws.events")

        p.save("Code.template.json", json.dumps({**FUNCTIONS, "Resources": {"Other": FUNCTION}, "Outputs": {}}))
        p.wait("Other: python3.13")
        assert get(open_url)[0] == 501
        p.save("Code.template.json", json.dumps(FUNCTIONS))
        p.wait("Worker: python3.13")
        p.wait(r"GET \S+/open$")
        assert get(open_url) == (200, "Worker")


def check_not_invoked(arn, warning):
    """The target only looks like something of the other stack."""
    code = {**FUNCTIONS, "Resources": {"Worker": {**FUNCTION, "Properties": {**FUNCTION["Properties"], "AutoPublishAlias": "live"}}}}
    with open_stacks(invokers(arn), code) as p:
        p.find(f"({warning})")
        assert get(p.find(r"GET (http\S+/open)"))[0] == 501


def open_stacks(api, code):
    p = Project({"Api.template.json": json.dumps(api), "Code.template.json": json.dumps(code)})
    p.template = p.folder.name
    return p


def check_qualifier(kind, **properties):
    """An alias or a version is invoked if the function's stack has it. Otherwise the rest of the project still runs."""
    resources = {"Worker": FUNCTION, "Target": resource(kind, FunctionName={"Ref": "Worker"}, **properties)}
    outputs = {"Arn": {"Value": {"Ref": "Target"}, "Export": {"Name": "WorkerArn"}}}
    with open_stacks(invokers(IMPORTED), {**FUNCTIONS, "Resources": resources, "Outputs": outputs}) as p:
        assert not [line for line in p.seen if "warning" in line], p.seen
        assert get(p.find(r"GET (http\S+/open)")) == (200, "Worker")

    api = invokers({"Ref": "Target"})
    api["Resources"]["Target"] = resource(kind, FunctionName=IMPORTED, **properties)
    with open_stacks(api, FUNCTIONS) as p:
        p.find("(Worker:(live|1) is not known here)")
        assert get(p.find(r"GET (http\S+/open)"))[0] == 501


def check_mapping_before_its_function():
    """No import orders the stacks, and the mapping's own stack lacks the queue too."""
    with open_stacks({"Resources": {"Mapping": MAPPING}}, {**FUNCTIONS, "Resources": {"Worker": FUNCTION, "Jobs": JOBS}}) as p:
        assert not [line for line in p.seen if "warning" in line], p.seen
        send_query(p, "sqs", f"Action=SendMessage&MessageBody=a&QueueUrl={p.host.url}/000000000000/Jobs")
        p.wait("got aws:sqs")


def check_refused_mapping():
    """The server leaves the mapping out, and starts. The queue's visibility timeout is shorter than the function's timeout."""
    api = invokers(IMPORTED)
    api["Resources"]["Jobs"] = resource("SQS::Queue", VisibilityTimeout=5)
    with open_stacks(api, FUNCTIONS) as p:
        p.find("(warning: Mapping: CreateEventSourceMapping is left out: Queue visibility timeout)")
        assert get(p.find(r"GET (http\S+/open)")) == (200, "Worker")


def open_queue_and_worker(resources, *more):
    """No import orders the stacks, so the mapping comes before its function."""
    slow = {**FUNCTION, "Properties": {**FUNCTION["Properties"], "Timeout": 90}}
    p = open_stacks({"Resources": resources}, {**FUNCTIONS, "Resources": {"Worker": FUNCTION, "Slow": slow}})
    p.more = more
    return p


def get_timeout_and_mappings(p):
    timeout = json.loads(get(p.host.url + "/2015-03-31/functions/Worker/configuration")[1])["Timeout"]
    return timeout, len(json.loads(get(p.host.url + "/2015-03-31/event-source-mappings")[1])["EventSourceMappings"])


def check_refusal(p, name, old, new):
    """A reload and a restart refuse the change before they apply any of it."""
    with p:
        p.change(name, old, new)
        p.wait("error: Mapping: CreateEventSourceMapping: Queue visibility timeout")
        p.wait("the previous version keeps running")
        assert get_timeout_and_mappings(p) == (20, 1)
    command = [os.path.join(BUILD, "lambdainvoked"), "--listen", "127.0.0.1:0", "--api-listen", "127.0.0.1:0", "--template", p.template, *p.more]
    run = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert run.returncode == 1 and "error: Mapping: CreateEventSourceMapping: Queue visibility timeout" in run.stderr, run
    p.change(name, new, old)
    with p:
        assert get_timeout_and_mappings(p) == (20, 1)


def check_mapping_that_no_longer_fits(name, old, new):
    with tempfile.TemporaryDirectory() as data:
        check_refusal(open_queue_and_worker({"Jobs": JOBS, "Mapping": MAPPING}, "--data", data), name, old, new)


def check_renamed_mapping_that_no_longer_fits():
    with tempfile.TemporaryDirectory() as data:
        p = open_queue_and_worker({"Jobs": JOBS, "Before": MAPPING}, "--data", data)
        check_refusal(p, "Api.template.json", '30}}, "Before"', '5}}, "Mapping"')


def check_queue_of_a_later_stack():
    """The mapping is applied before its queue gets the shorter timeout."""
    with tempfile.TemporaryDirectory() as data:
        p = open_stacks(FUNCTIONS, {"Resources": {"Mapping": MAPPING}})
        p.more = ("--data", data)
        p.save("Queue.template.json", json.dumps({"Resources": {"Jobs": JOBS}}))
        check_refusal(p, "Queue.template.json", '"VisibilityTimeout": 30', '"VisibilityTimeout": 5')


def check_new_mapping_and_new_timeout():
    """The mapping fits the stored function, but not the template's. The result is that of a first start."""
    with tempfile.TemporaryDirectory() as data:
        p = open_queue_and_worker({"Jobs": JOBS}, "--data", data)
        with p:
            assert get_timeout_and_mappings(p) == (20, 0)
        p.save("Api.template.json", json.dumps({"Resources": {"Jobs": JOBS, "Mapping": MAPPING}}))
        p.change("Code.template.json", '"Timeout": 20', '"Timeout": 60')
        with p:
            p.find("(warning: Mapping: CreateEventSourceMapping is left out: Queue visibility timeout)")
            assert get_timeout_and_mappings(p) == (60, 0)
            p.change("Code.template.json", '"Timeout": 60', '"Timeout": 20')
            p.wait("event source .*:Jobs")
            assert get_timeout_and_mappings(p) == (20, 1)


def check_mapping_of_a_later_version():
    """A trial's version is always 1, and it must still know that the mapping exists."""
    mapping = resource("Lambda::EventSourceMapping", EventSourceArn={"Fn::GetAtt": ["Jobs", "Arn"]}, FunctionName=IMPORTED)
    resources = {"Worker": FUNCTION, "Version": resource("Lambda::Version", FunctionName={"Ref": "Worker"})}
    outputs = {"Arn": {"Value": {"Ref": "Version"}, "Export": {"Name": "WorkerArn"}}}
    with open_stacks({"Resources": {"Jobs": JOBS, "Mapping": mapping}}, {**FUNCTIONS, "Resources": resources, "Outputs": outputs}) as p:
        p.change("Code.template.json", '"Timeout": 20', '"Timeout": 21')
        wait_until("the mapping of version 2", lambda: "Worker:2" in get(p.host.url + "/2015-03-31/event-source-mappings")[1])
        p.change("Api.template.json", '"VisibilityTimeout": 30', '"VisibilityTimeout": 5')
        p.wait("error: Mapping: CreateEventSourceMapping: Queue visibility timeout")
        p.wait("the previous version keeps running")
        assert get_timeout_and_mappings(p) == (21, 1)


check_stacks(IMPORTED)
check_stacks(WRITTEN_OUT)
check_not_invoked("arn:aws:lambda:us-east-1:123456789012:function:Worker", "is in another account or region")
check_not_invoked("arn:aws:lambda:us-east-1:123456789012:function:Worker:prod", "is in another account or region")
check_not_invoked("arn:aws:lambda:us-east-1:000000000000:function:Worker:1", "Worker:1 is not known here.*import its ARN")
check_not_invoked({"Fn::ImportValue": "Worker"}, "placeholder")
check_qualifier("Lambda::Alias", Name="live", FunctionVersion="$LATEST")
check_qualifier("Lambda::Version")
check_mapping_before_its_function()
check_refused_mapping()
check_mapping_that_no_longer_fits("Code.template.json", '"Timeout": 20', '"Timeout": 60')
check_mapping_that_no_longer_fits("Api.template.json", '"VisibilityTimeout": 30', '"VisibilityTimeout": 5')
check_mapping_that_no_longer_fits("Api.template.json", "function:Worker", "function:Slow")
check_renamed_mapping_that_no_longer_fits()
check_queue_of_a_later_stack()
check_new_mapping_and_new_timeout()
check_mapping_of_a_later_version()
