"""Orders that two hosts of one database share: charged with retries, approved by a person, shipped by another function; and one of the hosts dies."""
import contextlib
import json
import os
import sys
import tempfile

import boto3
from botocore.config import Config
from database import database
from durable.durable_sdks import need_sdks
from harness import wait_until
from serve import serve

SHIP = """
import time
def ship(event, context):
    time.sleep(event.get("takes", 0))
    with open(event["ledger"], "a") as file:
        file.write("shipped ")
    return "on its way"
"""
ORDERS = {
    "python3.13": ("app.py", SHIP + """
from aws_durable_execution_sdk_python import durable_execution
from aws_durable_execution_sdk_python.config import Duration, StepConfig
from aws_durable_execution_sdk_python.retries import RetryStrategyConfig, create_retry_strategy

@durable_execution
def order(event, context):
    def note(what):
        with open(event["ledger"], "a") as file:
            file.write(what + " ")

    def charge(step):
        note("charge")
        with open(event["ledger"]) as file:
            if file.read().count("charge") == 1:
                raise ConnectionError("the bank does not answer")
        return {"amount": 42}

    policy = create_retry_strategy(RetryStrategyConfig(max_attempts=3, initial_delay=Duration.from_seconds(1)))
    paid = context.step(charge, name="charge", config=StepConfig(retry_strategy=policy))
    approved = context.wait_for_callback(lambda id, _: note("ask"), name="approval")
    sent = context.invoke("ship:$LATEST", {"ledger": event["ledger"], "takes": event["takes"]}, name="ship")
    return [paid["amount"], approved, sent]
"""),
    "nodejs22.x": ("app.js", """
const { appendFileSync, readFileSync } = require("node:fs");
const { withDurableExecution } = require("@aws/durable-execution-sdk-js");

exports.order = withDurableExecution(async (event, context) => {
  const note = what => appendFileSync(event.ledger, what + " ");
  const paid = await context.step("charge", async () => {
    note("charge");
    if (readFileSync(event.ledger, "utf8").split("charge").length === 2) throw new Error("the bank does not answer");
    return { amount: 42 };
  }, { retryStrategy: (error, attempt) => ({ shouldRetry: attempt < 3, delay: { seconds: 1 } }) });
  const approved = await context.waitForCallback("approval", async () => note("ask"));
  const sent = await context.invoke("ship", "ship:$LATEST", { ledger: event.ledger, takes: event.takes });
  return [paid.amount, approved, sent];
});
"""),
}


def write_template(folder):
    """Both hosts start with the same project."""
    functions = {"ship": ("python3.13", "ship", {}), **{runtime.split(".")[0]: (runtime, "order", {"DurableConfig": {"ExecutionTimeout": 3600}}) for runtime in ORDERS}}
    for runtime, (file, text) in ORDERS.items():
        os.mkdir(os.path.join(folder, runtime))
        with open(os.path.join(folder, runtime, file), "w", encoding="utf-8") as f:
            f.write(text)
    path = os.path.join(folder, "template.json")
    with open(path, "w", encoding="utf-8") as f:
        json.dump({"Transform": "AWS::Serverless-2016-10-31", "Resources": {name: {"Type": "AWS::Serverless::Function", "Properties": {
            "FunctionName": name, "Runtime": runtime, "Handler": "app." + handler, "CodeUri": runtime, "Timeout": 60, **more}}
            for name, (runtime, handler, more) in functions.items()}}, f)
    return path


def history(client, arn):
    return client.get_durable_execution_history(DurableExecutionArn=arn, IncludeExecutionData=True)["Events"]


def callback(client, arn):
    return next((event["CallbackStartedDetails"]["CallbackId"] for event in history(client, arn) if event["EventType"] == "CallbackStarted"), None)


def start(client, runtime, ledger, takes=0):
    payload = json.dumps({"ledger": ledger, "takes": takes})
    return client.invoke(FunctionName=runtime.split(".")[0] + ":$LATEST", InvocationType="Event", Payload=payload)["DurableExecutionArn"]


def approve(client, arn):
    id = wait_until("the order's callback", lambda: callback(client, arn))
    client.send_durable_execution_callback_success(CallbackId=id, Result=b'"Ada"')


def end(client, arn):
    return wait_until("the order's result", lambda: client.get_durable_execution(DurableExecutionArn=arn).get("Result"))


def test_dur_84_an_order_goes_on_wherever_it_is_asked_for(clients, folder):
    for runtime in ORDERS:
        ledger = f"{folder}/{runtime}.ledger"
        arn = start(clients[0], runtime, ledger)
        approve(clients[1], arn)
        result = json.loads(end(clients[0], arn))
        assert result[0] == 42 and "Ada" in result[1] and result[2] == "on its way", result
        with open(ledger, encoding="utf-8") as file:
            assert file.read() == "charge charge ask shipped ", runtime


def test_dur_84_a_function_whose_host_is_killed_is_invoked_again(hosts, clients, folder):
    ledger = f"{folder}/killed"
    arn = start(clients[0], "python3.13", ledger, takes=3)
    approve(clients[0], arn)
    wait_until("the chained invocation", lambda: [e for e in history(clients[1], arn) if e["EventType"] == "ChainedInvokeStarted"])
    hosts[0].process.kill()
    hosts[0].process.wait()
    assert json.loads(end(clients[1], arn))[2] == "on its way"


def main():
    need_sdks()
    with database("-c", "fsync=off") as server, contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        template = write_template(folder)
        hosts = [stack.enter_context(serve("--queue", server.uri("?ttl=1000"), "--template", template, clock="real")) for _ in range(2)]
        clients = [boto3.client("lambda", endpoint_url=host.url, region_name="us-east-1", config=Config(retries={"max_attempts": 0})) for host in hosts]
        test_dur_84_an_order_goes_on_wherever_it_is_asked_for(clients, folder)
        test_dur_84_a_function_whose_host_is_killed_is_invoked_again(hosts, clients, folder)


if __name__ == "__main__":
    sys.exit(main())
