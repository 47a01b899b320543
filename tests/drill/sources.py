"""The event sources of the drill. The cells of a broker share one server, and each has its own queue or topic, and its own proxy.

The drill sends records and reads dead letters past the proxy. A Python package is imported only by the cells that need it."""
from __future__ import annotations

import contextlib
import itertools
import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import kafka_client
from aws_mock import arn
from cell import Cell
from judge import LATENCY_S
from mock_aws_services import Stream
from proxy import HOST, Proxy
from subjects import OnAws, Subject, control_server, start_server

PARTITIONS = 2
PADDING = '"' + "x" * 32000      # of an item of the kind "large". The quote ends its name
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
            self.culprit += "|destination"
            self.settings = {"ATTEMPTS": "3", "CONSUMER_BATCH": "4" if "batches" in self.traits else ""}
            self.stream = ("long", "short", "short", "bad", *["short"] * 7)

    def send(self, cell: Cell, item: str, key: str) -> None:
        self.publish(item + PADDING if "large" in item else item)
        cell.ledger.write("accepted", item)

    def publish(self, item: str) -> None:
        raise NotImplementedError

    def start_own_server(self, cell: Cell) -> Path:
        """Replace the shared server, for an incident that would reach the other cells."""
        folder = Path(cell.stack.enter_context(tempfile.TemporaryDirectory()))
        start_server(self.server, folder, cell.stack)
        return folder

    def back_up(self) -> None:
        """Save what restore() needs."""

    def restore(self, cell: Cell, unfinished: list[str]) -> None:
        """Return to the state of the backup, in which these items have not finished."""
        raise NotImplementedError

    def return_to_older_state(self, cell: Cell) -> None:
        """The server forgets the ends of some items, and all later items. One of these is still running when it returns."""
        with cell.no_stream():
            cell.require("earlier work to finish", cell.is_drained)
        with cell.incident():
            unfinished = [cell.send("short") for _ in range(4)]
            self.back_up()
            cell.wait(6)
            with cell.holding(1) as (held,):
                self.proxy.refuse()
                self.proxy.disconnect()
                cell.ledger.write("forgotten", held)
                with cell.no_stream():
                    cell.wait(2)
                    self.restore(cell, unfinished)
                for _ in range(20):      # they take the offsets or delivery tags of the forgotten items
                    cell.send("short")
                self.proxy.listen()
                cell.wait(10)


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
    causes = {"full": "commit|cannot write a dead letter", "read-only": "commit"}

    def open(self, cell: Cell) -> dict[str, str]:
        self.name = cell.name
        self.dead = f"{self.name}-dead"
        self.records: list[tuple[int, str]] = []
        topics = {self.name: PARTITIONS, self.dead: 1}
        options = "session.timeout.ms=20000" + cell.settings.get("KAFKA_OPTIONS", "")
        if "MOCKS_KAFKA" in cell.settings:
            self.cluster = kafka_client.MockCluster(topics, self.name)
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
            self.take_dead_letters = kafka_client.Reader(servers, self.dead).take
            return {"CONSUME": uri, "NAME": self.name, "GROUP": self.name, "DEAD_LETTERS": self.dead}
        properties = {"Topics": [self.name], "AmazonManagedKafkaEventSourceConfig": {"ConsumerGroupId": self.name}}
        return {"ENDPOINTS": f"kafka arn:aws:kafka: {uri}", "SOURCE_ARN": arn("kafka", f"cluster/drill/1#{self.name}"),
                "PROPERTIES": json.dumps(properties), "IS_STREAM": "1"}

    def publish(self, item: str) -> None:
        partition = next(self.partitions)
        self.records.append((partition, item))
        self.writer.send(partition, item.encode())

    def lose_partition(self, is_on: bool) -> None:
        self.cluster.set_leader(self.name, 1, kafka_client.NO_BROKER if is_on else 1)

    def lose_node(self) -> None:
        self.cluster.silence(1)
        self.cluster.move_all_to(2)

    def set_full(self, _cell: Cell, is_on: bool) -> None:
        """The full disk has a consumer's dead letters, or else the offsets. A coordinator reports it as NOT_COORDINATOR."""
        if not self.is_consumer or not self.has_dead_letters:
            self.cluster.refuse_commits(kafka_client.NOT_COORDINATOR, is_on)
            return
        if is_on:
            self.cluster.refuse_records(2, kafka_client.KAFKA_STORAGE_ERROR)
        self.cluster.set_leader(self.dead, 0, 2 if is_on else 1)

    def set_read_only(self, _cell: Cell, is_on: bool) -> None:
        """The topic of the offsets has fewer than min.insync.replicas."""
        self.cluster.refuse_commits(kafka_client.COORDINATOR_NOT_AVAILABLE, is_on)

    def back_up(self) -> None:
        self.backup = list(self.records)

    def restore(self, cell: Cell, unfinished: list[str]) -> None:
        servers = os.environ["KAFKA_BROKERS"]
        kafka_client.delete_topic(servers, self.name)
        kafka_client.create_topic(servers, self.name, PARTITIONS)
        # The controller responds before the broker has replaced the topic, and the old one would take the records.
        cell.require("the new topic", lambda: all(kafka_client.is_empty(servers, self.name, partition) for partition in range(PARTITIONS)))
        client = kafka_client.open_client(kafka_client.CONSUMER, servers, self.name)
        offsets = Counter(partition for partition, item in self.backup if item not in unfinished)
        cell.require("the member's session to expire", lambda: kafka_client.commit(client, self.name, offsets))
        self.writer = kafka_client.Writer(servers, self.name)
        for partition, item in self.backup:
            self.writer.send(partition, item.encode())


class NewerKafka(Kafka):
    """The worker gets conda-forge's librdkafka instead of Debian's."""

    def open(self, cell: Cell) -> dict[str, str]:
        folder = Path(os.environ["VENV"], "librdkafka-newer", "lib")
        assert (folder / "librdkafka.so.1").exists(), f"{folder} has no librdkafka; run make broker-deps"
        return {**super().open(cell), "LD_LIBRARY_PATH": str(folder)}


def queue_mapping(uri: str, name: str) -> dict[str, str]:
    return {"ENDPOINTS": f"mq arn:aws:mq: {uri}", "SOURCE_ARN": f"{BROKER}#{name}", "PROPERTIES": json.dumps({"Queues": [name]})}


def call_rabbitmq(expression: str) -> None:
    """Evaluate Erlang in the broker. rabbitmqctl would take seconds of processor time.

    Each cell has its own node name, because the broker refuses a second connection of one name."""
    command = [os.environ["ERL_CALL"], "-h", f"drill{os.getpid()}", "-address", f"{HOST}:{os.environ['DIST_PORT']}", "-e"]
    output = subprocess.check_output(command, input=f"{expression}.\n", env={"HOME": os.environ["RABBITMQ_NODE_HOME"]}, text=True)
    assert output.strip() == "{ok, ok}", f"{expression} returned {output}"


class RabbitMq(Source):
    server = "rabbitmq"
    causes = {"read-only": "ACCESS_REFUSED"}

    def open(self, cell: Cell) -> dict[str, str]:
        import pika

        if "HAS_SMALL_DISK" in cell.settings:
            self.start_own_server(cell)
        port = int(os.environ["RABBITMQ_PORT"])
        self.name = cell.name
        self.dead = f"{self.name}-dead"
        address = pika.URLParameters(f"amqp://test:test@{HOST}:{port}/%2F?heartbeat=0&socket_timeout=60&stack_timeout=90")
        self.channel = pika.BlockingConnection(address).channel()
        self.publisher = pika.BlockingConnection(address).channel()      # a resource alarm blocks its connection
        self.channel.queue_declare(self.name, durable=True, arguments=json.loads(cell.settings.get("QUEUE_ARGUMENTS", "{}")))
        self.channel.queue_declare(self.dead, durable=True)
        user = "test"
        if "HAS_OWN_USER" in cell.settings:
            user = self.name
            call_rabbitmq(f'rabbit_auth_backend_internal:add_user(<<"{user}">>, <<"test">>, <<"drill">>)')
            self.set_read_only(cell, False)
        uri = f"amqp://{user}:test@{self.open_proxy(cell, port)}"
        if self.is_consumer:
            return {"CONSUME": uri, "NAME": self.name, "DEAD_LETTERS": self.dead}
        return queue_mapping(uri, self.name)

    def replace_queue(self, arguments: dict[str, object]) -> None:
        self.channel.queue_delete(self.name)
        self.channel.queue_declare(self.name, durable=True, arguments=arguments)

    def publish(self, item: str) -> None:
        self.publisher.basic_publish("", self.name, item)

    def take_dead_letters(self) -> Iterator[str]:
        while self.is_consumer and (body := self.channel.basic_get(self.dead, auto_ack=True)[2]):
            yield body.decode()

    def set_full(self, cell: Cell, is_on: bool) -> None:
        """The disk alarm blocks the drill's publisher too, so a backlog comes first. Consuming it is what would free the disk."""
        if not is_on:
            call_rabbitmq("rabbit_disk_monitor:set_disk_free_limit(0)")
            return
        cell.worker.tell("pause 1")
        cell.wait(2)
        cell.send("bad")
        backlog = {cell.send("long") for _ in range(32)}
        cell.wait(1)
        call_rabbitmq(f"rabbit_disk_monitor:set_disk_free_limit({1 << 60})")
        cell.worker.tell("pause 0")
        cell.check(3, cell.until(lambda: backlog <= set(cell.ledger.texts("end")), LATENCY_S), "the alarm has stopped the consumer too")

    def set_read_only(self, _cell: Cell, is_on: bool) -> None:
        permissions = f'<<".*">>, <<"{"^$" if is_on else ".*"}">>, <<".*">>'      # configure, write and read
        call_rabbitmq(f'rabbit_auth_backend_internal:set_permissions(<<"{self.name}">>, <<"/">>, {permissions}, <<"drill">>)')
        if is_on:
            self.proxy.disconnect()      # a channel caches its permissions

    def restore(self, cell: Cell, unfinished: list[str]) -> None:
        self.channel.queue_purge(self.name)
        for item in unfinished:
            self.publish(item)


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

    def restore(self, cell: Cell, unfinished: list[str]) -> None:
        receiver = self.sender.connection.create_receiver(self.name, name="purge")
        receiver.receive(timeout=LATENCY_S)      # the held item
        receiver.accept()
        receiver.close()
        for item in unfinished:
            self.publish(item)


class MongoMember(Proxy):
    """Rewrites the responses to `hello`, so that the proxies of one server look like a replica set."""

    OP_REPLY = 1

    def __init__(self, target: int, members: list[MongoMember]) -> None:
        super().__init__(target)
        self.members = members      # the primary comes first
        members.append(self)

    def read_response(self, server: socket.socket) -> bytes:
        import bson

        size = server.recv(4, socket.MSG_WAITALL)
        if len(size) < 4:
            return b""
        body = server.recv(int.from_bytes(size, "little") - 4, socket.MSG_WAITALL)
        if b"setName\0" not in body:
            return size + body
        start = 32 if int.from_bytes(body[8:12], "little") == self.OP_REPLY else 17      # of the document; the other type is OP_MSG
        is_primary = self is self.members[0]
        hello = bson.decode(body[start:])
        hello.update(hosts=[member.address for member in self.members], me=self.address, primary=self.members[0].address,
                     ismaster=is_primary, isWritablePrimary=is_primary, secondary=not is_primary)
        body = body[:start] + bson.encode(hello)
        return (len(body) + 4).to_bytes(4, "little") + body


class MongoDb(Source):
    server = "mongodb"

    def open(self, cell: Cell) -> dict[str, str]:
        import pymongo

        if "HAS_BACKUP" in cell.settings:
            self.folder = self.start_own_server(cell)
        port = int(os.environ["MONGODB_PORT"])
        client = pymongo.MongoClient(HOST, port, directConnection=True)
        with contextlib.suppress(pymongo.errors.OperationFailure):      # another cell was first
            client.admin.command("replSetInitiate", {"_id": "one", "members": [{"_id": 0, "host": f"{HOST}:{port}"}]})
        cell.require("a primary", lambda: client.admin.command("hello")["isWritablePrimary"])
        self.collection = client["drill"].create_collection(cell.name)
        self.admin = client.admin
        self.admin.command("createUser", cell.name, pwd="test", roles=["root"])
        if "HAS_SECOND_HOST" in cell.settings:
            self.members: list[MongoMember] = []
            self.proxy = MongoMember(port, self.members)
            address = f"{self.proxy.address},{MongoMember(port, self.members).address}/?replicaSet=one"
        else:
            address = f"{self.open_proxy(cell, port)}/?directConnection=true"
        properties = {"DocumentDBEventSourceConfig": {"DatabaseName": "drill", "CollectionName": cell.name}}
        return {"ENDPOINTS": f"docdb arn:aws:rds: mongodb://{cell.name}:test@{address}",
                "SOURCE_ARN": arn("rds", f"cluster:drill#drill.{cell.name}"), "PROPERTIES": json.dumps(properties),
                "IS_STREAM": "1", "STORAGE": "sqlite:checkpoints.db"}

    def publish(self, item: str) -> None:
        self.collection.insert_one({"text": item})

    def refuse_logins(self, is_on: bool) -> None:
        self.admin.command("updateUser", self.collection.name, pwd="other" if is_on else "test")
        if is_on:
            self.proxy.disconnect()

    def lose_node(self) -> None:
        super().lose_node()
        self.members.reverse()

    def back_up(self) -> None:
        self.admin.command("fsync", lock=True)
        subprocess.run(["cp", "-a", "--sparse=always", self.folder / "data", self.folder / "backup"], check=True)
        self.admin.command("fsyncUnlock")

    def restore(self, cell: Cell, unfinished: list[str]) -> None:
        """The checkpoint is in SQLite, so it now names a change that the server does not have."""
        from pymongo.errors import AutoReconnect

        def is_primary() -> bool:
            with contextlib.suppress(AutoReconnect):
                return self.admin.command("hello")["isWritablePrimary"]
            return False

        os.kill(int((self.folder / "pid").read_text()), signal.SIGKILL)
        control_server(self.server, "halt", self.folder)
        shutil.rmtree(self.folder / "data")
        (self.folder / "backup").rename(self.folder / "data")
        control_server(self.server, "again", self.folder)
        cell.require("a primary", is_primary)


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


KAFKA = "kafka bandwidth ordered retries partitions hosts replica writes read-only"
SOURCES = {
    "kafka":             Kafka(KAFKA),
    "kafka-consumer":    Kafka(f"{KAFKA} consumer"),
    "kafka-batches":     Kafka(f"{KAFKA} consumer batches"),
    "kafka-newer":       NewerKafka(KAFKA),
    "kafka-newer-consumer": NewerKafka(f"{KAFKA} consumer"),
    "rabbitmq":          RabbitMq("rabbitmq bandwidth ordered retries hosts replica"),
    "rabbitmq-consumer": RabbitMq("rabbitmq bandwidth ordered retries hosts replica writes read-only consumer"),
    "rabbitmq-batches":  RabbitMq("rabbitmq bandwidth ordered retries hosts replica writes read-only consumer batches"),
    "activemq":          ActiveMq("ordered hosts replica"),
    "mongodb":           MongoDb("ordered retries hosts replica"),
    "sqs":               Sqs(""),
    "sqs-consumer":      Sqs("ordered retries consumer"),
    "sqs-batches":       Sqs("ordered retries consumer batches"),
    "kinesis":           AwsStream("kinesis", "stream/orders"),
    "dynamodb":          AwsStream("dynamodb", "table/orders/stream/2026-01-01T00:00:00.000"),
}
