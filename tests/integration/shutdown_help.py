"""What shutdown.py, shutdown_postgres.py and acknowledged.py share: a Python function that runs until the test releases it."""
import base64
import contextlib
import io
import os
import sys
import zipfile

from harness import TIMEOUT_S, wait_until
from serve import serve, skip

os.environ["PATH"] = os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]
ARN = "arn:aws:{}:us-east-1:000000000000:{}"

CODE = """
import json, os, time

def note(what):
    with open(os.environ["FOLDER"] + "/ledger", "a") as file:
        file.write(what + "\\n")

def hold(name):
    note("begin " + name)
    while not os.path.exists(os.environ["FOLDER"] + "/gate"):
        time.sleep(0.02)

def held(event, context):
    with open(os.environ["FOLDER"] + "/event-" + context.function_name, "w") as file:
        json.dump(event, file)
    hold(context.function_name)
    note("end " + context.function_name)
    return "done"

def quick(event, context):
    note("quick " + json.dumps(event))
    return "quick"

def calling(event, context):
    import boto3
    from botocore.config import Config
    lam, sqs, sns = (boto3.client(name, config=Config(retries={"total_max_attempts": 1})) for name in ("lambda", "sqs", "sns"))
    hold("calling")
    assert lam.invoke(FunctionName="quick", Payload=b'"nested"')["Payload"].read() == b'"quick"'
    lam.invoke(FunctionName="quick", InvocationType="Event", Payload=b'"queued"')
    sqs.send_message(QueueUrl=sqs.get_queue_url(QueueName="out")["QueueUrl"], MessageBody="sent")
    sns.publish(TopicArn="arn:aws:sns:us-east-1:000000000000:topic", Message="published")
    note("end calling")

def durable(event, context):
    from aws_durable_execution_sdk_python import durable_execution
    from aws_durable_execution_sdk_python.config import Duration

    def run(event, steps):
        steps.step(lambda _: held(event, context), name="held")
        steps.wait(Duration.from_seconds(1))
        steps.step(lambda _: note("last " + context.function_name), name="last")
        return "finished"
    return durable_execution(run)(event, context)
"""


def need(*modules):
    for module in modules:
        try:
            __import__(module)
        except ImportError:
            skip(f"{module} is not installed: make all-deps")


def ok(response):
    assert response[0] // 100 == 2, response
    return response[2]


def package():
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        archive.writestr("app.py", CODE)
    return {"ZipFile": base64.b64encode(data.getvalue()).decode()}


def create(host, folder, name, handler="held", **more):
    ok(host.call("POST", "/2015-03-31/functions", {
        "FunctionName": name, "Runtime": "python3.13", "Handler": "app." + handler, "Role": "arn:aws:iam::000000000000:role/any", "Timeout": 120,
        "Code": package(), "Environment": {"Variables": {"FOLDER": folder}}, **more}))


def send_event(host, name, body="{}"):
    ok(host.invoke(name, body, X_Amz_Invocation_Type="Event"))


def ledger(folder):
    with contextlib.suppress(FileNotFoundError), open(os.path.join(folder, "ledger")) as file:
        return file.read().splitlines()
    return []


def release(folder):
    open(os.path.join(folder, "gate"), "w").close()


def begin_shutdown(host):
    host.process.terminate()
    host.process.wait_for_log("shutting down")


def end_shutdown(host):
    """Return the server's log."""
    assert host.process.wait(TIMEOUT_S) == 0
    return host.read_log()


def server(*options, **more):
    return serve("--allow-code", *options, **{"clock": "real", "handlers": False, **more})


def survives_clean_restarts(folder, *options):
    """REL-11, REL-65: an event that was cut off more often than the poison limit of 3 still runs."""
    for n in range(1, 5):
        with server("--stop-time", "1", *options) as host:
            if n == 1:
                create(host, folder, "slow")
                send_event(host, "slow")
            wait_until(f"attempt {n}", lambda: ledger(folder).count("begin slow") == n)  # noqa: B023 - called at once
            begin_shutdown(host)
            log = end_shutdown(host)
            assert "1 invocations were interrupted" in log and "lost" not in log, log
    release(folder)
    with server(*options):
        wait_until("the event to finish", lambda: "end slow" in ledger(folder))
