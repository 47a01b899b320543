"""A server that speaks as SQS, SNS, S3, EventBridge, Kinesis and DynamoDB do, on a free port of 127.0.0.1, ended by its own pid."""
import os
import shutil
import sys
import tempfile
import urllib.request

from harness import ServerProcess, reserve_port
from serve import skip

try:
    import boto3
    from botocore.config import Config
except ImportError:
    skip("boto3 is missing: make all-deps")

VENV = os.environ.get("VENV") or os.path.dirname(os.path.dirname(sys.executable))
MINISTACK = os.environ.get("MINISTACK", os.path.join(VENV, "ministack", "bin", "ministack"))
KINESIS = os.environ.get("KINESIS_LOCAL", os.path.join(VENV, "node", "node_modules", "kinesis-local"))

# It has no setting for the address, and would listen on every one.
LOOPBACK = """
const { Server } = require('net');
const listen = Server.prototype.listen;
Server.prototype.listen = function (to, ...rest) {
    const port = typeof to === 'object' ? to.port : to;
    return listen.call(this, { port, host: '127.0.0.1' }, ...rest.filter((x) => typeof x === 'function'));
};
"""


class Emulator:
    """An emulator that keeps its port and its folder over a restart. A subclass defines start()."""
    services = ()
    ready = "/"

    def __init__(self):
        self.folder = tempfile.mkdtemp()
        self.port = reserve_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.process = None
        self.start()

    def run(self, command, more):
        self.process = ServerProcess(command, name=type(self).__name__, env={**os.environ, **more}, cwd=self.folder)
        self.process.wait_until_ready(self.is_ready)

    def is_ready(self):
        with urllib.request.urlopen(self.url + self.ready, timeout=5):
            return True

    def stop(self):
        self.process.stop()

    def end(self):
        self.stop()
        shutil.rmtree(self.folder, ignore_errors=True)

    def client(self, service):
        return boto3.client(service, endpoint_url=self.url, region_name="us-east-1", aws_access_key_id="test", aws_secret_access_key="test",
                            config=Config(retries={"total_max_attempts": 3}))

    def options(self):
        """For lambdainvoked."""
        return [word for service in self.services for word in ("--endpoint", f"{service}={self.url}")]


class Services(Emulator):
    """All but Kinesis, whose shards never end there."""
    services = ("sqs", "sns", "s3", "events", "dynamodb")
    ready = "/_ministack/ready"

    def start(self):
        """Unless told, it listens on every address, opens ports for other services and looks for containers."""
        if not os.path.exists(MINISTACK):
            skip("ministack is missing: make all-deps")
        state = os.path.join(self.folder, "state")
        os.makedirs(state, exist_ok=True)
        self.run([MINISTACK], {
            "BIND_HOST": "127.0.0.1", "GATEWAY_PORT": str(self.port), "SERVICES": ",".join((*self.services, "dynamodbstreams")),
            "IOT_MTLS_ENABLED": "0", "SFTP_ENABLED": "0", "DOCKER_HOST": f"unix://{self.folder}/none", "TMPDIR": self.folder,
            "S3_DATA_DIR": os.path.join(self.folder, "s3"), "PERSIST_STATE": "1", "STATE_DIR": state})


class Kinesis(Emulator):
    services = ("kinesis",)
    ready = "/healthcheck"

    def __init__(self):
        self.tls_port = reserve_port()
        super().__init__()

    def start(self):
        if not os.path.exists(KINESIS):
            skip("kinesis-local is missing: make all-deps")
        preload = os.path.join(self.folder, "loopback.js")
        with open(preload, "w", encoding="utf-8") as file:
            file.write(LOOPBACK)
        quick = {f"{name}_DURATION": "20ms" for name in ("CREATE_STREAM", "DELETE_STREAM", "SPLIT_SHARD", "MERGE_SHARDS")}
        self.run(["node", "-r", preload, os.path.join(KINESIS, "main.js")], {
            "KINESIS_MOCK_PLAIN_PORT": str(self.port), "KINESIS_MOCK_TLS_PORT": str(self.tls_port),
            "KINESIS_MOCK_CERT_PATH": os.path.join(KINESIS, "server.json"), "SHOULD_PERSIST_DATA": "true",
            "PERSIST_PATH": os.path.join(self.folder, "state"), "PERSIST_INTERVAL": "1s", **quick})
