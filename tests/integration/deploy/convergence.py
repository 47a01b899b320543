"""Applying a template A and then B equals applying B, whatever was deleted through the API in between. Other changes through the API stay
while the template does not change their resources, unless a deployment was cut off.

    convergence.py [reload] [restart] [cluster]

Each seed gives a pair of templates (variations.py). SEEDS=FIRST..LAST chooses them. A failure names its seed."""
import contextlib
import json
import os
import random
import re
import sys
from urllib.parse import quote

from deploy import variations
from database import database
from deploy.deploy_site import (ARN, FUNCTIONS, MAPPINGS, MARKER, NO_CODE, SMALL_ZIP, TRIGGERS, Site, arn, aws_request, create_function, fixed_addresses, function,
                         resource, sns_request, template, temporary_folder)
from deploy.deploy_state import assert_same, normalize, read_state, wait_for_state

OPTIONS = ["--allow-code", *NO_CODE]
KEPT = "was changed through the API, and stays"
HOLDERS_OF_DATA = ("queue ", "stream ", "table ")  # they stay when the template drops them


def create_own_resources(server):
    """Resources of a client, of which some belong to the template's function Anchor and its queue DeadLetters."""
    create_function(server, "own")
    server.ask("PUT", "/2017-10-31/functions/own/concurrency", {"ReservedConcurrentExecutions": 7})
    server.aws("sqs.CreateQueue", QueueName="own", Attributes={"DelaySeconds": "7"})
    server.sns("CreateTopic", Name="own")
    server.ask("POST", MAPPINGS, {"FunctionName": "own", "EventSourceArn": ARN % ("sqs", "DeadLetters")})
    for name in "own", "Anchor":
        server.ask("POST", f"{FUNCTIONS}/{name}/aliases", {"Name": "own", "FunctionVersion": "$LATEST"})
        server.ask("POST", f"/2021-10-31/functions/{name}/url", {"AuthType": "NONE"})
        server.ask("PUT", f"/2019-09-25/functions/{name}/event-invoke-config", {"MaximumRetryAttempts": 1})
        server.ask("POST", f"{FUNCTIONS}/{name}/policy", {"StatementId": "own", "Action": "lambda:InvokeFunction", "Principal": "s3.amazonaws.com"})
        server.ask("POST", MAPPINGS, {"FunctionName": name, "EventSourceArn": ARN % ("sqs", "own")})
        server.ask("POST", TRIGGERS, {"Kind": "events", "FunctionName": name, "Options": {"ruleName": f"for-{name}", "pattern": {"source": ["own"]}}})


def list_damage(server, key, item):
    """The requests that would change or delete one of the template's resources. The server may refuse some."""
    kind, name = key.split(" ", 1)
    owner, _, qualifier = name.partition(":")
    query = f"?Qualifier={quote(qualifier)}" if qualifier else ""

    def change_or_delete(path, body):
        return [("PUT", path, body), ("DELETE", path)]

    if kind == "function":
        settings = {"Description": "damaged", "Timeout": 7, "Layers": [], "Environment": {"Variables": {"BAD": "1"}},
                    "DeadLetterConfig": {"TargetArn": ARN % ("sqs", "own")}, "LoggingConfig": {"LogFormat": "JSON"}}
        changes = [("PUT", f"{FUNCTIONS}/{name}/code", {"ZipFile": SMALL_ZIP, "Architectures": ["arm64"]}),
                   ("PUT", f"{FUNCTIONS}/{name}/configuration", settings)]
        changes += [("DELETE", f"{FUNCTIONS}/{name}?Qualifier={quote(version)}") for version in item["Versions"] if version != "$LATEST"]
        if "Concurrency" in item:
            changes += change_or_delete(f"/2017-10-31/functions/{name}/concurrency", {"ReservedConcurrentExecutions": 2})
        if item["RecursiveLoop"] == "Allow":
            changes.append(("PUT", f"/2024-08-31/functions/{name}/recursion-config", {"RecursiveLoop": "Terminate"}))
        return changes if name == "Anchor" else [*changes, ("DELETE", f"{FUNCTIONS}/{name}")]
    if kind == "alias":
        return change_or_delete(f"{FUNCTIONS}/{owner}/aliases/{qualifier}", {"FunctionVersion": "$LATEST", "Description": "damaged"})
    if kind == "url":
        return change_or_delete(f"/2021-10-31/functions/{owner}/url{query}", {"AuthType": "NONE", "Cors": {"MaxAge": 77}})
    if kind == "event-config":
        return change_or_delete(f"/2019-09-25/functions/{owner}/event-invoke-config{query}", {"MaximumEventAgeInSeconds": 77})
    if kind == "provisioned":
        return change_or_delete(f"/2019-09-30/functions/{owner}/provisioned-concurrency{query}", {"ProvisionedConcurrentExecutions": 3})
    if kind == "layer":
        return [("DELETE", f"/2018-10-31/layers/{owner}/versions/{qualifier}")]
    if kind == "mapping":
        tags = "/2017-03-31/tags/" + quote(item["EventSourceMappingArn"])
        return [*change_or_delete(f"{MAPPINGS}/{name}", {"BatchSize": 7, "Enabled": item["State"] == "Disabled"}),
                ("PUT", f"{MAPPINGS}/{name}", {"FunctionName": "own:own"}), *[("POST", tags, {"Tags": {tag: "damaged"}}) for tag in item["Tags"]]]
    if kind == "trigger":
        return change_or_delete(f"{TRIGGERS}/{name}", {"State": "DISABLED" if item["State"] == "ENABLED" else "ENABLED"})
    if kind == "queue":
        changes = [aws_request("sqs.SetQueueAttributes", QueueUrl=server.queue_url(name),
                               Attributes={"DelaySeconds": "7", "VisibilityTimeout": "1", "MessageRetentionPeriod": "77"})]
        return changes if name == "DeadLetters" else [*changes, aws_request("sqs.DeleteQueue", QueueUrl=server.queue_url(name))]
    if kind == "topic":
        return [sns_request("DeleteTopic", TopicArn=item["TopicArn"]),
                sns_request("SetTopicAttributes", TopicArn=item["TopicArn"], AttributeName="ContentBasedDeduplication", AttributeValue="true")]
    if kind == "stream":
        return [("POST", f"/_lambdainvoke/streams/{name}/split", {"Shard": 0})]
    return []


def is_healed(request):
    """Whether the next deployment undoes this damage."""
    return request[0] == "DELETE" or any(word in str(request) for word in ("DeleteQueue", "DeleteTopic", "/split"))


def damage(server, state, chance, may_send, shares=(0, 0.1, 0.4)):
    """Change or delete a random share of the resources."""
    share = chance.choice(shares)
    # Random IDs must not decide the order, or a seed would not be repeatable.
    for key in sorted(state, key=lambda key: f"mapping {state[key]['FunctionArn']} {state[key].get('EventSourceArn')}" if key.startswith("mapping") else key):
        requests = list(filter(may_send, list_damage(server, key, state[key])))
        if requests and chance.random() < share:
            request = chance.choice(requests)
            status, _, text = server.call(*request)
            assert status < 500, (request, status, text)
            print(f"  damage: {request[:3]!s:.200}: {status}")


def disturb(server, seed, may_send=is_healed):
    before = read_state(server)
    create_own_resources(server)
    damage(server, before, random.Random(seed), may_send)
    return before


@contextlib.contextmanager
def edit_record(site):
    path = site.data / "template.json"
    record = json.loads(path.read_text())
    yield record
    path.write_text(json.dumps(record))


def without_skipped_pipes(state, b):
    """A stream's pipe that B skips stays as a stopped one, for its checkpoints."""
    pipes = {name: each["Properties"] for name, each in b["Resources"].items() if each["Type"] == "AWS::Pipes::Pipe"}
    services = {service for name, service in (("StreamPipe", ":kinesis:"), ("TablePipe", ":dynamodb:"))
                if re.search(":states:|:logs:", str(pipes.get(name, {}).get("Target")))}

    def is_skipped(item):
        return "Pipe" in item and item["State"] == "DISABLED" and any(service in item["SourceArn"] for service in services)

    return {key: item for key, item in state.items() if not (key.startswith("trigger ") and is_skipped(item))}


def without_retained_mappings(state):
    """A stream's mapping at LATEST whose function is gone cannot tell whether records wait, so it is only disabled."""
    def is_retained(item):
        name = item["FunctionArn"].partition(":function:")[2]
        has_function = f"function {name}" in state or f"alias {name}" in state
        is_of_stream = "stream/" in item.get("EventSourceArn", "")
        return is_of_stream and item["StartingPosition"] == "LATEST" and item["State"] == "Disabled" and not has_function

    return {key: item for key, item in state.items() if not (key.startswith("mapping ") and is_retained(item))}


def check_result(folder, storage, b, before, after):
    after = without_retained_mappings(without_skipped_pipes(after, b))
    with Site(folder, storage, options=OPTIONS).run(b) as fresh:
        create_own_resources(fresh)
        expected = normalize(read_state(fresh))
    left = {key for key in before if key.startswith(HOLDERS_OF_DATA) and key not in expected}
    assert_same("A and then B differs from B", expected, {key: each for key, each in normalize(after).items() if key not in left})


def by_reload(folder, storage, seed, a, b):
    site = Site(folder, storage, options=OPTIONS)
    with site.run(a) as server:
        before = disturb(server, seed)
        site.reload(server, b)
        after = read_state(server)
        site.reload(server, b)
        assert_same("the second reload of B has changed something", after, read_state(server))
    return before, after


def by_restart(folder, storage, seed, a, b):
    """A deployment that was cut off may have changed anything."""
    site = Site(folder, storage, options=[*OPTIONS, *fixed_addresses()])
    with site.run(a) as server:
        before = disturb(server, seed, may_send=bool)
    with edit_record(site) as record:
        assert "Unfinished" not in record
        record["Unfinished"] = {"Call": "Unfinished"}
    with site.run(b) as server:
        after = read_state(server)
    with site.run(b) as server:
        assert_same("the second start with B has changed something", after, read_state(server))
    return before, after


def in_cluster(folder, storage, seed, a, b):
    """B comes by a reload or by the start of another server, and then once more in the other way."""
    site = Site(folder, storage, options=OPTIONS)
    with site.run(a) as server, site.run(None) as follower:
        # A starting server recreates a deleted dead-letter queue that a stored queue names, but the running servers do not.
        dead_letter_queues = [json.loads(each["RedrivePolicy"])["deadLetterTargetArn"].split(":")[-1]
                              for key, each in read_state(follower).items() if key.startswith("queue ") and "RedrivePolicy" in each]
        spared = [aws_request("sqs.DeleteQueue", QueueUrl=follower.queue_url(name)) for name in dead_letter_queues]
        before = disturb(follower, seed, lambda request: is_healed(request) and request not in spared)

        def reload():
            site.reload(server, b)
            return read_state(server)

        def start():
            with site.neighbor().run(b) as second:
                return read_state(second)

        first, again = (reload, start) if seed % 2 else (start, reload)
        after = first()
        wait_for_state("the state of a server without a template", follower, after)
        assert_same("the second deployment of B has changed something", after, again())
    return before, after


def read_without_marker(server):
    return {key: each for key, each in read_state(server).items() if key != f"function {MARKER}"}


def list_kept(server):
    """Equal warnings may share a line."""
    return sorted((name, what) for names, what in re.findall(f"warning: (.*?): (.*) {KEPT}", server.read_log()) for name in names.split(", "))


def check_changes_stay(folder, storage, seed, a):
    """The template is deployed again in each way that the storage allows, before and after the changes."""
    site = Site(folder, storage, options=[*OPTIONS, *fixed_addresses()])
    with site.run(a) as server:
        assert KEPT not in site.reload(server, a), "a change is reported, but there was none"
        before = read_without_marker(server)
        create_own_resources(server)
        damage(server, before, random.Random(seed), lambda request: not is_healed(request), shares=[0.4])
        changed = read_without_marker(server)
        assert KEPT in site.reload(server, a) or all(changed.get(key) == before[key] for key in before)
        assert_same("a reload has undone changes", changed, read_without_marker(server))
        warnings = list_kept(server)
    if storage:
        with site.run(a) as server:
            assert_same("a restart has undone changes", changed, read_without_marker(server))
            assert list_kept(server) == warnings, (list_kept(server), warnings)


def check_record_without_checksums(folder, a):
    """Earlier releases have stored fewer checksums."""
    site = Site(folder, "data", options=[*OPTIONS, *fixed_addresses()])
    with site.run(a):
        pass
    with edit_record(site) as record:
        for entry in record.values():
            entry.pop("Checksum", None)
    with site.run(a) as server:
        assert KEPT not in server.read_log(), "a change is reported, but there was none"


def check_seed(way, storage, seed):
    without = variations.LOCAL_STREAMS if way is in_cluster else ()
    a = variations.generate(seed, without=without)
    b = variations.generate(seed, edit=1, change=(0.1, 0.4, 1.0)[seed % 3], without=without)
    with temporary_folder() as folder:
        Site(folder, files=variations.FILES)
        try:
            check_result(folder, storage, b, *way(folder, storage, seed, a, b))
            check_changes_stay(folder, storage, seed, a)
            if storage == "data":
                check_record_without_checksums(folder, a)
        except BaseException:
            print(f"seed {seed} has failed {way.__name__}", file=sys.stderr)
            raise


def check_an_operator_s_changes():
    """They stay over restarts, also with --strict and with the record of an earlier release, until the template changes their resources."""
    def write(limit, team):
        mapping = resource("Lambda::EventSourceMapping", FunctionName=arn("Reader"), EventSourceArn=arn("Queue"), Tags=[{"Key": "team", "Value": team}])
        reader = function(ReservedConcurrentExecutions=limit, Environment={"Variables": {"TEAM": team}})
        return template(Queue=resource("SQS::Queue"), Reader=reader, Mapping=mapping)

    def read(server):
        mapping = server.ask("GET", f"{MAPPINGS}/{uuid}")
        reader = server.ask("GET", f"{FUNCTIONS}/Reader")
        return (reader["Concurrency"]["ReservedConcurrentExecutions"], reader["Configuration"]["Environment"]["Variables"]["TEAM"], mapping["State"],
                server.ask("GET", "/2017-03-31/tags/" + quote(mapping["EventSourceMappingArn"]))["Tags"]["team"])

    with temporary_folder() as folder:
        site = Site(folder, "data", options=[*NO_CODE, "--strict", "--allow-code"])
        with site.run(write(5, "shop")) as server:
            uuid = server.ask("GET", MAPPINGS)["EventSourceMappings"][0]["UUID"]
            server.ask("PUT", "/2017-10-31/functions/Reader/concurrency", {"ReservedConcurrentExecutions": 0})
            server.ask("PUT", f"{FUNCTIONS}/Reader/configuration", {"Environment": {"Variables": {"TEAM": "on-call"}}})
            server.ask("PUT", f"{MAPPINGS}/{uuid}", {"Enabled": False})
        for _ in range(2):
            with site.run(write(5, "shop")) as server:
                assert read(server) == (0, "on-call", "Disabled", "shop")
                for what in "Reader: the reserved concurrency", "Reader: the function's code or configuration", f"Mapping: the event source mapping {uuid}":
                    assert f"warning: {what} {KEPT}" in server.read_log(), what
            with edit_record(site) as record:
                for entry in record.values():
                    entry.pop("Checksum", None)
        with site.run(write(6, "shop")) as server:
            assert read(server) == (6, "on-call", "Disabled", "shop")
            assert "Reader: the reserved concurrency has changed since its last deployment, and is replaced" in server.read_log()
            site.reload(server, write(6, "sales"))
            assert read(server) == (6, "sales", "Enabled", "sales")


def check_a_deleted_dead_letter_queue():
    """Deleting it is no change of the queue that sends to it."""
    document = template(Dead=resource("SQS::Queue"), Queue=resource("SQS::Queue", RedrivePolicy={"deadLetterTargetArn": arn("Dead"), "maxReceiveCount": 2}))
    with temporary_folder() as folder:
        site = Site(folder, "data", options=[*NO_CODE, *fixed_addresses()])
        with site.run(document) as server:
            before = normalize(read_without_marker(server))
            server.aws("sqs.DeleteQueue", QueueUrl=server.queue_url("Dead"))
        with site.run(document) as server:
            assert_same("the queues differ", before, normalize(read_without_marker(server)))


def check_a_dropped_function_with_latest_published():
    """No event waits for that version, so the function is deleted."""
    config = {"LambdaManagedInstancesCapacityProviderConfig": {"CapacityProviderArn": variations.PROVIDER}}
    pooled = resource("Lambda::Function", Runtime="python3.13", Handler="index.handler", Role=variations.ROLE, Code={"ZipFile": "handler = print"},
                      CapacityProviderConfig=config, MemorySize=2048, PublishToLatestPublished=True)
    with temporary_folder() as folder:
        site = Site(folder, options=NO_CODE)
        with site.run(template(Pooled=pooled)) as server:
            assert "$LATEST.PUBLISHED" in read_state(server)["function Pooled"]["Versions"]
            site.reload(server, template(Queue=resource("SQS::Queue")))
            assert "function Pooled" not in read_state(server)


def main(ways):
    first, last = map(int, os.environ.get("SEEDS", "1..2").split(".."))
    n_properties = variations.check_coverage()
    check_an_operator_s_changes()
    check_a_deleted_dead_letter_queue()
    check_a_dropped_function_with_latest_published()
    check_seed(by_restart, "data", 270109009)  # B renames a stream, and drops the alias of its mapping
    for name in ways:
        with database("-c", "fsync=off") if name == "cluster" else contextlib.nullcontext() as db:
            way, storage = {"reload": (by_reload, None), "restart": (by_restart, "data"), "cluster": (in_cluster, db)}[name]
            for seed in range(first, last + 1):
                check_seed(way, storage, seed)
    print(f"seeds {first} to {last} converge, with variations of {n_properties} properties")


if __name__ == "__main__":
    main(sys.argv[1:] or ["reload", "restart", "cluster"])
