"""Reads Kafka events from the standard input with Powertools, one on each line. kafka_cases.c sends those of a real broker.

Powertools' model takes only a key and a value that are UTF-8, and requires a value. So it gets the other records with their bytes replaced, and
its data class gets all of them unchanged."""
import base64
import json
import sys

from aws_lambda_powertools.utilities.data_classes import KafkaEvent
from aws_lambda_powertools.utilities.parser import models

MODELS = {"aws:kafka": models.KafkaMskEventModel, "SelfManagedKafka": models.KafkaSelfManagedEventModel}


def as_text(encoded):
    return base64.b64encode(base64.b64decode(encoded, validate=True).decode(errors="replace").encode()).decode()


events = [json.loads(line) for line in sys.stdin]
keys = set()
for event in events:
    for record in KafkaEvent(event).records:
        keys.add(record.decoded_key)
        assert len(record.decoded_headers) <= len(record.headers)
    for record in sum(event["records"].values(), []):
        record["value"] = as_text(record.get("value", ""))
        if "key" in record:
            record["key"] = as_text(record["key"])
    MODELS[event["eventSource"]].model_validate(event)
assert {event["eventSource"] for event in events} == set(MODELS) and None in keys and len(keys) > 100
