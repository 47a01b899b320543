"""lambdainvoked --emulator, beside ministack and beside moto."""
import contextlib
import http.server
import json
import os
import subprocess
import sys
import threading
import urllib.error
import urllib.request

from aws_server import MINISTACK, Emulator, boto3
from botocore.config import Config
from botocore.exceptions import ClientError
from harness import reserve_port, wait_until
from project import Project
from serve import BUILD, skip

TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Globals:
  Function: {Runtime: python3.13, CodeUri: ., Timeout: 30}
Resources:
  Uploads: {Type: AWS::S3::Bucket}
  Reports:
    Type: AWS::S3::Bucket
    Properties:
      NotificationConfiguration:
        QueueConfigurations: [{Event: "s3:ObjectCreated:*", Queue: !GetAtt Inbox.Arn, Filter: {S3Key: {Rules: [{Name: suffix, Value: .q}]}}}]
        TopicConfigurations: [{Event: "s3:ObjectCreated:*", Topic: !Ref News, Filter: {S3Key: {Rules: [{Name: suffix, Value: .t}]}}}]
        EventBridgeConfiguration: {EventBridgeEnabled: true}
  Inbox: {Type: AWS::SQS::Queue}
  News: {Type: AWS::SNS::Topic}
  Items:
    Type: AWS::DynamoDB::Table
    Properties:
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      BillingMode: PAY_PER_REQUEST
      StreamSpecification: {StreamViewType: NEW_IMAGE}
  Colour: {Type: AWS::SSM::Parameter, Properties: {Name: /shop/colour, Type: String, Value: green}}
  Login:
    Type: AWS::SecretsManager::Secret
    Properties:
      GenerateSecretString: {SecretStringTemplate: '{"user": "shop"}', GenerateStringKey: password, PasswordLength: 20}
  Read:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.read
      Environment:
        Variables:
          COLOUR: "{{resolve:ssm:/shop/colour}}"
          PASSWORD: !Sub "{{resolve:secretsmanager:${Login}:SecretString:password}}"
          LOGIN: !Ref Login
  Sign: {Type: AWS::Serverless::Function, Properties: {Handler: app.sign}}
  Show:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.show
      Events:
        Upload: {Type: S3, Properties: {Bucket: !Ref Uploads, Events: ["s3:ObjectCreated:*", "s3:ObjectRemoved:*"]}}
        Queue: {Type: SQS, Properties: {Queue: !GetAtt Inbox.Arn}}
        Topic: {Type: SNS, Properties: {Topic: !Ref News}}
        Rule: {Type: EventBridgeRule, Properties: {Pattern: {source: [aws.s3], detail: {object: {key: [{suffix: .e}]}}}}}
        Table: {Type: DynamoDB, Properties: {Stream: !GetAtt Items.StreamArn, StartingPosition: TRIM_HORIZON}}
"""
APP = """import json, os

def read(event, context):
    import boto3
    login = json.loads(boto3.client("secretsmanager").get_secret_value(SecretId=os.environ["LOGIN"])["SecretString"])
    return [os.environ["COLOUR"], login["user"], len(login["password"]), login["password"] == os.environ["PASSWORD"]]

def sign(event, context):
    import boto3, botocore.config
    s3 = boto3.client("s3", config=botocore.config.Config(signature_version="s3v4"))
    return [s3.generate_presigned_url(call, {"Bucket": "uploads", "Key": "a cat+ü.jpg"}) for call in ("put_object", "get_object")]

def show(event, context):
    if "detail" in event:
        print("rule", event["detail-type"], event["detail"]["object"]["key"])
    for record in event.get("Records", []):
        if "dynamodb" in record:
            print("table", record["eventName"], record["dynamodb"]["Keys"]["id"]["S"])
            continue
        way = "queue" if "body" in record else "topic" if "Sns" in record else "bucket"
        if way != "bucket":
            record = json.loads(record.get("body") or record["Sns"]["Message"])["Records"][0]
        print(way, record["eventName"], record["s3"]["object"]["key"])
"""


class Ministack(Emulator):
    ready = "/_ministack/ready"

    def start(self):
        self.run([MINISTACK], {
            "BIND_HOST": "127.0.0.1", "GATEWAY_PORT": str(self.port), "SERVICES": "s3,sqs,dynamodb,dynamodbstreams,ssm,secretsmanager",
            "IOT_MTLS_ENABLED": "0", "SFTP_ENABLED": "0", "DOCKER_HOST": f"unix://{self.folder}/none", "TMPDIR": self.folder,
            "S3_DATA_DIR": os.path.join(self.folder, "s3")})


class Moto(Emulator):
    ready = "/moto-api/"

    def start(self):
        self.run([sys.executable, "-m", "moto.server", "-H", "127.0.0.1", "-p", str(self.port)], {})
        # moto imports a service at its first request, which on a busy machine takes longer than the server waits.
        for service, operation in (("s3", "list_buckets"), ("sqs", "list_queues"), ("dynamodb", "list_tables"), ("ssm", "describe_parameters"),
                                   ("secretsmanager", "list_secrets")):
            getattr(boto3.client(service, endpoint_url=self.url, region_name="us-east-1", aws_access_key_id="test", aws_secret_access_key="test"), operation)()


def client(project, service):
    """All requests go to lambdainvoked."""
    return boto3.client(service, endpoint_url=project.host.url, region_name="us-east-1", aws_access_key_id="test", aws_secret_access_key="test",
                        config=Config(retries={"total_max_attempts": 1}))


def error_of(call, **members):
    try:
        call(**members)
    except ClientError as error:
        return error.response["Error"]
    raise AssertionError("the call succeeded")


def fetch(url, body=None):
    request = urllib.request.Request(url, body, {"Content-Type": "image/jpeg"}, method="PUT" if body else "GET")
    try:
        with urllib.request.urlopen(request, timeout=60) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def use_presigned_urls(put_url, get_url):
    response = fetch(put_url, b"meow")
    assert response[0] == 200, response
    assert fetch(get_url) == (200, b"meow")


def use(project):
    use_presigned_urls(*json.loads(project.host.invoke("Sign")[2]))
    s3, key, data = client(project, "s3"), "a b/../größe+1.bin", bytes(range(256)) * 8192
    read = json.loads(project.host.invoke("Read")[2])
    assert read == ["green", "shop", 20, True], (read, project.seen)
    s3.put_object(Bucket="uploads", Key=key, Body=data, Metadata={"kind": "test"})
    project.wait(r"bucket ObjectCreated:Put a\+b/\.\./gr%C3%B6%C3%9Fe%2B1\.bin")
    head = s3.head_object(Bucket="uploads", Key=key)
    assert (head["ContentLength"], head["Metadata"]) == (len(data), {"kind": "test"}), head
    assert s3.get_object(Bucket="uploads", Key=key)["Body"].read() == data
    assert error_of(s3.get_object, Bucket="uploads", Key="none")["Code"] == "NoSuchKey"
    upload = {"Bucket": "uploads", "Key": "parts"}
    upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
    tag = s3.upload_part(**upload, PartNumber=1, Body=b"one")["ETag"]
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"ETag": tag, "PartNumber": 1}]})
    assert project.wait(r"bucket (\S+) parts") == "ObjectCreated:CompleteMultipartUpload"
    with urllib.request.urlopen(s3.generate_presigned_url("get_object", {"Bucket": "uploads", "Key": "parts"}), timeout=30) as response:
        assert response.read() == b"one"
    s3.delete_object(Bucket="uploads", Key="parts")
    assert project.wait(r"bucket (\S+) parts") == "ObjectRemoved:Delete"
    for name, line in ("a.q", "queue ObjectCreated:Put"), ("a.t", "topic ObjectCreated:Put"), ("a.e", "rule Object Created"):
        s3.put_object(Bucket="reports", Key=name, Body=b"")
        project.wait(f"{line} {name}")
    client(project, "dynamodb").put_item(TableName="Items", Item={"id": {"S": "7"}})
    project.wait("table INSERT 7")


def test_a_trigger_that_cannot_fire_causes_a_warning(project):
    arn = "arn:aws:lambda:us-east-1:000000000000:function:Show"
    s3 = client(project, "s3")
    s3.create_bucket(Bucket="by-hand")
    s3.put_object(Bucket="by-hand", Key="data", Body=arn.encode())
    with contextlib.suppress(ClientError):  # an emulator may refuse it, too
        s3.put_bucket_notification_configuration(Bucket="by-hand", NotificationConfiguration={
            "LambdaFunctionConfigurations": [{"LambdaFunctionArn": arn, "Events": ["s3:ObjectCreated:*"]}]})
    assert project.wait(r"the s3 request (\S+) creates a trigger for a function") == "/by-hand?notification"


def test_a_project_runs_beside(kind):
    emulator = kind()
    try:
        with Project({"template.yaml": TEMPLATE, "app.py": APP}, "--emulator", emulator.url, "--strict") as project:
            use(project)
            test_a_trigger_that_cannot_fire_causes_a_warning(project)
        test_only_signed_requests_are_forwarded_with_auth(emulator)
        test_a_bucket_with_a_very_short_id_is_created(emulator)
        test_parameters_are_read_from_ssm(emulator)
    finally:
        emulator.end()


def test_only_signed_requests_are_forwarded_with_auth(emulator):
    project = Project({"template.yaml": "Resources:\n  Uploads: {Type: AWS::S3::Bucket}\n",
                       "keys": "[default]\naws_access_key_id = test\naws_secret_access_key = test\n"})
    project.more = "--emulator", emulator.url, "--auth", "sigv4", "--credentials", project.path("keys")
    with project:
        client(project, "s3").put_object(Bucket="uploads", Key="a b//größe", Body=b"secret")
        assert project.host.call("GET", "/uploads/a%20b//gr%C3%B6%C3%9Fe?AWSAccessKeyId=test")[0] == 403


def test_a_bucket_with_a_very_short_id_is_created(emulator):
    """Events that a test sends to the short name also arrive."""
    template = """Transform: AWS::Serverless-2016-10-31
Resources:
  S3: {Type: AWS::S3::Bucket}
  F:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.13
      Handler: index.handler
      Timeout: 60
      InlineCode: "handler = lambda event, context: print('got', event['Records'][0]['s3']['bucket']['name'])"
      Events: {E: {Type: S3, Properties: {Bucket: !Ref S3, Events: "s3:ObjectCreated:*"}}}
"""
    with Project({"template.yaml": template}, "--emulator", emulator.url) as project:
        client(project, "s3").head_bucket(Bucket="s3-bucket")
        project.host.call("POST", "/_lambdainvoke/occur/s3", {"bucket": "s3", "key": "a.txt"})
        project.wait(r"F \| got s3-bucket")


def test_parameters_are_read_from_ssm(emulator):
    kind = "AWS::SSM::Parameter::Value<String>"
    template = f"""Parameters:
  Found: {{Type: "{kind}", Default: /other/team}}
  Absent: {{Type: "{kind}", Default: stage}}
Resources:
  Jobs: {{Type: AWS::SQS::Queue}}
Outputs:
  Both: {{Value: !Sub "${{Found}} ${{Absent}}"}}
"""
    boto3.client("ssm", endpoint_url=emulator.url, region_name="us-east-1", aws_access_key_id="test",
                 aws_secret_access_key="test").put_parameter(Name="/other/team", Type="String", Value="blue")
    with Project({"template.yaml": template}, "--emulator", emulator.url) as project:
        assert project.find("^Both = (.*)") == "blue stage", project.seen
        assert not any("cannot read" in line for line in project.seen), project.seen


class LateSsm(http.server.BaseHTTPRequestHandler):
    """Has a parameter from its first request on, which a restarted emulator does not."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        body = b'{"Parameter": {"Value": "blue"}}'
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def test_a_parameter_is_read_when_ssm_responds_and_survives_an_outage():
    template = """Parameters:
  Team: {Type: "AWS::SSM::Parameter::Value<String>", Default: team}
Resources:
  Jobs: {Type: AWS::SQS::Queue, Properties: {QueueName: !Ref Team}}
Outputs:
  Queue: {Value: !Sub "${Jobs.QueueName}"}
"""
    port = reserve_port()
    with Project({"template.yaml": template}, "--endpoint", f"ssm=http://127.0.0.1:{port}") as project:
        assert project.find("^Queue = (.*)") == "team"
        with http.server.ThreadingHTTPServer(("127.0.0.1", port), LateSsm) as ssm:
            threading.Thread(target=ssm.serve_forever, daemon=True).start()
            project.wait("now has the template's resources")
            ssm.shutdown()
        assert client(project, "sqs").get_queue_url(QueueName="blue")
        project.change("template.yaml", "!Ref Team", '!Sub "${Team}-later"')
        urls = wait_until("the renamed queue", lambda: [url for url in client(project, "sqs").list_queues().get("QueueUrls", []) if "-later" in url])
        assert [url.rsplit("/", 1)[1] for url in urls] == ["blue-later"]


def test_an_emulator_that_is_down_is_named_and_gets_the_resources_later():
    emulator = Ministack()
    try:
        emulator.stop()
        with Project({"template.yaml": TEMPLATE, "app.py": APP}, "--emulator", emulator.url) as project:
            project.find(f"(the emulator at {emulator.url} does not respond)")
            error = error_of(client(project, "s3").list_buckets)
            assert error["Code"] == "ServiceUnavailable" and emulator.url in error["Message"], error
            for _ in range(2):          # it comes late, and then restarts without its state
                emulator.start()
                project.wait("now has the template's resources")
                use(project)
                emulator.stop()
                project.wait("does not respond")
    finally:
        emulator.end()


def test_nothing_is_created_in_aws_and_requests_do_not_loop():
    files = {"template.yaml": "Resources:\n  Uploads: {Type: AWS::S3::Bucket}\n"}
    with Project(files, "--endpoint", "s3=https://s3.us-east-1.amazonaws.com") as project:
        project.find("(CreateBucket is not sent .* --create-in-aws)")
        assert error_of(client(project, "s3").list_buckets)["Code"] == "NotImplemented"
    for url, says in ("https://dynamodb.us-east-1.amazonaws.com", "must not be real AWS"), ("localhost:4566", "must be a URL such as"):
        run = subprocess.run([os.path.join(BUILD, "lambdainvoked"), "--emulator", url], capture_output=True, text=True, check=False)
        assert run.returncode == 2 and says in run.stderr, run
    address = f"127.0.0.1:{reserve_port()}"
    with Project({"template.yaml": "Resources:\n  Q: {Type: AWS::SQS::Queue}\n"}, "--listen", address, "--endpoint", f"ssm=http://{address}") as project:
        assert "is lambdainvoked itself" in error_of(client(project, "ssm").get_parameter, Name="a")["Message"]


def main():
    if not os.path.exists(MINISTACK) or subprocess.run([sys.executable, "-c", "import awslambdaric, flask_cors"], check=False).returncode:
        skip("ministack, moto's server or awslambdaric is missing: make all-deps")
    test_nothing_is_created_in_aws_and_requests_do_not_loop()
    test_a_project_runs_beside(Moto)
    test_a_parameter_is_read_when_ssm_responds_and_survives_an_outage()
    test_an_emulator_that_is_down_is_named_and_gets_the_resources_later()
    print("uploads, streams, parameters and secrets work beside moto and ministack, also after an outage")


if __name__ == "__main__":
    main()
