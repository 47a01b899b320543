"""An order comes by the API; its function sends it to a queue, the queue's function tells a topic, and the topic's function ends it. The same shop in
the words of SAM, CDK and the Serverless Framework gives the same events in the same order."""
import io
import json
import os
import re
import shutil
import subprocess
import sys
import zipfile

from project import NODE, Project
from serve import BUILD, skip, skip_part

PYTHON_CODE = """import json, os
def note(context, event):
    with open(os.environ["NOTES"], "a") as f:
        f.write(json.dumps([context.function_name, event]) + "\\n")
def order(event, context):
    note(context, event)
    import boto3
    boto3.client("sqs").send_message(QueueUrl=os.environ["QUEUE_URL"], MessageBody=event["body"],
                                     MessageAttributes={"kind": {"DataType": "String", "StringValue": "order"}})
    return {"statusCode": 202, "body": "thanks"}
def pack(event, context):
    note(context, event)
    import boto3
    for record in event["Records"]:
        boto3.client("sns").publish(TopicArn=os.environ["TOPIC_ARN"], Message=record["body"], Subject="packed")
def mail(event, context):
    note(context, event)
"""

NODE_CODE = """const fs = require('fs')
const { SQSClient, SendMessageCommand } = require('@aws-sdk/client-sqs')
const { SNSClient, PublishCommand } = require('@aws-sdk/client-sns')
const note = (context, event) => fs.appendFileSync(process.env.NOTES, JSON.stringify([context.functionName, event]) + '\\n')
exports.order = async (event, context) => {
  note(context, event)
  await new SQSClient({}).send(new SendMessageCommand({ QueueUrl: process.env.QUEUE_URL, MessageBody: event.body,
    MessageAttributes: { kind: { DataType: 'String', StringValue: 'order' } } }))
  return { statusCode: 202, body: 'thanks' }
}
exports.pack = async (event, context) => {
  note(context, event)
  for (const record of event.Records) {
    await new SNSClient({}).send(new PublishCommand({ TopicArn: process.env.TOPIC_ARN, Message: record.body, Subject: 'packed' }))
  }
}
exports.mail = async (event, context) => note(context, event)
"""

VARIABLES = {"QUEUE_URL": {"Ref": "Orders"}, "TOPIC_ARN": {"Ref": "Packed"}}
COMMON = {"Orders": {"Type": "AWS::SQS::Queue", "Properties": {"QueueName": "orders"}},
          "Packed": {"Type": "AWS::SNS::Topic", "Properties": {"TopicName": "packed"}}}


def sam(runtime, p):
    """Events stand at the functions."""
    def function(name, event):
        return {"Type": "AWS::Serverless::Function",
                "Properties": {"FunctionName": name, "CodeUri": "src", "Handler": f"app.{name}", "Runtime": runtime, "Timeout": 30, "MemorySize": 512,
                               "Environment": {"Variables": VARIABLES}, "Events": {"Event": event}}}

    p.save("template.yaml", json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": {
        **COMMON,
        "Order": function("order", {"Type": "Api", "Properties": {"Path": "/orders", "Method": "post"}}),
        "Pack": function("pack", {"Type": "SQS", "Properties": {"Queue": {"Fn::GetAtt": ["Orders", "Arn"]}, "BatchSize": 1}}),
        "Mail": function("mail", {"Type": "SNS", "Properties": {"Topic": {"Ref": "Packed"}}})}}))
    return p.path("template.yaml")


def plain(runtime, code):
    """What others compile to: CloudFormation, with a resource for each thing."""
    def function(name, **more):
        return {"Type": "AWS::Lambda::Function", **more,
                "Properties": {"FunctionName": name, "Handler": f"app.{name}", "Runtime": runtime, "Timeout": 30, "MemorySize": 512, "Code": code,
                               "Role": {"Fn::GetAtt": ["Role", "Arn"]}, "Environment": {"Variables": VARIABLES}}}

    uri = {"Fn::Join": ["", ["arn:", {"Ref": "AWS::Partition"}, ":apigateway:", {"Ref": "AWS::Region"}, ":lambda:path/2015-03-31/functions/",
                             {"Fn::GetAtt": ["Order", "Arn"]}, "/invocations"]]}
    return {**COMMON, "Role": {"Type": "AWS::IAM::Role", "Properties": {}},
            "Order": function("order"), "Pack": function("pack"), "Mail": function("mail"),
            "Api": {"Type": "AWS::ApiGateway::RestApi", "Properties": {"Name": "shop"}},
            "Resource": {"Type": "AWS::ApiGateway::Resource", "Properties": {
                "ParentId": {"Fn::GetAtt": ["Api", "RootResourceId"]}, "PathPart": "orders", "RestApiId": {"Ref": "Api"}}},
            "Method": {"Type": "AWS::ApiGateway::Method", "Properties": {
                "HttpMethod": "POST", "ResourceId": {"Ref": "Resource"}, "RestApiId": {"Ref": "Api"}, "AuthorizationType": "NONE",
                "Integration": {"Type": "AWS_PROXY", "IntegrationHttpMethod": "POST", "Uri": uri}}},
            "Stage": {"Type": "AWS::ApiGateway::Stage", "Properties": {"StageName": "Prod", "RestApiId": {"Ref": "Api"}}},
            "Mapping": {"Type": "AWS::Lambda::EventSourceMapping", "Properties": {
                "EventSourceArn": {"Fn::GetAtt": ["Orders", "Arn"]}, "FunctionName": {"Ref": "Pack"}, "BatchSize": 1}},
            "Subscription": {"Type": "AWS::SNS::Subscription", "Properties": {
                "Protocol": "lambda", "TopicArn": {"Ref": "Packed"}, "Endpoint": {"Fn::GetAtt": ["Mail", "Arn"]}}}}


def cdk(runtime, p):
    """As `cdk synth` writes it without its path: the place of the code stands in the stack's assets."""
    asset = "0123456789abcdef" * 4
    code = {"S3Bucket": {"Fn::Sub": "cdk-hnb659fds-assets-${AWS::AccountId}-${AWS::Region}"}, "S3Key": asset + ".zip"}
    p.save("cdk.out/Shop.template.json", json.dumps({"Resources": plain(runtime, code)}))
    p.save("cdk.out/Shop.assets.json", json.dumps({"version": "36.0.0", "files": {asset: {"source": {"path": "asset." + asset, "packaging": "zip"}}}}))
    shutil.copytree(p.path("src"), p.path("cdk.out/asset." + asset))
    return p.path("cdk.out")


def serverless(runtime, p):
    """As `serverless package` leaves it: one template, and a zip with a long key."""
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        for name in os.listdir(p.path("src")):
            archive.write(os.path.join(p.path("src"), name), name)
    code = {"S3Bucket": {"Ref": "ServerlessDeploymentBucket"}, "S3Key": "serverless/shop/dev/1-2026-01-01T00:00:00.000Z/shop.zip"}
    resources = {"ServerlessDeploymentBucket": {"Type": "AWS::S3::Bucket"}, **plain(runtime, code)}
    p.save(".serverless/cloudformation-template-update-stack.json", json.dumps({"Resources": resources}))
    with open(p.path(".serverless/shop.zip"), "wb") as f:
        f.write(out.getvalue())
    return p.path(".serverless")


def normal(text):
    """Without what is made up anew each time."""
    text = re.sub(r"[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}|[0-9a-f]{16,}", "ID", text)
    text = re.sub(r"127\.0\.0\.1:\d+", "HOST", text)
    text = re.sub(r'("X-Forwarded-Port": ?\[?")\d+', r"\1PORT", text)
    text = re.sub(r"serverlessrestapi|\bapi\b", "API", text)
    return re.sub(r'"(resourceId|deploymentId|EventSubscriptionArn|UnsubscribeUrl|receiptHandle|extendedRequestId|requestId)": ?"[^"]*"', r'"\1":""', text)


def live(dialect, runtime, code):
    p = Project({"src/app." + ("py" if runtime.startswith("python") else "js"): code}, clock="virtual")
    p.save("vars.json", json.dumps({"Parameters": {"NOTES": p.path("notes")}}))
    p.template = dialect(runtime, p)
    p.more = ("--env-vars", p.path("vars.json"))
    with p:
        api = p.find("POST (http.*)/orders$")
        port = int(api.rsplit(":", 1)[1])
        host = type(p.host)(port, p.process)
        for item in ("ring", "book"):
            status, _, body = host.call("POST", "/orders", json.dumps({"item": item}), {"Content-Type": "application/json"})
            assert (status, body) == (202, b"thanks"), (dialect.__name__, status, body, p.seen)
            p.host.advance(1000)
    with open(p.path("notes")) as f:
        return [normal(line) for line in f]


def main():
    if not os.path.exists(os.path.join(BUILD, "lambdainvoked")):
        skip("lambdainvoked is not built (libmicrohttpd is missing)")
    if subprocess.run([sys.executable, "-c", "import awslambdaric, boto3"], capture_output=True, check=False).returncode != 0:
        skip("awslambdaric or boto3 is missing")
    runtimes = [("python3.13", PYTHON_CODE)]
    if all(os.path.isdir(os.path.join(NODE, *name.split("/"))) for name in ("aws-lambda-ric", "@aws-sdk/client-sqs", "@aws-sdk/client-sns")):
        runtimes.append(("nodejs20.x", NODE_CODE))
    else:
        skip_part("Node.js is not tested, because aws-lambda-ric or the AWS SDK is missing: make all-deps")
    for runtime, code in runtimes:
        first = live(sam, runtime, code)
        assert [json.loads(line)[0] for line in first] == ["order", "pack", "mail"] * 2, first
        for dialect in (cdk, serverless):
            other = live(dialect, runtime, code)
            assert other == first, f"{runtime}, {dialect.__name__}:\n{''.join(first)}\n{''.join(other)}"
    print(f"one shop in three dialects, in {' and '.join(r for r, _ in runtimes)}")


if __name__ == "__main__":
    main()
