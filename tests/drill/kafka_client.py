"""The few calls of librdkafka that sources.py needs, through ctypes."""
from __future__ import annotations

import ctypes
from collections.abc import Iterator

TIMEOUT_MS = 60000
PRODUCER, CONSUMER = 0, 1
COPY = 2
BEGINNING = -2
NO_BROKER = -1
API_PRODUCE, API_OFFSET_COMMIT = 0, 8
COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, KAFKA_STORAGE_ERROR = 15, 16, 56
MANY_REQUESTS = 20000      # more than a client sends during an incident


class Pointer(ctypes.c_void_p):
    """ctypes would turn the base class into an int, and then pass only 32 bits."""


class Message(ctypes.Structure):
    _fields_ = [("error", ctypes.c_int), ("topic", Pointer), ("partition", ctypes.c_int32), ("value", Pointer), ("length", ctypes.c_size_t)]


rd = ctypes.CDLL("librdkafka.so.1")
for function in ("new", "conf_new", "topic_new", "mock_cluster_new", "NewTopic_new", "DeleteTopic_new", "queue_new", "queue_poll",
                 "topic_partition_list_new"):
    getattr(rd, f"rd_kafka_{function}").restype = Pointer
rd.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
rd.rd_kafka_consume.restype = ctypes.POINTER(Message)


def open_client(kind: int, servers: str, group: str = "") -> Pointer:
    settings = {"log_level": "0", "bootstrap.servers": servers, "allow.auto.create.topics": "false", "fetch.wait.max.ms": "5000"}
    if group:
        settings["group.id"] = group
    conf = rd.rd_kafka_conf_new()
    for name, value in settings.items():
        rd.rd_kafka_conf_set(conf, name.encode(), value.encode(), None, 0)
    return rd.rd_kafka_new(kind, conf, None, 0)


def administer(servers: str, request: str, topic: Pointer) -> None:
    client = open_client(PRODUCER, servers)
    responses = rd.rd_kafka_queue_new(client)
    getattr(rd, f"rd_kafka_{request}")(client, ctypes.byref(topic), ctypes.c_size_t(1), None, responses)
    response = rd.rd_kafka_queue_poll(responses, TIMEOUT_MS)
    assert response and rd.rd_kafka_event_error(response) == 0, f"{request} has failed"


def create_topic(servers: str, name: str, partitions: int) -> None:
    administer(servers, "CreateTopics", rd.rd_kafka_NewTopic_new(name.encode(), partitions, 1, None, 0))


def delete_topic(servers: str, name: str) -> None:
    administer(servers, "DeleteTopics", rd.rd_kafka_DeleteTopic_new(name.encode()))


def is_empty(servers: str, name: str, partition: int) -> bool:
    """A client remembers that a topic was missing, so each call has a new one."""
    client = open_client(PRODUCER, servers)
    start, end = ctypes.c_int64(), ctypes.c_int64()
    error = rd.rd_kafka_query_watermark_offsets(client, name.encode(), partition, ctypes.byref(start), ctypes.byref(end), TIMEOUT_MS)
    rd.rd_kafka_destroy(client)
    return bool(error == 0 and end.value == 0)


def commit(client: Pointer, name: str, offsets: dict[int, int]) -> bool:
    """The broker refuses this while the group has members."""
    partitions = rd.rd_kafka_topic_partition_list_new(len(offsets))
    for partition, offset in offsets.items():
        rd.rd_kafka_topic_partition_list_add(partitions, name.encode(), partition)
        rd.rd_kafka_topic_partition_list_set_offset(partitions, name.encode(), partition, ctypes.c_int64(offset))
    return rd.rd_kafka_commit(client, partitions, 0) == 0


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
    """librdkafka's mock of the brokers 1 and 2. At first, broker 1 leads all partitions and coordinates the group."""

    def __init__(self, topics: dict[str, int], group: str) -> None:
        self._cluster = rd.rd_kafka_mock_cluster_new(open_client(PRODUCER, ""), 2)
        self._topics = topics
        self._group = group
        self.servers = rd.rd_kafka_mock_cluster_bootstraps(self._cluster).decode()
        for name, partitions in topics.items():
            rd.rd_kafka_mock_topic_create(self._cluster, name.encode(), partitions, 2)
        self.move_all_to(1)

    def set_leader(self, name: str, partition: int, broker: int) -> None:
        rd.rd_kafka_mock_partition_set_leader(self._cluster, name.encode(), partition, broker)

    def move_all_to(self, broker: int) -> None:
        rd.rd_kafka_mock_coordinator_set(self._cluster, b"group", self._group.encode(), broker)
        for name, partitions in self._topics.items():
            for partition in range(partitions):
                self.set_leader(name, partition, broker)

    def silence(self, broker: int) -> None:
        rd.rd_kafka_mock_broker_set_rtt(self._cluster, broker, 1000000)

    def refuse_records(self, broker: int, error: int) -> None:
        for _ in range(MANY_REQUESTS):
            rd.rd_kafka_mock_broker_push_request_error_rtts(self._cluster, broker, API_PRODUCE, ctypes.c_size_t(1), error, 0)

    def refuse_commits(self, error: int, is_on: bool) -> None:
        if is_on:
            errors = (ctypes.c_int * MANY_REQUESTS)(*[error] * MANY_REQUESTS)
            rd.rd_kafka_mock_push_request_errors_array(self._cluster, API_OFFSET_COMMIT, ctypes.c_size_t(MANY_REQUESTS), errors)
        else:
            rd.rd_kafka_mock_clear_request_errors(self._cluster, API_OFFSET_COMMIT)
