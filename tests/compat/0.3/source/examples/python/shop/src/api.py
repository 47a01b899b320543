"""The routes of the API: place an order, show it, and sign for its delivery."""
import json
import os
import re
from typing import Any

import boto3
import orders

sqs = boto3.client("sqs")
lambda_ = boto3.client("lambda")

Json = dict[str, Any]


def respond(status: int, body: Json, **headers: str) -> Json:
    return {"statusCode": status, "headers": {"content-type": "application/json", **headers}, "body": json.dumps(body)}


def place(customer: str, body: str) -> Json:
    """The client chooses the order's number, so it can repeat a request without ordering twice."""
    try:
        request = json.loads(body)
        is_valid = re.fullmatch(r"[0-9]{1,10}", request["id"]) and request["item"] in orders.PRICES
    except (ValueError, KeyError, TypeError):
        is_valid = False
    if not is_valid:
        return respond(400, {"message": f"an order needs an id of digits and an item, which is {' or '.join(orders.PRICES)}"})
    order = {"id": f"{customer}-{request['id']}", "customer": customer, "item": request["item"]}
    sqs.send_message(QueueUrl=os.environ["INCOMING_QUEUE"], MessageBody=json.dumps(order))
    return respond(202, {"id": order["id"]}, location=f"/orders/{order['id']}")


def sign(order: Json) -> Json:
    if order["status"] != "SHIPPED":
        return respond(409, {"message": f"the order is {order['status']}, not SHIPPED"})
    lambda_.send_durable_execution_callback_success(CallbackId=order["callback"], Result=order["customer"].encode())
    return respond(202, {"id": order["id"]})


def handler(event: Json, context: object) -> Json:
    customer = event["requestContext"]["authorizer"]["lambda"]["customer"]
    if event["routeKey"] == "POST /orders":
        return place(customer, event.get("body", ""))
    order = orders.table.get_item(Key={"id": event["pathParameters"]["id"]}, ConsistentRead=True).get("Item")
    if not order or order["customer"] != customer:
        return respond(404, {"message": "no such order"})
    if event["routeKey"] == "POST /orders/{id}/signature":
        return sign(order)
    return respond(200, {name: order[name] for name in ("id", "item", "status")})
