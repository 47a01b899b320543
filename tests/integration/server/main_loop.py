"""While the main loop waits, the server goes on serving clients and running functions.

A mock emulator holds one response until the test has seen all other calls finish. A server that gave up on that response first fails the test."""
import concurrent.futures
import contextlib
import http.server
import json
import os
import select
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from typing import Any

from database import database
from develop.builds import function, project, result, template
from harness import wait_until
from project import Project, get
from serve import BUILD, skip

# It signs as an SDK does, but starts faster.
HANDLER = """import json, os, urllib.request

def call(service, path, body, target=""):
    scope = f"{os.environ['AWS_ACCESS_KEY_ID']}/20260101/us-east-1/{service}/aws4_request"
    headers = {"Authorization": f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host, Signature=0",
               "X-Amzn-Trace-Id": os.environ["_X_AMZN_TRACE_ID"], "Content-Type": "application/x-amz-json-1.0"}
    if target:
        headers["X-Amz-Target"] = target
    urllib.request.urlopen(urllib.request.Request(os.environ["SERVER"] + path, json.dumps(body).encode(), headers)).read()

def handler(event, context):
    if "server" in event:
        os.environ["SERVER"] = event["server"]
        call("dynamodb", "/", {"TableName": "orders"}, "DynamoDB_20120810.PutItem")
        call("sqs", "/", {"QueueUrl": event["server"] + "/000000000000/Work", "MessageBody": "x"}, "AmazonSQS.SendMessage")
        call("lambda", "/2015-03-31/functions/Inner/invocations", {})
    return {"statusCode": 200, "body": "old"}
"""
ROUTE = {"Get": {"Type": "HttpApi", "Properties": {"Path": "/hello", "Method": "get"}}}
RESOURCES = {"Outer": function("src", Events=ROUTE), "Inner": function("src"), "Work": {"Type": "AWS::SQS::Queue"}}
STREAM = "arn:aws:dynamodb:us-east-1:000000000000:table/far/stream/2026-01-01T00:00:00.000"
KEYS = {"KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}], "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}
MACHINE = {"RoleArn": "arn:aws:iam::000000000000:role/r", "Definition": {"StartAt": "A", "States": {"A": {"Type": "Succeed"}}}}
MAPPING = {"FunctionName": "Inner", "EventSourceArn": STREAM, "StartingPosition": "LATEST"}

# For each text of a request to the emulator, the resources that make a deployment send it.
WAITS = {
    "/cloudformation/": {"Key": {"Type": "AWS::KMS::Key"}, "Sign": function("src", Environment={"Variables": {"KEY": {"Ref": "Key"}}})},
    "GetParameter": {"Reader": function("src", Environment={"Variables": {"VALUE": "{{resolve:ssm:/a}}"}})},
    "CreateTable": {"Table": {"Type": "AWS::DynamoDB::Table", "Properties": {"BillingMode": "PAY_PER_REQUEST", **KEYS}}},
    "/s3/": {"Box": {"Type": "AWS::S3::Bucket"}},
    "StateMachine": {"Machine": {"Type": "AWS::StepFunctions::StateMachine", "Properties": MACHINE}},
    "DescribeStream": {"Mapping": {"Type": "AWS::Lambda::EventSourceMapping", "Properties": MAPPING}},
}


class Responder(http.server.BaseHTTPRequestHandler):
    server: "Emulator"

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length") or 0))
        if self.server.held_text and self.server.held_text in str(self.headers):
            self.server.held.append(self.connection)
            self.server.released.wait()
        body = b'{"Parameter": {"Value": "a", "Type": "String"}}'
        with contextlib.suppress(OSError):
            self.send_response(400 if "DescribeStream" in str(self.headers) else 200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    do_GET = do_PUT = do_DELETE = do_POST

    def log_message(self, *arguments: Any) -> None:
        pass


class Emulator(http.server.ThreadingHTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Responder)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.held_text = ""
        self.held: list[Any] = []
        self.released = threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def server_close(self) -> None:
        self.shutdown()  # otherwise serve_forever would spin on the closed socket
        super().server_close()

    @contextlib.contextmanager
    def holding(self, text: str) -> Iterator[None]:
        self.held, self.released, self.held_text = [], threading.Event(), text
        try:
            yield
        finally:
            self.held_text = ""
            self.released.set()

    def check_server_while_held(self, p: Project) -> None:
        wait_until(f"a request with {self.held_text}", lambda: self.held, server=p.process)
        check_server(p)
        is_closed = select.select(self.held[:1], [], [], 0)[0]
        assert not is_closed and "does not respond" not in p.host.read_log(), f"the calls waited for {self.held_text}"


def invoke_outer(p: Project) -> None:
    _, headers, body = p.host.invoke("Outer", {"server": p.host.url})
    assert "x-amz-function-error" not in headers and json.loads(body)["statusCode"] == 200, body


def check_server(p: Project) -> None:
    assert p.host.call("GET", "/_lambdainvoke/health")[0] == 200
    assert p.host.call("POST", "/_lambdainvoke/queues/Work/messages", {"MessageBody": "x"})[0] == 200
    assert p.host.invoke("Inner", X_Amz_Invocation_Type="Event")[0] == 202
    assert get(p.find("GET (http.*/hello)$"))[0] == 200
    invoke_outer(p)


def start(emulator: Emulator, *options: str, clock: str = "real") -> Project:
    p = project({"template.yaml": template(**RESOURCES), "src/app.py": HANDLER}, "--emulator", emulator.url, *options)
    p.clock = clock
    return p


def test_deployments(*options: str, clock: str) -> None:
    with Emulator() as emulator, start(emulator, *options, clock=clock) as p:
        for number, (text, resources) in enumerate(WAITS.items()):
            with emulator.holding(text):
                p.save("template.yaml", template(**RESOURCES, **resources, **{f"Last{number}": function("src")}))
                emulator.check_server_while_held(p)
            p.wait(f"^Last{number}: python")


def test_saved_code_waits_for_no_emulator(data: str) -> None:
    with Emulator() as emulator, start(emulator, "--data", data) as p:
        with emulator.holding("/cloudformation/"):
            p.save("template.yaml", template(**RESOURCES, **WAITS["/cloudformation/"]))
            p.change("src/app.py", '"old"', '"new"')
            emulator.check_server_while_held(p)
            assert p.host.read_log().count("requests may run the previous code") == 1
        wait_until("the new code", lambda: result(p, "Inner")["body"] == "new", server=p.process)


def test_a_client_creates_a_mapping(*options: str, clock: str) -> None:
    with Emulator() as emulator, start(emulator, *options, clock=clock) as p, concurrent.futures.ThreadPoolExecutor() as pool:
        with emulator.holding("DescribeStream"):
            created = pool.submit(p.host.call, "POST", "/2015-03-31/event-source-mappings", MAPPING)
            emulator.check_server_while_held(p)
            assert p.host.call("GET", "/2015-03-31/functions/Inner/configuration")[0] == 200
            assert not created.done()
        created.result()


def test_a_reset(clock: str) -> None:
    with Emulator() as emulator, start(emulator, clock=clock) as p, concurrent.futures.ThreadPoolExecutor() as pool:
        p.save("template.yaml", template(**RESOURCES, **WAITS["CreateTable"], Last=function("src")))
        p.wait("^Last: python")
        with emulator.holding("CreateTable"):
            reset = pool.submit(p.host.call, "POST", "/_lambdainvoke/reset")
            emulator.check_server_while_held(p)
            assert not reset.done()
        assert reset.result()[0] == 200
        check_server(p)


def test_a_function_invokes_another_during_a_build() -> None:
    """A queue starts the function, because a client's invocation would wait for the build."""
    jobs = {"Jobs": {"Type": "SQS", "Properties": {"Queue": {"Fn::GetAtt": ["Jobs", "Arn"]}}}}
    resources = RESOURCES | {"Jobs": {"Type": "AWS::SQS::Queue", "Properties": {"VisibilityTimeout": 600}},
                             "Worker": function("src", Handler="worker.handler", Events=jobs)}
    worker = "import app\ndef handler(event, context):\n    app.handler({'server': event['Records'][0]['body']}, context)\n    print('finished')\n"
    with Emulator() as emulator, start(emulator, "--build", "while [ -e .hold ]; do touch .held; sleep 0.01; done") as p:
        p.save("src/worker.py", worker)
        p.save("template.yaml", template(**resources))
        p.wait("^Worker: python")
        p.save(".hold", "")
        p.save("src/other.py", "")
        wait_until("the build", lambda: os.path.exists(p.path(".held")), server=p.process)
        assert p.host.call("POST", "/_lambdainvoke/queues/Jobs/messages", {"MessageBody": p.host.url})[0] == 200
        p.wait("Worker . finished")
        os.remove(p.path(".hold"))


def test_a_walk_through_slow_folders(folder: str) -> None:
    library = os.path.join(folder, "hold_walk.so")
    subprocess.run([*os.environ.get("CC", "cc").split(), "-shared", "-fPIC", "-o", library, os.path.join(os.path.dirname(__file__), "hold_walk.c")], check=True)
    with Emulator() as emulator:
        p = start(emulator, "--poll", "50")
        p.save("src/slow/a.py", "")
        p.launcher += [f"LD_PRELOAD={library}", f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0"]
        with p:
            p.save(".hold", "")
            wait_until("the walk", lambda: os.path.exists(p.path(".held")), server=p.process)
            check_server(p)
            os.remove(p.path(".hold"))


def test_a_reload_adds_the_first_api() -> None:
    with project({"template.yaml": template(Inner=function("src")), "src/app.py": HANDLER}) as p:
        p.save("template.yaml", template(**RESOURCES))
        assert get(p.wait("GET (http.*/hello)$")) == (200, "old")


def main() -> None:
    if not os.path.exists(os.path.join(BUILD, "lambdainvoked")):
        skip("lambdainvoked is not built (libmicrohttpd is missing)")
    with tempfile.TemporaryDirectory() as folder:
        for clock in ("real", "virtual"):
            test_deployments(clock=clock)
            test_deployments("--data", f"{folder}/deployments-{clock}", clock=clock)
            test_a_client_creates_a_mapping(clock=clock)
            test_a_client_creates_a_mapping("--data", f"{folder}/mapping-{clock}", clock=clock)
            test_a_reset(clock)
        test_saved_code_waits_for_no_emulator(f"{folder}/code")
        test_a_function_invokes_another_during_a_build()
        test_a_walk_through_slow_folders(folder)
        test_a_reload_adds_the_first_api()
        with database("-c", "fsync=off") as db:
            test_deployments("--queue", db.uri("?schema=single"), "--data", f"{folder}/postgres", clock="real")
            for clock in ("real", "virtual"):
                test_deployments("--queue", db.uri(f"?schema=on_{clock}"), clock=clock)


if __name__ == "__main__":
    main()
