"""A change of the configuration on one server of a cluster is applied in place on the others, and a template is applied once for all of them.

    cluster_settings.py [PART...]"""
import contextlib
import json
import os
import shutil
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from database import database
from harness import wait_until
from serve import BUILD, serve, skip
from shutdown_help import ARN, create, ledger, need, ok, release, send_event

FUNCTIONS, MAPPINGS, TRIGGERS = "/2015-03-31/functions", "/2015-03-31/event-source-mappings", "/_lambdainvoke/triggers"


def member(db, schema, *options):
    return serve("--queue", db.uri(f"?ttl=20000&schema={schema}"), *options, clock="real", handlers=False)


def start_together(stack, servers):
    with ThreadPoolExecutor(len(servers)) as pool:
        return list(pool.map(stack.enter_context, servers))


def ask(server, method, path, body=None):
    return json.loads(ok(server.call(method, path, body)) or "{}")


def signed(service):
    return {"Authorization": f"AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/{service}/aws4_request"}


def sqs(server, operation, **body):
    return json.loads(ok(server.call("POST", "/", body, {"X-Amz-Target": "AmazonSQS." + operation, **signed("sqs")})) or "{}")


def sns(server, query):
    return ok(server.call("POST", "/", query, {"Content-Type": "application/x-www-form-urlencoded", **signed("sns")})).decode()


# ---- every kind of setting

def describe_function(server, name):
    path = f"{FUNCTIONS}/{name}"
    paths = [path, path + "/versions", path + "/aliases", path + "/policy", path + "/policy?Qualifier=live", f"/2021-10-31/functions/{name}/urls",
             f"/2019-09-25/functions/{name}/event-invoke-config/list", f"/2024-08-31/functions/{name}/recursion-config"]
    found = {path: server.call("GET", path)[::2] for path in paths}
    provisioned = ask(server, "GET", f"/2019-09-30/functions/{name}/provisioned-concurrency?List=ALL")["ProvisionedConcurrencyConfigs"]
    return found, [(p["FunctionArn"], p["RequestedProvisionedConcurrentExecutions"]) for p in provisioned]


def describe(server):
    """All of the configuration, without what belongs to one server: its address, counters and states."""
    mappings = ask(server, "GET", MAPPINGS)["EventSourceMappings"]
    queues = sqs(server, "ListQueues").get("QueueUrls", [])
    return {kind: repr(value).replace(f":{server.port}", "") for kind, value in {
        "functions": [describe_function(server, f["FunctionName"]) for f in ask(server, "GET", FUNCTIONS)["Functions"]],
        "mappings": [(m["UUID"], m["FunctionArn"], m["BatchSize"], m["State"], m["LastModified"],
                      ask(server, "GET", "/2017-03-31/tags/" + m["EventSourceMappingArn"])) for m in mappings],
        "triggers": [(t["Id"], t["State"], t["Options"]) for t in ask(server, "GET", TRIGGERS)["Triggers"]],
        "queues": [(url, sqs(server, "GetQueueAttributes", QueueUrl=url, AttributeNames=["VisibilityTimeout", "RedrivePolicy"]),
                    sqs(server, "ListQueueTags", QueueUrl=url)) for url in queues],
        "topics": (sns(server, "Action=ListTopics"), sns(server, "Action=ListSubscriptions")),
        "limits": [(row["Name"], row["Value"]) for row in ask(server, "GET", "/_lambdainvoke/limits")["Limits"]],
    }.items()}


def add_everything(server, folder, name, n):
    """Create a function and all that can belong to it. n varies the values. Returns the mapping's UUID."""
    path = f"{FUNCTIONS}/{name}"
    create(server, folder, name, "quick", Timeout=n, Tags={"n": str(n)})
    for i in range(n):
        ask(server, "PUT", path + "/configuration", {"Description": f"{n} {i}"})
        ask(server, "POST", path + "/versions", {})
    ask(server, "POST", path + "/aliases", {"Name": "live", "FunctionVersion": str(n)})
    ask(server, "POST", path + "/aliases", {"Name": f"only{n}", "FunctionVersion": "1"})
    ask(server, "PUT", f"/2017-10-31/functions/{name}/concurrency", {"ReservedConcurrentExecutions": 10 + n})
    ask(server, "PUT", f"/2019-09-30/functions/{name}/provisioned-concurrency?Qualifier=live", {"ProvisionedConcurrentExecutions": n})
    ask(server, "PUT", f"/2019-09-25/functions/{name}/event-invoke-config?Qualifier=only{n}", {"MaximumEventAgeInSeconds": 100 + n})
    ask(server, "PUT", f"/2024-08-31/functions/{name}/recursion-config", {"RecursiveLoop": "Allow" if n % 2 else "Terminate"})
    ask(server, "POST", f"/2021-10-31/functions/{name}/url", {"AuthType": "NONE"})
    ask(server, "POST", path + "/policy?Qualifier=live", {"StatementId": f"s{n}", "Action": "lambda:InvokeFunction", "Principal": "s3.amazonaws.com"})
    ask(server, "PUT", f"{TRIGGERS}/{name}", {"Kind": "schedule", "FunctionName": name, "Options": {"expression": f"rate({n + 1} hours)"}})
    sqs(server, "CreateQueue", QueueName=name + "-dead")
    sqs(server, "CreateQueue", QueueName=name, tags={"n": str(n)}, Attributes={
        "VisibilityTimeout": str(60 + n), "RedrivePolicy": json.dumps({"deadLetterTargetArn": ARN.format("sqs", name + "-dead"), "maxReceiveCount": n})})
    sns(server, f"Action=CreateTopic&Name={name}")
    sns(server, f"Action=CreateTopic&Name={name}{n}")
    sns(server, f"Action=Subscribe&TopicArn={ARN.format('sns', name)}&Protocol=sqs&Endpoint={ARN.format('sqs', name)}")
    ask(server, "POST", "/_lambdainvoke/limits", {"limits.triggers": 1000 + n})
    return ask(server, "POST", MAPPINGS, {"FunctionName": name, "EventSourceArn": ARN.format("sqs", name), "BatchSize": n, "Tags": {"n": str(n)}})["UUID"]


def change_everything(server, name, uuid):
    ask(server, "PUT", f"{FUNCTIONS}/{name}/aliases/live", {"FunctionVersion": "1"})
    ask(server, "DELETE", f"{FUNCTIONS}/{name}/aliases/only2")
    ask(server, "DELETE", f"{FUNCTIONS}/{name}?Qualifier=2")
    ask(server, "DELETE", f"{FUNCTIONS}/{name}/policy/s2?Qualifier=live")
    ask(server, "DELETE", f"/2017-10-31/functions/{name}/concurrency")
    ask(server, "DELETE", f"/2021-10-31/functions/{name}/url")
    ask(server, "PUT", f"{TRIGGERS}/{name}", {"State": "DISABLED"})
    ask(server, "PUT", f"{MAPPINGS}/{uuid}", {"BatchSize": 9})
    ask(server, "PUT", f"{MAPPINGS}/{uuid}", {"Enabled": False})
    sqs(server, "SetQueueAttributes", QueueUrl=name, Attributes={"VisibilityTimeout": "99"})
    sns(server, f"Action=DeleteTopic&TopicArn={ARN.format('sns', name + '2')}")


def delete_everything(server, name, uuid):
    ask(server, "DELETE", f"{MAPPINGS}/{uuid}")
    ask(server, "DELETE", f"{TRIGGERS}/{name}")
    ask(server, "DELETE", f"{FUNCTIONS}/{name}")
    sns(server, f"Action=DeleteTopic&TopicArn={ARN.format('sns', name)}")
    sqs(server, "DeleteQueue", QueueUrl=name)
    sqs(server, "DeleteQueue", QueueUrl=name + "-dead")


def check_same(*servers):
    first, *others = map(describe, servers)
    for other in others:
        for kind, value in first.items():
            start = max(0, len(os.path.commonprefix([value, other[kind]])) - 300)
            assert other[kind] == value, f"the {kind} differ:\n{value[start:start + 600]}\n{other[kind][start:start + 600]}"


@contextlib.contextmanager
def frozen(*servers):
    with contextlib.ExitStack() as stack:
        for server in servers:
            stack.enter_context(server.process.frozen())
        yield


def every_kind(db, folder):
    """One server follows each change, and another is frozen and gets many at once. The second time, the log has forgotten them."""
    with contextlib.ExitStack() as stack:
        one, two, late = start_together(stack, [member(db, "kinds") for _ in range(3)])
        for is_forgotten in (False, True):
            names = [f"{name}{int(is_forgotten)}" for name in ("changed", "deleted", "recreated")]
            changed, deleted, recreated = ((name, add_everything(one, folder, name, 2)) for name in names)
            check_same(one, two, late)
            with frozen(late):
                change_everything(two, *changed)
                delete_everything(two, *deleted)
                delete_everything(one, *recreated)
                add_everything(two, folder, recreated[0], 1)
                add_everything(one, folder, f"new{int(is_forgotten)}", 3)
                if is_forgotten:
                    db.ask("INSERT INTO kinds.change (revision) SELECT max(revision) + 20000 FROM kinds.change;"
                           "DELETE FROM kinds.change WHERE revision < (SELECT max(revision) FROM kinds.change)")
            with member(db, "kinds") as fresh:
                check_same(fresh, one, two, late)
        duplicate = {"FunctionName": "new1", "EventSourceArn": ARN.format("sqs", "new1")}
        assert [server.call("POST", MAPPINGS, duplicate)[0] for server in (one, two, late)] == [409] * 3
        for server in (one, two, late):
            assert "cannot apply" not in server.read_log(), server.read_log()


def database_down(db, folder):
    """Configuration calls fail with a status that clients retry, and work again afterwards."""
    with member(db, "down") as one, member(db, "down") as two:
        create(one, folder, "f")
        db.stop()
        for method, body in (("GET", None), ("PUT", {"Timeout": 7})):
            status, _, text = two.call(method, FUNCTIONS + "/f/configuration", body)
            assert status == 503 and b"configuration is not available" in text, (status, text)
        db.start("-c", "fsync=off")
        wait_until("a change to succeed", lambda: two.call("PUT", FUNCTIONS + "/f/configuration", {"Timeout": 8})[0] == 200)
        wait_until("a read to succeed", lambda: one.call("GET", FUNCTIONS + "/f/configuration")[0] == 200)
        assert ask(one, "GET", FUNCTIONS + "/f/configuration")["Timeout"] == 8


# ---- projects

APP = """
import json, os, time

def note(what):
    with open(os.environ["FOLDER"] + "/ledger", "a") as file:
        file.write(what + "\\n")

def work(event, context):
    name = event["Records"][0]["body"] if "Records" in event else event["name"]
    note("begin " + name)
    time.sleep(2)
    while not os.path.exists(os.environ["FOLDER"] + "/gate"):
        time.sleep(0.05)
    note("end " + name)

def tell(event, context):
    return {"code": "CODE", "pid": os.getpid(), "queue": os.environ["QUEUE"], "setting": os.environ.get("SETTING"), "version": context.function_version}
"""
TEMPLATE = """
Transform: AWS::Serverless-2016-10-31
Globals:
  Function: {Runtime: python3.13, CodeUri: src, Timeout: 120, Environment: {Variables: {FOLDER: "%s", QUEUE: !Ref Jobs}}}
Resources:
  Jobs:
    Type: AWS::SQS::Queue
    Properties: {QueueName: jobs.fifo, FifoQueue: true, ContentBasedDeduplication: true, VisibilityTimeout: 600}
  Work:
    Type: AWS::Serverless::Function
    Properties:
      FunctionName: worker
      Handler: app.work
      Events: {Job: {Type: SQS, Properties: {Queue: !GetAtt Jobs.Arn, BatchSize: 1}}}
  Tell:
    Type: AWS::Serverless::Function
    Properties: {FunctionName: tell, Handler: app.tell, AutoPublishAlias: live}
"""
EXTRA = """
  Extra:
    Type: AWS::Serverless::Function
    Properties:
      FunctionName: extra
      Handler: app.tell
      Events: {Daily: {Type: Schedule, Properties: {Schedule: rate(1 day)}}}
"""


def write(path, text):
    """The file is replaced by a rename, so that a hot reload never sees it empty."""
    with tempfile.NamedTemporaryFile("w", delete=False) as file:
        file.write(text)
    os.replace(file.name, path)


def checkouts(folder, n, extra=""):
    """Copies of one project, as on different machines. Returns the paths of their templates."""
    os.makedirs(f"{folder}/0/src")
    write(f"{folder}/0/src/app.py", APP.replace("CODE", "first"))
    write(f"{folder}/0/template.yaml", TEMPLATE % folder + extra)
    for i in range(1, n):
        shutil.copytree(f"{folder}/0", f"{folder}/{i}", copy_function=shutil.copy)
    return [f"{folder}/{i}/template.yaml" for i in range(n)]


def tell(server, name="tell"):
    status, headers, body = server.invoke(name)
    assert status == 200 and "x-amz-function-error" not in headers, (body, server.read_log())
    return json.loads(body)


def running_work(db, folder):
    """Events and FIFO messages that are running on all servers finish once, whatever changes meanwhile."""
    with contextlib.ExitStack() as stack:
        servers = start_together(stack, [member(db, "running", "--template", path, "--allow-code") for path in checkouts(folder, 3)])
        pids = [tell(server)["pid"] for server in servers]
        for i, server in enumerate(servers):
            send_event(server, "worker", json.dumps({"name": f"event{i}"}))
            for k in range(2):
                sqs(server, "SendMessage", QueueUrl="jobs.fifo", MessageBody=f"group{i}-{k}", MessageGroupId=str(i))
        wait_until("the work to begin", lambda: len(ledger(folder)) == 6)
        uuid = ask(servers[0], "GET", MAPPINGS)["EventSourceMappings"][0]["UUID"]
        for i, server in enumerate(servers * 2):
            ask(server, "PUT", FUNCTIONS + "/worker/configuration", {"Description": str(i)})
            ask(server, "PUT", f"{MAPPINGS}/{uuid}", {"ScalingConfig": {"MaximumConcurrency": 10 + i}})
            ask(server, "POST", "/2017-03-31/tags/" + ARN.format("lambda", "function:tell"), {"Tags": {"n": str(i)}})
        check_same(*servers)
        assert [tell(server)["pid"] for server in servers] == pids, "an execution environment of another function was restarted"
        release(folder)
        names = [f"event{i}" for i in range(3)] + [f"group{i}-{k}" for i in range(3) for k in range(2)]
        wait_until("the work to end", lambda: all("end " + name in ledger(folder) for name in names))
        check_without_reads(servers, folder)
    lines = ledger(folder)
    assert sorted(lines) == sorted(f"{what} {name}" for name in names for what in ("begin", "end")), lines
    assert all(lines.index(f"end group{i}-0") < lines.index(f"begin group{i}-1") for i in range(3)), lines


def check_without_reads(servers, folder):
    """Invocations see changes too. What was just created is never "not found"."""
    one, two, three = servers
    for i in range(5):
        ask(one, "POST", FUNCTIONS + "/tell/aliases", {"Name": f"new{i}", "FunctionVersion": "$LATEST"})
        tell(two, f"tell:new{i}")
        url = ask(one, "POST", f"/2021-10-31/functions/tell/url?Qualifier=new{i}", {"AuthType": "NONE"})["FunctionUrl"]
        ok(three.call("GET", url[url.index("/_aws/"):]))
        sqs(one, "CreateQueue", QueueName=f"new{i}")
        sqs(two, "SendMessage", QueueUrl=f"new{i}", MessageBody="x")
    ask(one, "PUT", FUNCTIONS + "/tell/configuration", {"Environment": {"Variables": {"FOLDER": folder, "QUEUE": "", "SETTING": "new"}}})
    wait_until("the new setting", lambda: tell(three)["setting"] == "new")


def versions(server):
    return [version["Version"] for version in ask(server, "GET", FUNCTIONS + "/tell/versions")["Versions"]]


def names_of(server):
    """The names of the functions, and the number of schedules."""
    return sorted(f["FunctionName"] for f in ask(server, "GET", FUNCTIONS)["Functions"]), ok(server.call("GET", TRIGGERS)).count(b'"rate(1 day)"')


def template(db, folder):
    """Servers with their own copies of a project start together, restart, and reload."""
    paths = checkouts(folder, 3, EXTRA)

    def last_change():
        return db.ask("SELECT max(revision) FROM project.change")

    with contextlib.ExitStack() as stack:
        servers = start_together(stack, [member(db, "project", "--template", path) for path in paths])
        assert versions(servers[0]) == ["$LATEST", "1"] and names_of(servers[1]) == (["extra", "tell", "worker"], 1), names_of(servers[1])
        assert all(tell(server)["queue"] == server.url + "/000000000000/jobs.fifo" for server in servers)
        before = last_change()
    with contextlib.ExitStack() as stack:
        one, two = start_together(stack, [member(db, "project", "--template", path) for path in paths[:2]])
        assert last_change() == before, "a restart has changed the configuration"

        write(f"{folder}/0/src/app.py", APP.replace("CODE", "second"))
        wait_until("the reload", lambda: versions(two) == ["$LATEST", "1", "2"])
        wait_until("the reloaded code", lambda: [tell(server, "tell:live")["code"] for server in (one, two)] == ["second"] * 2)
        assert [tell(server, "tell:1")["code"] for server in (one, two)] == ["first"] * 2

        write(paths[2], TEMPLATE % folder)
        write(f"{folder}/2/src/app.py", APP.replace("CODE", "second"))
        with member(db, "project", "--template", paths[2]):
            assert names_of(one) == (["tell", "worker"], 0) and versions(one) == ["$LATEST", "1", "2"]
        write(paths[0], TEMPLATE % folder + EXTRA)
        wait_until("the function to be created again", lambda: names_of(two) == (["extra", "tell", "worker"], 1))
        assert tell(two, "extra")["code"] == "second"


need("awslambdaric")
if not os.path.exists(os.path.join(BUILD, "liblambdainvoke-postgres.so")):
    skip("liblambdainvoke-postgres is not built (libpq is missing)")
with database("-c", "fsync=off") as postgres:
    for part in (every_kind, running_work, template, database_down):
        if not sys.argv[1:] or part.__name__ in sys.argv[1:]:
            start = time.monotonic()
            with tempfile.TemporaryDirectory() as scratch:
                part(postgres, scratch)
            print(f"{part.__name__}: {time.monotonic() - start:.1f} s")
print("changes are applied in place, also after a freeze, and a template is applied once")
