"""Reads the queue of new orders: stores each order, and starts its durable execution."""
import contextlib
import json
import os
from typing import Any

import boto3
import orders

lambda_ = boto3.client("lambda")


def accept(order: dict[str, Any]) -> None:
    """SQS may deliver a message twice, so both calls are idempotent: an execution's name can be used only once."""
    with contextlib.suppress(orders.dynamodb.meta.client.exceptions.ConditionalCheckFailedException):
        orders.table.put_item(Item={**order, "status": "PLACED"}, ConditionExpression="attribute_not_exists(id)")
    lambda_.invoke(FunctionName=os.environ["FULFILL_FUNCTION"], InvocationType="Event", DurableExecutionName=order["id"], Payload=json.dumps(order))


def handler(event: dict[str, Any], context: object) -> dict[str, Any]:
    failures = []
    for record in event["Records"]:
        try:
            accept(json.loads(record["body"]))
        except Exception as error:
            print(f"message {record['messageId']} failed: {error!r}")
            failures.append({"itemIdentifier": record["messageId"]})
    return {"batchItemFailures": failures}
