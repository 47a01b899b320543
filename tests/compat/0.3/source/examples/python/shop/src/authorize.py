"""The API's Lambda authorizer: looks up the bearer token, and passes its customer on to the route."""
import os
from typing import Any

import boto3

tokens = boto3.resource("dynamodb").Table(os.environ["TOKENS_TABLE"])


def handler(event: dict[str, Any], context: object) -> dict[str, Any]:
    token = event["headers"]["authorization"].removeprefix("Bearer ")
    item = tokens.get_item(Key={"token": token}).get("Item") if token else None
    if not item:
        return {"isAuthorized": False}
    return {"isAuthorized": True, "context": {"customer": item["customer"]}}
