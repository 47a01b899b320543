"""aioboto3 reaches the engine's own services, and never AWS. python.sh runs this apart from the package's tests, because aioboto3
needs an older botocore."""

import asyncio
import http.server
import json
import threading

import aioboto3
import pytest

from lambdainvoke import Engine, Error, explore


async def call(service, operation, **members):
    async with aioboto3.Session().client(service) as client:
        response = await getattr(client, operation)(**members)
        return json.loads(await response["Payload"].read()) if "Payload" in response else response


def test_a_handler_sends_a_message_and_invokes_a_function(lambda_engine):
    async def work():
        await call("sqs", "send_message", QueueUrl=queue.url, MessageBody="m")
        return await call("lambda", "invoke", FunctionName="slow", Payload="21")

    queue = lambda_engine.queue("q")
    lambda_engine.function("slow", lambda event, context: asyncio.run(asyncio.sleep(2, event * 2)))
    result = lambda_engine.function("f", lambda event, context: asyncio.run(work())).call()
    assert (result.payload, result.duration_ms, queue.messages) == (42, 2000, ["m"])


def test_a_test_gets_the_engines_errors_and_no_answer_from_aws(lambda_engine):
    lambda_engine.queue("q")
    with pytest.raises(Exception, match="QueueDoesNotExist|NonExistentQueue"):
        asyncio.run(call("sqs", "get_queue_url", QueueName="missing"))
    with pytest.raises(Error, match="was not sent to AWS.*moto's server"):
        asyncio.run(call("dynamodb", "list_tables"))


def test_no_call_reaches_aws_without_an_engine(monkeypatch):
    monkeypatch.setattr("socket.getaddrinfo", lambda *args, **_: pytest.fail(f"a name was resolved: {args}"))
    with pytest.raises(Error, match="was not sent to AWS, and no engine is open"):
        asyncio.run(call("dynamodb", "list_tables"))


def test_a_session_has_a_real_key_only_during_use_network(monkeypatch):
    async def get_key():
        return (await (await session.get_credentials()).get_frozen_credentials()).access_key

    key = "AKIA" + "INVENTED" * 2
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", key)
    session = aioboto3.Session()
    keys = [asyncio.run(get_key())]
    with Engine() as engine:
        engine.use_network()
        keys.append(asyncio.run(get_key()))
    assert [*keys, asyncio.run(get_key())] == ["testing", key, "testing"]


def test_its_reads_are_never_stale_because_its_other_calls_would_meet_the_old_item(monkeypatch):
    class Table(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            operations.append(self.headers["X-Amz-Target"].partition(".")[2])
            self.send_response(200)
            self.end_headers()

    async def work():
        await call("dynamodb", "put_item", TableName="things", Item={"id": {"S": "a"}})
        await call("dynamodb", "scan", TableName="things")

    def test():
        with Engine() as engine:
            engine.function("f", lambda *_: asyncio.run(work())).invoke()

    operations = []
    with http.server.HTTPServer(("127.0.0.1", 0), Table) as server:
        monkeypatch.setenv("AWS_ENDPOINT_URL_DYNAMODB", f"http://127.0.0.1:{server.server_port}")
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            explore(test, only="stale_read")
        finally:
            server.shutdown()
    assert operations == ["PutItem", "Scan"]


def test_its_calls_get_faults():
    def test():
        with Engine() as engine:
            queue = engine.queue("q")
            entries = [{"Id": name, "MessageBody": name} for name in "ab"]

            def handler(event, context):
                response = asyncio.run(call("sqs", "send_message_batch", QueueUrl=queue.url, Entries=entries))
                return [entry["Id"] for entry in response.get("Failed", [])]

            function = engine.function("f", handler)
            function.send()
            engine.settle()
            seen.append(("".join(queue.messages), [run.result for run in function.runs]))

    seen = []
    explore(test, only="crash, resend, error")
    assert seen == [("ab", [[]]), ("abab", [None, []]), ("abab", [[]]), ("ab", [None, []]), ("a", [["b"]])]


def test_a_call_that_the_role_does_not_allow_is_denied(lambda_engine, tmp_path):
    def handler(event, context):
        asyncio.run(call("sqs", "send_message", QueueUrl=app.queues["Jobs"].url, MessageBody="m"))

    function = {"Type": "AWS::Serverless::Function", "Properties": {"Runtime": "python3.13", "Handler": "a.b", "CodeUri": "."}}
    resources = {"Jobs": {"Type": "AWS::SQS::Queue"}, "Bare": function}
    (tmp_path / "template.json").write_text(json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources}))
    app = lambda_engine.load(tmp_path, handlers={"Bare": handler}, permissions="enforce")
    assert "AccessDenied" in app.functions["Bare"].call().error["errorMessage"]
    assert app.queues["Jobs"].messages == []
