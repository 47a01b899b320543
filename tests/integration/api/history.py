"""The history of invocations, read as CloudWatch Logs by boto3 and the AWS CLI, and through the admin routes."""
import http.server
import json
import os
import subprocess
import sys
import tempfile
import threading

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError
from harness import wait_until
from serve import serve, serve_signed, skip_part

CODE = """import json, os, sys
print("loading")
def talk(event, context):
    for line in event.get("lines", []):
        print(line)
    if "exit" in event:
        sys.stdout.flush()
        os._exit(3)
    return {"group": context.log_group_name, "stream": context.log_stream_name}
def relay(event, context):
    import boto3
    if "order" in event:
        boto3.client("sqs").send_message(QueueUrl=os.environ["QUEUE"], MessageBody=event["order"])
    elif event["Records"][0].get("eventSource") == "aws:sqs":
        boto3.client("sns").publish(TopicArn=os.environ["TOPIC"], Message=event["Records"][0]["body"])
    else:
        boto3.client("events").put_events(Entries=[{"Source": "shop", "DetailType": "packed", "Detail": "{}"}])
def fail(event, context):
    raise ValueError("no stock")
"""

TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Globals:
  Function: {Runtime: python3.13, CodeUri: ., Timeout: 30, Environment: {Variables: {QUEUE: !Ref Orders, TOPIC: !Ref Packed}}}
Resources:
  Orders: {Type: AWS::SQS::Queue}
  Packed: {Type: AWS::SNS::Topic}
  Talk: {Type: AWS::Serverless::Function, Properties: {Handler: app.talk}}
  Json:
    Type: AWS::Serverless::Function
    Properties: {Handler: app.talk, LoggingConfig: {LogFormat: JSON, LogGroup: /shop/all, ApplicationLogLevel: INFO}}
  Relay:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.relay
      Events:
        Order: {Type: SQS, Properties: {Queue: !GetAtt Orders.Arn}}
        Pack: {Type: SNS, Properties: {Topic: !Ref Packed}}
  Fail:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.fail
      Events:
        Rule: {Type: EventBridgeRule, Properties: {Pattern: {source: [shop]}}}
        Job: {Type: SQS, Properties: {Queue: !GetAtt Jobs.Arn}}
      EventInvokeConfig: {MaximumRetryAttempts: 1, DestinationConfig: {OnFailure: {Type: Lambda, Destination: !GetAtt Talk.Arn}}}
  Jobs: {Type: AWS::SQS::Queue}
"""
TALK = "/aws/lambda/Talk"


def client(host, service="logs", secret="secret"):
    return boto3.client(service, endpoint_url=host.url, region_name="us-east-1", aws_access_key_id="key", aws_secret_access_key=secret,
                        config=Config(retries={"total_max_attempts": 1}, parameter_validation=False))


def admin(host, path, method="GET", status=200):
    got, _, body = host.call(method, "/_lambdainvoke/" + path)
    assert got == status, (path, got, body)
    return json.loads(body)


def refusal(call, **parameters):
    try:
        call(**parameters)
    except ClientError as e:
        return "{Code}: {Message}".format(**e.response["Error"])
    raise AssertionError(f"{parameters} was accepted")


def messages(logs, group=TALK, **parameters):
    pages = logs.get_paginator("filter_log_events").paginate(logGroupName=group, **parameters)
    return [event["message"].rstrip("\n") for page in pages for event in page["events"]]


def check_lines(host, logs):
    assert messages(logs) == [], "a function has its log group before it is invoked"
    _, headers, body = host.invoke("Talk", {"lines": ["INFO one", "ERROR two ä", '{"level": "WARN", "ms": 12}', "GET /a 404"]})
    request, lines = headers["x-amzn-requestid"], messages(logs)
    assert lines[:3] == ["loading", f"START RequestId: {request} Version: $LATEST", "INFO one"], lines
    assert lines[-2] == f"END RequestId: {request}" and lines[-1].startswith(f"REPORT RequestId: {request}\tDuration: "), lines
    assert "Init Duration" in lines[-1] and json.loads(body)["group"] == TALK
    assert [stream["logStreamName"] for stream in logs.describe_log_streams(logGroupName=TALK)["logStreams"]] == [json.loads(body)["stream"]]
    for pattern, expected in {"ERROR": lines[3:4], "?ERROR ?INFO": lines[2:4], '"ERROR two" -one': lines[3:4], "%t[vw]o%": lines[3:4],
                              "{ $.ms > 10 }": lines[4:5], "{ $.ms > 12 }": [], "[method, path, status = 4*]": lines[5:6]}.items():
        assert messages(logs, filterPattern=pattern) == expected, pattern

    body = host.invoke("Json", {"lines": ['{"level": "DEBUG", "message": "hidden"}', '{"level": "ERROR", "message": "shown"}']})[2]
    assert json.loads(body)["group"] == "/shop/all"
    records = [json.loads(line) for line in messages(logs, "/shop/all") if line != "loading"]
    assert [r.get("type", r.get("message")) for r in records] == ["platform.start", "shown", "platform.report"], records
    assert "/Json[$LATEST]" in logs.describe_log_streams(logGroupName="/shop/all")["logStreams"][0]["logStreamName"]


def check_pages_and_times(host, logs):
    host.advance(1000)
    now = admin(host, "clock")["now_ms"]
    host.invoke("Talk", {"lines": [f"line {i}" for i in range(10)]})
    everything = messages(logs)
    assert messages(logs, PaginationConfig={"PageSize": 4}) == everything
    assert messages(logs, filterPattern="line", PaginationConfig={"PageSize": 3}) == [f"line {i}" for i in range(10)]
    assert messages(logs, startFromHead=False, startTime=now - 1000, PaginationConfig={"PageSize": 4}) == everything[::-1]
    assert messages(logs, startTime=now) == messages(logs, startTime=now, endTime=now) == everything[-13:]
    assert messages(logs, endTime=now - 1) == everything[:-13]

    (stream,) = logs.describe_log_streams(logGroupName=TALK)["logStreams"]
    where = {"logGroupName": TALK, "logStreamName": stream["logStreamName"]}
    assert (stream["firstEventTimestamp"], stream["lastEventTimestamp"]) == (now - 1000, now), stream
    assert len(logs.get_log_events(**where, endTime=now)["events"]) == len(everything) - 13, "the end time is excluded"
    for from_head, key in (False, "nextBackwardToken"), (True, "nextForwardToken"):
        page, token, seen = logs.get_log_events(**where, limit=5, startFromHead=from_head), None, []
        while page[key] != token:
            lines, token = [event["message"].rstrip("\n") for event in page["events"]], page[key]
            seen = seen + lines if from_head else lines + seen
            page = logs.get_log_events(**where, limit=5, nextToken=token)
        assert seen == everything, (from_head, seen)

    host.advance(1000)
    host.invoke("Talk", {"exit": True})
    assert "Runtime.ExitError" in logs.get_log_events(**where, nextToken=token)["events"][-1]["message"], "the last token finds new events"
    host.advance(1000)
    host.invoke("Talk")
    pages = logs.get_paginator("describe_log_streams").paginate(logGroupName=TALK, orderBy="LastEventTime", descending=True, PaginationConfig={"PageSize": 1})
    newer, older = (s["logStreamName"] for page in pages for s in page["logStreams"])
    assert older == stream["logStreamName"] and len(messages(logs, logStreamNames=[newer])) == len(messages(logs, logStreamNamePrefix=newer)) == 4

    pages = logs.get_paginator("describe_log_groups").paginate(PaginationConfig={"PageSize": 3})
    groups = [g for page in pages for g in page["logGroups"]]
    assert [g["logGroupName"] for g in groups] == ["/aws/lambda/Fail", "/aws/lambda/Relay", TALK, "/shop/all"], groups
    assert logs.describe_log_groups(logGroupNamePrefix="/shop")["logGroups"] == logs.describe_log_groups(logGroupNamePattern="all")["logGroups"] == groups[3:]
    assert logs.filter_log_events(logGroupIdentifier=groups[2]["logGroupArn"], limit=1)["events"][0]["message"] == everything[0] + "\n"


def check_bad_requests(host, logs):
    for parameters, expected in [({"filterPattern": "{ $.a = "}, "InvalidParameterException: filterPattern: syntax error at byte"),
                                 ({"limit": 10001}, "limit must be between 1 and 10000, but is 10001"), ({"nextToken": "x"}, "nextToken is invalid"),
                                 ({"startTime": "today"}, "startTime must be an integer"), ({"logStreamNames": [1]}, "must be a list of strings"),
                                 ({"logStreamNames": ["a"], "logStreamNamePrefix": "a"}, "cannot be used together"),
                                 ({"logGroupIdentifier": TALK}, "but not both"), ({"logGroupName": "/none"}, "ResourceNotFoundException")]:
        assert expected in refusal(logs.filter_log_events, **{"logGroupName": TALK, **parameters}), parameters
    assert "log stream does not exist" in refusal(logs.get_log_events, logGroupName=TALK, logStreamName="none")
    assert "logs CreateLogGroup is not implemented" in refusal(logs.create_log_group, logGroupName="x")
    for query in "max=0", "max=x", "status=good", "status=error&trace=1":
        admin(host, "invocations?" + query, status=400)
    for path in "0", "2", "x", "99999999999999999999999":
        admin(host, "invocations/" + path, status=404)


def check_tail(host):
    """Only version 2 of the AWS CLI has this command. The virtual clock is in the past, so --since names a date."""
    if not os.path.exists("/usr/bin/aws"):
        skip_part("`aws logs tail` is not tested, because the AWS CLI is missing: make all-deps")
        return
    command = ["/usr/bin/aws", "logs", "tail", TALK, "--follow", "--since", "2020-01-01", "--filter-pattern", "?first ?second ?third", "--endpoint-url", host.url]
    keys = {"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_DEFAULT_REGION": "us-east-1", "PYTHONUNBUFFERED": "1"}
    host.invoke("Talk", {"lines": ["first"]})
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env={**os.environ, **keys}) as tail:
        watchdog = threading.Timer(120, tail.kill)
        watchdog.start()
        try:
            assert tail.stdout.readline().endswith(" first\n")
            host.invoke("Talk", {"lines": ["second", "third"]})         # in the same millisecond as the first
            assert [tail.stdout.readline().split()[-1] for _ in range(2)] == ["second", "third"]
        finally:
            watchdog.cancel()
            tail.kill()


def check_one_request(host):
    request = host.invoke("Relay", {"order": "chair"})[1]["x-amzn-requestid"]
    host.advance(600000)
    (first,) = admin(host, "invocations?request=" + request)["Invocations"]
    found = admin(host, "invocations?trace=" + first["TraceId"])
    runs = found["Invocations"][::-1]
    assert [(v["FunctionName"], v.get("Cause"), v["Attempt"], v["Status"]) for v in runs] == [
        ("Relay", None, 1, "success"), ("Relay", "sqs", 1, "success"), ("Relay", "sns", 1, "success"), ("Fail", "events", 1, "error"),
        ("Fail", "events", 2, "error"), ("Talk", "destination", 1, "success")], runs
    assert [v["ParentId"] for v in runs[1:]] == [runs[i]["SegmentId"] for i in (0, 1, 2, 2, 4)] and runs[3]["ErrorType"] == "ValueError", runs
    steps = {s["Step"]: s for s in found["Steps"]}
    assert steps["SendMessage"]["Message"] == "chair" and steps["delivering"]["Resource"].endswith(":function:Talk"), steps
    assert {"Publish", "PutEvents", "retry", "delivered"} < steps.keys(), steps
    assert [v["Id"] for v in admin(host, "invocations?status=failed&function=Fail")["Invocations"]] == [runs[4]["Id"], runs[3]["Id"]]
    links = {(link["Kind"], link["From"], link["To"].split(":")[-1]): link["Count"] for link in admin(host, "links")["Links"]}
    assert links == {("send", "Relay", "Orders"): 1, ("send", "Relay", "Packed"): 1, ("send", "Relay", "event-bus/default"): 1,
                     ("on-failure", "Fail", "Talk"): 0, ("delivery", "Fail", "Talk"): 1}, links

    detail = admin(host, f"invocations/{runs[4]['Id']}")
    assert json.loads(detail["Event"])["detail-type"] == "packed" and "no stock" in detail["Response"] and "no stock" in detail["Log"], detail
    again = admin(host, f"invocations/{runs[4]['Id']}/rerun", "POST", 202)
    (run,) = wait_until("the invocation in the history", lambda: admin(host, "invocations?trace=" + again["TraceId"])["Invocations"])
    assert run["Cause"] == "rerun" and admin(host, f"invocations/{run['Id']}")["Event"] == detail["Event"], run


def check_redelivery(host):
    """A message from outside has no trace header."""
    sqs = client(host, "sqs")
    sqs.send_message(QueueUrl=sqs.get_queue_url(QueueName="Jobs")["QueueUrl"], MessageBody="x")
    host.advance(45000)
    receives = [v for v in admin(host, "invocations?function=Fail")["Invocations"] if v["Cause"] == "sqs"]
    assert len(receives) == 2 and receives[0]["TraceId"] == receives[1]["TraceId"], receives


def check_deletion(host, logs):
    others = messages(logs, "/aws/lambda/Fail")
    assert messages(logs) and others
    logs.delete_log_group(logGroupName=TALK)
    assert messages(logs) == [] and logs.describe_log_streams(logGroupName=TALK)["logStreams"] == []
    assert messages(logs, "/aws/lambda/Fail")[: len(others)] == others
    host.invoke("Talk")
    assert messages(logs)[0].startswith(("INIT_START", "START"))
    assert "ResourceNotFoundException" in refusal(logs.delete_log_group, logGroupName="/missing")


def check_limits():
    with serve("--set", "history.bytes=65536", "--set", "history.payload_bytes=100") as host:
        for i in range(200):
            host.invoke("echo", json.dumps([i, "x" * 200]))
        kept = admin(host, "invocations?max=1000")["Invocations"]
        detail = admin(host, f"invocations/{kept[0]['Id']}")
        assert 10 < len(kept) < 100 and detail["Event"].startswith("[199,") and len(detail["Event"]) == 100 and detail["EventIsTruncated"], detail
        assert "history.payload_bytes" in str(admin(host, f"invocations/{kept[0]['Id']}/rerun", "POST", 409))
        assert "history.bytes" in str(admin(host, "invocations/1", status=404))
    with serve("--set", "history.bytes=0") as host:
        assert "history.bytes is 0" in refusal(client(host).filter_log_events, logGroupName="/aws/lambda/echo")


class Emulator(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        body = b'{"events": [{"message": "of the emulator"}]}'
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def check_access():
    with serve_signed("key", "secret") as host:
        assert messages(client(host), "/aws/lambda/echo") == []
        assert "InvalidSignatureException" in refusal(client(host, secret="wrong").filter_log_events, logGroupName="/aws/lambda/echo")
        identity = client(host, "sts").get_caller_identity()
        assert (identity["Account"], identity["Arn"]) == ("000000000000", "arn:aws:iam::000000000000:root"), identity
        assert "Signature" in refusal(client(host, "sts", "wrong").get_caller_identity)
        assert "--emulator URL" in refusal(client(host, "sts").get_session_token)
        assert host.call("GET", "/_lambdainvoke/invocations", headers={"Origin": "http://other.example"})[0] == 403
    with http.server.HTTPServer(("127.0.0.1", 0), Emulator) as emulator:
        threading.Thread(target=emulator.serve_forever, daemon=True).start()
        with serve("--allow-code", "--endpoint", f"logs=http://127.0.0.1:{emulator.server_port}", admin=False) as host:
            host.invoke("echo")
            assert messages(client(host), "/aws/lambda/echo")[1] == "echo" and messages(client(host), "/other") == ["of the emulator"]
            for method, path in ("GET", "invocations"), ("GET", "invocations/1"), ("POST", "invocations/1/rerun"), ("GET", "links"):
                assert "--admin" in str(admin(host, path, method, 404))
        emulator.shutdown()


def main():
    os.environ["PATH"] = os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]
    with tempfile.TemporaryDirectory() as folder:
        for name, text in ("app.py", CODE), ("template.yaml", TEMPLATE):
            with open(os.path.join(folder, name), "w", encoding="utf-8") as f:
                f.write(text)
        with serve("--template", folder, "--set", "limits.init_ms=120000", handlers=False) as host:
            logs = client(host)
            check_lines(host, logs)
            check_pages_and_times(host, logs)
            check_bad_requests(host, logs)
            check_tail(host)
            check_one_request(host)
            check_deletion(host, logs)
            check_redelivery(host)
    check_limits()
    check_access()


main()
