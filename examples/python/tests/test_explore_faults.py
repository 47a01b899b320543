"""Stale reads, late duplicates, partial failures and effects outside the SDK: each finds its bug, and accuses no corrected form.
tests/packages/test_http_clients.py has the HTTP clients."""

import json
import os
import random
import re
import secrets
import time
import uuid
from unittest.mock import patch

import boto3
import pytest
from boto3.dynamodb.conditions import Attr, Key
from botocore.exceptions import ClientError
from botocore.stub import Stubber
from moto import mock_aws

from lambdainvoke import Engine, Error, explore, side_effect


def create_table():
    return boto3.resource("dynamodb").create_table(
        TableName="things",
        BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("id", "state")],
        GlobalSecondaryIndexes=[
            {
                "IndexName": "by_state",
                "KeySchema": [{"AttributeName": "state", "KeyType": "HASH"}],
                "Projection": {"ProjectionType": "ALL"},
            }
        ],
    )


def observe(test, **options):
    """test(engine, table) returns what has happened in a scenario. The result has that for each one."""

    def run():
        with mock_aws(), Engine() as engine:
            seen.append(test(engine, create_table()))

    seen = []
    assert explore(run, **options).verdict == "passes"
    return seen


def run_event(engine, handler):
    """The results of the attempts."""
    function = engine.function("work", handler, timeout=9)
    function.send()
    engine.settle()
    return [run.result for run in function.runs]


def list_ids(items):
    return sorted(item["id"] for item in items)


# ---- stale reads

READS = {
    "item": (lambda table: table.get_item(Key={"id": "a"})["Item"]["state"], ["closed", "open"]),
    "consistent": (lambda table: table.get_item(Key={"id": "a"}, ConsistentRead=True)["Item"]["state"], ["closed"]),
    "untouched item": (lambda table: "Item" in table.get_item(Key={"id": "old"}), [True]),
    "deleted item": (lambda table: "Item" in table.get_item(Key={"id": "gone"}), [False, True]),
    "index": (
        lambda table: list_ids(table.query(IndexName="by_state", KeyConditionExpression=Key("state").eq("open"))["Items"]),
        [[], ["a"], ["a"]],
    ),
    "count": (lambda table: table.scan(Select="COUNT", FilterExpression=Attr("n").exists())["Count"], [2, 1, 0]),
    "batch": (
        lambda table: list_ids(table.meta.client.batch_get_item(RequestItems={"things": {"Keys": [{"id": "b"}, {"id": "old"}]}})["Responses"]["things"]),
        [["b", "old"], ["old"]],
    ),
}  # fmt: skip


@pytest.mark.parametrize("name", READS)
def test_a_read_misses_the_newest_write_that_concerns_it_and_the_table_stays_whole(name):
    read, expected = READS[name]

    def test(engine, table):
        def handler(event, context):
            table.update_item(Key={"id": "a"}, AttributeUpdates={"state": {"Value": "closed"}})
            table.meta.client.transact_write_items(
                TransactItems=[{"Delete": {"TableName": "things", "Key": {"id": "gone"}}}]
            )
            with table.batch_writer() as batch:
                batch.put_item(Item={"id": "b", "n": 1, "text": "\0é"})
                batch.put_item(Item={"id": "c", "n": 2})
            return read(table)

        for item in {"id": "a", "state": "open"}, {"id": "old"}, {"id": "gone"}:
            table.put_item(Item=item)
        [result] = run_event(engine, handler)
        items = sorted(table.scan()["Items"], key=lambda item: item["id"])
        assert items == [
            {"id": "a", "state": "closed"},
            {"id": "b", "n": 1, "text": "\0é"},
            {"id": "c", "n": 2},
            {"id": "old"},
        ]
        return result

    assert observe(test, only="stale_read") == expected


def test_a_read_may_miss_both_writes_of_an_item():
    def test(engine, table):
        def read():
            return table.get_item(Key={"id": "a"}).get("Item", {}).get("state")

        def handler(event, context):
            table.put_item(Item={"id": "a", "state": "open"})
            table.put_item(Item={"id": "a", "state": "closed"})
            return read()

        return *run_event(engine, handler), read()

    assert observe(test, only="stale_read") == [("closed", "closed"), ("open", "closed"), (None, "closed")]


def test_a_write_of_a_second_ago_is_not_missed():
    def test(engine, table):
        def handler(event, context):
            table.put_item(Item={"id": "a"})
            time.sleep(1)
            return "Item" in table.get_item(Key={"id": "a"})

        return run_event(engine, handler)

    assert observe(test, only="stale_read") == [[True]]


def test_a_write_of_the_test_is_not_missed_even_after_a_handlers():
    def test(engine, table):
        engine.function("create", lambda *_: table.put_item(Item={"id": "a"}) and None).invoke()
        table.put_item(Item={"id": "a", "state": "the test's"})
        return run_event(engine, lambda *_: table.get_item(Key={"id": "a"})["Item"]["state"])

    assert observe(test, only="stale_read") == [["the test's"]] * 2


@pytest.mark.parametrize(
    "writes, options, expected",
    [(False, {}, [True]), (False, {"stale_answers": True}, [True, False]), (True, {}, [True, False])],
)
def test_an_answer_is_stale_only_if_its_invocation_writes_or_the_test_asks(writes, options, expected):
    def test(engine, table):
        def check(event, context):
            is_known = "Item" in table.get_item(Key={"id": "session"})
            if is_known and writes:
                table.put_item(Item={"id": "visit"})
            return is_known

        engine.function("log_in", lambda *_: table.put_item(Item={"id": "session"}) and None).invoke()
        return engine.function("check", check).invoke()

    assert observe(test, only="stale_read", **options) == expected


@pytest.mark.parametrize("second", ["sign up", "look up"])
def test_a_stale_read_counts_if_it_makes_a_synchronous_invocation_write(second):
    def test():
        with mock_aws(), Engine() as engine:
            table = create_table()

            def handler(event, context):
                is_known = "Item" in table.get_item(Key={"id": "ada"})
                if event == "sign up" and not is_known:
                    table.put_item(Item={"id": "ada"})
                return is_known

            function = engine.function("users", handler)
            assert [function.invoke("sign up"), function.invoke(second)] == [False, True]

    if second == "look up":
        assert "Stale answers" in explore(test).text
        return
    with pytest.raises(AssertionError, match="users misses a write") as caught:
        explore(test)
    with pytest.raises(AssertionError, match="(?s)replayed scenario.*users misses a write"):
        explore(test, replay=re.search("replay='(.*)'", caught.value.__notes__[-1])[1])


def test_a_stale_read_fires_no_trigger_and_needs_no_permission(save):
    template = """
Transform: AWS::Serverless-2016-10-31
Resources:
  Things:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: things
      BillingMode: PAY_PER_REQUEST
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      StreamSpecification: {StreamViewType: NEW_IMAGE}
  Work:
    Type: AWS::Serverless::Function
    Properties:
      {Runtime: python3.13, CodeUri: ., Handler: app.work,
       Policies: [Statement: [{Effect: Allow, Action: ["dynamodb:PutItem", "dynamodb:Scan"], Resource: "*"}]]}
  Follow:
    Type: AWS::Serverless::Function
    Properties:
      {Runtime: python3.13, CodeUri: ., Handler: app.follow,
       Events: {Change: {Type: DynamoDB, Properties: {Stream: !GetAtt Things.StreamArn, StartingPosition: TRIM_HORIZON}}}}
"""
    code = """import boto3
table = boto3.resource("dynamodb").Table("things")
work = lambda *_: table.put_item(Item={"id": "a"}) and table.scan()["Count"]
follow = lambda event, context: len(event["Records"])
"""
    folder, seen = save({"template.yaml": template, "app.py": code}), []

    def test():
        with mock_aws(), Engine() as engine:
            app = engine.load(folder, permissions="enforce")
            count = app.functions["Work"].invoke()
            app.settle()
            seen.append((count, [run.result for run in app.functions["Follow"].runs], app.warnings))

    explore(test, only="stale_read")
    assert seen == [(1, [1], []), (0, [1], [])]


def test_a_stale_read_adds_no_record_to_motos_own_stream():
    def test(engine, table):
        table = table.update(StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        [count] = run_event(engine, lambda *_: table.put_item(Item={"id": "a"}) and table.scan()["Count"])
        streams, stream = boto3.client("dynamodbstreams"), {"StreamArn": table.latest_stream_arn}
        [shard] = streams.describe_stream(**stream)["StreamDescription"]["Shards"]
        start = streams.get_shard_iterator(**stream, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON")
        return count, len(streams.get_records(ShardIterator=start["ShardIterator"])["Records"])

    assert observe(test, only="stale_read") == [(1, 1), (0, 1)]


# ---- duplicates


@pytest.mark.parametrize("source, expected", [("event", ["12", "121"]), ("q", ["12", "121"]), ("q.fifo", ["12"])])
@pytest.mark.parametrize("step", [Engine.settle, lambda engine: engine.advance(seconds=5)], ids=["settle", "advance"])
def test_a_duplicate_comes_after_the_next_step_unless_there_is_an_order(source, expected, step):
    def test(engine, table):
        steps = []
        function = engine.function(
            "f", lambda event, _: steps.append(event if source == "event" else event["Records"][0]["body"])
        )
        if source != "event":
            function.on_queue(engine.queue(source))
        for text in "12":
            if source == "event":
                function.send(text)
            else:
                engine.queues[source].send(text, **({"group": "g"} if "." in source else {}))
            step(engine)
            step(engine)  # a step without a run does not count
        return "".join(steps)

    assert observe(test, only="late_duplicate")[:2] == expected


def test_a_topic_delivers_twice_only_to_a_queue_that_a_function_reads():
    def test(engine, table):
        topic, ids = engine.topic("t"), []
        for name in ("work", "watch"):
            topic.subscribe(engine.queue(name), raw=True)
        engine.function("f", lambda event, _: ids.extend(one["messageId"] for one in event["Records"])).on_queue(
            engine.queues["work"]
        )
        topic.publish("m")
        engine.settle()
        return len(set(ids)), len(engine.queues["watch"].messages)

    assert observe(test, only="topic_duplicate") == [(1, 1), (2, 1)]


@pytest.mark.parametrize(
    "second, expected", [({"b": 2, "a": 1}, None), ({"a": 2, "b": 1}, "refused"), ({"a": 1}, "refused")]
)
def test_a_repeated_token_needs_the_same_parameters_in_any_order(second, expected):
    def test(engine, table):
        def handler(event, context):
            for item in {"a": 1, "b": 2}, second:
                put = {"Put": {"TableName": "things", "Item": {"id": "x", **item}}}
                try:
                    table.meta.client.transact_write_items(TransactItems=[put], ClientRequestToken="7")
                except table.meta.client.exceptions.IdempotentParameterMismatchException:
                    return "refused"

        return run_event(engine, handler), table.scan()["Items"]

    assert observe(test, scenarios=1) == [([expected], [{"id": "x", "a": 1, "b": 2}])]


def test_a_call_with_a_services_own_name_for_its_token_is_not_resent():
    def test(engine, table):
        return run_event(engine, lambda *_: boto3.client("efs").create_file_system()["NumberOfMountTargets"])

    assert observe(test, only="resend") == [[0]]


# ---- partial failures


def test_firehose_loses_its_last_record():
    def test(engine, table):
        bucket, firehose = boto3.resource("s3").create_bucket(Bucket="lake"), boto3.client("firehose")
        target = {"RoleARN": "arn:aws:iam::123456789012:role/r", "BucketARN": "arn:aws:s3:::lake"}
        firehose.create_delivery_stream(DeliveryStreamName="s", ExtendedS3DestinationConfiguration=target)
        [response] = run_event(
            engine, lambda *_: firehose.put_record_batch(DeliveryStreamName="s", Records=[{"Data": "a"}, {"Data": "b"}])
        )
        stored = b"".join(one.get()["Body"].read() for one in bucket.objects.all())
        return stored, response["FailedPutCount"], [one.get("ErrorCode") for one in response["RequestResponses"]]

    assert observe(test, only="partial_failure") == [
        (b"ab", 0, [None, None]),
        (b"a", 1, [None, "ServiceUnavailableException"]),
    ]


@pytest.mark.parametrize(
    "service, call, code",
    [
        ("sns", lambda sns: sns.publish(PhoneNumber="+15555550100", Message="m"), "Throttling"),
        ("sns", lambda sns: sns.get_sms_attributes(), "Throttled"),
        ("firehose", lambda hose: hose.put_record(DeliveryStreamName="s", Record={"Data": "a"}), "ServiceUnavailableException"),
        ("firehose", lambda hose: hose.list_delivery_streams(), "ThrottlingException"),
    ],
)  # fmt: skip
def test_a_throttled_call_has_the_error_of_its_operation(service, call, code):
    def handler(event, context):
        try:
            call(boto3.client(service))
        except ClientError as error:
            return error.response["Error"]["Code"]

    assert observe(lambda engine, _: run_event(engine, handler), only="error")[1:] == [[code]]


@pytest.mark.parametrize(
    "operation, more", [("delete_message_batch", {}), ("change_message_visibility_batch", {"VisibilityTimeout": 5})]
)
def test_the_last_message_is_not_deleted_or_changed(operation, more):
    def test(engine, table):
        def handler(event, context):
            messages = sqs.receive_message(QueueUrl=queue.url, MaxNumberOfMessages=2)["Messages"]
            entries = [{"Id": one["Body"], "ReceiptHandle": one["ReceiptHandle"], **more} for one in messages]
            response = getattr(sqs, operation)(QueueUrl=queue.url, Entries=entries)
            return ["".join(one["Id"] for one in response.get(name, [])) for name in ("Successful", "Failed")]

        sqs, queue = boto3.client("sqs"), engine.queue("q")
        queue.send("a")
        queue.send("b")
        return run_event(engine, handler)[0]

    assert observe(test, only="partial_failure") == [["ab", ""], ["a", "b"]]


def test_unprocessed_keys_can_be_read_again():
    def test(engine, table):
        def handler(event, context):
            request, pages = {"things": {"Keys": [{"id": "a"}, {"id": "b"}], "ProjectionExpression": "id"}}, []
            while request:
                response = table.meta.client.batch_get_item(RequestItems=request)
                pages.append(response["Responses"]["things"])
                request = response["UnprocessedKeys"]
            return pages

        for name in "ab":
            table.put_item(Item={"id": name, "state": "open"})
        return run_event(engine, handler)[0]

    assert observe(test, only="partial_failure") == [[[{"id": "a"}, {"id": "b"}]], [[{"id": "a"}], [{"id": "b"}]]]


@pytest.mark.parametrize("keys, is_quiet", [(["a", "<b> & é"], False), (["a", "b"], True), (["a"], False)])
def test_the_last_object_is_not_deleted(keys, is_quiet):
    def test(engine, table):
        bucket = boto3.resource("s3").create_bucket(Bucket="files")
        for key in keys:
            bucket.put_object(Key=key, Body=b"")
        delete = {"Objects": [{"Key": key} for key in keys], "Quiet": is_quiet}
        [response] = run_event(engine, lambda *_: bucket.delete_objects(Delete=delete))
        return [one.key for one in bucket.objects.all()], [
            (one["Key"], one["Code"]) for one in response.get("Errors", [])
        ]

    assert observe(test, only="partial_failure") == [([], []), (keys[-1:], [(keys[-1], "InternalError")])]


def test_a_transaction_is_cancelled_by_a_conflict():
    def test(engine, table):
        def handler(event, context):
            try:
                table.meta.client.transact_write_items(
                    TransactItems=[{"Put": {"TableName": "things", "Item": {"id": name}}} for name in "ab"]
                )
            except table.meta.client.exceptions.TransactionCanceledException as error:
                return [reason["Code"] for reason in error.response["CancellationReasons"]]

        return run_event(engine, handler)[0], table.scan()["Count"]

    assert observe(test, only="partial_failure") == [(None, 2), (["TransactionConflict", "None"], 0)]


@pytest.mark.parametrize(
    "kind, expected", [("RequestResponse", [[200, None], [200, "Unhandled"]]), ("Event", [[202, None]])]
)
def test_an_inner_invocation_that_is_waited_for_has_a_function_error(kind, expected):
    def test(engine, table):
        def handler(event, context):
            response = boto3.client("lambda").invoke(FunctionName="inner", InvocationType=kind)
            if "FunctionError" in response:
                assert json.load(response["Payload"])["errorType"] == "Runtime.ExitError"
            return response["StatusCode"], response.get("FunctionError")

        engine.function("inner", lambda *_: None)
        return run_event(engine, handler)[0]

    assert observe(test, only="partial_failure") == expected


@pytest.mark.parametrize("answer", ["success", "exception", "status"])
def test_a_failed_entry_in_a_synchronous_invocation_counts_if_its_caller_gets_a_success(answer):
    def test():
        with Engine() as engine:
            out = engine.queue("out")

            def handler(event, context):
                response = boto3.client("sqs").send_message_batch(
                    QueueUrl=out.url, Entries=[{"Id": "1", "MessageBody": "m"}]
                )
                if response.get("Failed") and answer == "exception":
                    raise OSError("try again")
                return {"statusCode": 503 if response.get("Failed") and answer == "status" else 200}

            assert engine.function("f", handler).invoke() == {"statusCode": 200}
            assert set(out.messages) == {"m"}

    assert "nothing to explore" in explore(test, only="error").text
    if answer == "success":
        with pytest.raises(AssertionError, match="f has one entry fail in its call sqs SendMessageBatch"):
            explore(test)
    else:
        assert explore(test, only="partial_failure").n_scenarios == 2


def test_a_stubbed_call_is_still_a_point():
    def test(engine, table):
        client = boto3.client("ses")
        with Stubber(client) as stubber:
            for _ in range(2):
                stubber.add_response("delete_identity", {})
            return len(run_event(engine, lambda *_: client.delete_identity(Identity="a") and None))

    assert observe(test, only="crash, error") == [1, 2, 2]


def test_a_call_that_a_patch_of_botocore_answers_is_still_a_point():
    def test():
        calls = []
        fake = patch("botocore.client.BaseClient._make_api_call", lambda client, name, _: calls.append(name))
        with fake, Engine() as engine:
            seen.append((len(run_event(engine, lambda *_: boto3.client("ses").send_email())), len(calls)))

    seen = []
    explore(test, only="crash, resend")
    assert seen == [(1, 1), (2, 2), (1, 2)]


# ---- side_effect


def test_a_side_effect_may_crash_fail_wait_or_lose_its_response():
    def test(engine, table):
        @side_effect("charge")
        def charge():
            charges.append(1)

        def handler(event, context):
            try:
                charge()
            except OSError as error:
                return type(error).__name__

        charges = []
        charge()  # the test's own is no point
        return run_event(engine, handler), len(charges) - 1

    assert observe(test, only="crash, error, lost_response") == [
        ([None], 1),
        ([None, None], 2),
        (["ConnectionError"], 0),
        (["TimeoutError"], 1),
    ]
    with pytest.raises(TypeError, match="takes a name"):
        side_effect(test).__enter__()


def test_a_functions_own_module_may_have_the_name_of_an_http_client(save):
    template = """
Transform: AWS::Serverless-2016-10-31
Resources:
  Work: {Type: AWS::Serverless::Function, Properties: {Runtime: python3.13, CodeUri: ., Handler: requests.work}}
"""
    folder = save({"template.yaml": template, "requests.py": "work = lambda *_: 1"})

    def test():
        with Engine() as engine:
            assert engine.load(folder).functions["Work"].invoke() == 1

    assert explore(test).verdict == "passes"


def test_skipping_a_fault_skips_its_variants_but_choosing_it_does_not_choose_them():
    def test(engine, table):
        def handler(event, context):
            with side_effect("charge"):
                pass

        return run_event(engine, handler)

    others = "crash, error, delay, duplicate"
    assert [
        len(observe(test, **options))
        for options in ({"skip": others}, {"skip": others + ", resend"}, {"only": "resend"})
    ] == [2, 1, 1]


# ---- findings


def mail_twice():
    with Engine() as engine:
        mails = []

        def handler(event, context):
            with side_effect("mail"):
                mails.append(event)

        function = engine.function("notify", handler)
        function.send(1)
        function.send(2)
        engine.settle()
        assert sorted(mails) == [1, 2]


def test_all_findings_are_listed_once_with_their_tokens_and_can_be_accepted():
    with pytest.raises(AssertionError) as caught:
        explore(mail_twice, all_findings=True)
    note = caught.value.__notes__[-1]
    accept = json.loads(note.rpartition("To accept them, add the option accept=")[2])
    assert accept == [
        "duplicate: notify: an event, at once",
        "crash: notify: mail",
        "duplicate: notify: an event",
        "lost_response: notify: mail",
    ]
    assert re.search(r"notify crashes after its call mail \(.*test_explore_faults.py:\d+\)", note)
    with pytest.raises(AssertionError, match="(?s)replayed scenario.*gets no response"):
        explore(mail_twice, replay=re.findall(r"whose token is (\S+),", note)[2])
    with pytest.raises(
        AssertionError,
        match=r'To accept it, add the option accept=\["duplicate: notify: an event, at once", "crash: notify: mail"\]',
    ):
        explore(mail_twice, accept=accept[0])
    result = explore(mail_twice, accept=[*accept, "crash: notify: fax"])
    assert result.is_complete and "In 8 of them, the test failed with an accepted finding." in result.text
    assert re.findall('"(.*?)" no longer occurs', result.text) == ["crash: notify: fax"]


@pytest.mark.parametrize(
    "accept, said", [("crash", "is not a finding"), (["flood: f: call"], "is not a finding"), (7, "must be a string")]
)
def test_a_wrong_finding_is_refused(accept, said):
    with pytest.raises((Error, TypeError), match=said):
        explore(mail_twice, accept=accept)


def log_and_charge():
    with Engine() as engine:
        logs, charges = [], []

        def handler(event, context):
            with side_effect("write"):
                logs.append(1)
            with side_effect("write"):
                charges.append(1)

        run_event(engine, handler)
        assert len(charges) == 1, "charged twice"
        assert len(logs) == 1, "logged twice"


def at_line(offset):
    return f"test_explore_faults.py:{log_and_charge.__code__.co_firstlineno + offset})"


@pytest.mark.parametrize("harmless, bug", [("(" + at_line(5), at_line(7)), ("=> logged", "=> charged twice")])
def test_a_narrowed_finding_does_not_hide_another_call_or_failure(harmless, bug):
    assert at_line(5) in explore(log_and_charge, only="crash", accept="crash: work: write").text
    with pytest.raises(AssertionError, match="^charged twice") as caught:
        explore(log_and_charge, only="crash", accept=f"crash: work: write {harmless}")
    accept = json.loads(caught.value.__notes__[-1].rpartition("accept=")[2])
    assert accept[1].endswith(bug)
    assert explore(log_and_charge, only="crash", accept=accept).text.endswith("with an accepted finding.")


@pytest.mark.lambda_explore(only="crash", accept="crash: work: write => twice")
def test_the_marker_accepts_a_finding_by_its_message():
    log_and_charge()


# ---- random values


def draw():
    random.seed()
    return [
        random.random(),
        random.Random().random(),
        str(uuid.uuid4()),
        secrets.token_hex(),
        secrets.randbelow(10**12),
        os.urandom(9).hex(),
    ]


def test_a_handlers_random_values_repeat_in_each_scenario_but_not_in_a_retry_or_the_test():
    def test(engine, table):
        return run_event(engine, lambda *_: draw()), draw()

    seen = observe(test, only="duplicate")
    assert len(seen) == 3 and len({str(sorted(results, key=seen[0][0].count)[-1]) for results, _ in seen}) == 1
    assert all(first != second for first, second in zip(*seen[2][0], strict=True))
    assert all(len(set(column)) == 3 for column in zip(*(own for _, own in seen), strict=True))


def test_a_database_that_keeps_earlier_ids_gets_real_random_values():
    def test(engine, table):
        before = len(database)
        run_event(engine, lambda *_: database.add(uuid.uuid4()))
        assert len(database) > before

    database = set()
    assert len(observe(test, only="duplicate")) == 2 + 3  # two runs pass before the search begins again


def test_a_test_that_cannot_be_explored_is_skipped_with_its_first_difference(pytester):
    pytester.makepyfile(
        test_it="""
        import itertools, pytest
        from lambdainvoke import side_effect
        numbers = itertools.count()

        @pytest.mark.lambda_explore
        def test_it(lambda_engine):
            lambda_engine.function("f", side_effect(f"call {next(numbers)}")(lambda *_: None)).invoke()
        """
    )
    result = pytester.runpytest_subprocess("-p", "no:cacheprovider", "--junit-xml=out.xml")
    result.assert_outcomes(skipped=1)
    result.stdout.fnmatch_lines(["*cannot be explored. Where at first f called call 2, now f called call 3.*"])
    assert "<skipped" in (pytester.path / "out.xml").read_text()


def test_a_lost_update_is_found_when_the_timeout_equals_the_visibility_timeout():
    def test(engine, table):
        def handler(event, context):
            cart = table.get_item(Key={"id": "cart"}, ConsistentRead=True).get("Item", {"id": "cart"})
            time.sleep(0.001)
            table.put_item(Item=cart | {event["Records"][0]["body"]: 1})

        queue = engine.queue("q", visibility=30)
        function = engine.function("f", handler, timeout=30).on_queue(queue, batch=1)
        queue.send("pen")
        engine.advance(seconds=0.1)
        queue.send("ink")
        engine.settle()
        return len(table.get_item(Key={"id": "cart"})["Item"]) - 1, len(function.runs)

    assert (1, 2) in observe(test, only="delay") and observe(test, only="duplicate").count((2, 3)) >= 3
