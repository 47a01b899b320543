"""Runs on a schedule, and stores how many orders have each status."""
import os
from collections import Counter
from typing import Any

import orders

reports = orders.dynamodb.Table(os.environ["REPORTS_TABLE"])


def handler(event: dict[str, Any], context: object) -> None:
    pages = orders.dynamodb.meta.client.get_paginator("scan").paginate(TableName=orders.table.name)
    counts = Counter(order["status"] for page in pages for order in page["Items"])
    reports.put_item(Item={"day": event["time"][:10], "orders": dict(counts)})
