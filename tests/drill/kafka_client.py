"""The few calls of librdkafka that sources.py needs, through ctypes."""
from __future__ import annotations

import ctypes
from collections.abc import Iterator

TIMEOUT_MS = 60000
PRODUCER, CONSUMER = 0, 1
COPY = 2
BEGINNING = -2


class Pointer(ctypes.c_void_p):
    """ctypes would turn the base class into an int, and then pass only 32 bits."""


class Message(ctypes.Structure):
    _fields_ = [("error", ctypes.c_int), ("topic", Pointer), ("partition", ctypes.c_int32), ("value", Pointer), ("length", ctypes.c_size_t)]


rd = ctypes.CDLL("librdkafka.so.1")
for function in ("new", "conf_new", "topic_new", "mock_cluster_new", "NewTopic_new", "queue_new", "queue_poll"):
    getattr(rd, f"rd_kafka_{function}").restype = Pointer
rd.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
rd.rd_kafka_consume.restype = ctypes.POINTER(Message)


def open_client(kind: int, servers: str) -> Pointer:
    settings = {"log_level": "0", "bootstrap.servers": servers, "allow.auto.create.topics": "false", "fetch.wait.max.ms": "5000"}
    conf = rd.rd_kafka_conf_new()
    for name, value in settings.items():
        rd.rd_kafka_conf_set(conf, name.encode(), value.encode(), None, 0)
    return rd.rd_kafka_new(kind, conf, None, 0)


def create_topic(servers: str, name: str, partitions: int) -> None:
    client = open_client(PRODUCER, servers)
    topic = rd.rd_kafka_NewTopic_new(name.encode(), partitions, 1, None, 0)
    responses = rd.rd_kafka_queue_new(client)
    rd.rd_kafka_CreateTopics(client, ctypes.byref(topic), ctypes.c_size_t(1), None, responses)
    response = rd.rd_kafka_queue_poll(responses, TIMEOUT_MS)
    assert response and rd.rd_kafka_event_error(response) == 0, f"cannot create the topic {name}"


class Writer:
    def __init__(self, servers: str, name: str) -> None:
        self._topic = rd.rd_kafka_topic_new(open_client(PRODUCER, servers), name.encode(), None)

    def send(self, partition: int, value: bytes) -> None:
        """The value is also the key. librdkafka keeps trying for five minutes, which is longer than an incident."""
        size = ctypes.c_size_t(len(value))
        assert rd.rd_kafka_produce(self._topic, partition, COPY, value, size, value, size, None) == 0


class Reader:
    def __init__(self, servers: str, name: str) -> None:
        self._topic = rd.rd_kafka_topic_new(open_client(CONSUMER, servers), name.encode(), None)
        rd.rd_kafka_consume_start(self._topic, 0, ctypes.c_int64(BEGINNING))

    def take(self) -> Iterator[str]:
        while message := rd.rd_kafka_consume(self._topic, 0, 0):
            if not message.contents.error:
                yield ctypes.string_at(message.contents.value, message.contents.length).decode()
            rd.rd_kafka_message_destroy(message)


class MockCluster:
    """librdkafka's mock of a broker, whose partitions can lose their leader."""

    def __init__(self, topics: dict[str, int]) -> None:
        self._cluster = rd.rd_kafka_mock_cluster_new(open_client(PRODUCER, ""), 1)
        self.servers = rd.rd_kafka_mock_cluster_bootstraps(self._cluster).decode()
        for name, partitions in topics.items():
            rd.rd_kafka_mock_topic_create(self._cluster, name.encode(), partitions, 1)

    def set_has_leader(self, name: str, partition: int, has_leader: bool) -> None:
        rd.rd_kafka_mock_partition_set_leader(self._cluster, name.encode(), partition, 1 if has_leader else -1)
