"""The table of orders, which the handlers share. A status goes from PLACED to PAID to SHIPPED, and then to DELIVERED or LOST."""
import os

import boto3

PRICES = {"chair": 120, "table": 480}

dynamodb = boto3.resource("dynamodb")
table = dynamodb.Table(os.environ["ORDERS_TABLE"])


def update(order_id: str, **values: object) -> None:
    table.update_item(
        Key={"id": order_id},
        UpdateExpression="SET " + ", ".join(f"#{name} = :{name}" for name in values),
        ExpressionAttributeNames={f"#{name}": name for name in values},
        ExpressionAttributeValues={f":{name}": value for name, value in values.items()},
    )
