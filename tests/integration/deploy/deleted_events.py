"""Only a call of the API destroys accepted work. Events without a function that can run wait, until their maximum age."""
import json
import os
import re
import subprocess
import tempfile

from database import database
from harness import wait_until
from serve import BUILD, serve, skip

FUNCTIONS = "/2015-03-31/functions"
HOUR_MS = 3600 * 1000
QUEUE = "arn:aws:sqs:us-east-1:000000000000:failed"


def function(**properties):
    code = {} if "CodeUri" in properties else {"InlineCode": "h = print"}
    return {"Type": "AWS::Serverless::Function", "Properties": {"Runtime": "python3.13", "Handler": "index.h", "Timeout": 60, **code, **properties}}


FUNCTION = function()
# A single wasted attempt would end its event.
NO_RETRY = function(EventInvokeConfig={"MaximumRetryAttempts": 0})


def ask(host, method, path, body=None):
    status, _, text = host.call(method, path, body)
    assert status // 100 == 2, (path, status, text)
    return text.decode()


def queue_events(host, name, n):
    ask(host, "POST", f"/_lambdainvoke/functions/{name.split(':')[0]}/pause")
    for _ in range(n):
        assert host.invoke(name, X_Amz_Invocation_Type="Event")[0] == 202


def total(host, metric):
    return int(re.search(rf"^lambdainvoke_{metric}_total (\d+)", ask(host, "GET", "/_lambdainvoke/metrics"), re.M)[1])


def wait_for_drops(host, name, n):
    wait_until(f"the log has {n} dropped events of {name}",
               lambda: sum(map(int, re.findall(rf"\b{name}: dropped (\d+) asynchronous", host.read_log()))) == n)


def wait_for_total(host, metric, n):
    wait_until(f"{metric} is {n}", lambda: total(host, metric) == n)


def health(host):
    return json.loads(ask(host, "GET", "/_lambdainvoke/health"))


def wait_until_degraded(host, reason):
    wait_until(f"the health check says: {reason}", lambda: reason in health(host).get("reason", ""))
    assert health(host)["status"] == "degraded"


def resume(host, name):
    ask(host, "POST", f"/_lambdainvoke/functions/{name}/resume")


def exists(host, name):
    return host.call("GET", f"{FUNCTIONS}/{name}")[0] == 200


def save(host, folder, resources, has, lacks=None):
    write_template(folder, resources)
    wait_until("the deployment", lambda: exists(host, has) and not (lacks and exists(host, lacks)))


def start(folder, *more, clock="real"):
    return serve("--template", folder + "/template.json", *more, clock=clock, handlers=False)


def write_template(folder, resources):
    with open(folder + "/next", "w") as file:
        json.dump({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources}, file)
    os.rename(folder + "/next", folder + "/template.json")


def alias(name):
    return {"Type": "AWS::Lambda::Alias", "Properties": {"FunctionName": {"Ref": "Work"}, "Name": name, "FunctionVersion": "$LATEST"}}


def removed_by_hot_reload_and_added_again(folder, *storage):
    resources = {"Stays": FUNCTION, "Work": NO_RETRY, "Live": alias("live")}
    write_template(folder, resources)
    with start(folder, *storage) as host:
        queue_events(host, "Work", 40)
        queue_events(host, "Work:live", 3)
        save(host, folder, {"Stays": FUNCTION, "Work": NO_RETRY}, has="Work", lacks="Work:live")
        host.process.wait_for_log("Work:live: deleted with 3 queued events, which will wait")
        wait_until_degraded(host, "the events of Work:live wait: it was removed from the template")
        save(host, folder, {"Stays": FUNCTION, "Renamed": NO_RETRY}, has="Renamed", lacks="Work")
        host.process.wait_for_log("Work: deleted with 40 queued events, which will wait")
        assert host.invoke("Work", X_Amz_Invocation_Type="Event")[0] == 404
        save(host, folder, {"Stays": FUNCTION, "Work": NO_RETRY}, has="Work", lacks="Renamed")
        resume(host, "Work")
        wait_for_total(host, "events_succeeded", 40)
        wait_until_degraded(host, "the events of Work:live wait")
        write_template(folder, resources)
        wait_for_total(host, "events_succeeded", 43)
        wait_until("a healthy server", lambda: health(host)["status"] == "ok")
        assert total(host, "events_dropped") == 0


def removed_until_the_maximum_age(folder, *storage):
    config = {"MaximumEventAgeInSeconds": 7200, "DestinationConfig": {"OnFailure": {"Type": "SQS", "Destination": QUEUE}}}
    write_template(folder, {"Stays": FUNCTION, "Work": FUNCTION, "Saved": function(EventInvokeConfig=config)})
    with start(folder, *storage, clock="virtual") as host:
        queue_events(host, "Work", 5)
        queue_events(host, "Saved", 2)
        write_template(folder, {"Stays": FUNCTION})
        wait_until("the deployment", lambda: not exists(host, "Work") and not exists(host, "Saved"))
        host.advance(2 * HOUR_MS - 1000)
        assert host.messages("failed") == []
        host.advance(2000)
        wait_until("the destination's records", lambda: len(host.messages("failed")) == 2)
        context = json.loads(host.messages("failed")[0]["Body"])["requestContext"]
        assert (context["condition"], context["approximateInvokeCount"]) == ("EventAgeExceeded", 0), context
        assert total(host, "events_dropped") == 0
        host.advance(4 * HOUR_MS)
        wait_for_total(host, "events_dropped", 5)
        assert health(host)["status"] == "ok"
    if storage:
        listing = subprocess.run([BUILD + "/lambdainvoke", "failed", "list", storage[1] + "/lambdainvoke.db"],
                                 capture_output=True, text=True, check=True).stdout
        assert len(re.findall(r"\bWork\b", listing)) == 5, listing


def deleted_through_the_api():
    with serve("--set", "failed.events=0", clock="virtual") as host:
        queue_events(host, "echo", 4)
        ask(host, "DELETE", FUNCTIONS + "/echo")
        host.process.wait_for_log("echo: deleted with 4 queued events, which will be dropped")
        host.advance(30000)
        assert total(host, "events_dropped") == 0
        host.advance(300000)
        wait_for_drops(host, "echo", 4)
        assert total(host, "events_dropped") == 4


def started_with_another_template_or_none(folder):
    data = "--data", folder + "/data"
    write_template(folder, {"Stays": FUNCTION, "Work": NO_RETRY})
    with start(folder, *data, clock="virtual") as host:
        queue_events(host, "Work", 5)
    with serve(*data, handlers=False) as host:
        resume(host, "Work")
        host.advance(HOUR_MS)
        wait_until_degraded(host, "the events of Work wait: this server cannot run its code")
    write_template(folder, {"Other": FUNCTION})
    for _ in range(2):
        with start(folder, *data, clock="virtual") as host:
            host.advance(HOUR_MS)
            wait_until_degraded(host, "the events of Work wait: it was removed from the template")
    write_template(folder, {"Work": NO_RETRY})
    with start(folder, *data, clock="virtual") as host:
        host.advance(HOUR_MS)
        wait_for_total(host, "events_succeeded", 5)
        assert total(host, "events_dropped") == 0


def code_is_missing_for_a_while(folder):
    write_template(folder, {"Work": function(CodeUri="src", EventInvokeConfig={"MaximumRetryAttempts": 0})})
    os.mkdir(folder + "/src")
    with open(folder + "/src/index.py", "w") as file:
        file.write("h = print\n")
    with start(folder) as host:
        assert host.invoke("Work", X_Amz_Invocation_Type="Event")[0] == 202
        wait_for_total(host, "events_succeeded", 1)
        os.rename(folder + "/src", folder + "/away")
        host.process.wait_for_log("reload failed")
        assert host.invoke("Work", X_Amz_Invocation_Type="Event")[0] == 202
        wait_until_degraded(host, "the events of Work wait: this server cannot run its code")
        os.rename(folder + "/away", folder + "/src")
        wait_for_total(host, "events_succeeded", 2)
        os.rename(folder + "/src/index.py", folder + "/away")
        wait_until("a failing invocation", lambda: host.invoke("Work")[1].get("x-amz-function-error"))
        assert host.invoke("Work", X_Amz_Invocation_Type="Event")[0] == 202
        wait_until_degraded(host, "the events of Work wait: this server cannot run its code")
        os.rename(folder + "/away", folder + "/src/index.py")
        wait_for_total(host, "events_succeeded", 3)
        assert total(host, "events_dropped") == 0


def stream_records_wait_for_a_removed_function(folder):
    source = {"Type": "Kinesis", "Properties": {"Stream": {"Fn::GetAtt": ["Clicks", "Arn"]}, "StartingPosition": "LATEST"}}
    resources = {"Clicks": {"Type": "AWS::Kinesis::Stream", "Properties": {"Name": "clicks", "ShardCount": 1}}, "Stays": FUNCTION}
    write_template(folder, resources | {"Work": function(Events={"Click": source})})
    with start(folder, "--data", folder + "/data") as host:
        ask(host, "POST", "/_lambdainvoke/streams/clicks/records?key=a", "first")
        host.process.wait_for_log("Zmlyc3Q=")
        ask(host, "POST", "/_lambdainvoke/functions/Work/pause")
        ask(host, "POST", "/_lambdainvoke/streams/clicks/records?key=a", "second")
        save(host, folder, resources, has="Stays", lacks="Work")
        save(host, folder, resources | {"Work": function(Events={"Click": source})}, has="Work")
        resume(host, "Work")
        host.process.wait_for_log("c2Vjb25k")
        ask(host, "POST", "/_lambdainvoke/functions/Work/pause")
        ask(host, "POST", "/_lambdainvoke/streams/clicks/records?key=a", "third")
        write_template(folder, resources | {"Work": FUNCTION})
        wait_until("a disabled mapping", lambda: '"State":"Disabled"' in ask(host, "GET", "/2015-03-31/event-source-mappings"))
    with start(folder, "--data", folder + "/data") as host:
        resume(host, "Work")
        assert "dGhpcmQ=" not in host.read_log()
        write_template(folder, resources | {"Work": function(Events={"Click": source})})
        host.process.wait_for_log("dGhpcmQ=")


def a_version_with_events_keeps_its_function(folder):
    write_template(folder, {"Stays": FUNCTION, "Work": function(AutoPublishAlias="live")})
    with start(folder) as host:
        queue_events(host, "Work:1", 2)
        write_template(folder, {"Stays": FUNCTION})
        host.process.wait_for_log("Work was removed from the template, but cannot be deleted yet: events wait for one of its versions")
        resume(host, "Work")
        wait_for_total(host, "events_succeeded", 2)
        save(host, folder, {"Renamed": FUNCTION}, has="Renamed", lacks="Work")


def a_restored_function_keeps_its_limit(folder):
    code = f"import os, time\ndef h(e, c):\n    os.mkdir({folder + '/busy'!r})\n    time.sleep(0.1)\n    os.rmdir({folder + '/busy'!r})"
    work = function(InlineCode=code, ReservedConcurrentExecutions=1, EventInvokeConfig={"MaximumRetryAttempts": 0})
    others = {f"Other{n}": FUNCTION for n in range(10)}
    write_template(folder, {"Stays": FUNCTION, "Work": work})
    with start(folder, "--set", "async.throttle_wake=2") as host:
        queue_events(host, "Work", 4)
        save(host, folder, {"Stays": FUNCTION}, has="Stays", lacks="Work")
        write_template(folder, {"Work": work, **others})
        wait_for_total(host, "events_succeeded", 4)
        assert "FileExistsError" not in host.read_log()


def another_server_lets_them_wait_too(folder, queue):
    resources = {"Stays": FUNCTION, "Work": NO_RETRY, "Live": alias("live")}
    write_template(folder, resources)
    with start(folder, *queue) as first, serve(*queue, "--allow-code", clock="real", handlers=False) as second:
        queue_events(second, "Work:live", 2)
        save(first, folder, {"Stays": FUNCTION, "Work": NO_RETRY}, has="Work", lacks="Work:live")
        wait_until_degraded(second, "the events of Work:live wait: it was removed from the template")
        save(first, folder, resources, has="Work:live")
        wait_until("the alias on the second server", lambda: health(second)["status"] == "ok")
        for host in first, second:
            queue_events(host, "Work", 2)
        save(first, folder, {"Stays": FUNCTION}, has="Stays", lacks="Work")
        wait_until_degraded(second, "wait: it was removed from the template")
        write_template(folder, resources)
        wait_until("all events", lambda: total(first, "events_succeeded") + total(second, "events_succeeded") == 6)


def a_purge_ends_the_wait(folder):
    write_template(folder, {"Stays": FUNCTION, "Work": FUNCTION})
    with start(folder) as host:
        queue_events(host, "Work", 3)
        save(host, folder, {"Stays": FUNCTION}, has="Stays", lacks="Work")
        wait_until_degraded(host, "or purge them")
        assert host.call("POST", "/_lambdainvoke/functions/Work/purge?Qualifier=other")[0] == 404
        assert ask(host, "POST", "/_lambdainvoke/functions/Work/purge") == '{"Purged":3}'
        assert health(host)["status"] == "ok"


if __name__ == "__main__":
    deleted_through_the_api()
    for case in removed_by_hot_reload_and_added_again, removed_until_the_maximum_age:
        with tempfile.TemporaryDirectory() as top:
            case(top)
            case(top, "--data", top + "/data")
    for case in (started_with_another_template_or_none, code_is_missing_for_a_while, stream_records_wait_for_a_removed_function,
                 a_version_with_events_keeps_its_function, a_restored_function_keeps_its_limit, a_purge_ends_the_wait):
        with tempfile.TemporaryDirectory() as top:
            case(top)
    if not os.path.exists(os.path.join(BUILD, "liblambdainvoke-postgres.so")):
        skip("the rest has passed, but liblambdainvoke-postgres is not built (libpq is missing)")
    with database("-c", "fsync=off") as postgres, tempfile.TemporaryDirectory() as top:
        removed_by_hot_reload_and_added_again(top, "--queue", postgres.uri("?ttl=20000"))
        another_server_lets_them_wait_too(top, ["--queue", postgres.uri("?schema=two&ttl=20000")])
    print("events wait for a function that a template has dropped, or that cannot run")
