"""Reads the stream of the orders table, and publishes each new status to a topic."""
import json
import os
from typing import Any

import boto3

sns = boto3.client("sns")


def handler(event: dict[str, Any], context: object) -> None:
    for record in event["Records"]:
        old, new = record["dynamodb"].get("OldImage", {}), record["dynamodb"].get("NewImage")
        if not new or new["status"] == old.get("status"):
            continue
        update = {name: new[name]["S"] for name in ("id", "customer", "status")}
        sns.publish(
            TopicArn=os.environ["UPDATES_TOPIC"],
            Message=json.dumps(update),
            MessageAttributes={"status": {"DataType": "String", "StringValue": update["status"]}},
        )
