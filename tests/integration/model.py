"""Holds what a host answers to boto3 against the API model of the SDKs: no member that it does not know, none missing that it
requires, right types. `client = judged(host)` is boto3's own client; the first answer that is not of the model fails the call."""
import json

from serve import skip

try:
    import boto3
    from botocore.config import Config
except ImportError:
    skip("boto3 is missing: make all-deps")

TYPES = {"string": str, "integer": int, "long": int, "double": (int, float), "float": (int, float), "boolean": bool,
         "timestamp": (int, float, str), "blob": str, "list": list, "map": dict, "structure": dict}


answered = set()    # operations that have given an answer to one of our clients


def judge(shape, value, at):
    assert isinstance(value, TYPES[shape.type_name]), f"{at} is no {shape.type_name}: {value!r}"
    assert not (isinstance(value, bool) and shape.type_name != "boolean"), f"{at} is true or false"
    if shape.type_name == "structure":
        known = {m.serialization.get("name", name): m for name, m in shape.members.items() if "location" not in m.serialization}
        for name, member in value.items():
            assert name in known, f"{at}.{name} is not in the model"
            judge(known[name], member, f"{at}.{name}")
        for name in shape.required_members:
            assert name in value or name not in known, f"{at}.{name} is missing"
    elif shape.type_name == "list":
        for i, item in enumerate(value):
            judge(shape.member, item, f"{at}[{i}]")
    elif shape.type_name == "map":
        for key, item in value.items():
            judge(shape.value, item, f"{at}.{key}")


def look(http_response, model, **_):
    if http_response.status_code >= 300:
        return
    answered.add(model.name)
    if model.has_streaming_output or model.output_shape is None:
        return
    if model.output_shape.serialization.get("payload"):
        return
    judge(model.output_shape, json.loads(http_response.content or b"{}"), model.name)


def judged(host):
    client = boto3.client("lambda", endpoint_url=host.url, region_name="us-east-1", aws_access_key_id="x",
                          aws_secret_access_key="y", config=Config(retries={"total_max_attempts": 1}))
    client.meta.events.register("after-call.lambda", look)
    return client
