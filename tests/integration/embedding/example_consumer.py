"""Runs examples/consumer on librdkafka's mock cluster, from the first record to SIGTERM, and checks its command line."""

import contextlib
import os
import re
import subprocess
import tempfile
from ctypes import CDLL, POINTER, Structure, c_char_p, c_int32, c_int64, c_size_t, c_void_p
from pathlib import Path

from harness import read_lines, reserve_port, wait_until

CONSUMER = os.environ["CONSUMER"]
PRODUCER_TYPE, CONSUMER_TYPE, COPY_FLAG = 0, 1, 2
WAIT_MS = 60000
rdkafka = CDLL("librdkafka.so.1")


class Handle(c_void_p):
    """ctypes would turn a plain c_void_p into an int."""


class Partition(Structure):
    _fields_ = (("topic", c_char_p), ("partition", c_int32), ("offset", c_int64))


def call(name, *arguments, result=Handle):
    function = getattr(rdkafka, "rd_kafka_" + name)
    function.restype = result
    return function(*arguments)


def check(name, *arguments):
    assert call(name, *arguments, result=c_int32) == 0, name


def create_client(kind, settings):
    conf = call("conf_new")
    for name, value in settings.items():
        check("conf_set", conf, name.encode(), value.encode(), None, c_size_t(0))
    return call("new", kind, conf, None, c_size_t(0))


def start_cluster(values):
    producer = create_client(PRODUCER_TYPE, {"test.mock.num.brokers": "1", "log_level": "3"})
    cluster = call("handle_mock_cluster", producer)
    for name in (b"orders", b"orders-dead"):
        check("mock_topic_create", cluster, name, 1, 1)
    topic = call("topic_new", producer, b"orders", None)
    for value in values:
        check("produce", topic, 0, COPY_FLAG, value, c_size_t(len(value)), b"ann", c_size_t(3), None)
    check("flush", producer, WAIT_MS)
    return call("mock_cluster_bootstraps", cluster, result=c_char_p).decode()


def committed(servers):
    client = create_client(CONSUMER_TYPE, {"bootstrap.servers": servers, "group.id": "shipping"})
    partitions = call("topic_partition_list_new", 1)
    partition = call("topic_partition_list_add", partitions, b"orders", 0, result=POINTER(Partition))
    check("committed", client, partitions, WAIT_MS)
    return partition.contents.offset


@contextlib.contextmanager
def running(*arguments):
    """Yields the files of the standard output and the standard error, and then expects a clean stop."""
    with tempfile.NamedTemporaryFile() as out, tempfile.NamedTemporaryFile() as log:
        process = subprocess.Popen([CONSUMER, *arguments], stdout=out, stderr=log)
        try:
            yield Path(out.name), Path(log.name)
            process.terminate()
            assert process.wait(120) == 0
        finally:
            process.kill()
            print(Path(log.name).read_text(), end="")


def test_a_poison_record_is_a_dead_letter_and_a_stop_commits(*attempts):
    servers = start_cluster([b"book", b"bad", b"lamp"])
    options = ["--group", "shipping", "--parallel", "64", *attempts, "--dead-letters", "orders-dead", "--poison", "bad"]
    with running(f"kafka://{servers}", "orders-dead", "--group", "audit", "--timeout", "60") as (dead, _):
        with running(f"kafka://{servers}", "orders", *options) as (out, log):
            wait_until("the good records", lambda: read_lines(out) == ["ann\tbook", "ann\tlamp"])
            assert "the record is poison" in log.read_text()
            assert ("will be retried" in log.read_text()) == bool(attempts)
        assert committed(servers) == 3
        letter = "ann\tbad\tlambdainvoke-origin=orders-0@1\tlambdainvoke-error=the record is poison"
        letter += r"\tlambdainvoke-time=\d{13}\tlambdainvoke-group=shipping"
        wait_until("the dead letter", lambda: re.fullmatch(letter, "\n".join(read_lines(dead))))


def test_the_scheme_chooses_the_library_and_errors_are_explained():
    host = f"127.0.0.1:{reserve_port()}"
    for arguments, text in (
        (f"kafka://{host} orders", "a Kafka consumer needs a group"),
        (f"amqp://{host} orders --group g", "RabbitMQ has no consumer groups"),
        (f"http://{host} orders --group g", "SQS has no consumer groups"),
        (f"{host} orders", "the address must begin with"),
        (f"kafka://{host} orders --attempts 3x", "--attempts must be a positive number"),
        (f"kafka://{host} orders --typo 1", "unknown option --typo"),
        (f"kafka://{host} orders --group", "usage:"),
    ):
        result = subprocess.run([CONSUMER, *arguments.split()], capture_output=True, text=True, timeout=120, check=False)
        assert result.returncode > 0, result
        assert text in result.stderr, result


test_a_poison_record_is_a_dead_letter_and_a_stop_commits()
test_a_poison_record_is_a_dead_letter_and_a_stop_commits("--attempts", "2")
test_the_scheme_chooses_the_library_and_errors_are_explained()
