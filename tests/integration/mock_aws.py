"""A mock of AWS that does what stand-in servers do not: it verifies signatures with botocore, lets keys expire, enforces IAM actions and
regions, throttles, and rolls shards over. One loopback port serves as the services, as STS, as the container and instance credential
endpoints, and as an HTTPS proxy behind which it answers under AWS's host names. The tests of --aws run in a network namespace."""
import base64
import contextlib
import fcntl
import json
import os
import random
import secrets
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness import wait_until
from mock_aws_services import Fault, Services
from serve import BUILD, serve, skip

try:
    from botocore.auth import S3SigV4Auth, SigV4Auth
    from botocore.awsrequest import AWSRequest
    from botocore.credentials import Credentials
except ImportError:
    skip("boto3 is missing: make all-deps")

ACCOUNT = "111122223333"
MAPPINGS = "/2015-03-31/event-source-mappings"
# The actions of AWSLambdaSQSQueueExecutionRole, AWSLambdaKinesisExecutionRole, AWSLambdaDynamoDBExecutionRole and AWSLambdaMSKExecutionRole.
MANAGED = {"sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes", "kinesis:DescribeStream", "kinesis:DescribeStreamSummary",
           "kinesis:GetRecords", "kinesis:GetShardIterator", "kinesis:ListShards", "kinesis:ListStreams", "kinesis:SubscribeToShard",
           "dynamodb:DescribeStream", "dynamodb:GetRecords", "dynamodb:GetShardIterator", "dynamodb:ListStreams", "kafka:DescribeCluster",
           "kafka:DescribeClusterV2", "kafka:GetBootstrapBrokers"}
DESTINATIONS = {"sqs:SendMessage", "sns:Publish", "events:PutEvents", "kinesis:PutRecord", "s3:PutObject"}


def enter_namespace():
    """Checks that the script was started with `unshare -n`, and brings up its loopback interface."""
    assert [name for _, name in socket.if_nameindex() if name.startswith(("e", "w"))] == [], "run this test in a network namespace"
    with socket.socket() as probe:
        fcntl.ioctl(probe, 0x8914, struct.pack("16sH14x", b"lo", 0x41))    # SIOCSIFFLAGS: IFF_UP | IFF_RUNNING


def signature_of(key, method, url, headers, body, scope, date):
    request = AWSRequest(method, url, headers, body)
    request.context["timestamp"] = date
    signer = (S3SigV4Auth if scope[3] == "s3" else SigV4Auth)(Credentials(key.id, key.secret), scope[3], scope[2])
    signer.headers_to_sign = lambda r: r.headers
    return signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)


class Key:
    def __init__(self, origin, lifetime):
        self.origin, self.expires = origin, int(time.time() + lifetime)
        self.id, self.secret, self.token = "ASIA" + secrets.token_hex(8).upper(), secrets.token_urlsafe(27) + "+/", secrets.token_urlsafe(600) + "/+="

    def members(self, token_name="Token"):
        return {"AccessKeyId": self.id, "SecretAccessKey": self.secret, token_name: self.token,
                "Expiration": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.expires))}

    def profile(self, name):
        return f"[{name}]\naws_access_key_id = {self.id}\naws_secret_access_key = {self.secret}\naws_session_token = {self.token}\n"

    def environment(self):
        return {"AWS_ACCESS_KEY_ID": self.id, "AWS_SECRET_ACCESS_KEY": self.secret, "AWS_SESSION_TOKEN": self.token}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = -1

    def log_message(self, *_):
        pass

    def do_CONNECT(self):
        self.server.tunnels.append(self.path)
        self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
        self.wfile.flush()
        self.request = self.server.tls_for(self.path.split(":")[0]).wrap_socket(self.request, server_side=True)
        self.setup()
        self.close_connection = False

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        headers = {}
        try:
            status, text = 200, self.server.respond(self, body)
        except Fault as fault:
            status, headers = fault.status, fault.headers
            text = ({"__type": fault.code, "message": fault.message} if "X-Amz-Target" in self.headers or self.path.startswith("/v1/")
                    else f"<Error><Code>{fault.code}</Code><Message>{fault.message}</Message></Error>")
        data = (text if isinstance(text, str) else json.dumps(text)).encode()
        self.send_response(status)
        for name, value in {"Content-Length": len(data), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_PUT = do_POST


class MockAws(ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, lifetime=3600):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.lifetime, self.throttle = lifetime, 0
        self.allowed = MANAGED | DESTINATIONS | {"secretsmanager:GetSecretValue", "sts:AssumeRole", "kafka-cluster:Connect"}
        self.keys, self.calls, self.refusals, self.tunnels, self.provider_calls = {}, [], [], [], []
        self.hidden = {"web-identity-token-1", "container-authorization", "instance-session-token"}
        self.has_imds_v2, self.region = True, None
        self.provider_may_respond = threading.Event()
        self.provider_may_respond.set()
        self.services = Services()
        self.folder = tempfile.TemporaryDirectory(prefix="mock aws ")    # pylint: disable=consider-using-with
        self.contexts, self.lock = {}, threading.Lock()
        self.ca = self.path("ca.pem")
        self.openssl("-keyout", self.path("ca.key"), "-out", self.ca, "-subj", "/CN=mock CA")
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        """The server closes connections that it no longer needs."""
        if not isinstance(sys.exc_info()[1], OSError):
            super().handle_error(request, client_address)

    def path(self, name):
        return os.path.join(self.folder.name, name)

    def write(self, name, text):
        with open(self.path(name + ".new"), "w", encoding="utf-8", newline="") as file:
            file.write(text)
        os.replace(self.path(name + ".new"), self.path(name))
        return self.path(name)

    @staticmethod
    def openssl(*more):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2", *more],
                       check=True, capture_output=True)

    def tls_for(self, host):
        with self.lock:
            if host not in self.contexts:
                self.openssl("-CA", self.ca, "-CAkey", self.path("ca.key"), "-keyout", self.path("host.key"), "-out", self.path("host.pem"),
                             "-subj", "/CN=mock", "-addext", f"subjectAltName=DNS:{host}")
                self.contexts[host] = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                self.contexts[host].load_cert_chain(self.path("host.pem"), self.path("host.key"))
            return self.contexts[host]

    def issue(self, origin, lifetime=None):
        key = Key(origin, self.lifetime if lifetime is None else lifetime)
        self.keys[key.id] = key
        self.hidden |= {key.secret, key.token[:40]}
        return key

    # ---- requests

    def refuse(self, status, code, message):
        self.refusals.append(code)
        raise Fault(status, code, message)

    def find_key(self, key_id, token, service):
        key = self.keys.get(key_id)
        if not key or key.token != token:
            self.refuse(403, "InvalidClientTokenId" if service in ("sqs", "sns", "sts") else "UnrecognizedClientException",
                        "The security token included in the request is invalid.")
        if key.expires <= time.time():
            self.refuse(400, "ExpiredToken" if service in ("sqs", "sns", "s3") else "ExpiredTokenException",
                        "The security token included in the request is expired")
        return key

    def authenticate(self, request, body):
        credential, names, signature = (part.split("=", 1)[1] for part in request.headers["Authorization"].split(", ", 2))
        scope, host = credential.split("/"), request.headers["Host"]
        key = self.find_key(scope[0], request.headers["X-Amz-Security-Token"], scope[3])
        signed = {name: request.headers[name] for name in names.split(";")}
        if signature != signature_of(key, request.command, f"https://{host}{request.path}", signed, body, scope, request.headers["X-Amz-Date"]):
            self.refuse(403, "InvalidSignatureException", "The request signature we calculated does not match the signature you provided.")
        if (self.region or scope[2]) != scope[2] or not (host.startswith("127.") or f"{scope[3]}.{scope[2]}." in host):
            self.refuse(400, "InvalidSignatureException", "Credential should be scoped to a valid region.")
        return key, scope[2], scope[3]

    def authorize(self, action):
        if action not in self.allowed:
            self.refuse(400, "AccessDeniedException", f"User: arn:aws:sts::{ACCOUNT}:assumed-role/server is not authorized to perform this operation")

    def respond(self, request, body):
        form = dict(urllib.parse.parse_qsl(body.decode())) if body.startswith(b"Action=") else {}
        if request.path == "/msk-token":
            return self.check_msk_token(body.decode())
        if request.path.startswith(("/latest/", "/container")) or form.get("Action") == "AssumeRoleWithWebIdentity":
            self.provider_calls.append(request.path)
            self.provider_may_respond.wait()
            return self.provide(request, form)
        key, region, service = self.authenticate(request, body)
        operation = (request.headers.get("X-Amz-Target", "").split(".")[-1] or form.get("Action") or
                     ("PutObject" if service == "s3" else "GetBootstrapBrokers"))
        self.authorize(f"{service}:{operation.removesuffix('Batch')}")
        if random.random() < self.throttle:
            self.refuse(400, "RequestThrottled" if service == "sqs" else "LimitExceededException", "Rate exceeded")
        self.calls.append((request.headers["Host"], operation, key))
        if operation == "AssumeRole":
            return self.assume(f"{key.origin} > {form['RoleArn'].split('/')[1]} {form.get('ExternalId', '')}".strip())
        parameters = json.loads(body) if "X-Amz-Target" in request.headers else {**form, "path": urllib.parse.unquote(request.path)}
        return getattr(self.services, f"{service}_{operation}")(region, parameters)

    def assume(self, origin):
        members = "".join(f"<{name}>{value}</{name}>" for name, value in self.issue(origin).members("SessionToken").items())
        return f"<Response><Result><Credentials>{members}</Credentials></Result></Response>"

    def provide(self, request, form):
        if form:
            if form["WebIdentityToken"] != "web-identity-token-1":
                self.refuse(400, "InvalidIdentityToken", f"Could not parse {form['WebIdentityToken']}")
            return self.assume("web identity")
        if request.path == "/container":
            if request.headers["Authorization"] != "container-authorization":
                self.refuse(401, "Unauthorized", "")
            return self.issue("container").members()
        if request.path == "/latest/api/token":
            if not self.has_imds_v2 or request.command != "PUT" or not request.headers["X-aws-ec2-metadata-token-ttl-seconds"]:
                self.refuse(403, "Forbidden", "")
            return "instance-session-token"
        if self.has_imds_v2 and request.headers["X-aws-ec2-metadata-token"] != "instance-session-token":
            self.refuse(401, "Unauthorized", "")
        role = request.path.removeprefix("/latest/meta-data/iam/security-credentials/")
        return {"Code": "Success", **self.issue("instance").members()} if role == "server" else "server"

    def check_msk_token(self, token):
        """Verifies the presigned URL in an OAUTHBEARER token, for the Kafka broker of tests/brokers."""
        url = urllib.parse.urlsplit(base64.urlsafe_b64decode(token + "=" * (-len(token) % 4)).decode())
        query = dict(urllib.parse.parse_qsl(url.query))
        scope = query["X-Amz-Credential"].split("/")
        key = self.find_key(scope[0], query.get("X-Amz-Security-Token"), scope[3])
        signed = urllib.parse.urlencode({k: v for k, v in query.items() if k not in ("X-Amz-Signature", "User-Agent")}, quote_via=urllib.parse.quote)
        wanted = signature_of(key, "GET", f"https://kafka.{scope[2]}.amazonaws.com/?{signed}", {"host": url.netloc}, b"", scope, query["X-Amz-Date"])
        if (query["X-Amz-Signature"], scope[3], url.netloc) != (wanted, "kafka-cluster", f"kafka.{scope[2]}.amazonaws.com") or "=" in token:
            self.refuse(403, "InvalidSignatureException", "The token is not a valid presigned URL.")
        self.authorize(query["Action"])
        self.calls.append((url.netloc, "Connect", key))
        return "{}"

    # ---- servers

    def environment(self, **more):
        """Every provider points to this mock, or is disabled."""
        return {"PATH": os.environ["PATH"], "HOME": self.folder.name, "HTTPS_PROXY": self.url, "AWS_CA_BUNDLE": self.ca, "SINK": self.path("ledger"),
                "AWS_EC2_METADATA_SERVICE_ENDPOINT": self.url, "AWS_ENDPOINT_URL_STS": self.url,
                **{name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}, **more}

    @contextlib.contextmanager
    def server(self, *options, **variables):
        """A server with the function sink. Afterwards, no secret may be in its log, its metrics, its mappings or its journal."""
        before = dict(os.environ)
        wanted = {name: value for name, value in self.environment(**variables).items() if value is not None}
        self.write("ledger", "")
        with contextlib.ExitStack() as stack:
            os.environ.clear()
            os.environ.update(wanted)
            try:
                host = stack.enter_context(serve("--handlers", os.path.join(BUILD, "tests", "sink.so"), "--log-level", "debug", *options, clock="real"))
            finally:
                os.environ.clear()
                os.environ.update(before)
            try:
                yield host
            except AssertionError as error:
                raise AssertionError(f"{error}\n" + "\n".join(line for line in host.read_log().splitlines() if "RequestId" not in line)[-3000:]) from error
            shown = host.read_log() + "".join(host.call("GET", path)[2].decode() for path in (MAPPINGS, "/_lambdainvoke/metrics", "/_lambdainvoke/journal?since=0"))
            assert not [secret for secret in list(self.hidden) if secret in shown], shown      # a copy, because keys are still being issued

    def ledger(self):
        with open(self.path("ledger"), encoding="utf-8") as file:
            return file.read()


def create_mapping(host, arn=None, status=202, **more):
    found, _, body = host.call("POST", MAPPINGS, {"FunctionName": "sink", **({"EventSourceArn": arn} if arn else {}), **more})
    assert found == status, body
    return json.loads(body)["UUID"] if status == 202 else body.decode()


def wait_for_result(host, uuid, text):
    def result():
        return json.loads(host.call("GET", f"{MAPPINGS}/{uuid}")[2]).get("LastProcessingResult", "")
    wait_until(lambda: f"{text!r} in {result()!r}", lambda: text in result())


def send_to(host, destination):
    """Invokes a function whose result goes to a destination."""
    status, _, body = host.call("PUT", "/2019-09-25/functions/echo/event-invoke-config", {"DestinationConfig": {"OnSuccess": {"Destination": destination}}})
    assert status == 200, body
    assert host.invoke("echo", "{}", X_Amz_Invocation_Type="Event")[0] == 202
