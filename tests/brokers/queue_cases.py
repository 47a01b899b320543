"""Unusual records on the real server of each source but Kafka, or on its emulator. queue_cases.sh runs it.

Each case checks that the mapping goes on, that a record which no handler gets is logged and not acknowledged, and that Powertools reads
the events. It also prints the delay on a quiet source. lambdainvoked runs a function that records its events, and fails on "poison"."""
import base64
import contextlib
import json
import pathlib
import re
import shlex
import statistics
import subprocess
import sys
import tempfile
import time
import traceback
import uuid

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "integration"), str(HERE.parent)]
sys.path.append("/usr/lib/python3/dist-packages")       # the brokers' clients are Debian's
sys.modules["OpenSSL"] = None                           # optional for pymongo; Debian's does not fit the venv's cryptography
import boto3
import bson.json_util
import bson.raw_bson
import pika
import proton.utils
import pymongo
from aws_lambda_powertools.utilities.data_classes.active_mq_event import ActiveMQEvent
from aws_lambda_powertools.utilities.data_classes.rabbit_mq_event import RabbitMQEvent
from aws_lambda_powertools.utilities.parser import models
from harness import read_lines, wait_until
from mock_aws import enter_namespace
from queue_consumers import rabbitmq_consumers, rabbitmq_limits, rabbitmq_options, sqs_consumers
from serve import serve

HANDLER = """import json, time
def handler(event, context):
    with open(%r, "a") as file:
        file.write(json.dumps([time.time(), event]) + "\\n")
    assert "cG9pc29u" not in str(event)
"""
BROKER = "arn:aws:mq:us-east-1:000000000000:broker:shop:b-1"
LOGIN = {"SourceAccessConfigurations": [{"Type": "BASIC_AUTH", "URI": "arn:aws:secretsmanager:us-east-1:000000000000:secret:login"}]}
MAPPINGS = "/2015-03-31/event-source-mappings"
ODD_TEXT = 'é "\\ \t \u2028 \U0001f600'
OVERSIZED = b"x" * 5_000_000


class Consumer:
    def __init__(self, host, ledger):
        self.host, self.ledger = host, ledger

    def map(self, arn, **settings):
        request = {"FunctionName": "Record", "EventSourceArn": arn, "MaximumBatchingWindowInSeconds": 0, **settings}
        status, _, body = self.host.call("POST", MAPPINGS, request)
        assert status == 202, body
        return json.loads(body)["UUID"]

    def events(self):
        return [json.loads(line)[1] for line in read_lines(self.ledger)]

    def wait_for_event(self, text):
        """Returns the time at which the function got the text, plain or in base64."""
        forms = (f'"{text}"', base64.b64encode(text.encode()).decode())
        lines = wait_until(f"an event with {text}", lambda: [line for line in read_lines(self.ledger) if any(form in line for form in forms)])
        return json.loads(lines[0])[0]

    def wait_for_log(self, text):
        wait_until(f"the log line {text}", lambda: text in self.host.read_log())

    def wait_for_metric(self, name, mapping, value):
        line = rf'(?m)^lambdainvoke_mapping_{name}\{{.*{mapping}.*\}} {value}$'
        wait_until(f"{name} to be {value}", lambda: re.search(line, self.host.call("GET", "/_lambdainvoke/metrics")[2].decode()))

    def print_delay(self, send):
        delays = []
        for i in range(7):
            time.sleep(0.5 + 0.13 * i)      # the source is quiet, and the sends meet different phases of its polls
            begin = time.time()
            send(f"timed{i}")
            delays.append(self.wait_for_event(f"timed{i}") - begin)
        print(f"  median delay, with the send and a Python function: {statistics.median(delays) * 1000:.0f} ms", flush=True)


@contextlib.contextmanager
def consuming(endpoint):
    with tempfile.TemporaryDirectory() as folder:
        ledger, template, keys = (pathlib.Path(folder, name) for name in ("ledger", "template.json", "keys"))
        ledger.touch()
        keys.touch(0o600)
        keys.write_text("[default]\naws_access_key_id = test\naws_secret_access_key = test\n")
        function = {"Runtime": "python3.11", "Handler": "index.handler", "Timeout": 20, "InlineCode": HANDLER % str(ledger)}
        template.write_text(json.dumps({"Transform": "AWS::Serverless-2016-10-31",
                                        "Resources": {"Record": {"Type": "AWS::Serverless::Function", "Properties": function}}}))
        signing = ["--endpoint-keys", str(keys)] if "=http" in endpoint else []
        with serve("--template", str(template), "--endpoint", endpoint, *signing, clock="real", handlers=False) as host:
            yield Consumer(host, ledger)


def read_properties(wrapper, without=()):
    """A data class of Powertools raises KeyError for a member that is missing."""
    for name, member in vars(type(wrapper)).items():
        if isinstance(member, property) and name not in without:
            getattr(wrapper, name)


# ---- RabbitMQ

def declare(channel, queue, arguments=None):
    channel.queue_declare(f"{queue}-dead", durable=True)
    channel.queue_declare(queue, durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": f"{queue}-dead", **(arguments or {})})


def dead_letter(channel, queue):
    return wait_until(f"a dead letter of {queue}", lambda: channel.basic_get(f"{queue}-dead", auto_ack=True)[2])


def rabbitmq_odd_messages(consumer, channel):
    declare(channel, "odd")
    odd = pika.BasicProperties(message_id=b"\xff", timestamp=2**63, headers={b"\xfe": [1, {"a": None}], "text": ODD_TEXT})
    for body, properties in ((b"", None), (b"\xff", odd), (OVERSIZED, None), (b"last", None)):
        channel.basic_publish("", "odd", body, properties)
    mapping = consumer.map(BROKER, Queues=["odd"], **LOGIN)
    consumer.wait_for_event("last")
    assert dead_letter(channel, "odd") == OVERSIZED
    consumer.wait_for_metric("dropped_total", mapping, 1)
    messages = [each for event in consumer.events() for each in RabbitMQEvent(event).rmq_messages_by_queue["odd::/"]]
    assert [each.data for each in messages] == ["", "/w==", "bGFzdA=="]
    for message in messages:
        read_properties(message.basic_properties)
    consumer.print_delay(lambda text: channel.basic_publish("", "odd", text))
    consumer.wait_for_metric("lag_records", mapping, 0)
    channel.queue_delete("odd")
    consumer.wait_for_log("the broker has canceled the consumer")
    consumer.wait_for_log("no queue 'odd' in vhost '/' (host localhost, port ")


def rabbitmq_failures(consumer, channel):
    declare(channel, "limited", {"x-queue-type": "quorum", "x-delivery-limit": 1})
    declare(channel, "blocked")
    for body in ["poison"] + [f"limited{i}" for i in range(30)]:
        channel.basic_publish("", "limited", body)
        channel.basic_publish("", "blocked", body)
    consumer.map(BROKER, Queues=["limited"], BatchSize=1, **LOGIN)
    blocked = consumer.map(BROKER, Queues=["blocked"], BatchSize=5, **LOGIN)
    consumer.wait_for_event("limited29")
    assert dead_letter(channel, "limited") == b"poison"
    consumer.wait_for_metric("lag_records", blocked, 31)


def rabbitmq(env):
    """The mapping uses TLS, whose buffers its thread cannot see."""
    secure = f"amqps://test:test@localhost:{env['RABBITMQ_TLS_PORT']}?cacertfile={env['RABBITMQ_CERTIFICATE']}"
    uri = f"amqp://test:test@127.0.0.1:{env['RABBITMQ_PORT']}"
    with pika.BlockingConnection(pika.URLParameters(uri + "/?heartbeat=0")) as connection, consuming(f"mq={secure}") as consumer:
        channel = connection.channel()
        channel.confirm_delivery()
        rabbitmq_odd_messages(consumer, channel)
        rabbitmq_failures(consumer, channel)


# ---- ActiveMQ and MongoDB

class TwoSections(proton.Message):
    def encode(self):
        return super().encode() + b"\0\x53\x75\xa0\3two"


def activemq_failures(env):
    """The backoffs take two minutes, which an idle connection would not survive."""
    address = f"test:test@127.0.0.1:{env['ACTIVEMQ_AMQP_PORT']}"

    def connect():
        return contextlib.closing(proton.utils.BlockingConnection(f"amqp://{address}", allowed_mechs="PLAIN", timeout=120))

    with connect() as connection:
        connection.create_sender("failing").send(proton.Message("poison", durable=True))
    with consuming(f"mq=activemq://{address}") as consumer:
        consumer.map(BROKER, Queues=["failing"], **LOGIN)
        consumer.wait_for_log("seventh failure")
        with connect() as connection:
            assert connection.create_receiver("ActiveMQ.DLQ").receive().body == "poison"
        assert len(consumer.events()) == 7


def activemq(env):
    address = f"test:test@127.0.0.1:{env['ACTIVEMQ_AMQP_PORT']}"
    connection = proton.utils.BlockingConnection(f"amqp://{address}", allowed_mechs="PLAIN", timeout=120)
    with contextlib.closing(connection), consuming(f"mq=activemq://{address}") as consumer:
        sender = connection.create_sender("odd")
        identifier = uuid.uuid4()
        sender.send(proton.Message(ODD_TEXT, durable=True, id=identifier, correlation_id=identifier))
        for body in ({"a": "map"}, OVERSIZED, b"\xff", "last"):
            sender.send(proton.Message(body, durable=True))
        mapping = consumer.map(BROKER, Queues=["odd"], **LOGIN)
        consumer.wait_for_event("last")
        consumer.wait_for_log("neither a TextMessage nor a BytesMessage")
        consumer.wait_for_metric("dropped_total", mapping, 2)
        dead = connection.create_receiver("ActiveMQ.DLQ")
        assert sorted(len(dead.receive().body) for _ in range(2)) == [1, len(OVERSIZED)]
        messages = [each for event in consumer.events() for each in ActiveMQEvent(event).messages]
        assert [base64.b64decode(each.data) for each in messages] == [ODD_TEXT.encode(), b"\xff", b"last"], consumer.events()
        assert messages[0].message_id == messages[0].correlation_id == str(identifier), messages[0]
        read_properties(messages[0], without=("connection_id", "json_data"))        # AMQP has no connection ID
        consumer.print_delay(lambda text: sender.send(proton.Message(text)))
        sender.send(TwoSections(b"one", inferred=True))
        consumer.wait_for_event("onetwo")


def mongodb(env):
    """Powertools for Python has no class for these events, so the driver's parser of Extended JSON reads them."""
    client = pymongo.MongoClient(env["MONGODB_URI"], directConnection=True)
    client.admin.command("replSetInitiate")
    wait_until("a primary", lambda: client.admin.command("isMaster")["ismaster"])
    orders = client.shop.orders
    with consuming(f"docdb={env['MONGODB_URI']}") as consumer:
        mapping = consumer.map("arn:aws:rds:us-east-1:000000000000:cluster:shop", StartingPosition="TRIM_HORIZON", **LOGIN,
                               DocumentDBEventSourceConfig={"DatabaseName": "shop", "FullDocument": "UpdateLookup"})
        orders.insert_one({"_id": "first", "text": ODD_TEXT + "\0", "number": float("nan"), "pattern": re.compile('"\\\\')})
        orders.insert_one(bson.raw_bson.RawBSONDocument(bson.encode({"_id": "cafX"}).replace(b"cafX", b"caf\xe9")))
        orders.update_one({"_id": "first"}, {"$set": {"note": "x" * 9_000_000}})
        orders.insert_many([{"_id": "large", "note": "x" * 7_000_000}, {"_id": "last"}])
        consumer.wait_for_event("last")
        changes = [bson.json_util.loads(json.dumps(each["event"])) for event in consumer.events() for each in event["events"]]
        assert [each["fullDocument"]["_id"] for each in changes] == ["first", "caf\ufffd", "last"]
        for text in ('{"_id":"first"} is larger', '{"_id":"large"} is larger', "has invalid UTF-8", "only in memory"):
            consumer.wait_for_log(text)
        consumer.wait_for_metric("dropped_total", mapping, 2)
        consumer.wait_for_metric("lag_records", mapping, 0)
        consumer.print_delay(lambda text: orders.insert_one({"_id": text}))


# ---- AWS

def client_of(service, url):
    return boto3.client(service, "us-east-1", endpoint_url=url, aws_access_key_id="test", aws_secret_access_key="test")


def check_records(consumer, model, send):
    """One odd record has been sent."""
    send("last")
    consumer.wait_for_event("last")
    wait_until("two records", lambda: sum(len(model.model_validate(event).Records) for event in consumer.events()) == 2)
    assert "only in memory" not in consumer.host.read_log()
    consumer.print_delay(send)


def sqs(env):
    client = client_of("sqs", env["SQS_ENDPOINT"])
    url = client.create_queue(QueueName="odd")["QueueUrl"]
    client.send_message(QueueUrl=url, MessageBody=ODD_TEXT, MessageAttributes={"bytes": {"DataType": "Binary", "BinaryValue": b"\xff"}})
    with consuming(f"sqs={env['SQS_ENDPOINT']}") as consumer:
        mapping = consumer.map("arn:aws:sqs:us-east-1:000000000000:odd")
        check_records(consumer, models.SqsModel, lambda text: client.send_message(QueueUrl=url, MessageBody=text))
        consumer.wait_for_metric("lag_records", mapping, 0)


def kinesis(env):
    client = client_of("kinesis", env["KINESIS_ENDPOINT"])
    client.create_stream(StreamName="odd", ShardCount=1)
    client.get_waiter("stream_exists").wait(StreamName="odd", WaiterConfig={"Delay": 1})
    client.put_record(StreamName="odd", PartitionKey=ODD_TEXT, Data=b"\xff\0")
    with consuming(f"kinesis={env['KINESIS_ENDPOINT']}") as consumer:
        mapping = consumer.map("arn:aws:kinesis:us-east-1:000000000000:stream/odd", StartingPosition="TRIM_HORIZON")
        check_records(consumer, models.KinesisDataStreamModel, lambda text: client.put_record(StreamName="odd", PartitionKey="k", Data=text))
        consumer.wait_for_metric("lag_records", mapping, 0)


def dynamodb(env):
    client = client_of("dynamodb", env["DYNAMODB_ENDPOINT"])
    table = client.create_table(TableName="odd", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                                AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                                StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"})
    client.put_item(TableName="odd", Item={"id": {"S": ODD_TEXT}, "list": {"L": [{"B": b"\xff"}, {"NULL": True}, {"NS": ["1e30"]}]}})
    with consuming(f"dynamodb={env['DYNAMODB_ENDPOINT']}") as consumer:
        consumer.map(table["TableDescription"]["LatestStreamArn"], StartingPosition="TRIM_HORIZON")
        check_records(consumer, models.DynamoDBStreamModel, lambda text: client.put_item(TableName="odd", Item={"id": {"S": text}}))


KINDS = {case.__name__: case for case in (rabbitmq, activemq, activemq_failures, mongodb, sqs, kinesis, dynamodb, rabbitmq_consumers, rabbitmq_limits,
                                          rabbitmq_options, sqs_consumers)}


def passes(kind):
    script = ["sh", str(HERE / f"{kind.partition('_')[0]}.sh")]
    with tempfile.TemporaryDirectory() as folder:
        try:
            subprocess.run([*script, "start", folder], check=True)
            KINDS[kind](dict(word.split("=", 1) for word in shlex.split(pathlib.Path(folder, "env").read_text())))
        except Exception:
            traceback.print_exc(file=sys.stdout)
            print(f"FAILED: queue_cases/{kind}", flush=True)
            return False
        finally:
            subprocess.run([*script, "stop", folder], check=True)
    print(f"ok: queue_cases/{kind}", flush=True)
    return True


if __name__ == "__main__":
    enter_namespace()
    results = [passes(kind) for kind in sys.argv[1:] or KINDS]
    print(f"{results.count(True)} passed, {results.count(False)} failed, 0 skipped")
    sys.exit(not all(results))
