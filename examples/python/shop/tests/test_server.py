"""Runs one scenario twice, on lambdainvoked and in this process, and compares everything that a client can see."""

import http.client
import json
import re
import shutil
import subprocess
import time
from contextlib import closing, contextmanager
from pathlib import Path
from types import SimpleNamespace

import boto3
import pytest
from lambdainvoke import Engine
from moto import mock_aws

SHOP = Path(__file__).parent.parent
DAY = 24 * 3600


def wait_until(shop, condition):
    """The server reads moto's table stream over HTTP, so a change arrives some time after the clock has moved."""
    deadline = time.monotonic() + 120
    while not (result := condition()):
        assert time.monotonic() < deadline, "the shop did not get there"
        shop.advance(1)
    return result


def scenario(shop):
    """Ada orders a chair and a table, and signs only for the chair. Returns what happened in 36 days."""
    sqs, lambda_, dynamodb = (
        shop.aws(boto3.client, "sqs"),
        shop.aws(boto3.client, "lambda"),
        shop.aws(boto3.resource, "dynamodb"),
    )

    def receive(queue, count):
        url, bodies = sqs.get_queue_url(QueueName=queue)["QueueUrl"], []

        def has_all():
            for message in sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10).get("Messages", []):
                bodies.append(message["Body"])
                sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
            return len(bodies) >= count

        wait_until(shop, has_all)
        return sorted(bodies)

    dynamodb.Table("Tokens").put_item(Item={"token": "secret", "customer": "ada"})
    responses = [
        shop.request("POST", "/orders", "guess", {"id": "1", "item": "chair"}),
        shop.request("POST", "/orders", "secret", {"id": "1", "item": "piano"}),
        shop.request("POST", "/orders", "secret", {"id": "1", "item": "chair"}),
        shop.request("POST", "/orders", "secret", {"id": "2", "item": "table"}),
    ]
    sqs.send_message(QueueUrl=sqs.get_queue_url(QueueName="Incoming")["QueueUrl"], MessageBody="not json")
    shop.advance(DAY)
    dead_letters = receive("IncomingDead", 1)
    responses.append(shop.request("POST", "/orders/ada-1/signature", "secret"))
    shop.advance(21 * DAY)
    mails = receive("Mail", 2)
    responses.append(shop.request("POST", "/orders/ada-1/signature", "secret"))
    shop.advance(14 * DAY)
    mails += receive("Mail", 1)
    responses += [shop.request("GET", f"/orders/ada-{number}", "secret") for number in (1, 2, 3)]
    histories = {
        execution["DurableExecutionName"]: [
            (event["EventType"], event.get("Name"))
            for event in lambda_.get_durable_execution_history(DurableExecutionArn=execution["DurableExecutionArn"])[
                "Events"
            ]
        ]
        for execution in lambda_.list_durable_executions_by_function(FunctionName="Fulfill", Qualifier="1")[
            "DurableExecutions"
        ]
    }
    return {
        "responses": responses,
        "dead letters": dead_letters,
        "mails": [json.loads(mail) for mail in mails],
        "histories": histories,
        "orders": {
            order["id"]: {**order, "callback": "random"} for order in dynamodb.Table("orders-dev").scan()["Items"]
        },
        "reports": {report["day"]: report["orders"] for report in dynamodb.Table("Reports").scan()["Items"]},
    }


@contextmanager
def in_process():
    with Engine() as engine, mock_aws():
        app = engine.load(SHOP)

        def request(method, path, token, body=None):
            response = app.http.request(method, path, json=body, headers={"Authorization": f"Bearer {token}"})
            return response.status, response.headers.get("location"), response.json()

        yield SimpleNamespace(
            request=request,
            advance=lambda seconds: app.advance(seconds=seconds),
            aws=lambda create, service: create(service),
        )


def send(address, method, path, body, **headers):
    with closing(http.client.HTTPConnection(address, timeout=300)) as connection:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json", **headers})
        response = connection.getresponse()
        return response.status, response.getheader("location"), json.load(response)


@contextmanager
def on_server(emulator, log):
    command = [
        "lambdainvoked",
        "--template",
        SHOP,
        "--strict",
        "--emulator",
        emulator,
        "--clock",
        "virtual",
        "--admin",
        "--listen",
        "127.0.0.1:0",
        "--api-listen",
        "127.0.0.1:0",
        "--set",
        f"env.idle_ms={100 * DAY * 1000}",
    ]  # the processes stay warm, which halves the time
    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output) as process:
        try:
            while not (
                started := re.search(
                    r"listens on http://([\d.:]+).*^Url = http://(\S+)\n", log.read_text(), re.S | re.M
                )
            ):
                assert process.poll() is None, "the server did not start"
                time.sleep(0.02)
            server, api = started.groups()

            def advance(seconds):
                assert send(server, "POST", "/_lambdainvoke/clock", {"advance_ms": seconds * 1000})[0] == 200

            yield SimpleNamespace(
                request=lambda method, path, token, body=None: send(
                    api, method, path, body, Authorization=f"Bearer {token}"
                ),
                advance=advance,
                aws=lambda create, service: create(
                    service,
                    endpoint_url=f"http://{server}",
                    region_name="us-east-1",
                    aws_access_key_id="test",
                    aws_secret_access_key="test",
                ),
            )
        finally:
            process.terminate()
            print(log.read_text())  # pytest shows it if the test fails


@contextmanager
def moto_server():
    server = pytest.importorskip("moto.server", reason="moto[server] is not installed").ThreadedMotoServer(
        "127.0.0.1", 0, verbose=False
    )
    server.start()
    try:
        yield "http://{}:{}".format(*server.get_host_and_port())
    finally:
        server.stop()


@pytest.mark.skipif(not shutil.which("lambdainvoked"), reason="lambdainvoked is not on the PATH")
def test_the_server_and_the_package_give_the_same_results(tmp_path):
    pytest.importorskip("awslambdaric", reason="the server needs awslambdaric to run Python functions")
    with in_process() as shop:
        local = scenario(shop)
    with moto_server() as emulator, on_server(emulator, tmp_path / "log") as shop:
        served = scenario(shop)
    assert served == local
    assert [status for status, _, _ in local["responses"]] == [403, 400, 202, 202, 409, 202, 200, 200, 404]
    assert [(mail["id"], mail["status"]) for mail in local["mails"]] == [
        ("ada-1", "SHIPPED"),
        ("ada-2", "SHIPPED"),
        ("ada-2", "LOST"),
    ]
    assert local["reports"]["2026-02-02"] == {"DELIVERED": 1, "SHIPPED": 1}
    assert sorted(local["histories"]) == ["ada-1", "ada-2"]
