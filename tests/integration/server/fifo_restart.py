"""With --data, a local FIFO queue survives kill -9 with its order, its receive counts and its deduplication IDs."""
import contextlib
import json
import os
import tempfile

from harness import wait_until
from serve import serve
from shutdown_help import ARN, create, ledger, need, ok, release

need("boto3", "awslambdaric")
import boto3


@contextlib.contextmanager
def killed(data):
    """A server that is killed with SIGKILL at the end of the block, and its SQS client."""
    with serve("--data", data, "--allow-code", clock="real", handlers=False) as host:
        yield host, boto3.client("sqs", endpoint_url=host.url, region_name="us-east-1", aws_access_key_id="test", aws_secret_access_key="test")
        host.process.kill()


def send(sqs, body, **more):
    response = sqs.send_message(QueueUrl="q.fifo", MessageBody=body, MessageGroupId=body[0], **more)
    return response["MessageId"], int(response["SequenceNumber"])


def contents(host):
    return [(message["Body"], message["ApproximateReceiveCount"]) for message in host.messages("q.fifo")]


def attributes(sqs):
    return sqs.get_queue_attributes(QueueUrl="q.fifo", AttributeNames=["All"])["Attributes"]


def main(folder):
    data = os.path.join(folder, "data")
    with killed(data) as (host, sqs):
        ok(host.call("PUT", "/_lambdainvoke/queues/q.fifo", {"VisibilityTimeout": 4, "ContentBasedDeduplication": True}))
        create(host, folder, "consumer", Timeout=4)
        release(folder)
        ok(host.call("POST", "/2015-03-31/event-source-mappings",
                     {"FunctionName": "consumer", "EventSourceArn": ARN.format("sqs", "q.fifo"), "BatchSize": 1}))
        deleted = send(sqs, "a0", MessageDeduplicationId="deleted")
        wait_until("the first message to be deleted", lambda: not contents(host))
        os.remove(os.path.join(folder, "gate"))
        sent = [send(sqs, f"a{i}") for i in range(1, 6)]
        wait_until("a1 to be in flight", lambda: ledger(folder).count("begin consumer") == 2)
        mapping = json.loads(ok(host.call("GET", "/2015-03-31/event-source-mappings")))["EventSourceMappings"][0]["UUID"]
        ok(host.call("PUT", "/2015-03-31/event-source-mappings/" + mapping, {"Enabled": False}))
        before = contents(host)
        assert before[0][1] >= 1 and before[1:] == [(f"a{i}", 0) for i in range(2, 6)], before
    release(folder)

    with killed(data) as (host, sqs):
        assert contents(host) == before
        assert send(sqs, "a0 again", MessageDeduplicationId="deleted") == deleted
        assert send(sqs, "a3") == sent[2]
        ok(host.call("POST", "/_lambdainvoke/queues/q.fifo/messages", {"MessageBody": "a4", "MessageGroupId": "a"}))
        assert contents(host) == before, "duplicates must not be added"
        assert send(sqs, "a6")[1] > sent[-1][1] > deleted[1]
        now = attributes(sqs)
        assert (now["VisibilityTimeout"], now["FifoQueue"], now["ContentBasedDeduplication"]) == ("4", "true", "true"), now
        assert host.call("PUT", "/_lambdainvoke/queues/standard", {"ContentBasedDeduplication": True})[0] == 400
        create(host, folder, "reader", "quick", Timeout=4)
        ok(host.call("POST", "/2015-03-31/event-source-mappings", {"FunctionName": "reader", "EventSourceArn": ARN.format("sqs", "q.fifo")}))
        wait_until("the queue to be empty", lambda: not contents(host))
        records = [record for line in ledger(folder) if line.startswith("quick ") for record in json.loads(line[6:])["Records"]]
        assert [record["body"] for record in records] == [f"a{i}" for i in range(1, 7)], records
        assert int(records[0]["attributes"]["ApproximateReceiveCount"]) == before[0][1] + 1
        assert [(record["messageId"], int(record["attributes"]["SequenceNumber"])) for record in records[:5]] == sent

    with killed(data) as (host, sqs):
        assert send(sqs, "a1") == sent[0] and not contents(host)


with tempfile.TemporaryDirectory() as temporary:
    main(temporary)
print("a FIFO queue survives kill -9")
