"""A function on the server calls AWS with boto3, through an emulator. A call that its role does not allow is logged once and shown at its
invocation. With --permissions enforce, it fails with the error of its service."""
import json
import os
import subprocess
import zlib

import boto3
from aws_server import Services
from botocore.config import Config
from botocore.exceptions import ClientError
from harness import wait_until
from project import Project
from serve import BUILD

APP = '''
import os
import boto3
from botocore.exceptions import ClientError

def attempt(service, operation, keys=None, **members):
    try:
        response = getattr(boto3.client(service, **keys or {}), operation)(**members)
    except ClientError as error:
        return [error.response["ResponseMetadata"]["HTTPStatusCode"], error.response["Error"]["Code"]]
    return [one["Code"] for one in response.get("Errors", [])] or "done"

AT_INIT = attempt("dynamodb", "describe_table", TableName="Orders")

def handler(event, context):
    other = {"aws_access_key_id": "other", "aws_secret_access_key": "other"}
    return {
        "init": AT_INIT,
        "allowed": attempt("dynamodb", "put_item", TableName="Orders", Item={"id": {"S": "1"}}),
        "dynamodb": attempt("dynamodb", "scan", TableName="Orders"),
        "other keys": attempt("sqs", "get_queue_attributes", other, QueueUrl=os.environ["JOBS"]),
        "sqs": attempt("sqs", "send_message", QueueUrl=os.environ["JOBS"], MessageBody="a"),
        "sns": attempt("sns", "publish", TopicArn=os.environ["NEWS"], Message="a"),
        "s3": attempt("s3", "put_object", Bucket="files", Key="a b", Body=b"Action=a"),
        "s3 batch": attempt("s3", "delete_objects", Bucket="files", Delete={"Objects": [{"Key": "a b"}]}),
        "lambda": attempt("lambda", "invoke", FunctionName="Store", InvocationType="DryRun"),
    }
'''
APP_WITH_OWN_KEYS = '''
import boto3

def handler(event, context):
    keys = {} if event == "as itself" else {"aws_access_key_id": "other", "aws_secret_access_key": "other"}
    return boto3.client("dynamodb", **keys).describe_table(TableName="Orders")["Table"]["TableName"]
'''
KEYS = "[default]\naws_access_key_id = a\naws_secret_access_key = b\n"
TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Resources:
  Orders: {Type: AWS::Serverless::SimpleTable}
  Files: {Type: AWS::S3::Bucket}
  Jobs: {Type: AWS::SQS::Queue}
  News: {Type: AWS::SNS::Topic}
  Store:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.13
      Handler: app.handler
      Timeout: 100
      Environment: {Variables: {JOBS: !Ref Jobs, NEWS: !Ref News}}
      Policies: [DynamoDBWritePolicy: {TableName: !Ref Orders}]
"""
UNPERMITTED = "  Rule: {Type: AWS::Events::Rule, Properties: {ScheduleExpression: rate(1 day), Targets: [{Id: a, Arn: !GetAtt Store.Arn}]}}\n"
ERRORS = {"init": [400, "AccessDeniedException"], "allowed": "done", "dynamodb": [400, "AccessDeniedException"], "other keys": "done",
          "sqs": [403, "AccessDenied"], "sns": [403, "AuthorizationError"], "s3": [403, "AccessDenied"], "s3 batch": ["AccessDenied"],
          "lambda": [403, "AccessDeniedException"]}
N_DENIED = sum(result != "done" for name, result in ERRORS.items() if not name.startswith("s3"))     # S3 is seen only when enforcing


def run(emulator, *more):
    return Project({"template.yaml": TEMPLATE, "app.py": APP}, "--emulator", emulator.url, *more)


def invoke(project):
    return json.loads(project.host.invoke("Store")[2])


def read(project, path):
    return json.loads(project.host.call("GET", "/_lambdainvoke/" + path)[2])


def test_a_finding_is_logged_once_and_shown_at_each_invocation(emulator):
    with run(emulator) as project:
        assert invoke(project) == invoke(project) == dict.fromkeys(ERRORS, "done")
        project.wait("may not call lambda:InvokeFunction")
        log = project.host.read_log()
        assert log.count("This would fail on AWS: Store may not call") == N_DENIED, log
        assert 'Its role (template.yaml:14) does not allow that action. Add: {Effect: Allow, Action: dynamodb:Scan, Resource: !Sub' in log
        for invocation in read(project, "invocations")["Invocations"]:
            findings = read(project, f"invocations/{invocation['Id']}")["Findings"]
            assert len(findings) == N_DENIED - 1, findings      # the init phase has no trace


def test_the_presigned_urls_in_a_response_are_judged_or_listed(emulator):
    app = """import boto3
def handler(event, context):
    url = boto3.client("s3").generate_presigned_url("get_object", {"Bucket": "files", "Key": "a"})
    return [url, url + "&x-id=GetObject"]
"""
    with Project({"template.yaml": TEMPLATE, "app.py": app}, "--emulator", emulator.url) as project:
        invoke(project)
        project.wait("Store may not call s3:GetObject on files/a")
        assert "1 not allowed, 1 not judged\n  A response has a presigned URL" in read(project, "permissions")["Text"]


def test_an_enforced_role_fails_the_call_until_the_template_allows_it(emulator):
    with run(emulator, "--permissions", "enforce") as project:
        assert invoke(project) == ERRORS
        assert project.host.messages("Jobs") == []
        project.change("template.yaml", "Policies: [", "Policies: [AmazonSQSFullAccess, ")
        wait_until("the new role", lambda: invoke(project) == {**ERRORS, "sqs": "done"})


def test_enforce_all_denies_what_is_not_judged_and_the_log_ends_with_a_summary(emulator):
    app = APP.replace('"init": AT_INIT,', '"init": AT_INIT, "missing": attempt("s3", "get_object", Bucket="files", Key="absent"),')
    template = TEMPLATE.replace("Policies: [", "Policies: [Statement: [{Effect: Allow, Action: 's3:GetObject', Resource: '*'}], ")
    with Project({"template.yaml": template, "app.py": app}, "--emulator", emulator.url, "--permissions", "enforce-all") as project:
        assert invoke(project) == {**ERRORS, "other keys": [403, "AccessDenied"], "missing": [403, "AccessDenied"]}
        project.host.process.terminate()
        project.host.process.wait()
        log = project.host.read_log()
        assert "Permissions: 1 call allowed, 8 not allowed, 1 not judged" in log and "Store: sqs:GetQueueAttributes" in log, log


def test_the_check_can_be_turned_off(emulator):
    with run(emulator, "--permissions", "off") as project:
        assert invoke(project) == dict.fromkeys(ERRORS, "done")
        assert read(project, "findings") == {"Findings": []}


def run_signed(emulator, *more):
    project = Project({"template.yaml": TEMPLATE, "app.py": APP_WITH_OWN_KEYS, "keys": KEYS})
    project.more = "--emulator", emulator.url, "--auth", "sigv4", "--credentials", project.path("keys"), *more
    return project


def test_the_check_adds_no_signature_check_to_dynamodb(emulator):
    with run_signed(emulator) as project:
        client = boto3.client("lambda", "us-east-1", endpoint_url=project.host.url, aws_access_key_id="a", aws_secret_access_key="b")
        assert json.load(client.invoke(FunctionName="Store")["Payload"]) == "Orders"


def test_a_wrong_signature_is_refused_before_the_role_is_asked(emulator):
    app_id = f"lambdainvoke-{zlib.crc32(b'arn:aws:lambda:us-east-1:000000000000:function:Store'):08x}"
    with run_signed(emulator, "--permissions", "enforce") as project:
        client = boto3.client("lambda", "us-east-1", endpoint_url=project.host.url, aws_access_key_id="a", aws_secret_access_key="b")
        assert "dynamodb:DescribeTable" in json.load(client.invoke(FunctionName="Store", Payload='"as itself"')["Payload"])["errorMessage"]
        client = boto3.client("dynamodb", "us-east-1", endpoint_url=project.host.url, aws_access_key_id="lambdainvoke",
                              aws_secret_access_key="wrong", config=Config(user_agent_appid=app_id))
        code = None
        try:
            client.scan(TableName="Orders")
        except ClientError as error:
            code = error.response["Error"]["Code"]
        assert code == "InvalidSignatureException", code


def test_strict_refuses_a_missing_permission_only_if_it_is_enforced():
    project = Project({"template.yaml": TEMPLATE.replace("  Orders: {Type: AWS::Serverless::SimpleTable}\n", "").replace("!Ref Orders", "a") + UNPERMITTED,
                       "app.py": APP})
    for mode, status, n_findings in ("warn", 0, 1), ("enforce", 1, 1), ("off", 0, 0), ("on", 2, 0):
        done = subprocess.run([os.path.join(BUILD, "lambdainvoked"), "--template", project.template, "--dry-run", "--strict", "--permissions", mode],
                              capture_output=True, text=True, check=False)
        assert (done.returncode, done.stderr.count("would fail on AWS")) == (status, n_findings), (mode, done.returncode, done.stderr)


def main():
    test_strict_refuses_a_missing_permission_only_if_it_is_enforced()
    emulator = Services()
    try:
        test_a_finding_is_logged_once_and_shown_at_each_invocation(emulator)
        test_an_enforced_role_fails_the_call_until_the_template_allows_it(emulator)
        test_enforce_all_denies_what_is_not_judged_and_the_log_ends_with_a_summary(emulator)
        test_the_check_can_be_turned_off(emulator)
        test_a_wrong_signature_is_refused_before_the_role_is_asked(emulator)
        test_the_check_adds_no_signature_check_to_dynamodb(emulator)
    finally:
        emulator.end()


if __name__ == "__main__":
    main()
