"""Requests and events flow while the template and the code are edited, on one server without storage and in a cluster.

Each acknowledged event that both versions match arrives exactly once, no request passes without its authorizer, and no request fails."""
import collections
import itertools
import json
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

from database import database
from deploy.deploy_site import ARN, Server, Site, arn, event, function, resource, template, temporary_folder
from harness import wait_until

N_EDITS = 6
N_FILLERS = 60  # rules that change with each edit, so that a deployment in several steps would have a long gap
PAUSE_S = 0.004  # between a client's requests, to limit the processor time
CODE = """
import json, os
EDIT = %d

def check(event, context):
    statement = {"Action": "execute-api:Invoke", "Effect": "Allow", "Resource": "*"}
    return {"principalId": "ada", "policyDocument": {"Statement": [statement]}}

def respond(event, context):
    user = event["requestContext"].get("authorizer", {}).get("principalId", "anybody")
    return {"statusCode": 200, "body": user, "headers": {"x-edit": str(EDIT)}}

def record(event, context):
    if "detail" in event:
        item = event["detail"]["item"]
    elif "Sns" in event["Records"][0]:
        item = event["Records"][0]["Sns"]["Message"]
    else:
        item = event["Records"][0]["s3"]["object"]["key"]
    with open(os.environ["LEDGER"], "a") as file:
        file.write(item + "\\n")
"""


def make_template(edit, ledger):
    def handler(name, **events):
        return function(CodeUri="src", Handler=f"app.{name}", Timeout=25, Environment={"Variables": {"LEDGER": ledger}}, Events=events)

    fillers = {f"Filler{n}": event("EventBridgeRule", Pattern={"source": [f"filler-{n}-{edit}"]}) for n in range(N_FILLERS)}
    admin = {"RestApiId": {"Ref": "Shop"}, "Method": "get"}
    return template(
        Topic=resource("SNS::Topic"),
        Bucket=resource("S3::Bucket", BucketName="uploads"),
        Shop=resource("Serverless::Api", StageName="live", Auth={"Authorizers": {"Token": {"FunctionArn": arn("Check")}}}),
        Staged=resource("Serverless::Api", StageName=f"stage{edit}"),
        Check=handler("check"),
        Before=handler("record", **fillers),
        Record=handler(
            "record",
            Rule=event("EventBridgeRule", Pattern={"source": ["shop", f"edit-{edit}"]}),
            Topic=event("SNS", Topic={"Ref": "Topic"}, FilterPolicy={"kind": ["order", f"edit-{edit}"]}),
            Bucket=event("S3", Bucket={"Ref": "Bucket"}, Events=("s3:ObjectCreated:*", "s3:ObjectCreated:Put")[edit % 2])),
        Respond=handler(
            "respond",
            Admin=event("Api", Path=f"/admin/{{name{edit}}}", Auth={"Authorizer": "Token"}, **admin),
            Open=event("Api", Path="/{proxy+}", **admin),
            Staged=event("Api", RestApiId={"Ref": "Staged"}, Path="/staged", Method="get")),
        After=handler("record", **fillers))


class Traffic:
    def __init__(self, ledger):
        self.ledger = ledger
        self.is_over, self.acknowledged, self.faults, self.items = threading.Event(), [], [], itertools.count()
        self.rounds = collections.Counter()  # by client

    def put_event(self, server):
        item = f"rule-{next(self.items)}"
        result = server.aws("events.PutEvents", Entries=[{"Source": "shop", "DetailType": "order", "Detail": json.dumps({"item": item})}])
        assert result["FailedEntryCount"] == 0, result
        self.acknowledged.append(item)

    def publish(self, server):
        item = f"topic-{next(self.items)}"
        kind = {"Name": "kind", "Value.DataType": "String", "Value.StringValue": "order"}
        server.sns("Publish", TopicArn=ARN % ("sns", "Topic"), Message=item, **{f"MessageAttributes.entry.1.{key}": value for key, value in kind.items()})
        self.acknowledged.append(item)

    def upload(self, server):
        item = f"bucket-{next(self.items)}"
        server.ask("POST", "/_lambdainvoke/occur/s3", {"bucket": "uploads", "key": item})
        self.acknowledged.append(item)

    def slow_down(self):
        """During a cold start, each further event would start another process."""
        if len(self.acknowledged) > self.ledger.read_text().count("\n") + 2:
            time.sleep(30 * PAUSE_S)

    def run_client(self, number, steps):
        while not self.is_over.is_set():
            for step in steps:
                try:
                    step()
                except (AssertionError, OSError) as error:
                    self.faults.append(str(error)[:200])
                time.sleep(PAUSE_S)
            self.rounds[number] += 1


def expect(server, path, status, body=None, headers=None):
    got, _, text = server.call("GET", path, None, headers)
    assert got == status and body in (None, text), f"{path} with the headers {headers}: {got} {text}"


def list_clients(traffic, server, api, staged):
    """The steps of each client. `api` is the path of the API Shop at `server`."""
    return [[lambda: traffic.put_event(server), lambda: traffic.publish(server), lambda: traffic.upload(server), traffic.slow_down],
            [lambda: expect(server, f"{api}/admin/1", 401)],
            [lambda: expect(server, f"{api}/admin/1", 200, b"ada", {"Authorization": "secret"}), lambda: expect(server, f"{api}/open", 200, b"anybody"),
             lambda: expect(staged, "/staged", 200)]]


def read_ledger(ledger):
    return collections.Counter(ledger.read_text().split())


def check_edits(site, ledger, server, others):
    """The traffic goes to `server` and to the other servers of its cluster."""
    staged = Server(urlsplit(re.search(r"GET (\S+)/staged", server.read_log())[1]).port, None)
    traffic, probe = Traffic(ledger), ("GET", "/_aws/execute-api/shop/live/open")
    clients = [steps for each in (server, *others) for steps in list_clients(traffic, each, "/_aws/execute-api/shop/live", staged)]

    def wait_for_each_client():
        before = traffic.rounds.copy()
        wait_until("a round of each client", lambda: all(traffic.rounds[number] > before[number] for number in range(len(clients))))

    with ThreadPoolExecutor(len(clients)) as threads:
        running = [threads.submit(traffic.run_client, *client) for client in enumerate(clients)]
        try:
            for edit in range(1, N_EDITS + 1):
                wait_for_each_client()
                site.reload(server, make_template(edit, str(ledger)))
                if edit == N_EDITS // 2:
                    site.save_file("src/app.py", CODE % edit)
                    for each in server, *others:
                        wait_until("the new code", lambda each=each, edit=edit: each.call(*probe)[1].get("x-edit") == str(edit))
            wait_for_each_client()
        finally:
            traffic.is_over.set()
    for client in running:
        client.result()
    assert not traffic.faults, f"{len(traffic.faults)} requests went wrong: {collections.Counter(traffic.faults).most_common(5)}"
    expected = collections.Counter(traffic.acknowledged)
    wait_until(lambda: f"the acknowledged events {sorted(expected - read_ledger(ledger))}", lambda: not expected - read_ledger(ledger))
    assert read_ledger(ledger) == expected, f"these events arrived twice: {sorted(read_ledger(ledger) - expected)}"
    return len(expected)


def check_storage(storage):
    with temporary_folder() as folder:
        site = Site(folder, storage, {"src/app.py": CODE % 0}, ["--allow-code"])
        ledger = site.folder / "ledger"
        ledger.touch()
        with site.run(make_template(0, str(ledger))) as server:
            if not storage:
                return check_edits(site, ledger, server, [])
            with site.run(None) as follower:
                return check_edits(site, ledger, server, [follower])


def main():
    print("events on one server:", check_storage(None))
    with database("-c", "fsync=off") as db:
        print("events in a cluster:", check_storage(db))


if __name__ == "__main__":
    main()
