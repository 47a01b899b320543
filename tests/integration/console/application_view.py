"""Runs an application of ten functions, checks the links between them, and lets application_view.mjs use the web console in Chromium.
With SCREENSHOTS=FOLDER, it also saves pictures of the console."""
import http.server
import json
import os
import shutil
import subprocess
import threading
import urllib.request

from harness import wait_until
from project import NODE, VENV, Project, get
from serve import skip

TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Globals:
  Function:
    Runtime: python3.11
    CodeUri: src
    Timeout: 30
    MemorySize: 512
    Environment: {Variables: {ORDERS: !Ref Orders, MAIL: !Ref Mail, AUDIT: !Ref Audit, PAID: !Ref Paid}}
Resources:
  Orders: {Type: AWS::SQS::Queue}
  Mail: {Type: AWS::SQS::Queue}
  Audit: {Type: AWS::SQS::Queue}
  Paid: {Type: AWS::SNS::Topic}
  Invoices: {Type: AWS::S3::Bucket, Properties: {BucketName: invoices}}
""" + "".join(f"  {name}: {{Type: AWS::Serverless::Function, Properties: {{{properties}}}}}\n" for name, properties in {
    "CreateOrder": "Handler: traced.create, Events: {A: {Type: Api, Properties: {Path: /orders, Method: post}}}",
    "GetOrder": "Handler: plain.get, Events: {A: {Type: Api, Properties: {Path: '/orders/{id}', Method: get}}}",
    "ListOrders": "Handler: plain.ok, Events: {A: {Type: Api, Properties: {Path: /orders, Method: get}}}",
    "CancelOrder": "Handler: plain.fail, Events: {A: {Type: Api, Properties: {Path: '/orders/{id}', Method: delete}}}",
    "ListProducts": "Handler: plain.echo, Events: {A: {Type: Api, Properties: {Path: /products, Method: any}}}",
    "Health": "Handler: plain.ok, Events: {A: {Type: Api, Properties: {Path: /health, Method: get}}}",
    "Charge": "Handler: traced.charge, Events: {A: {Type: SQS, Properties: {Queue: !GetAtt Orders.Arn}}}",
    "Ship": "Handler: traced.ship, Events: {A: {Type: SNS, Properties: {Topic: !Ref Paid}}}",
    "Invoice": "Runtime: nodejs20.x, Handler: invoice.handler, Policies: [{S3WritePolicy: {BucketName: !Ref Invoices}}], "
               "Events: {A: {Type: SNS, Properties: {Topic: !Ref Paid}}}",
    "SendMail": "Handler: plain.ok, Events: {A: {Type: SQS, Properties: {Queue: !GetAtt Mail.Arn}}}",
}.items())

FILES = {
    "template.yaml": TEMPLATE,
    "src/traced.py": """import os, boto3, aws_xray_sdk.core
aws_xray_sdk.core.patch(["botocore"])
ORDER = r'{"Type": "Notification", "Message": "{\\"order\\": 12345678901234567890, \\"note\\": \\"<img src=x>\\"}"}'

def create(event, context):
    boto3.client("sqs").send_message(QueueUrl=os.environ["ORDERS"], MessageBody=ORDER)
    return {"statusCode": 201}

def charge(event, context):
    for _ in range(2):
        boto3.client("dynamodb").get_item(TableName="customers", Key={"id": {"S": "7"}})
    boto3.client("s3", endpoint_url=os.environ["AWS_ENDPOINT_URL"]).put_object(Bucket="receipts", Key="2026/7.txt", Body=b"paid")
    boto3.client("sns").publish(TopicArn=os.environ["PAID"], Message="order 7")

def ship(event, context):
    boto3.client("sqs").send_message(QueueUrl=os.environ["AUDIT"], MessageBody="shipped")
    boto3.client("lambda").invoke(FunctionName="SendMail", InvocationType="Event")
""",
    "src/plain.py": """import json

def ok(event, context):
    return {"statusCode": 200, "body": "ok"}

def echo(event, context):
    seen = [event["httpMethod"], event["queryStringParameters"], event["headers"].get("x-shop"), event["body"]]
    return {"statusCode": 202, "headers": {"Content-Type": "text/html", "Set-Cookie": "a=b"}, "body": json.dumps(seen)}

def fail(event, context):
    raise KeyError("id")

def get(event, context):
    print(json.dumps({"level": "INFO", "message": "Looking up the order", "service": "shop"}))
    print(json.dumps({"level": "ERROR", "message": "No order <img src=x>", "order": 12345678901234567890}))
    print("{not JSON")
    return {"statusCode": 404, "body": "no such order"}
""",
    "src/invoice.js": """const { SQSClient, SendMessageCommand } = require('@aws-sdk/client-sqs')
const sqs = require('aws-xray-sdk-core').captureAWSv3Client(new SQSClient())
exports.handler = async () => {
  await sqs.send(new SendMessageCommand({ QueueUrl: process.env.MAIL, MessageBody: 'invoice' }))
}
""",
}


class Storage(http.server.BaseHTTPRequestHandler):
    """Stands in for DynamoDB and S3, and accepts every request."""

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass

    do_GET = do_HEAD = do_PUT = do_POST


def admin(p, path):
    return json.loads(p.host.call("GET", "/_lambdainvoke/" + path)[2])


def run_requests(p):
    api = p.find("GET (http.*)/health$")
    assert get(urllib.request.Request(api + "/orders", method="POST"))[0] == 201
    wait_until("both mails", lambda: len(admin(p, "invocations?function=SendMail&status=success")["Invocations"]) == 2, server=p.process)
    assert get(urllib.request.Request(api + "/orders/7", method="DELETE"))[0] == 502
    assert get(api + "/orders/<b>8")[0] == 404
    return api


def check_links(p):
    """Ship and Invoice run at the same time in one trace, and each must get its own arrows."""
    found = admin(p, "links")["Links"]
    calls = {(link["Kind"], link["From"], link["To"].split(":")[-1], link["Count"]) for link in found if link["Kind"] in ("read", "write", "allowed")}
    assert calls == {("read", "Charge", "table/customers", 2), ("write", "Charge", "receipts", 1), ("allowed", "Invoice", "invoices", 0)}, calls
    links = {(link["From"], link["To"].split(":")[-1]) for link in found if link["Kind"] in ("send", "invoke")}
    assert links == {("CreateOrder", "Orders"), ("Charge", "Paid"), ("Ship", "Audit"), ("Ship", "SendMail"), ("Invoice", "Mail")}, links
    trace = admin(p, "invocations?function=CreateOrder")["Invocations"][0]["TraceId"]
    rows = admin(p, "invocations?trace=" + trace)["Invocations"]
    names = {row["SegmentId"]: row["FunctionName"] for row in rows}
    parents = {(names.get(row.get("ParentId")), row["FunctionName"]) for row in rows}
    assert parents == {(None, "CreateOrder"), ("CreateOrder", "Charge"), ("Charge", "Ship"), ("Charge", "Invoice"), ("Ship", "SendMail"),
                       ("Invoice", "SendMail")}, parents


def large_application():
    """F1 lacks its code, the route of F2 is not supported, and F5 sends its failures to F6."""
    def properties(i):
        auth = ", Auth: {Authorizer: AWS_IAM}" if i == 2 else ""
        queue = ", B: {Type: SQS, Properties: {Queue: !GetAtt Dead.Arn}}" if i == 6 else ""
        dead = "DeadLetterQueue: {Type: SQS, TargetArn: !GetAtt Dead.Arn}, " if i == 5 else ""
        return (f"Runtime: python3.11, Handler: plain.ok, CodeUri: '{'<img src=x>' if i == 1 else 'src'}', {dead}"
                f"Events: {{A: {{Type: Api, Properties: {{Path: /f{i}, Method: get{auth}}}}}{queue}}}")

    functions = "".join(f"  F{i}: {{Type: AWS::Serverless::Function, Properties: {{{properties(i)}}}}}\n" for i in range(70))
    return {**FILES, "template.yaml": "Transform: AWS::Serverless-2016-10-31\nResources:\n  Dead: {Type: AWS::SQS::Queue}\n" + functions}


def main():
    chromium = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)
    python_xray, node_xray = os.path.join(VENV, "xray"), os.path.join(VENV, "node-sdks", "node_modules")
    if not chromium or not all(map(os.path.isdir, (python_xray, node_xray, os.path.join(NODE, "puppeteer-core")))):
        skip("chromium, puppeteer-core or the X-Ray SDKs are missing: make all-deps")
    os.environ["PYTHONPATH"] = python_xray
    os.environ["NODE_PATH"] += os.pathsep + node_xray
    storage = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Storage)
    threading.Thread(target=storage.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{storage.server_port}"
    with Project(FILES, "--emulator", url) as p, Project(large_application(), "--keep-going") as large:
        api = run_requests(p)
        check_links(p)
        os.makedirs(p.path(".browser"))
        os.symlink(NODE, p.path(".browser/node_modules"))
        script = shutil.copy("console/application_view.mjs", p.path(".browser"))
        subprocess.run(["node", script, chromium, p.host.url, api, large.host.url, large.path("")],
                       check=True, timeout=300, env={**os.environ, "HOME": p.path(".browser")})
    print("the console shows the application")


main()
