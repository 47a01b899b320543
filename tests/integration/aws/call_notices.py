"""The server logs why a call fails, once, although the handler catches the error."""
import http.server
import threading

from harness import reserve_port
from project import Project

FILES = {"template.yaml": """Transform: AWS::Serverless-2016-10-31
Resources:
  Call: {Type: 'AWS::Serverless::Function', Properties: {Runtime: python3.12, Handler: app.handler, CodeUri: src, Timeout: 100, MemorySize: 512}}
""", "src/app.py": """import boto3, botocore.config, contextlib
def handler(event, context):
    service, region, operation = event
    client = boto3.client(service, region, config=botocore.config.Config(retries={"max_attempts": 0}))
    for _ in range(3):
        with contextlib.suppress(client.exceptions.ClientError):
            getattr(client, operation)()
    print("called")
"""}


def count(p, call, text):
    p.host.invoke("Call", call)
    p.wait("called")
    return sum("warning" in line and text in line for line in p.seen)


def main():
    port = reserve_port()
    with Project(FILES, "--region", "eu-west-1", "--permissions", "off") as p:
        assert count(p, ["dynamodb", None, "list_tables"], "--emulator URL or --endpoint dynamodb=URL") == 1, p.seen
        assert count(p, ["lambda", None, "list_code_signing_configs"], "ListCodeSigningConfigs is not implemented") == 1, p.seen
        assert count(p, ["iam", None, "list_roles"], "is for the region") == 0, p.seen
        assert count(p, ["sqs", "us-east-1", "list_queues"], "--region us-east-1") == 1, p.seen

    call, remedy = ["ssm", None, "describe_parameters"], "Check that it is running"
    with Project(FILES, "--emulator", f"http://127.0.0.1:{port}") as p:
        assert count(p, call, remedy) == 1, p.seen
        with http.server.ThreadingHTTPServer(("127.0.0.1", port), Emulator) as emulator:
            threading.Thread(target=emulator.serve_forever, daemon=True).start()
            assert count(p, ["dynamodb", "eu-west-1", "list_tables"], "--region eu-west-1") == 1, p.seen
            emulator.shutdown()
        assert count(p, call, remedy) == 2, p.seen
    print("each problem is logged once")


class Emulator(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\n{}")


main()
