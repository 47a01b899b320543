"""boto3 reaches the engine, moto or an endpoint of its own, and never AWS."""

import json
import os
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, HTTPServer
from unittest import mock

import boto3
import botocore.hooks
import botocore.session
import pytest
import requests
from botocore import UNSIGNED
from botocore.awsrequest import AWSHTTPSConnection, AWSResponse
from botocore.config import Config
from moto import mock_aws

from lambdainvoke import Engine, Error

EMIT = botocore.hooks.EventAliaser.emit
EARLY_CLIENT = boto3.client("sqs", "us-east-1", config=Config(signature_version=UNSIGNED))


def ignore(event, context):
    return None


@pytest.fixture
def no_sockets(monkeypatch):
    def refuse(*args, **keywords):
        pytest.fail(f"a socket was used: {args}")

    monkeypatch.setattr(socket.socket, "connect", refuse)
    monkeypatch.setattr(socket, "getaddrinfo", refuse)


@pytest.fixture
def moto():
    with mock_aws():
        yield


def test_a_client_from_import_time_reaches_a_queue(lambda_engine, no_sockets):
    queue = lambda_engine.queue("q")
    lambda_engine.function(
        "f", lambda event, context: EARLY_CLIENT.send_message(QueueUrl=queue.url, MessageBody="m")["MessageId"]
    ).invoke()
    assert queue.messages == ["m"]


def test_the_services_of_the_engine_need_neither_moto_nor_credentials(lambda_engine, no_sockets):
    stream, bus = lambda_engine.stream("s"), lambda_engine.bus()
    f = lambda_engine.function("f", ignore).on_stream(stream).on("events", ruleName="r", pattern={"source": ["shop"]})
    session = boto3.Session()
    session.client("kinesis").put_record(StreamName="s", PartitionKey="k", Data=b"\xff")
    lambda_engine.settle()
    session.client("events").put_events(Entries=[{"Source": "shop", "DetailType": "paid", "Detail": '{"n": 1}'}])
    session.client("lambda").invoke(FunctionName=f.arn, InvocationType="Event", Payload=b'{"async": true}')
    lambda_engine.settle()
    assert (f.runs[0].bodies, f.runs[1].event["detail"], f.runs[2].event) == ([b"\xff"], {"n": 1}, {"async": True})
    assert bus.published == [{"source": "shop", "detail-type": "paid", "detail": {"n": 1}}]
    with pytest.raises(session.client("sqs").exceptions.QueueDoesNotExist):
        session.client("sqs").get_queue_url(QueueName="missing")


@pytest.mark.parametrize(
    "service, operation", [("dynamodb", "list_tables"), ("s3", "list_buckets"), ("events", "list_rules")]
)
def test_a_request_that_nobody_answers_is_an_error(lambda_engine, no_sockets, service, operation):
    call = lambda_engine.function("f", lambda event, context: getattr(boto3.client(service), operation)()).call()
    assert "was not sent to AWS" in call.error["errorMessage"] and "mock_aws" in call.error["errorMessage"]
    with pytest.raises(Error, match="was not sent to AWS"):
        getattr(boto3.client(service), operation)()


@pytest.mark.botocore("1.34.90", "the JSON protocol of SQS")
def test_a_client_with_an_endpoint_of_its_own_is_left_alone(lambda_engine):
    class Answer(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b'{"QueueUrl": "theirs"}')

    lambda_engine.queue("q")
    with HTTPServer(("127.0.0.1", 0), Answer) as server:
        threading.Thread(target=server.handle_request).start()
        client = boto3.client("sqs", endpoint_url=f"http://127.0.0.1:{server.server_port}", config=Config(proxies={}))
        assert client.get_queue_url(QueueName="q")["QueueUrl"] == "theirs"


def test_the_hooks_and_variables_end_with_the_engine():
    before = dict(os.environ)
    with Engine() as engine:
        engine.function("f", ignore).invoke()
        assert botocore.hooks.EventAliaser.emit is not EMIT
    assert botocore.hooks.EventAliaser.emit is EMIT and dict(os.environ) == before


def test_a_handler_invokes_others_from_its_threads(lambda_engine):
    def slow(event, context):
        time.sleep(2)
        return 10 // event

    def call(n):
        response = client.invoke(FunctionName="slow", Payload=json.dumps(n))
        return response.get("FunctionError") or json.load(response["Payload"])

    def fan_out(event, context):
        with ThreadPoolExecutor(3) as pool:
            return list(pool.map(call, [1, 2, 0]))

    lambda_engine.function("slow", slow)
    client = boto3.client("lambda")
    result = lambda_engine.function("fan_out", fan_out).call()
    assert (result.payload, result.duration_ms) == ([10, 5, "Unhandled"], 2000)


def test_a_long_poll_takes_virtual_time(lambda_engine):
    queue = lambda_engine.queue("q")
    sqs = boto3.client("sqs")
    call = lambda_engine.function(
        "f",
        lambda event, context: sqs.receive_message(QueueUrl=queue.url, WaitTimeSeconds=20).get("Messages"),
        timeout=30,
    ).call()
    assert (call.payload, call.duration_ms) == (None, 20000)
    queue.send("late", delay=15)
    assert sqs.receive_message(QueueUrl=queue.url, WaitTimeSeconds=20)["Messages"][0]["Body"] == "late"


def test_exactly_one_of_moto_and_the_engine_acts(lambda_engine, moto, no_sockets):
    ours = lambda_engine.queue("same")
    sqs = boto3.client("sqs")
    theirs = sqs.create_queue(QueueName="same")["QueueUrl"]
    sqs.send_message(QueueUrl=ours.url, MessageBody="to the engine")
    EARLY_CLIENT.send_message(QueueUrl=theirs, MessageBody="to moto")
    assert ours.messages == ["to the engine"] and ours.arn == "arn:aws:sqs:us-east-1:123456789012:same"
    assert [
        message["Body"] for message in sqs.receive_message(QueueUrl=theirs, MaxNumberOfMessages=10)["Messages"]
    ] == ["to moto"]


def test_each_kind_of_write_to_a_table_gives_the_records_of_dynamodb(lambda_engine, moto):
    f = lambda_engine.function("f", ignore).on_stream(lambda_engine.table_stream("items"))
    table = boto3.resource("dynamodb").create_table(
        TableName="items",
        BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
    )
    client = table.meta.client
    for _ in range(2):  # the second update changes nothing
        table.update_item(Key={"id": "a"}, UpdateExpression="SET n = :n", ExpressionAttributeValues={":n": 1})
    table.update_item(Key={"id": "a"}, UpdateExpression="ADD n :n", ExpressionAttributeValues={":n": 1})
    with table.batch_writer() as batch:
        batch.put_item({"id": "b"})
        batch.put_item({"id": "c", "data": b"\0\xff", "tags": {"x"}})
    with pytest.raises(client.exceptions.TransactionCanceledException):
        client.transact_write_items(
            TransactItems=[
                {"Put": {"TableName": "items", "Item": {"id": "never"}}},
                {"Put": {"TableName": "items", "Item": {"id": "a"}, "ConditionExpression": "attribute_not_exists(id)"}},
            ]
        )
    client.transact_write_items(
        TransactItems=[{"Delete": {"TableName": "items", "Key": {"id": name}}} for name in ("b", "missing")]
    )
    lambda_engine.settle()
    assert [
        (record["eventName"], body)
        for run in f.runs
        for record, body in zip(run.event["Records"], run.bodies, strict=True)
    ] == [
        ("INSERT", {"id": "a", "n": 1}),
        ("MODIFY", {"id": "a", "n": 2}),
        ("INSERT", {"id": "b"}),
        ("INSERT", {"id": "c", "data": b"\0\xff", "tags": {"x"}}),
        ("REMOVE", {"id": "b"}),
    ]
    assert f.runs[0].event["Records"][1]["dynamodb"]["OldImage"]["n"] == {"N": "1"}


def test_each_kind_of_write_to_a_bucket_is_an_event(lambda_engine, moto):
    f = lambda_engine.function("f", ignore).on(
        "s3", bucket="files", events=["s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:ObjectTagging:*"]
    )
    s3 = boto3.client("s3")
    s3.create_bucket(Bucket="files")
    s3.put_object(Bucket="files", Key="a b", Body=b"hi")
    s3.copy_object(Bucket="files", Key="copy", CopySource="files/a b")
    requests.put(s3.generate_presigned_url("put_object", {"Bucket": "files", "Key": "signed"}), data=b"x", timeout=60)
    upload = {
        "Bucket": "files",
        "Key": "parts",
        "UploadId": s3.create_multipart_upload(Bucket="files", Key="parts")["UploadId"],
    }
    s3.complete_multipart_upload(
        **upload,
        MultipartUpload={
            "Parts": [{"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"x")["ETag"]}]
        },
    )
    s3.put_object_tagging(Bucket="files", Key="copy", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    s3.delete_objects(Bucket="files", Delete={"Objects": [{"Key": "copy"}]})
    s3.put_bucket_versioning(Bucket="files", VersioningConfiguration={"Status": "Enabled"})
    s3.delete_object(Bucket="files", Key="signed")
    lambda_engine.settle()
    assert [(run.event["Records"][0]["eventName"], *run.bodies) for run in f.runs] == [
        ("ObjectCreated:Put", "a+b"),
        ("ObjectCreated:Copy", "copy"),
        ("ObjectCreated:Put", "signed"),
        ("ObjectCreated:CompleteMultipartUpload", "parts"),
        ("ObjectTagging:Put", "copy"),
        ("ObjectRemoved:Delete", "copy"),
        ("ObjectRemoved:DeleteMarkerCreated", "signed"),
    ]
    uploaded = f.runs[0].event["Records"][0]["s3"]["object"]
    assert (uploaded["size"], uploaded["eTag"]) == (2, "49f68a5c8493ec2c0bf489821c21fc3b")


def test_an_upload_that_the_test_also_announces_is_one_event(lambda_engine, moto):
    f = lambda_engine.function("f", ignore).on("s3", bucket="files")
    boto3.client("s3").create_bucket(Bucket="files")
    boto3.client("s3").put_object(Bucket="files", Key="a", Body=b"")
    lambda_engine.occur("s3", bucket="files", key="a")
    lambda_engine.advance()
    assert len(f.runs) == 1


# ---- fakes, credentials and the network


def answer(body):
    return AWSResponse("", 200, {}, mock.Mock(stream=lambda: [body]))


@pytest.mark.botocore("1.34.90", "the JSON protocol of SQS")
def test_a_fake_below_the_sdk_gets_what_the_engine_does_not_own(lambda_engine, no_sockets):
    queue = lambda_engine.queue("q")
    with mock.patch("botocore.httpsession.URLLib3Session.send", return_value=answer(b'{"MessageId": "fake"}')):
        urls = ["https://sqs.us-east-1.amazonaws.com/111122223333/recorded", queue.url]
        ids = [boto3.client("sqs").send_message(QueueUrl=url, MessageBody="m")["MessageId"] for url in urls]
    assert ids[0] == "fake" != ids[1] and queue.messages == ["m"]


@pytest.mark.botocore("1.34.90", "the JSON protocol of SQS")
def test_a_handler_of_before_send_comes_first(lambda_engine, moto):
    queue, sqs = lambda_engine.queue("q"), boto3.client("sqs")
    sqs.meta.events.register("before-send", lambda **_: answer(b'{"MessageId": "fake"}'))
    assert sqs.send_message(QueueUrl=queue.url, MessageBody="m")["MessageId"] == "fake" and queue.messages == []


def test_a_request_that_moto_passes_through_is_refused(lambda_engine, no_sockets):
    with mock_aws(config={"core": {"passthrough": {"services": ["kms"]}}}):
        with pytest.raises(Error, match="moto passes it through"):
            boto3.client("kms").list_keys()


def test_no_partition_is_reached(lambda_engine, no_sockets):
    session = botocore.session.Session()
    for partition in session.get_data("partitions")["partitions"]:
        region, dual_stack = (partition["outputs"][name] for name in ("implicitGlobalRegion", "dualStackDnsSuffix"))
        for url in (None, f"https://kms.{region}.{dual_stack}"):
            with pytest.raises(Error, match="was not sent to AWS"):
                session.create_client("kms", region, endpoint_url=url).list_keys()


def test_after_use_network_a_request_goes_to_the_socket_with_the_real_date(monkeypatch):
    class Connected(BaseException):
        pass

    monkeypatch.setattr(AWSHTTPSConnection, "connect", mock.Mock(side_effect=Connected))
    real_year, dates = time.gmtime().tm_year, []
    with Engine(start="2001-01-01") as engine:
        client = boto3.client("dynamodb", "us-east-1", aws_access_key_id="a", aws_secret_access_key="b")
        client.meta.events.register("before-send", lambda request, **_: dates.append(request.headers["X-Amz-Date"]))
        engine.use_network()
        with pytest.raises(Connected):
            client.list_tables()
    assert int(dates[0][:4]) >= real_year


def test_a_url_for_an_endpoint_of_its_own_is_signed_with_the_real_date():
    with Engine(start="2001-01-01"):
        config, parameters = Config(signature_version="s3v4"), {"Bucket": "files", "Key": "a"}
        clients = [
            boto3.client("s3", "us-east-1", endpoint_url=url, config=config) for url in (None, "http://127.0.0.1:1")
        ]
        urls = [client.generate_presigned_url("get_object", parameters) for client in clients]
    assert ["X-Amz-Date=2001" in url for url in urls] == [True, False]


@pytest.mark.parametrize("profile", ["role", "sso", "process"])
def test_the_developers_profile_does_not_log_in(save, monkeypatch, no_sockets, profile):
    script = save({"login.py": 'print(\'{"Version": 1, "AccessKeyId": "real", "SecretAccessKey": "s"}\')'}) / "login.py"
    config = f"""
        [profile keys]
        aws_access_key_id = AKIA
        aws_secret_access_key = s
        [profile role]
        role_arn = arn:aws:iam::111122223333:role/dev
        source_profile = keys
        [profile sso]
        sso_start_url = https://example.com/start
        sso_region = us-east-1
        sso_account_id = 111122223333
        sso_role_name = dev
        [profile process]
        credential_process = "{sys.executable}" "{script}"
    """
    monkeypatch.setenv("AWS_CONFIG_FILE", str(save({"config": config}) / "config"))
    with Engine() as engine:
        queue, session = engine.queue("q"), boto3.Session(profile_name=profile)
        session.client("sqs", "us-east-1").send_message(QueueUrl=queue.url, MessageBody="m")
        assert (queue.messages, session.get_credentials().access_key) == (["m"], "testing")
    assert session.get_credentials().access_key == "testing"
    if profile == "process":
        with Engine() as engine:
            engine.use_network()
            assert session.get_credentials().access_key == "real"


REAL_KEY = "AKIA" + "INVENTED" * 2


@pytest.mark.parametrize("profile", [None, "work"])
@pytest.mark.parametrize("key, used", [(REAL_KEY, "testing"), ("minioadmin", "minioadmin")])
def test_a_real_key_signs_nothing_before_use_network(monkeypatch, save, profile, key, used):
    folder = save({"credentials": f"[work]\naws_access_key_id = {key}\naws_secret_access_key = invented"})
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(folder / "credentials"))
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", key)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "invented")
    early = boto3.Session(profile_name=profile).client("s3", "us-east-1")
    with Engine() as engine:
        session = boto3.Session(profile_name=profile)
        assert session.get_credentials().access_key == used
        assert used in early.generate_presigned_url("get_object", {"Bucket": "files", "Key": "a"})
        engine.use_network()
        assert session.get_credentials().access_key == key


def test_a_handler_does_not_inherit_a_real_key(monkeypatch, lambda_engine, save):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", REAL_KEY)
    template = """
        Transform: AWS::Serverless-2016-10-31
        Resources:
          Show: {Type: AWS::Serverless::Function, Properties: {Runtime: python3.13, Handler: show.handler, CodeUri: .}}
    """
    code = "import os\ndef handler(event, context): return os.environ['AWS_ACCESS_KEY_ID']"
    app = lambda_engine.load(save({"template.yaml": template, "show.py": code}))
    assert app["Show"].invoke({}) == "testing"


def test_a_client_has_a_region_before_the_engine_is_used(monkeypatch, tmp_path):
    monkeypatch.delenv("AWS_DEFAULT_REGION", raising=False)
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "none"))
    for options, region in [({}, "us-east-1"), ({"region": "eu-west-1"}, "eu-west-1")]:
        with Engine(**options):
            assert boto3.Session().client("ssm").meta.region_name == region


def test_the_secrets_of_a_template_are_created(lambda_engine, moto, save):
    template = """
        Resources:
          Key: {Type: AWS::SecretsManager::Secret, Properties: {Name: key, SecretString: abc}}
          Random: {Type: AWS::SecretsManager::Secret, Properties: {Name: random, GenerateSecretString: {PasswordLength: 9}}}
    """
    assert lambda_engine.load(save({"template.yaml": template})).warnings == []
    key, random = (boto3.client("secretsmanager").get_secret_value(SecretId=name) for name in ("key", "random"))
    assert (key["SecretString"], len(random["SecretString"])) == ("abc", 9)


def test_an_old_botocore_gets_a_warning_with_the_minimum():
    program = "import botocore, lambdainvoke; botocore.__version__ = '1.29.90'; lambdainvoke.Engine().close()"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert "needs botocore 1.34 or later, but 1.29.90 is installed" in done.stderr
