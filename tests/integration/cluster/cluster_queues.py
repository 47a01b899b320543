"""The servers of a cluster share their local queues, and one of them at a time reads a stream. Handlers write a ledger outside the server."""
import base64
import contextlib
import http.server
import json
import os
import re
import struct
import subprocess
import sys
import tempfile
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from database import database
from harness import wait_until
from serve import BUILD, serve, skip
from shutdown_help import ARN, ledger, need, ok, release

CODE = """
import base64, os, time

def handler(event, context):
    folder = os.environ["FOLDER"]
    for record in event["Records"]:
        body = record["body"] if "body" in record else base64.b64decode(record["kinesis"]["data"]).decode()
        def note(what):
            with open(folder + "/ledger", "a") as file:
                file.write(f"{what} {body} {os.environ['AWS_ENDPOINT_URL_LAMBDA'].rpartition(':')[2]}\\n")
        note("begin")
        time.sleep(0.01)
        while "held" in body and not os.path.exists(folder + "/gate"):
            time.sleep(0.02)
        note("end")
"""
TEMPLATE = """
Transform: AWS::Serverless-2016-10-31
Resources:
  Work:
    Type: AWS::Serverless::Function
    Properties: {FunctionName: work, Runtime: python3.13, Handler: app.handler, CodeUri: code, Timeout: 200, Environment: {Variables: {FOLDER: "%s"}}}
"""


def server(db, schema, *options, ttl=60000):
    """With the default TTL, a busy machine does not make a server look dead."""
    return serve("--queue", db.uri(f"?ttl={ttl}&schema={schema}"), "--stop-time", "1", *options, clock="real", handlers=False)


def signed(service):
    return {"Authorization": f"AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/{service}/aws4_request"}


def sqs(host, action, queue=None, **body):
    if queue:
        body["QueueUrl"] = f"{host.url}/000000000000/{queue}"
    headers = {**signed("sqs"), "X-Amz-Target": "AmazonSQS." + action, "Content-Type": "application/x-amz-json-1.0"}
    return json.loads(ok(host.call("POST", "/", body, headers)) or "{}")


def create_queue(host, name, **attributes):
    sqs(host, "CreateQueue", QueueName=name, Attributes={**({"FifoQueue": "true"} if name.endswith(".fifo") else {}), **attributes})


def receive(host, queue, **more):
    return sqs(host, "ReceiveMessage", queue, **{"MaxNumberOfMessages": 10, "AttributeNames": ["All"], **more}).get("Messages", [])


def bodies(messages):
    return [message["Body"] for message in messages]


def counts(host, queue):
    attributes = sqs(host, "GetQueueAttributes", queue, AttributeNames=["All"])["Attributes"]
    return [int(attributes["ApproximateNumberOfMessages" + kind]) for kind in ("", "NotVisible", "Delayed")]


def noted(folder, what):
    """The bodies with this mark in the ledger, each with the port of its server."""
    return [(line.split()[1], int(line.split()[2])) for line in ledger(folder) if line.startswith(what)]


@contextlib.contextmanager
def project():
    with tempfile.TemporaryDirectory() as folder:
        os.mkdir(folder + "/code")
        Path(folder, "code", "app.py").write_text(CODE)
        Path(folder, "template.yaml").write_text(TEMPLATE % folder)
        try:
            yield folder, ("--template", folder + "/template.yaml")
        finally:
            release(folder)


def add_mapping(host, arn, **more):
    ok(host.call("POST", "/2015-03-31/event-source-mappings", {"FunctionName": "work", "EventSourceArn": arn, **more}))


def the_api_shows_the_same_messages_everywhere(db):
    with server(db, "api") as one:
        create_queue(one, "dead")
        create_queue(one, "in", RedrivePolicy=json.dumps({"deadLetterTargetArn": ARN.format("sqs", "dead"), "maxReceiveCount": 1}))
        create_queue(one, "a.fifo")
        with server(db, "api") as two, ThreadPoolExecutor() as pool:
            poll = pool.submit(receive, two, "in", WaitTimeSeconds=20)
            sent = sqs(one, "SendMessage", "in", MessageBody="first")
            [first] = poll.result() or receive(two, "in")
            assert first["MessageId"] == sent["MessageId"] and not receive(one, "in")
            sqs(one, "SendMessageBatch", "in", Entries=[{"Id": "a", "MessageBody": "later", "DelaySeconds": 900}])
            assert counts(two, "in") == [0, 1, 1]
            sqs(one, "ChangeMessageVisibility", "in", ReceiptHandle=first["ReceiptHandle"], VisibilityTimeout=0)
            assert not receive(two, "in") and counts(one, "dead") == [1, 0, 0]
            [letter] = receive(one, "dead", VisibilityTimeout=0)
            assert letter["MessageId"] == sent["MessageId"] and letter["Attributes"]["DeadLetterQueueSourceArn"] == ARN.format("sqs", "in")
            sqs(two, "StartMessageMoveTask", SourceArn=ARN.format("sqs", "dead"))
            [again] = receive(one, "in")
            sqs(two, "DeleteMessage", "in", ReceiptHandle=again["ReceiptHandle"])
            assert counts(one, "in") == [0, 0, 1]
            sqs(two, "PurgeQueue", "in")
            assert counts(one, "in") == [0, 0, 0]

            twins = list(pool.map(lambda host: sqs(host, "SendMessage", "a.fifo", MessageBody="x", MessageGroupId="g", MessageDeduplicationId="x"),
                                  [one, two] * 3))
            assert all(twin == twins[0] for twin in twins) and counts(two, "a.fifo") == [1, 0, 0], twins
            topic = ARN.format("sns", "news")
            form = {**signed("sns"), "Content-Type": "application/x-www-form-urlencoded"}
            ok(one.call("POST", "/", "Action=CreateTopic&Name=news", form))
            ok(one.call("POST", "/", f"Action=Subscribe&TopicArn={topic}&Protocol=sqs&Endpoint={ARN.format('sqs', 'dead')}", form))
            ok(one.call("POST", "/", f"Action=Publish&TopicArn={topic}&Message=published", form))
            assert json.loads(receive(two, "dead", WaitTimeSeconds=20)[0]["Body"])["Message"] == "published"


def local_streams_are_refused(db):
    with project() as (folder, options):
        with server(db, "refused", *options) as host:
            for response, service in (
                    (host.call("PUT", "/_lambdainvoke/streams/clicks", {}), "kinesis"),
                    (host.call("PUT", "/_lambdainvoke/logs/clicks", {}), "kafka"),
                    (host.call("PUT", "/_lambdainvoke/tables/clicks", {"PartitionKey": "id"}), "dynamodb"),
                    (host.call("POST", "/", {"StreamName": "clicks", "ShardCount": 1},
                               {**signed("kinesis"), "X-Amz-Target": "Kinesis_20131202.CreateStream", "Content-Type": "application/x-amz-json-1.1"}), "kinesis"),
                    (host.call("POST", "/2015-03-31/event-source-mappings", {
                        "FunctionName": "work", "EventSourceArn": ARN.format("kinesis", "stream/clicks"), "StartingPosition": "LATEST"}), "kinesis")):
                assert response[0] == 400 and f"--endpoint {service}=" in response[2].decode(), response
        Path(folder, "template.yaml").write_text("Resources: {Clicks: {Type: 'AWS::Kinesis::Stream', Properties: {Name: clicks, ShardCount: 1}}}")
        done = subprocess.run([os.path.join(BUILD, "lambdainvoked"), "--listen", "127.0.0.1:0", "--queue", db.uri("?schema=refused"), "--strict", *options],
                              check=False, capture_output=True, text=True, timeout=60)
        assert done.returncode == 1 and "cannot share a local stream" in done.stderr, done


def mappings_on_all_servers_keep_the_order(db):
    with project() as (folder, options), server(db, "order", *options) as one:
        for queue in ("jobs", "jobs.fifo"):
            create_queue(one, queue, VisibilityTimeout="600")
            add_mapping(one, ARN.format("sqs", queue), BatchSize=3, ScalingConfig={"MaximumConcurrency": 2})
        with server(db, "order", *options) as two, ThreadPoolExecutor() as pool:
            def send(group):
                for n in range(20):
                    body = f"{group}{n:02}"
                    if group == "s":
                        sqs((one, two)[n % 2], "SendMessage", "jobs", MessageBody=body)
                    for host in (one, two)[::1 if n % 2 else -1] * (group != "s"):
                        sqs(host, "SendMessage", "jobs.fifo", MessageBody=body, MessageGroupId=group, MessageDeduplicationId=body)
            list(pool.map(send, "abcs"))
            wait_until("all messages to be deleted", lambda: counts(one, "jobs") == counts(two, "jobs.fifo") == [0, 0, 0])
        for group in "abc":
            steps = [" ".join(line.split()[:2]) for line in ledger(folder) if line.split()[1][0] == group]
            assert steps == [f"{what} {group}{n:02}" for n in range(20) for what in ("begin", "end")], steps
        assert sorted(body for body, _ in noted(folder, "end s")) == [f"s{n:02}" for n in range(20)]


def messages_in_flight_outlive_their_server(db):
    """The visibility timeout is far longer than the test, so the other server gets the messages only because the first one is gone."""
    with project() as (folder, options), server(db, "kill", *options, ttl=5000) as one:
        for queue in ("jobs", "jobs.fifo"):
            create_queue(one, queue, VisibilityTimeout="600")
            add_mapping(one, ARN.format("sqs", queue), BatchSize=1)
        sqs(one, "SendMessage", "jobs", MessageBody="held")
        for body in ("fifo-held", "fifo-next"):
            sqs(one, "SendMessage", "jobs.fifo", MessageBody=body, MessageGroupId="g", MessageDeduplicationId=body)
        wait_until("both handlers to begin", lambda: {body for body, _ in noted(folder, "begin")} == {"held", "fifo-held"})
        with server(db, "kill", *options, ttl=5000) as two:
            one.process.kill()
            one.process.wait()
            wait_until("the takeover", lambda: {("held", two.port), ("fifo-held", two.port)} <= set(noted(folder, "begin")))
            assert not noted(folder, "begin fifo-next")
            release(folder)
            wait_until("all messages to be deleted", lambda: counts(two, "jobs") == counts(two, "jobs.fifo") == [0, 0, 0])
            assert noted(folder, "end fifo-next")


def messages_of_release_0_2_are_adopted(db):
    """Messages in the rows of release 0.2 are migrated once their owner has ended. Then the queues are exported and imported."""
    def tool(*arguments, text=None):
        return subprocess.run([os.path.join(BUILD, "lambdainvoke"), "queue", *arguments], input=text, check=True, capture_output=True, text=True).stdout

    with server(db, "upgrade") as host:
        create_queue(host, "old")
        create_queue(host, "new.fifo")
        now = int(db.ask("SELECT (extract(epoch FROM now()) * 1000)::bigint"))
        rows = {f"old:{n:016x}": uuid.uuid4().bytes + struct.pack("<QQ", now, 4) + b"m%03d\0" % n for n in range(1, 151)}
        rows[f"old:{1:016x}."] = struct.pack("<4Q", 3, now, now, now)
        values = ", ".join(f"('{key}', '\\x{value.hex()}')" for key, value in rows.items())
        db.ask("UPDATE upgrade.meta SET oldest = 1; WITH h AS (INSERT INTO upgrade.host (name, place) VALUES ('old', '') RETURNING id), "
               "b AS (INSERT INTO upgrade.batch (host) SELECT id FROM h RETURNING id) INSERT INTO upgrade.setting (tab, key, owner, value) "
               f"SELECT 'message', key::bytea, b.id, value::bytea FROM b, (VALUES {values}) AS r (key, value)")
        with server(db, "upgrade") as starting:
            assert counts(starting, "old") == [0, 0, 0]
        db.ask("UPDATE upgrade.host SET is_gone = true, ended = now() WHERE name = 'old'")
        wait_until("the adoption", lambda: counts(host, "old") == [150, 0, 0])
        first = receive(host, "old", VisibilityTimeout=600)
        assert bodies(first) == [f"m{n:03}" for n in range(1, 11)] and first[0]["Attributes"]["ApproximateReceiveCount"] == "4", first
        sent = [sqs(host, "SendMessage", "new.fifo", MessageBody=body, MessageGroupId="g", MessageDeduplicationId=body) for body in "ab"]
    assert db.ask("SELECT count(*) FROM upgrade.setting WHERE tab = 'message'") == "0"
    tool("import", db.uri("?schema=copy"), text=tool("export", db.uri("?schema=upgrade")))
    with server(db, "copy") as host:
        assert counts(host, "old")[0] == 140 and sum(counts(host, "old")) == 150
        assert sqs(host, "SendMessage", "new.fifo", MessageBody="a", MessageGroupId="g", MessageDeduplicationId="a") == sent[0]
        assert bodies(receive(host, "new.fifo")) == ["a", "b"]


class Kinesis(http.server.BaseHTTPRequestHandler):
    """A stream with two shards. A sequence number is a record's index plus one, and an iterator is SHARD/INDEX."""
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        ask, shards = json.loads(self.rfile.read(int(self.headers["Content-Length"]))), self.server.shards
        action = self.headers["X-Amz-Target"].split(".")[1]
        if action == "ListShards":
            answer = {"Shards": [{"ShardId": shard, "SequenceNumberRange": {"StartingSequenceNumber": "1"}} for shard in shards]}
        elif action == "GetShardIterator":
            at = int(ask.get("StartingSequenceNumber", 0)) - (ask["ShardIteratorType"] == "AT_SEQUENCE_NUMBER")
            answer = {"ShardIterator": f"{ask['ShardId']}/{at}"}
        elif action == "GetRecords":
            shard, at = ask["ShardIterator"].split("/")
            records = [{"SequenceNumber": str(n), "PartitionKey": shard, "ApproximateArrivalTimestamp": 1.7e9, "Data": base64.b64encode(body.encode()).decode()}
                       for n, body in enumerate(shards[shard], 1) if n > int(at)]
            answer = {"Records": records, "NextShardIterator": f"{shard}/{int(at) + len(records)}", "MillisBehindLatest": 0}
        else:
            answer = {"StreamDescriptionSummary": {"StreamCreationTimestamp": 1.6e9}}
        data = json.dumps(answer).encode()
        with contextlib.suppress(OSError):
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(data), data))

    def handle(self):
        with contextlib.suppress(OSError):
            super().handle()


@contextlib.contextmanager
def kinesis(folder):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Kinesis) as mock:
        mock.shards = {"shardId-000000000000": [], "shardId-000000000001": []}
        threading.Thread(target=mock.serve_forever, args=(0.05,), daemon=True).start()
        keys = Path(folder, "keys")
        keys.write_text("[default]\naws_access_key_id = test\naws_secret_access_key = test\n")
        keys.chmod(0o600)
        try:
            yield *mock.shards.values(), ("--endpoint", f"kinesis=http://127.0.0.1:{mock.server_port}", "--endpoint-keys", str(keys))
        finally:
            mock.shutdown()


def one_server_reads_a_stream_and_another_takes_over(db):
    """The test declares the frozen server dead, so that a short TTL cannot cause other takeovers on a busy machine."""
    def checkpoints():
        rows = db.ask("SELECT convert_from(value, 'UTF8') FROM stream.setting WHERE tab = 'checkpoint' AND key LIKE '%shardId%' ORDER BY key")
        return [base64.b64decode(json.loads(row)["position"]).decode() for row in rows.splitlines()]

    def is_at(*numbers):
        return [int(re.match(r"\d*", position)[0] or 0) for position in checkpoints()] == list(numbers)

    with project() as (folder, template), kinesis(folder) as (a, b, endpoint), server(db, "stream", *template, *endpoint, ttl=20000) as one:
        add_mapping(one, "arn:aws:kinesis:us-east-1:123456789012:stream/clicks", StartingPosition="TRIM_HORIZON", BatchSize=1)
        wait_until("the lease", lambda: db.ask("SELECT host FROM stream.reader"))
        with server(db, "stream", *template, *endpoint, ttl=20000) as two:
            a += ["a1", "a2", "a3-held", "a4"]
            b += ["b1", "b2"]
            wait_until("the first records", lambda: noted(folder, "begin a3") and is_at(2, 2), interval_s=0.2)
            assert {port for _, port in noted(folder, "begin")} == {one.port}
            with one.process.frozen():
                db.ask("UPDATE stream.host SET is_gone = true, ended = now() WHERE id IN (SELECT host FROM stream.reader)")
                release(folder)
                wait_until("the takeover", lambda: is_at(4, 2), interval_s=0.2)
            wait_until("the first server to notice", lambda: "has lost the stream" in one.read_log())
            assert is_at(4, 2), checkpoints()
            b += ["b3", "b4"]
            wait_until("the last record", lambda: is_at(4, 4), interval_s=0.2)
            two.process.stop_and_check()
            a += ["a5"]
            wait_until("the first server to read again", lambda: is_at(5, 4), interval_s=0.2)
            for host, wanted in ((one, "a1 a2 a3-held a5 b1 b2"), (two, "a3-held a4 b3 b4")):
                assert sorted(body for body, port in noted(folder, "begin") if port == host.port) == wanted.split(), ledger(folder)


need("awslambdaric")
for part in ("postgres", "aws"):
    if not os.path.exists(os.path.join(BUILD, f"liblambdainvoke-{part}.so")):
        skip(f"liblambdainvoke-{part} is not built")
with database("-c", "fsync=off") as postgres:
    for test in (the_api_shows_the_same_messages_everywhere, local_streams_are_refused, mappings_on_all_servers_keep_the_order,
                 messages_in_flight_outlive_their_server, messages_of_release_0_2_are_adopted, one_server_reads_a_stream_and_another_takes_over):
        if test.__name__ in sys.argv or len(sys.argv) == 1:
            test(postgres)
            print(test.__name__.replace("_", " "), flush=True)
