"""A handler of orders: one at a time, or a batch of a queue."""

import json


def charge(order):
    if order.get("declined") or order.get("bad"):
        raise ValueError(f"no such card: {order}")


def handler(event, context):
    if "Records" not in event:
        charge(event)
        return {"charged": event["order"]}
    failures = []
    for record in event["Records"]:
        try:
            charge(json.loads(record["body"]))
        except ValueError:
            failures.append({"itemIdentifier": record["messageId"]})
    return {"batchItemFailures": failures}
