"""A rolling upgrade under load: three servers of the last release are replaced one at a time, and nothing that they acknowledged is lost.
Then the last release takes the cluster over again.

It builds the release from the repository's history, or takes the folder of its build from RELEASE_BUILD."""
import contextlib
import itertools
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "integration"))
from database import database
from harness import ServerProcess, WaitError, reserve_port, wait_until
from interchangeable import FUNCTIONS, Client, Ledger
from serve import BUILD, skip

RELEASE = "c559f191"


def build_release():
    """Returns the folder of the last release's build."""
    if os.environ.get("RELEASE_BUILD"):
        return os.environ["RELEASE_BUILD"]
    source = os.path.join(BUILD, "tests", f"release-{RELEASE}")
    if not os.path.exists(source):
        archive = subprocess.run(["git", "archive", RELEASE], cwd=os.path.join(HERE, "..", ".."), check=False, capture_output=True)
        if archive.returncode != 0:
            skip(f"the last release ({RELEASE}) is built from the Git history, which is missing")
        os.makedirs(source)
        subprocess.run(["tar", "-x", "-C", source], input=archive.stdout, check=True)
    subprocess.run(["make", f"-j{os.cpu_count()}", "-C", source, "BUILD=build", "CFLAGS=-O0 -w"], check=True, stdout=subprocess.DEVNULL,
                   env={name: value for name, value in os.environ.items() if not name.startswith("MAKE")})
    return os.path.join(source, "build")


def write_template(folder):
    function = {"Runtime": "python3.13", "CodeUri": os.path.join(HERE, "project"), "Timeout": 10, "MemorySize": 512,
                "Environment": {"Variables": {"LEDGER": os.path.join(folder, "ledger")}}}
    resources = {
        "Plain": {"Type": "AWS::SQS::Queue", "Properties": {"QueueName": "plain", "VisibilityTimeout": 10}},
        "Work": {"Type": "AWS::Serverless::Function", "Properties": {
            **function, "FunctionName": "work", "Handler": "app.handler", "AutoPublishAlias": "live",
            "Events": {"Messages": {"Type": "SQS", "Properties": {"Queue": {"Fn::GetAtt": ["Plain", "Arn"]}}}}}},
        "Order": {"Type": "AWS::Serverless::Function", "Properties": {
            **function, "FunctionName": "order", "Handler": "order.handler", "DurableConfig": {"ExecutionTimeout": 3600}}}}
    with open(os.path.join(folder, "template.json"), "w") as file:
        json.dump({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources}, file)


class Member:
    """A server of the cluster. It keeps its port when another release replaces it."""

    def __init__(self, folder, uri):
        self.port, self.process = reserve_port(), None
        self.options = ["--listen", f"127.0.0.1:{self.port}", "--api-listen", "127.0.0.1:0", "--queue", uri, "--template", os.path.join(folder, "template.json")]
        self.log = os.path.join(folder, f"server{self.port}.log")

    def start(self, build):
        self.process = ServerProcess([os.path.join(build, "lambdainvoked"), *self.options], log=self.log)
        Client(self.port).insist("GET", "/_lambdainvoke/health", None)

    def close(self):
        if self.process:
            self.process.stop()


def send(server, acknowledged, is_over):
    client = Client(server.port)
    event = {"X-Amz-Invocation-Type": "Event"}
    for n in itertools.count():
        if is_over.wait(0.1):
            return
        requests = {f"event-{server.port}-{n}": lambda item: ("POST", FUNCTIONS + "/work:live/invocations", {"item": item}, event),
                    f"message-{server.port}-{n}": lambda item: client.sqs(
                        "SendMessage", QueueUrl=f"http://127.0.0.1:{server.port}/000000000000/plain", MessageBody=item, DelaySeconds=3)}
        if n % 30 == 0:
            requests[f"execution-{server.port}-{n}"] = lambda item: ("POST", FUNCTIONS + "/order:$LATEST/invocations", {"item": item}, event)
        acknowledged += [item for item, request in requests.items() if client.ask(*request(item))]


def upgrade(db, folder, old, stack):
    servers = [stack.enter_context(contextlib.closing(Member(folder, db.uri("?ttl=3000")))) for _ in range(3)]
    acknowledged, is_over = [], threading.Event()

    def go_on():
        goal = len(acknowledged) + 300
        wait_until("the load goes on", lambda: [sender.result() for sender in senders if sender.done()] or len(acknowledged) >= goal)

    for server in servers:
        server.start(old)
    with ThreadPoolExecutor(3) as threads:
        senders = [threads.submit(send, server, acknowledged, is_over) for server in servers]
        try:
            for build in BUILD, old:
                for server in servers:
                    go_on()
                    server.close()
                    server.start(build)
            go_on()
        finally:
            is_over.set()
    with contextlib.suppress(WaitError):     # main() lists the lost items
        wait_until("all is done", lambda: not Ledger(os.path.join(folder, "ledger")).lost(acknowledged), timeout_s=200, interval_s=0.5)
    return acknowledged


def main():
    old = build_release()
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="li-rolling-"))
        if os.environ.get("LOGS"):
            stack.callback(shutil.copytree, folder, os.environ["LOGS"], dirs_exist_ok=True)
        db = stack.enter_context(database("-c", "fsync=off"))
        write_template(folder)
        acknowledged = upgrade(db, folder, old, stack)
        lost = Ledger(os.path.join(folder, "ledger")).lost(acknowledged)
    print(f"{len(acknowledged)} items were acknowledged during the upgrade; lost: {len(lost)}", *lost[:10])
    return 1 if lost else 0


if __name__ == "__main__":
    sys.exit(main())
