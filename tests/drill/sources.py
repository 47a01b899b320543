"""The event sources of the drill. The cells of a broker share one server, and each has its own queue or topic, and its own proxy.

The drill sends records and reads dead letters past the proxy. A client library is imported only by the cells that need it."""
from __future__ import annotations

import contextlib
import itertools
import json
import os
import socket
from collections.abc import Iterator

from aws_mock import arn
from cell import Cell
from mock_aws_services import Stream
from proxy import HOST, Proxy
from subjects import OnAws, Subject

PARTITIONS = 2
BROKER = arn("mq", "broker:drill:b-1")


class Source(Subject):
    """An ordinary mapping, which retries without a limit, or a consumer, which has dead letters."""

    culprit = "source|mapping"

    def __init__(self, traits: str) -> None:
        self.traits = {"source", "work", "network", *traits.split()}
        self.is_consumer = "consumer" in self.traits
        self.partitions = itertools.cycle(range(PARTITIONS))
        self.settings = {"TIMEOUT_S": "30"}
        if self.is_consumer:
            self.settings = {"ATTEMPTS": "3"}
            self.stream = ("long", "short", "short", "bad", *["short"] * 7)

    def send(self, cell: Cell, item: str, key: str) -> None:
        self.publish(item)
        cell.ledger.write("accepted", item)

    def publish(self, item: str) -> None:
        raise NotImplementedError


class KafkaProxy(Proxy):
    """Replaces the broker's address in its responses, so that the client makes all connections through the proxy."""

    def read_response(self, server: socket.socket) -> bytes:
        size = server.recv(4, socket.MSG_WAITALL)
        if len(size) < 4:
            return b""
        body = server.recv(int.from_bytes(size, "big"), socket.MSG_WAITALL)
        broker, proxy = (HOST.encode() + port.to_bytes(4, "big") for port in (self.target, self.port))
        return size + body.replace(broker, proxy)


class Kafka(Source):
    server = "kafka"
    LOGIN = "security.protocol=SASL_PLAINTEXT&sasl.mechanisms=PLAIN&sasl.username=test&sasl.password=test"

    def open(self, cell: Cell) -> dict[str, str]:
        import kafka_client

        self.name = cell.name
        dead = f"{self.name}-dead"
        topics = {self.name: PARTITIONS, dead: 1}
        options = "session.timeout.ms=20000" + cell.settings.get("KAFKA_OPTIONS", "")
        if "LOSES_PARTITION" in cell.settings:
            self.cluster = kafka_client.MockCluster(topics)
            servers = self.cluster.servers
            uri = f"kafka://{servers}?{options}"
        else:
            servers = os.environ["KAFKA_BROKERS"]
            for name, partitions in topics.items():
                kafka_client.create_topic(servers, name, partitions)
            self.proxy = KafkaProxy(int(os.environ["KAFKA_SASL_BROKERS"].split(":")[1]))
            uri = f"kafka://{self.proxy.address}?{options}&{self.LOGIN}"
        self.writer = kafka_client.Writer(servers, self.name)
        if self.is_consumer:
            self.take_dead_letters = kafka_client.Reader(servers, dead).take
            return {"CONSUME": uri, "NAME": self.name, "GROUP": self.name, "DEAD_LETTERS": dead}
        properties = {"Topics": [self.name], "AmazonManagedKafkaEventSourceConfig": {"ConsumerGroupId": self.name}}
        return {"ENDPOINTS": f"kafka arn:aws:kafka: {uri}", "SOURCE_ARN": arn("kafka", f"cluster/drill/1#{self.name}"),
                "PROPERTIES": json.dumps(properties), "IS_STREAM": "1"}

    def publish(self, item: str) -> None:
        self.writer.send(next(self.partitions), item.encode())

    def lose_partition(self, is_on: bool) -> None:
        self.cluster.set_has_leader(self.name, 1, not is_on)


def queue_mapping(uri: str, name: str) -> dict[str, str]:
    return {"ENDPOINTS": f"mq arn:aws:mq: {uri}", "SOURCE_ARN": f"{BROKER}#{name}", "PROPERTIES": json.dumps({"Queues": [name]})}


class RabbitMq(Source):
    server = "rabbitmq"

    def open(self, cell: Cell) -> dict[str, str]:
        import pika

        port = int(os.environ["RABBITMQ_PORT"])
        self.name = cell.name
        self.dead = f"{self.name}-dead"
        address = pika.URLParameters(f"amqp://test:test@{HOST}:{port}/%2F?heartbeat=0&socket_timeout=60&stack_timeout=90")
        self.channel = pika.BlockingConnection(address).channel()
        self.channel.queue_declare(self.name, durable=True, arguments=json.loads(cell.settings.get("QUEUE_ARGUMENTS", "{}")))
        self.channel.queue_declare(self.dead, durable=True)
        uri = f"amqp://test:test@{self.open_proxy(cell, port)}"
        if self.is_consumer:
            return {"CONSUME": uri, "NAME": self.name, "DEAD_LETTERS": self.dead}
        return queue_mapping(uri, self.name)

    def wait_for_worker(self, cell: Cell) -> None:
        """A stream's subscription begins at its end, so the first probes may be skipped."""
        numbers = itertools.count()

        def probe() -> list[str]:
            self.publish(f"item-probe-{next(numbers)}")
            return cell.ledger.texts("end")

        cell.require("the subscription", probe)

    def publish(self, item: str) -> None:
        self.channel.basic_publish("", self.name, item)

    def take_dead_letters(self) -> Iterator[str]:
        while self.is_consumer and (body := self.channel.basic_get(self.dead, auto_ack=True)[2]):
            yield body.decode()


class ActiveMq(Source):
    server = "activemq"

    def open(self, cell: Cell) -> dict[str, str]:
        from proton.reactor import Selector
        from proton.utils import BlockingConnection

        port = int(os.environ["ACTIVEMQ_AMQP_PORT"])
        self.name = cell.name
        connection = BlockingConnection(f"amqp://test:test@{HOST}:{port}", allowed_mechs="PLAIN", allow_insecure_mechs=True)
        cell.stack.callback(connection.close)
        self.sender = connection.create_sender(self.name)
        self.dead = connection.create_receiver("ActiveMQ.DLQ", credit=100, options=Selector(f"cell = '{self.name}'"))
        return queue_mapping(f"activemq://test:test@{self.open_proxy(cell, port)}", self.name)

    def publish(self, item: str) -> None:
        from proton import Message

        self.sender.send(Message(body=item, durable=True, properties={"cell": self.name}))

    def take_dead_letters(self) -> Iterator[str]:
        """The broker has a limit on deliveries. This call also sends the connection's heartbeats."""
        from proton import Timeout

        with contextlib.suppress(Timeout):
            while True:
                yield self.dead.receive(timeout=0.01).body
                self.dead.accept()


class MongoDb(Source):
    server = "mongodb"

    def open(self, cell: Cell) -> dict[str, str]:
        import pymongo

        port = int(os.environ["MONGODB_PORT"])
        client = pymongo.MongoClient(HOST, port, directConnection=True)
        with contextlib.suppress(pymongo.errors.OperationFailure):      # another cell was first
            client.admin.command("replSetInitiate", {"_id": "one", "members": [{"_id": 0, "host": f"{HOST}:{port}"}]})
        cell.require("a primary", lambda: client.admin.command("hello")["isWritablePrimary"])
        self.collection = client["drill"].create_collection(cell.name)
        properties = {"DocumentDBEventSourceConfig": {"DatabaseName": "drill", "CollectionName": cell.name}}
        return {"ENDPOINTS": f"docdb arn:aws:rds: mongodb://{self.open_proxy(cell, port)}/?directConnection=true",
                "SOURCE_ARN": arn("rds", f"cluster:drill#drill.{cell.name}"), "PROPERTIES": json.dumps(properties),
                "IS_STREAM": "1", "STORAGE": "sqlite:checkpoints.db"}

    def publish(self, item: str) -> None:
        self.collection.insert_one({"text": item})


class Sqs(Source, OnAws):
    QUEUE = arn("sqs", "orders")

    def open(self, cell: Cell) -> dict[str, str]:
        url = self.open_mock(cell)
        self.services.queues[self.QUEUE] = []
        if self.is_consumer:
            return {"CONSUME": url, "NAME": self.QUEUE, "DEAD_LETTERS": "dead"}
        self.services.visibility = int(cell.settings["TIMEOUT_S"])
        self.backoff_s = self.services.visibility      # a message whose receive was cut off stays hidden
        return {"ENDPOINTS": f"sqs arn:aws:sqs: {url}", "SOURCE_ARN": self.QUEUE}

    def publish(self, item: str) -> None:
        self.services.send(self.QUEUE, item)


class AwsStream(Source, OnAws):
    def __init__(self, service: str, resource: str) -> None:
        super().__init__("ordered retries partitions")
        self.service = service
        self.name = arn(service, resource)

    def open(self, cell: Cell) -> dict[str, str]:
        url = self.open_mock(cell)
        self.records = self.services.streams[self.name] = Stream(PARTITIONS)
        return {"ENDPOINTS": f"{self.service} arn:aws:{self.service}: {url}", "SOURCE_ARN": self.name, "IS_STREAM": "1",
                "STORAGE": "sqlite:checkpoints.db"}

    def publish(self, item: str) -> None:
        self.records.put(next(self.partitions), item)

    def lose_partition(self, is_on: bool) -> None:
        self.services.lost_shard = self.records.open[1] if is_on else ""


SOURCES = {
    "kafka":             Kafka("kafka ordered retries partitions"),
    "kafka-consumer":    Kafka("kafka ordered retries partitions consumer"),
    "rabbitmq":          RabbitMq("rabbitmq ordered retries hosts"),
    "rabbitmq-consumer": RabbitMq("rabbitmq ordered retries hosts consumer"),
    "activemq":          ActiveMq("ordered hosts"),
    "mongodb":           MongoDb("ordered retries"),
    "sqs":               Sqs(""),
    "sqs-consumer":      Sqs("ordered retries consumer"),
    "kinesis":           AwsStream("kinesis", "stream/orders"),
    "dynamodb":          AwsStream("dynamodb", "table/orders/stream/2026-01-01T00:00:00.000"),
}
