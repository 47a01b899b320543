"""The queued events of a deleted function, alias or version are logged and counted. Persistent storage keeps them as failed events."""
import json
import os
import re
import tempfile

from database import database
from harness import wait_until
from serve import BUILD, serve, skip

FUNCTIONS = "/2015-03-31/functions"
FUNCTION = {"Type": "AWS::Serverless::Function", "Properties": {"Runtime": "python3.13", "Handler": "index.h", "InlineCode": "h = print"}}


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


def wait_for_kept(host, name, n):
    wait_for_drops(host, name, n)
    host.process.wait_for_log("was deleted; the failed events have a copy of each")


def write_template(folder, resources):
    with open(folder + "/next", "w") as file:
        json.dump({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources}, file)
    os.rename(folder + "/next", folder + "/template.json")


def alias(name):
    return {"Type": "AWS::Lambda::Alias", "Properties": {"FunctionName": {"Ref": "Work"}, "Name": name, "FunctionVersion": "$LATEST"}}


def removed_by_hot_reload(folder, *storage):
    wait_for_end = wait_for_kept if storage else wait_for_drops
    fate = "fail, and be kept with the failed events" if storage else "be dropped"
    os.mkdir(folder)
    resources = {"Stays": FUNCTION, "Work": FUNCTION, "Live": alias("live"), "Saved": alias("saved")}
    write_template(folder, resources)
    with serve("--template", folder + "/template.json", *storage, clock="real", handlers=False) as host:
        ask(host, "PUT", "/2019-09-25/functions/Work/event-invoke-config?Qualifier=saved", {
            "MaximumRetryAttempts": 0, "DestinationConfig": {"OnFailure": {"Destination": "arn:aws:sqs:us-east-1:000000000000:failed"}}})
        for name, n in ("Work", 40), ("Work:live", 3), ("Work:saved", 1):
            queue_events(host, name, n)
        del resources["Live"]
        write_template(folder, resources)
        wait_for_end(host, "Work:live", 3)
        assert total(host, "events_dropped") == 3
        write_template(folder, {"Stays": FUNCTION})
        host.process.wait_for_log("Work:saved: deleted with 1 queued event, which will fail, and go to the on-failure destination")
        host.process.wait_for_log("Work: deleted with 40 queued events, which will " + fate)
        wait_for_end(host, "Work", 40)
        wait_until("the delivery to the destination", lambda: total(host, "events_delivered") == 1)
        assert total(host, "events_dropped") == 43


def deleted_through_the_api():
    with serve(clock="virtual") as host:
        queue_events(host, "echo", 4)
        ask(host, "DELETE", FUNCTIONS + "/echo")
        host.process.wait_for_log("echo: deleted with 4 queued events, which will be dropped")
        host.advance(30000)
        assert total(host, "events_dropped") == 0
        host.advance(300000)
        wait_for_drops(host, "echo", 4)
        assert total(host, "events_dropped") == 4


def removed_from_the_template_between_two_runs(folder):
    def start(*names):
        write_template(folder, dict.fromkeys(names, FUNCTION))
        return serve("--template", folder + "/template.json", "--data", folder + "/stack", clock="real", handlers=False)

    with start("Stays", "Leaves") as host:
        queue_events(host, "Leaves", 5)
    with start("Stays") as host:
        wait_for_kept(host, "Leaves", 5)
        assert total(host, "events_dropped") == 5


if __name__ == "__main__":
    deleted_through_the_api()
    with tempfile.TemporaryDirectory() as top:
        removed_by_hot_reload(top + "/memory")
        removed_by_hot_reload(top + "/sqlite", "--data", top + "/data")
        removed_from_the_template_between_two_runs(top)
    if not os.path.exists(os.path.join(BUILD, "liblambdainvoke-postgres.so")):
        skip("the rest has passed, but liblambdainvoke-postgres is not built (libpq is missing)")
    with database("-c", "fsync=off") as postgres, tempfile.TemporaryDirectory() as top:
        removed_by_hot_reload(top + "/cluster", "--queue", postgres.uri("?ttl=20000"))
    print("the events of deleted functions, aliases and versions are logged and counted")
