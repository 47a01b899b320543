"""Uploads to the emulator reach the functions whose S3 events have `existing: true`, after the real `serverless package`."""
import json
import os
import re
import subprocess

from aws.whole_ministack import WholeMinistack
from develop.builds import project
from develop.from_source import FRAMEWORKS
from harness import wait_until
from serve import skip

SERVERLESS = os.path.join(FRAMEWORKS, "serverless/bin/serverless.js")
APP = """def handler(event, context):
    for record in event["Records"]:
        print("got", context.function_name, record["eventName"], record["s3"]["bucket"]["name"], record["s3"]["object"]["key"])
"""


def function(bucket, *events):
    return {"handler": "app.handler", "events": [{"s3": {"bucket": bucket, "existing": True, **event}} for event in events]}


SERVICE = {
    "service": "shop",
    "provider": {"name": "aws", "runtime": "python3.11", "timeout": 60},
    "functions": {
        "images": function("outside", {"rules": [{"prefix": "in/"}, {"suffix": ".jpg"}]}, {"event": "s3:ObjectRemoved:*"}),
        "texts": function("outside", {"rules": [{"suffix": ".txt"}], "forceDeploy": True}),
        "own": function({"Ref": "Own"}, {}),
        "shared": function("shared", {}),
        "old": function("old", {}),
    },
    "resources": {"Resources": {"Own": {"Type": "AWS::S3::Bucket", "Properties": {"BucketName": "own"}}}},
}
OTHER_STACK = "Resources: {Shared: {Type: AWS::S3::Bucket, Properties: {BucketName: shared}}}"
EXPECTED = ["images ObjectCreated:Put outside in/a.jpg", "images ObjectRemoved:Delete outside in/a.png", "old ObjectCreated:Put old a",
            "own ObjectCreated:Put own a", "shared ObjectCreated:Put shared a", "texts ObjectCreated:Put outside in/a.txt"]


def test_uploads(emulator):
    s3 = emulator.client("s3")
    s3.create_bucket(Bucket="old")
    files = {"serverless.json": json.dumps(SERVICE), "app.py": APP, "other/template.yaml": OTHER_STACK}
    p = project(files, "--emulator", emulator.url, "--template", "other", "--strict")
    p.template = ".serverless"
    subprocess.run(["node", SERVERLESS, "package"], cwd=p.folder.name, check=True, env={**os.environ, "HOME": emulator.folder})

    def received():
        return sorted(re.findall(r"got shop-dev-(.*)", p.process.read_log()))

    with p:
        for key in "out/a.jpg", "in/a.png", "in/a.jpg", "in/a.txt":
            s3.put_object(Bucket="outside", Key=key)
        s3.delete_object(Bucket="outside", Key="in/a.png")
        for bucket in "own", "shared", "old":
            s3.put_object(Bucket=bucket, Key="a")
        wait_until("all events", lambda: len(received()) >= len(EXPECTED), server=p.process)
        assert received() == EXPECTED, received()
        assert not re.search("custom.resource|CustomDash|s3.amazonaws.com", p.process.read_log()), p.process.read_log()


def main():
    if not os.path.exists(SERVERLESS):
        skip("the Serverless Framework is missing: make all-deps")
    emulator = WholeMinistack("s3,sqs,sns,events,lambda")
    try:
        test_uploads(emulator)
    finally:
        emulator.end()
    print("uploads to existing buckets reach their functions")


main()
