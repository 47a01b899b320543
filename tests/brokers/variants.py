"""What each source promises, and the variants of the broker test. tests/jobs.mk has a job for each variant."""
from __future__ import annotations

import os
from dataclasses import dataclass, field

from rules import ANYTHING, Promises

VENV = os.path.abspath(os.environ.get("VENV", "build/venv"))
BATCH = 10
WORKERS = 2

# rules.Promises explains the columns.
PROMISES = {
    #                            partitions, order, shares_work, in_flight, repeats_after
    "kafka":            Promises(12, "always", True,  None,      ("killed", "outage")),
    "rabbitmq":         Promises(1,  "alone",  True,  BATCH,     ("killed", "outage")),
    "rabbitmq-single":  Promises(1,  "always", False, BATCH,     ("killed", "outage")),      # x-single-active-consumer
    "activemq":         Promises(1,  "never",  True,  BATCH,     ("killed", "outage")),
    "sqs":              Promises(1,  "never",  True,  5 * BATCH, ("killed", "outage")),      # five batches at a time (ESM-75)
    "mongodb":          Promises(1,  "always", False, BATCH,     ("killed",)),
    "dynamodb":         Promises(1,  "always", False, BATCH,     ("killed",)),
    "kinesis":          Promises(12, "always", False, BATCH,     ("killed",)),               # 12 partition keys in 4 shards
    "kinesis-parallel": Promises(12, "always", False, None,      ANYTHING),                  # one key can hold back the checkpoint (ESM-104)
    "kafka-consumer":   Promises(4,  "always", True,  None,      ("killed", "outage"), is_consumer=True, keys=20),
    "sqs-consumer":     Promises(1,  "never",  True,  2 * BATCH, ("killed", "outage"), is_consumer=True),      # deletions wait for each other
    "queue-consumer":   Promises(1,  "never",  True,  BATCH,     ("killed", "outage"), is_consumer=True),
    "kafka-batches":    Promises(4,  "always", True,  None,      ("killed", "outage"), is_consumer=True, keys=20, has_batches=True),
    "queue-batches":    Promises(1,  "never",  True,  5 * BATCH, ("killed", "outage"), is_consumer=True, has_batches=True),
}
# The brokers' own limits on deliveries are out of the way, because a consumer counts the attempts itself.
CONSUMER = {"CONSUMER": "1", "WORKERS": "4", "DELIVERIES": "100"}
BATCHES = {**CONSUMER, "CONSUMER_BATCH": str(BATCH)}

# What a record can make the handler do, as handler.c describes. "poison" needs dead letters, and "partial" a partial batch response.
BASIC = ("slow", "fail", "hang")
QUEUE = (*BASIC, "poison")
ALL = (*QUEUE, "partial")


@dataclass
class Variant:
    kind: str      # of life.c, and the name of the server's script
    promises: Promises
    troubles: tuple[str, ...]
    settings: dict[str, str] = field(default_factory=dict)      # environment variables for life.c
    server_settings: dict[str, str] = field(default_factory=dict)      # and for the script
    needs: str | None = None      # a file that `make broker-deps` installs
    is_cluster: bool = False
    deletes_topic: bool = False      # before the last process stops

    @property
    def has_checkpoints(self) -> bool:
        """Whether the engine stores the positions. The processes then share a PostgreSQL database."""
        return self.kind in ("mongodb", "dynamodb", "kinesis")


VARIANTS = {
    "kafka": Variant("kafka", PROMISES["kafka"], ALL, deletes_topic=True),
    # .ci/run has this variant, because the protocol itself makes an eager handover clean. With Debian's librdkafka, a cooperative one depends on
    # a pause (lib/connector/kafka/commit.c), which an overloaded machine can outlast.
    "kafka-eager": Variant("kafka", PROMISES["kafka"], ALL, {"ASSIGNOR": "range"}),
    "kafka-cluster": Variant("kafka", PROMISES["kafka"], ALL, {"REPLICAS": "3"}, is_cluster=True),
    "kafka-tls": Variant("kafka", PROMISES["kafka"], ALL, {"USE_TLS": "1"}),
    "kafka-newer": Variant("kafka", PROMISES["kafka"], ALL, {"LD_LIBRARY_PATH": f"{VENV}/librdkafka-newer/lib"},
                           needs=f"{VENV}/librdkafka-newer/lib/librdkafka.so.1", deletes_topic=True),
    "kafka-consumer": Variant("kafka", PROMISES["kafka-consumer"], QUEUE, CONSUMER),
    "rabbitmq-consumer": Variant("rabbitmq", PROMISES["queue-consumer"], QUEUE, CONSUMER),
    "sqs-consumer": Variant("sqs", PROMISES["sqs-consumer"], QUEUE, CONSUMER),
    "kafka-batches": Variant("kafka", PROMISES["kafka-batches"], ALL, BATCHES),
    "rabbitmq-batches": Variant("rabbitmq", PROMISES["queue-batches"], ALL, BATCHES),
    "sqs-batches": Variant("sqs", PROMISES["queue-batches"], ALL, BATCHES),
    "rabbitmq": Variant("rabbitmq", PROMISES["rabbitmq"], QUEUE),
    "rabbitmq-tls": Variant("rabbitmq", PROMISES["rabbitmq-single"], BASIC, {"USE_TLS": "1", "SINGLE_CONSUMER": "1"}),
    "rabbitmq-newer": Variant("rabbitmq", PROMISES["rabbitmq"], QUEUE, server_settings={"LI_RABBITMQ_PREFIX": f"{VENV}/rabbitmq-newer"}),
    "activemq": Variant("activemq", PROMISES["activemq"], QUEUE),
    # A kill and each stop can use up receives of a message that no handler has seen. AWS recommends at least five.
    "sqs": Variant("sqs", PROMISES["sqs"], ALL, {"VISIBILITY_S": "15", "DELIVERIES": "5"}),
    "mongodb": Variant("mongodb", PROMISES["mongodb"], BASIC),
    "dynamodb": Variant("dynamodb", PROMISES["dynamodb"], ALL),
    "kinesis": Variant("kinesis", PROMISES["kinesis"], ALL),
    "kinesis-parallel": Variant("kinesis", PROMISES["kinesis-parallel"], ALL, {"PARALLELIZATION": "2"}),
}
