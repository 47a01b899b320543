"""REL-71..73: a host with --auth sigv4 and requests that boto3 has signed, changed here and there."""
import datetime
import importlib.util
import os
import sys
import tempfile
import urllib.parse
from unittest import mock

from serve import serve, skip, skip_part

try:
    import boto3
    import botocore.auth
    from botocore.awsrequest import AWSRequest
    from botocore.config import Config
    from botocore.credentials import Credentials
    from botocore.exceptions import ClientError
except ImportError:
    skip("boto3 is missing: make all-deps")

KEYS = "[default]\naws_access_key_id = AKIDEXAMPLE\naws_secret_access_key = wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY\n\n[two]\r\n" \
       "aws_secret_access_key=second/+\r\naws_access_key_id=AKIDTWO\r\n"
SECRET = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"


def client(host, key="AKIDEXAMPLE", secret=SECRET, region="us-east-1"):
    return boto3.client("lambda", endpoint_url=host.url, region_name=region, aws_access_key_id=key, aws_secret_access_key=secret,
                        config=Config(retries={"total_max_attempts": 1}))


def code(call, **arguments):
    try:
        call(**arguments)
    except ClientError as error:
        assert error.response["ResponseMetadata"]["HTTPStatusCode"] == 403, error
        return error.response["Error"]["Code"]
    return "right"


def signed(host, path, body="{}", method="POST", signer=botocore.auth.SigV4Auth, change=None, service="lambda", **more):
    """A request that is signed and then changed."""
    request = AWSRequest(method, host.url + path, data=body, headers={"X-Amz-Log-Type": "None"} if signer is botocore.auth.SigV4Auth else {})
    signer(Credentials("AKIDEXAMPLE", SECRET), service, "us-east-1", **more).add_auth(request)
    url = urllib.parse.urlsplit(request.url)
    target, headers = url.path + (f"?{url.query}" if url.query else ""), dict(request.headers)
    if change:
        target, body = change(target, body, headers) or (target, body)
    status, answer, _ = host.call(method, target, body, headers)
    return answer.get("x-amzn-errortype", status)


INVOKE = "/2015-03-31/functions/echo/invocations"

with tempfile.TemporaryDirectory() as folder:
    file = os.path.join(folder, "credentials")
    with open(file, "w", newline="") as out:
        out.write(KEYS)
    with serve("--auth", "sigv4", "--credentials", file) as host:
        good = client(host)
        assert good.invoke(FunctionName="arn:aws:lambda:us-east-1:000000000000:function:echo", Payload=b'{"a": "\xc3\xa4"}')["StatusCode"] == 200
        assert code(client(host, "AKIDTWO", "second/+").list_functions, MaxItems=3) == "right"
        good.tag_resource(Resource="arn:aws:lambda:us-east-1:000000000000:function:echo", Tags={"a b": "c+d"})
        good.untag_resource(Resource="arn:aws:lambda:us-east-1:000000000000:function:echo", TagKeys=["a b", "x&y=z+%"])
        assert code(client(host, secret="wrong").list_functions) == "InvalidSignatureException"
        assert code(client(host, "NOBODY").list_functions) == "UnrecognizedClientException"
        assert code(client(host, region="eu-central-1").list_functions) == "InvalidSignatureException"

        assert host.call("GET", "/2015-03-31/functions")[1]["x-amzn-errortype"] == "MissingAuthenticationTokenException"
        assert host.call("GET", "/_lambdainvoke/health")[0] == 200
        assert signed(host, INVOKE) == 200
        assert signed(host, "/2015-03-31/functions?a1=1&a=2&a-b=3&a=1", "", "GET") == 200     # sorted by names, not by name=value
        assert signed(host, INVOKE, change=lambda target, body, headers: (target, "[]")) == "InvalidSignatureException"
        assert signed(host, INVOKE, change=lambda target, body, headers: (target + "?Qualifier=1", body)) == "InvalidSignatureException"
        assert signed(host, INVOKE, change=lambda t, b, headers: headers.update({"X-Amz-Log-Type": "Tail"})) == "InvalidSignatureException"
        assert signed(host, INVOKE, change=lambda t, b, headers: headers.update({"X-Amz-Client-Context": "e30="})) == "InvalidSignatureException"
        assert signed(host, INVOKE, change=lambda t, b, headers: headers.update({"Authorization": "AWS4-HMAC-SHA256 x"})) == "IncompleteSignatureException"

        gone = "/live/@connections/a/b/c/d"
        assert signed(host, gone, service="execute-api") == "GoneException"
        assert signed(host, "/c/d", service="execute-api", change=lambda t, body, h: (gone, body)) == "InvalidSignatureException"

        query = {"signer": botocore.auth.SigV4QueryAuth, "method": "GET", "body": ""}
        assert signed(host, "/2015-03-31/functions?MaxItems=2", **query) == 200
        assert signed(host, "/2015-03-31/functions?MaxItems=2", change=lambda target, b, h: (target.replace("=2&", "=3&"), b),
                      **query) == "InvalidSignatureException"
        assert signed(host, "/2015-03-31/functions", expires=604801, **query) == "IncompleteSignatureException"
        assert signed(host, "/2015-03-31/functions", change=lambda t, b, h: h.update({"Authorization": "x"}), **query) == "IncompleteSignatureException"

        class Earlier(datetime.datetime):
            @classmethod
            def utcnow(cls):
                return datetime.datetime.now(datetime.timezone.utc).replace(tzinfo=None) - datetime.timedelta(seconds=400)

            @classmethod
            def now(cls, tz=None):
                return datetime.datetime.now(tz) - datetime.timedelta(seconds=400)

        with mock.patch("botocore.auth.get_current_datetime", lambda *_, **__: Earlier.utcnow(), create=True), \
             mock.patch("botocore.auth.datetime", mock.Mock(datetime=Earlier), create=True):     # botocore before and after 1.36
            assert signed(host, INVOKE) == "InvalidSignatureException"
            with serve("--auth", "sigv4", "--credentials", file, "--auth-skew", "600") as patient:
                assert signed(patient, INVOKE) == 200

    # Functions have a key of their own, which opens their host.
    if importlib.util.find_spec("awslambdaric"):
        os.environ["PATH"] = os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]
        with open(os.path.join(folder, "template.yaml"), "w") as out:
            out.write("Resources: {Asks: {Type: 'AWS::Lambda::Function', Properties: {Handler: index.handler, Runtime: python3.13, Code: {ZipFile: \""
                      "import boto3\\ndef handler(event, context): return len(boto3.client('lambda').list_functions()['Functions'])\"}}}}\n")
        with serve("--auth", "sigv4", "--credentials", file, "--api-listen", "127.0.0.1:0", "--template", out.name) as host:
            answer = client(host).invoke(FunctionName="Asks")["Payload"].read()
            assert int(answer) > 0, answer
            assert code(client(host, "lambdainvoke", "lambdainvoke").list_functions) == "InvalidSignatureException"
    else:
        skip_part("the key of functions is not tested, because awslambdaric is missing: make all-deps")
