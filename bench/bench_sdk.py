"""bench_sdk.py HOST - what a step costs a function in Python that uses AWS's SDK, beside the least that it can cost: the same function whose host
answers at once and keeps nothing, and a durable write. And what a checkpoint costs without the SDK, beside AWS's emulator of durable executions."""

import http.client
import importlib.util
import io
import json
import os
import socket
import statistics
import sys
import tempfile
import threading
import time
import urllib.parse
import zipfile
from types import SimpleNamespace

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "integration"))
from harness import ServerProcess, read_port_file, reserve_port, wait_until

STEPS = 200
ROWS = (("DE3", f"a step by AWS's SDK for Python, {STEPS} in an execution, on disk"), ("DE3", "control: the same"),
        ("DE4", "the same"), ("DE4", "control: a step's checkpoint by a plain client"))
FUNCTION = """
import time
from aws_durable_execution_sdk_python import durable_execution

@durable_execution
def handler(event, context):
    begun = time.perf_counter()
    for _ in range(event):
        context.step(lambda _: 42)
    return (time.perf_counter() - begun) / event * 1000
"""
# The same step without the SDK: what is left is the time that the host takes.
PLAIN = """
import http.client, json, os, time, urllib.parse

def handler(event, context):
    steps = int(event["InitialExecutionState"]["Operations"][0]["ExecutionDetails"]["InputPayload"])
    host = http.client.HTTPConnection(urllib.parse.urlsplit(os.environ["AWS_ENDPOINT_URL_LAMBDA"]).netloc)
    path = "/2025-12-01/durable-executions/" + urllib.parse.quote(event["DurableExecutionArn"], safe="") + "/checkpoint"
    token = event["CheckpointToken"]
    begun = time.perf_counter()
    for i in range(steps):
        step = {"Id": f"step-{i}", "Type": "STEP", "SubType": "Step"}
        updates = [{**step, "Action": "START"}, {**step, "Action": "SUCCEED", "Payload": "42"}]
        host.request("POST", path, json.dumps({"CheckpointToken": token, "Updates": updates}), {"Content-Type": "application/json"})
        token = json.loads(host.getresponse().read())["CheckpointToken"]
    return {"Status": "SUCCEEDED", "Result": str((time.perf_counter() - begun) / steps * 1000)}
"""


def row(name, what, against, theirs, ours, ratio, target):
    bound = float(target.split()[1]) if " " in target else None
    if bound is None:
        verdict = "control" if what.startswith("control") else "-"
    else:
        verdict = "ok" if ratio <= bound else "short"
    print(f"{name} | {what} | {against} {theirs:.2f} ms | {ours:.2f} ms | {ratio:.2f} | {target} | {verdict}", flush=True)


def sdk_alone():
    """Its checkpoints are answered at once, in this process."""
    from aws_durable_execution_sdk_python import execution, lambda_service

    names = {}
    exec(FUNCTION, names)    # noqa: S102 - the same text runs in the host
    nothing = lambda_service.CheckpointOutput.from_dict({"CheckpointToken": "x"})
    state = execution.InitialExecutionState.from_json_dict(
        {"Operations": [{"Id": "x", "Type": "EXECUTION", "Status": "STARTED", "ExecutionDetails": {"InputPayload": str(STEPS)}}]})
    given = execution.DurableExecutionInvocationInputWithClient("x", "x", state, service_client=SimpleNamespace(checkpoint=lambda *_, **__: nothing))
    context = SimpleNamespace(aws_request_id="x", tenant_id=None, get_remaining_time_in_millis=lambda: 900000)
    return float(names["handler"](given, context)["Result"])


def answer(port):
    """A host that keeps nothing: to a checkpoint it says what the service would."""
    def serve(connection):
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        left = b""
        while True:
            while (end := left.find(b"\r\n\r\n") + 4) < 4:
                if not (more := connection.recv(65536)):
                    return
                left += more
            size = int(left[:end].lower().split(b"content-length:")[1].split(b"\r\n")[0])
            while len(left) < end + size:
                left += connection.recv(65536)
            step = json.loads(left[end:end + size])["Updates"][-1]
            left = left[end + size:]
            body = json.dumps({"CheckpointToken": "x", "NewExecutionState": {"Operations": [
                {"Id": step["Id"], "Type": "STEP", "SubType": "Step", "StartTimestamp": time.time(), "EndTimestamp": time.time(), "Status": "SUCCEEDED",
                 "StepDetails": {"Attempt": 1, "Result": step.get("Payload")}}]}}).encode()
            connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n" % len(body) + body)

    listener = socket.create_server(("127.0.0.1", port))
    while True:
        threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()


def emulate(port, endpoint):
    """AWS's emulator, which invokes functions of ours."""
    from aws_durable_execution_sdk_python_testing.runner import WebRunner, WebRunnerConfig
    from aws_durable_execution_sdk_python_testing.web.server import WebServiceConfig

    runner = WebRunner(WebRunnerConfig(web_service=WebServiceConfig(host="127.0.0.1", port=port), lambda_endpoint=endpoint,
                                       local_runner_endpoint=f"http://127.0.0.1:{port}", local_runner_region="us-east-1"))
    runner.start()
    runner.serve_forever()


def is_listening(port):
    with socket.create_connection(("127.0.0.1", port)):
        return True


def create(client, name, text, port=None, **more):
    """port: where its checkpoints go, if not to the host that runs it."""
    code = io.BytesIO()
    with zipfile.ZipFile(code, "w") as file:
        file.writestr("app.py", text)
    if port:
        more["Environment"] = {"Variables": {"AWS_ENDPOINT_URL_LAMBDA": f"http://127.0.0.1:{port}"}}
    client.create_function(FunctionName=name, Runtime="python3.13", Role="arn:aws:iam::000000000000:role/r", Handler="app.handler", Timeout=300,
                           MemorySize=512, Code={"ZipFile": code.getvalue()}, **more)


def write(client):
    begun = time.perf_counter()
    for i in range(STEPS):
        client.put_function_event_invoke_config(FunctionName="ours", MaximumRetryAttempts=i % 3)
    return (time.perf_counter() - begun) / STEPS * 1000


def write_plainly(address):
    connection = http.client.HTTPConnection(address)
    begun = time.perf_counter()
    for i in range(STEPS):
        connection.request("PUT", "/2019-09-25/functions/ours/event-invoke-config", json.dumps({"MaximumRetryAttempts": i % 3}))
        if connection.getresponse().read() == b"":
            sys.exit("bench_sdk: a setting was not written")
    return (time.perf_counter() - begun) / STEPS * 1000


def run_ours(client, name):
    return float(client.invoke(FunctionName=f"{name}:$LATEST", Payload=str(STEPS))["Payload"].read())


def run_answered(client):
    """The event of a turn, whose host is the one that answers at once."""
    event = {"DurableExecutionArn": "arn:aws:lambda:us-east-1:000000000000:function:answered:1/durable-execution/x/x", "CheckpointToken": "x",
             "InitialExecutionState": {"Operations": [{"Id": "x", "Type": "EXECUTION", "Status": "STARTED", "ExecutionDetails": {"InputPayload": str(STEPS)}}]}}
    return float(json.loads(client.invoke(FunctionName="answered", Payload=json.dumps(event))["Payload"].read())["Result"])


def run_emulated(port, name):
    def call(method, path, body=None):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=120)
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        return json.loads(connection.getresponse().read())
    arn = call("POST", "/start-durable-execution", {
        "AccountId": "000000000000", "FunctionName": name, "FunctionQualifier": "$LATEST", "ExecutionName": f"bench-{time.time_ns()}",
        "ExecutionTimeoutSeconds": 300, "ExecutionRetentionPeriodDays": 7, "Input": str(STEPS)})["ExecutionArn"]
    path = "/2025-12-01/durable-executions/" + urllib.parse.quote(arn, safe="")
    wait_until("the execution to end", lambda: call("GET", path)["Status"] != "RUNNING", interval_s=0.05, ignore=OSError)
    return float(call("GET", path)["Result"])


def main():
    missing = [name for name in ("boto3", "aws_durable_execution_sdk_python", "aws_durable_execution_sdk_python_testing") if not importlib.util.find_spec(name)]
    if missing or not os.path.exists(sys.argv[1]):
        for name, what in ROWS:
            print(f"{name} | {what} | {'there is no ' + missing[0] + ': make all-deps' if missing else 'lambdainvoked is left out'} | - | - | - | absent")
        return
    import boto3

    os.environ.update(AWS_ACCESS_KEY_ID="x", AWS_SECRET_ACCESS_KEY="x", AWS_DEFAULT_REGION="us-east-1", AWS_EC2_METADATA_DISABLED="true",
                      AWS_CONFIG_FILE="/dev/null", AWS_SHARED_CREDENTIALS_FILE="/dev/null")
    rounds = int(os.environ.get("BENCH_ROUNDS", 9))
    answering, emulating = reserve_port(), reserve_port()
    with tempfile.TemporaryDirectory(dir=os.environ.get("BENCH_DIR", ".")) as folder:
        port_file = os.path.join(folder, "port")
        with ServerProcess([sys.argv[1], "--listen", "127.0.0.1:0", "--port-file", port_file, "--data", os.path.join(folder, "data"), "--allow-code"]) as server:
            address = f"127.0.0.1:{server.wait_until_ready(lambda: read_port_file(port_file))}"
            client = boto3.client("lambda", endpoint_url="http://" + address)
            create(client, "ours", FUNCTION, DurableConfig={"ExecutionTimeout": 3600})
            create(client, "plain", PLAIN, DurableConfig={"ExecutionTimeout": 3600})
            create(client, "answered", FUNCTION, answering)
            create(client, "emulated", FUNCTION, emulating)
            create(client, "emulated-plain", PLAIN, emulating)
            with ServerProcess([sys.executable, __file__, "answer", str(answering)]) as other:
                other.wait_until_ready(lambda: is_listening(answering))
                times = [(run_ours(client, "ours"), run_answered(client), write_plainly(address), sdk_alone(), write(client)) for _ in range(rounds)]
            ours, answered, written, alone, by_boto3 = (statistics.median(column) for column in zip(*times, strict=True))
            row(*ROWS[0], "a server that stores nothing, and one commit", answered + written, ours,
                statistics.median(a / (b + c) for a, b, c, _, _ in times), "<= 1.1")
            row(*ROWS[1], "the SDK without a server, and a write by boto3", alone + by_boto3, ours,
                statistics.median(a / (b + c) for a, _, _, b, c in times), "-")
            with ServerProcess([sys.executable, __file__, "emulate", str(emulating), "http://" + address]) as other:
                other.wait_until_ready(lambda: is_listening(emulating))
                times = [(run_ours(client, "plain"), run_emulated(emulating, "emulated-plain"), run_emulated(emulating, "emulated")) for _ in range(min(rounds, 3))]
            plain, theirs, by_sdk = (statistics.median(column) for column in zip(*times, strict=True))
            row(*ROWS[2], "the emulator, in memory", by_sdk, ours, by_sdk / ours, "-")
            row(*ROWS[3], "the emulator, in memory", theirs, plain, theirs / plain, "-")


if sys.argv[1] == "emulate":
    emulate(int(sys.argv[2]), sys.argv[3])
elif sys.argv[1] == "answer":
    answer(int(sys.argv[2]))
else:
    main()
