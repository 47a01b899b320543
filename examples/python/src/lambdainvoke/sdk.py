"""Lets boto3 reach the open engines. A request goes to an engine, to moto, or to an endpoint that the client names itself, and never to AWS.

The hook wraps botocore's event emitter at class level, so it also sees clients that were created earlier. A handler for before-send would not
do: botocore calls all of them, so moto would act too.
"""

from __future__ import annotations

import importlib
import inspect
import io
import json
import re
import weakref
from typing import TYPE_CHECKING, Any, Iterator
from urllib.parse import parse_qs, unquote, urlsplit

from . import api, moto
from ._lambdainvoke import ffi, lib
from .activity import current, list_engines, open_engines
from .errors import Error

if TYPE_CHECKING:
    from .engine import Engine

__tracebackhide__ = True
_AWS_HOST = re.compile(
    r"(^|\.)(amazonaws\.(com|com\.cn|eu)|api\.aws|on\.aws|amazonwebservices\.com\.cn|c2s\.ic\.gov|sc2s\.sgov\.gov)$"
)
_SERVICES = {
    "sqs": "sqs",
    "sns": "sns",
    "eventbridge": "events",
    "kinesis": "kinesis",
    "lambda": "lambda",
}  # with their signing names
_NEEDS_PACKAGES = ("CreateFunction", "UpdateFunctionCode", "PublishLayerVersion")

_replaced: list[tuple[Any, Any]] = []  # botocore's class, and its own method


class _Body(io.BytesIO):
    def stream(self, *_: Any, **__: Any) -> Iterator[bytes]:
        yield self.read()


def _has(engine: Engine, service: str, path: str, body: bytes) -> bool | None:
    """Whether the engine has the resource that a request names. None: the request names none."""
    if service == "lambda":
        if "/durable-execution" in path:
            return bool(engine._retention_ns)
        named = re.match(r"/[-\d]+/functions/([^/]+)", path)
        return unquote(named[1]).rpartition("function:")[2].partition(":")[0] in engine.functions if named else None
    members: Any = (
        json.loads(body)
        if body.startswith(b"{")
        else {name: values[0] for name, values in parse_qs(body.decode()).items()}
    )
    if service == "eventbridge":
        names = {entry.get("EventBusName", "default").rpartition("/")[2] for entry in members.get("Entries", [])}
        return True if names & engine.buses.keys() else None if names <= {"default"} else False
    name = next(
        (
            members[key]
            for key in (
                "QueueUrl",
                "QueueName",
                "SourceArn",
                "TopicArn",
                "TargetArn",
                "SubscriptionArn",
                "StreamName",
                "StreamARN",
            )
            if members.get(key)
        ),
        None,
    )
    if name is None:
        return None
    if service == "sqs":
        queue = re.split("[:/]", name)[-1]
        is_motos = not name.startswith("http://localhost/") and not engine._is_loaded and moto.has_queue(queue)
        return not is_motos and _finds(lib.li_local_queue_find, engine, queue, ffi.new("li_local_queue **"))
    if service == "kinesis":
        return _finds(lib.li_local_stream_get, engine, name.rpartition("/")[2], ffi.new("li_local_stream **"))
    return _finds(lib.li_local_topic_get, engine, ":".join(name.split(":")[:6]), ffi.NULL, ffi.NULL)


def _finds(find: Any, engine: Engine, name: str, *rest: Any) -> bool:
    return bool(find(engine._open(), name.encode(), len(name.encode()), *rest) == 0)


def _choose_engine(service: str, operation: str, path: str, body: bytes) -> Engine | None:
    """moto gets the requests for resources that no engine has. It also gets those that create or name no resource,
    unless a template is loaded."""
    engines = list_engines()
    if not engines or operation in _NEEDS_PACKAGES:
        return None
    if operation.startswith("Create") and moto.is_active():
        return engines[0] if engines[0]._is_loaded else None
    answers = [_has(engine, service, path, body) for engine in engines]
    if True in answers:
        return engines[answers.index(True)]
    is_reading = operation == "GetRecords" and bool(engines[0].streams)
    return engines[0] if not moto.is_active() or is_reading or (answers[0] is None and engines[0]._is_loaded) else None


def _ask(engine: Engine, service: str, operation: str, request: Any, body: bytes) -> api.Response:
    """Time cannot pass in the engine while a handler runs, so there a long poll returns at once and the handler sleeps instead."""
    strand, url, wait_s = current(), urlsplit(request.url), 0
    if strand is not None and not engine._is_real and operation == "ReceiveMessage" and body.startswith(b"{"):
        members = json.loads(body)
        wait_s, body = members.get("WaitTimeSeconds", 0), json.dumps({**members, "WaitTimeSeconds": 0}).encode()
    if operation.startswith(("Send", "Publish", "Put", "Invoke")):
        sender = strand.activity.environment.function.logical_id if strand else "The test"
        (engine._note if strand else engine._note_input)(
            f"{sender} calls {service} {operation} {(body or url.path.encode())[:300].decode(errors='replace')}"
        )
    # The API finds the service in the signature's scope, and a client may not sign.
    scope = f"AWS4-HMAC-SHA256 Credential=testing/20260101/{engine.region}/{_SERVICES[service]}/aws4_request"
    headers = [
        ("Host", "localhost"),
        ("Authorization", scope),
        *((name, value) for name, value in request.headers.items() if name.lower() not in ("host", "authorization")),
    ]
    response = api.send(engine, request.method, url.path + (url.query and "?" + url.query), headers, body)
    if strand is not None and wait_s and b'"Body"' not in response.body:
        strand.pass_time(wait_s * 10**9)
    return response


def _before_send(emit: Any, emitter: Any, event: str, keywords: dict[str, Any]) -> Any:
    (_, service, operation), request = event.split("."), keywords["request"]
    is_async = inspect.iscoroutinefunction(getattr(emitter._emitter, "_emit", None))
    if not _AWS_HOST.search(urlsplit(request.url).hostname or ""):
        return (
            emit(emitter, event, **keywords)
            if is_async
            else moto.watch(operation, lambda: emit(emitter, event, **keywords))
        )
    if is_async:
        raise Error(
            "LI_E_NOTSUP",
            f"{service} {operation} was not sent: aiobotocore is not supported unless its client has an endpoint_url",
        )
    if service in _SERVICES:
        body = request.body.read() if hasattr(request.body, "read") else request.body or b""
        request.body = body = body.encode() if isinstance(body, str) else bytes(body)
        engine = _choose_engine(service, operation, urlsplit(request.url).path, body)
        response = _ask(engine, service, operation, request, body) if engine else None
        if response is not None and response.status != 501:
            headers = {**response.headers, "content-length": str(len(response.body))}
            return [
                (
                    None,
                    importlib.import_module("botocore.awsrequest").AWSResponse(
                        request.url, response.status, headers, _Body(response.body)
                    ),
                )
            ]
    answers = moto.watch(operation, lambda: moto.complete(emit(emitter, event, **keywords), event, request))
    if any(answer is not None for _, answer in answers) or moto.is_active():  # moto's configuration lets it through
        return answers
    error = Error(
        "LI_E_NOTSUP",
        f"{service} {operation} was not sent to AWS, and the engine does not implement it. "
        "Run the test inside moto's mock_aws(), or give the client an endpoint_url.",
    )
    for engine in list_engines()[:1]:
        engine._note(str(error))
    raise error


def install() -> None:
    """Does nothing if botocore is not installed."""
    if _replaced:
        return
    try:
        aliaser = importlib.import_module("botocore.hooks").EventAliaser
    except ImportError:
        return
    emit = aliaser.emit

    def hooked_emit(emitter: Any, event_name: str, **keywords: Any) -> Any:
        if event_name.startswith("before-send."):
            return _before_send(emit, emitter, event_name, keywords)
        if event_name.startswith("before-sign.") and keywords["request_signer"]._credentials is None:
            credentials = importlib.import_module("botocore.credentials").Credentials("testing", "testing")
            keywords["request"].context.setdefault("signing", {}).setdefault("request_credentials", credentials)
        return emit(emitter, event_name, **keywords)

    _replaced.append((aliaser, emit))
    aliaser.emit = hooked_emit


def add(engine: Engine) -> None:
    open_engines.append(weakref.ref(engine))
    install()


def remove(engine: Engine) -> None:
    open_engines[:] = [ref for ref in open_engines if ref() not in (engine, None)]
    if not open_engines:
        moto.uninstall()
        while _replaced:
            aliaser, emit = _replaced.pop()
            aliaser.emit = emit
