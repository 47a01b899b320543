"""Starts the servers in whose web console first_steps.mjs creates a function, adds triggers, sends events and reads their logs."""
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from project import NODE, Project
from serve import serve, skip

TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Resources:
  Orders: {Type: "AWS::SQS::Queue", Properties: {QueueName: orders}}
  Failed: {Type: "AWS::SQS::Queue", Properties: {QueueName: failed}}
  Clicks: {Type: "AWS::Kinesis::Stream", Properties: {Name: clicks, ShardCount: 1}}
  News: {Type: "AWS::SNS::Topic", Properties: {TopicName: news}}
  Site:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.11
      Handler: index.handler
      Timeout: 100
      FunctionUrlConfig: {AuthType: NONE}
      InlineCode: |
        def handler(event, context):
            if event["rawPath"] == "/":
                return {"statusCode": 302, "headers": {"location": "/login"}}
            return {"statusCode": 200, "headers": {"content-type": "text/html"}, "body": "<h1>Sign in</h1>"}
"""


def main():
    chromium = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)
    if not chromium or not os.path.isdir(os.path.join(NODE, "puppeteer-core")):
        skip("chromium or puppeteer-core is missing: make all-deps, where there is npm")
    with tempfile.TemporaryDirectory() as folder, Project({"template.yaml": TEMPLATE}, "--allow-code", clock="virtual") as p, serve() as without_code:
        assert p.host.call("PUT", "/_lambdainvoke/tables/notes", {"PartitionKey": "id"})[0] == 201
        assert p.host.call("PUT", "/_lambdainvoke/logs/prices", {})[0] == 201
        os.symlink(NODE, os.path.join(folder, "node_modules"))
        script = shutil.copy(Path(__file__).with_suffix(".mjs"), folder)
        subprocess.run(["node", script, chromium, p.host.url, without_code.url], check=True, timeout=900, env={**os.environ, "HOME": folder})


main()
