"""Event source mappings over the API: made, seen, changed and deleted by boto3 and the AWS CLI; they poll on after a restart."""
import json
import os
import shutil
import subprocess
import tempfile

from serve import serve, skip, skip_part

try:
    import boto3
    from botocore.config import Config
    from botocore.exceptions import ClientError
except ImportError:
    skip("boto3 is missing: make all-deps")

QUEUE = "arn:aws:sqs:us-east-1:000000000000:"


def connect(host):
    return boto3.client("lambda", endpoint_url=host.url, region_name="us-east-1", aws_access_key_id="x",
                        aws_secret_access_key="y", config=Config(retries={"total_max_attempts": 1}))


def send(host, queue, text="{}"):
    status, _, body = host.call("POST", f"/_lambdainvoke/queues/{queue}/messages", {"MessageBody": text})
    assert status == 200, body


def make_queue(host, queue):
    """Longer than the functions of the examples may run."""
    status, _, body = host.call("PUT", f"/_lambdainvoke/queues/{queue}", {"VisibilityTimeout": 900})
    assert status < 300, body


def by_boto3(folder):
    with serve("--data", folder) as host:
        client = connect(host)
        make_queue(host, "in")
        made = client.create_event_source_mapping(FunctionName="echo", EventSourceArn=QUEUE + "in", BatchSize=100,
                                                  MaximumBatchingWindowInSeconds=1)
        assert (made["State"], made["BatchSize"], made["ResponseMetadata"]["HTTPStatusCode"]) == ("Creating", 100, 202), made
        uuid = made["UUID"]
        send(host, "in")
        host.advance(1000)
        assert host.messages("in") == []
        assert client.get_event_source_mapping(UUID=uuid)["State"] == "Enabled"
        changed = client.update_event_source_mapping(UUID=uuid, BatchSize=5, FilterCriteria={"Filters": [{"Pattern": '{"body":["a"]}'}]})
        assert (changed["UUID"], changed["BatchSize"], changed["MaximumBatchingWindowInSeconds"]) == (uuid, 5, 1), changed
        changed = client.update_event_source_mapping(UUID=uuid, FilterCriteria={})
        assert "FilterCriteria" not in changed, changed
        pages = client.get_paginator("list_event_source_mappings").paginate(EventSourceArn=QUEUE + "in")
        assert [m["UUID"] for page in pages for m in page["EventSourceMappings"]] == [uuid]
        try:
            client.create_event_source_mapping(FunctionName="echo", EventSourceArn=QUEUE + "in")
            raise AssertionError("the same pair was mapped twice")
        except client.exceptions.ResourceConflictException as error:
            assert uuid in str(error), error
    with serve("--data", folder) as host:
        client = connect(host)
        make_queue(host, "in")
        assert client.get_event_source_mapping(UUID=uuid)["BatchSize"] == 5
        send(host, "in")
        host.advance(2000)
        assert host.messages("in") == [], "it does not poll after a restart"
        assert client.delete_event_source_mapping(UUID=uuid)["State"] == "Deleting"
        try:
            client.get_event_source_mapping(UUID=uuid)
            raise AssertionError("it is still there")
        except ClientError as error:
            assert error.response["Error"]["Code"] == "ResourceNotFoundException", error.response


def put(host, stream, key, record):
    status, _, body = host.call("POST", f"/_lambdainvoke/streams/{stream}/records?key={key}", record)
    assert status == 200, body


def a_stream(folder):
    """Nobody has made the stream: it is there with its mapping, and again after a restart, with what the filter lets pass."""
    arn = "arn:aws:kinesis:us-east-1:000000000000:stream/orders"
    with serve("--data", folder) as host:
        client = connect(host)
        uuid = client.create_event_source_mapping(FunctionName="echo", EventSourceArn=arn, StartingPosition="TRIM_HORIZON",
                                                  FilterCriteria={"Filters": [{"Pattern": '{"data":{"order":[{"exists":true}]}}'}]})["UUID"]
        put(host, "orders", "a", {"refund": 1})
        host.advance(1000)
        assert client.get_event_source_mapping(UUID=uuid)["LastProcessingResult"] == "No records processed"
        put(host, "orders", "a", {"order": 1})
        host.advance(1000)
        assert client.get_event_source_mapping(UUID=uuid)["LastProcessingResult"] == "OK"
    with serve("--data", folder) as host:
        client = connect(host)
        put(host, "orders", "a", {"refund": 2})
        host.advance(2000)
        assert client.get_event_source_mapping(UUID=uuid)["LastProcessingResult"] == "No records processed"
        put(host, "orders", "a", {"order": 2})
        host.advance(2000)
        assert client.get_event_source_mapping(UUID=uuid)["LastProcessingResult"] == "OK", "it does not poll after a restart"


def by_cli(aws):
    environment = {**os.environ, "AWS_ACCESS_KEY_ID": "x", "AWS_SECRET_ACCESS_KEY": "y", "AWS_DEFAULT_REGION": "us-east-1",
                   "AWS_MAX_ATTEMPTS": "1", "AWS_PAGER": ""}
    environment.pop("PYTHONPATH", None)
    with serve() as host:
        def run(command, *arguments):
            done = subprocess.run([aws, "lambda", command, "--endpoint-url", host.url, *arguments], env=environment, capture_output=True,
                                  text=True, check=False)
            assert done.returncode == 0, done.stderr
            return json.loads(done.stdout) if done.stdout.strip() else None

        make_queue(host, "in")
        uuid = run("create-event-source-mapping", "--function-name", "echo", "--event-source-arn", QUEUE + "in", "--batch-size", "100",
                   "--maximum-batching-window-in-seconds", "1")["UUID"]
        send(host, "in")
        host.advance(1000)
        assert host.messages("in") == []
        assert run("get-event-source-mapping", "--uuid", uuid)["State"] == "Enabled"
        assert run("update-event-source-mapping", "--uuid", uuid, "--no-enabled")["State"] == "Disabling"
        assert [m["State"] for m in run("list-event-source-mappings")["EventSourceMappings"]] == ["Disabled"]
        assert run("delete-event-source-mapping", "--uuid", uuid)["State"] == "Deleting"
        uuid = run("create-event-source-mapping", "--function-name", "echo", "--starting-position", "LATEST", "--event-source-arn",
                   "arn:aws:kinesis:us-east-1:000000000000:stream/clicks")["UUID"]
        put(host, "clicks", "me", {"x": 1})
        host.advance(1000)
        assert run("get-event-source-mapping", "--uuid", uuid)["LastProcessingResult"] == "OK"


with tempfile.TemporaryDirectory() as directory:
    by_boto3(os.path.join(directory, "data"))
    a_stream(os.path.join(directory, "streams"))
cli = shutil.which("aws", path="/usr/bin:" + os.environ.get("PATH", ""))
if cli and subprocess.run([cli, "--version"], capture_output=True, check=False).returncode == 0:
    by_cli(cli)
    print("made, seen, changed and deleted by boto3 and the AWS CLI")
else:
    skip_part("the AWS CLI is missing: make all-deps")
    print("made, seen, changed and deleted by boto3")
