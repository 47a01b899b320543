"""Announces each call of boto3 or aioboto3 that a handler makes to the explorer, and sends the requests that its fault needs. The library has
the rules (li_private_explore_sdk). The engine installs this while a test is explored."""

from __future__ import annotations

import importlib
import json
import reprlib
import sys
from contextlib import contextmanager, nullcontext, suppress
from contextvars import ContextVar
from typing import Any, Awaitable, Callable, Generator, Iterator, Mapping
from urllib.parse import urlsplit

from . import effects, hooks, isolation, network, randomness
from ._lambdainvoke import ffi, lib
from .explorer import get_explorer
from .native import Document, Writer, check

__tracebackhide__ = True


class _Brief(reprlib.Repr):
    def repr_instance(self, x: Any, level: int) -> str:
        """The conditions of boto3's DynamoDB have no repr of their own."""
        if type(x).__module__ != "boto3.dynamodb.conditions":
            return super().repr_instance(x, level)
        if not hasattr(x, "get_expression"):
            return str(getattr(x, "name", type(x).__name__))
        if level <= 0:
            return "..."
        expression = x.get_expression()
        values = [self.repr1(value, level - 1) for value in expression["values"]]
        return str(expression["format"].format(*values, operator=expression["operator"]))


_BRIEF = _Brief()
_BRIEF.maxstring = _BRIEF.maxother = 80
_event_names: dict[str, str] = {}  # botocore's, by their old names
_loaders: dict[str | None, Any] = {}  # botocore's, by their search path
_call: ContextVar[_Call | None] = ContextVar("lambdainvoke's explored call", default=None)
# sdk.py answers with this Response of the library, so that botocore parses it.
given_response: ContextVar[Document | None] = ContextVar("lambdainvoke's response", default=None)


def _to_text(value: object) -> str:
    return value.decode(errors="replace") if isinstance(value, bytes) else str(value)


def _describe_headers(headers: Mapping[str, object]) -> dict[str, str]:
    return {name.lower(): _to_text(value) for name, value in headers.items()}


class _Call:
    """One call, and its fault. If is_lost() after the call, ignore its outcome, call lose_response(), and make it again."""

    def __init__(self, point: effects.Point, client: Any, operation: str, members: dict[str, Any]) -> None:
        self._point, self._meta, self._exceptions = point, client.meta, client.exceptions
        self._service, self._operation = client.meta.service_model.service_name, operation
        self._streams = [value for value in members.values() if hasattr(value, "read")]
        self._is_async = hasattr(client, "__aenter__")
        self._positions: list[int] = []
        self._fault: int | None = None
        point.note(lambda: f"{self._service} {operation} {_BRIEF.repr(members)}")

    def announce(self, request: Mapping[str, Any]) -> None:
        """request is botocore's, before it is signed."""
        if self._fault is not None:
            return
        possible = lib.LI_EXPLORE_CRASH | lib.LI_EXPLORE_ERROR | self._point.delay
        if self._may_be_sent_twice():
            possible |= lib.LI_EXPLORE_RESEND
        # No read is stale with IsReal. Other calls go on while aiobotocore waits, and would meet the old item.
        is_real = self._is_async or (isolation.uses_network() and network.is_aws(request["url"]))
        reply = self._ask(Announce=self._describe(request), Where=self._point.line, Possible=possible, IsReal=is_real)
        self._fault = reply["Fault"]
        if self._fault == lib.LI_EXPLORE_RESEND:
            self._positions = [stream.tell() for stream in self._streams]
        if self._fault == lib.LI_EXPLORE_ERROR:
            error = reply["Error"]
            response = {"Error": error, "ResponseMetadata": {"HTTPStatusCode": error.pop("Status")}}
            raise self._exceptions.from_code(error["Code"])(response, self._operation)
        self._point.wait(reply["Fault"])

    def _announce_afterwards(self) -> None:
        """A test's patch of _make_api_call has answered, so there was no request. It is too late for an error."""
        possible = lib.LI_EXPLORE_CRASH | self._point.delay
        if self._may_be_sent_twice() and not self._streams:
            possible |= lib.LI_EXPLORE_RESEND
        possible &= lib.li_explore_sdk_faults(self._service.encode(), self._operation.encode(), ffi.NULL, ffi.NULL)
        self._fault = self._point.announce(f"{self._service} {self._operation}", possible)
        self._point.wait(self._fault)

    def is_lost(self) -> bool:
        if self._fault is None:
            self._announce_afterwards()
        return self._fault in (lib.LI_EXPLORE_RESEND, lib.LI_EXPLORE_CRASH)

    def _may_be_sent_twice(self) -> bool:
        has_retries = (self._meta.config.retries or {}).get("total_max_attempts") != 1
        has_token = bool(self._meta.service_model.operation_model(self._operation).idempotent_members)
        return has_retries and not has_token and all(hasattr(stream, "seek") for stream in self._streams)

    def lose_response(self) -> None:
        if self._fault == lib.LI_EXPLORE_CRASH:
            self._point.crash()
        for stream, position in zip(self._streams, self._positions, strict=False):
            stream.seek(position)

    def _describe(self, request: Mapping[str, Any]) -> Document:
        url, body = urlsplit(request["url"]), request["body"]
        if isinstance(body, dict):  # a form
            body = sys.modules["botocore.utils"].percent_encode_sequence(body)
        has_text = isinstance(body, (str, bytes)) and (self._service != "s3" or request["method"] == "POST")
        return {
            "Service": self._service,
            "Operation": self._operation,
            "Target": f"{url.path}?{url.query}",
            "Headers": _describe_headers(request["headers"]),
            "Body": _to_text(body) if has_text else "",
        }

    def _ask(self, **message: object) -> Document:
        writer, text = Writer(), json.dumps(message).encode()
        check(lib.li_private_explore_sdk(self._point.engine.open(), self._point.handle, text, writer.handle))
        return writer.parse()

    def exchange(self, model: Any, request: Document) -> Generator[tuple[Any, Document], Any, Any]:
        """Yields the model and the request to send, and gets botocore's result and the response's body. Returns the result of the call."""
        result = None
        reply = self._ask(Send=self._describe(request), Fault=self._fault)
        while "Exchange" in reply:
            wanted = reply["Request"]
            response: Document = {"Status": 0}
            changes = {"headers": wanted["Headers"], "body": wanted["Body"].encode()} if wanted else {}
            wanted_model = self._meta.service_model.operation_model(wanted.get("Operation", self._operation))
            with suppress(Exception) if reply["IsOwn"] else nullcontext():
                (http, parsed), body = yield wanted_model, request | changes
                result = result if reply["IsOwn"] else (http, parsed)
                if body is not None:
                    headers = _describe_headers(http.headers)
                    response = {"Status": http.status_code, "Headers": headers, "Body": _to_text(body)}
            reply = self._ask(Exchange=reply["Exchange"], Response=response)
        if result is None or "Response" in reply:
            with effects.setting(given_response, reply.get("Response")):
                result, _ = yield model, request
        return result


def _is_streamed(model: Any) -> bool:
    return bool(model.has_streaming_output or model.has_event_stream_output)


def _make_request(make: Callable[..., Any], client: object, model: object, request: Document, context: object) -> Any:
    call = _call.get()
    if call is None:
        return make(client, model, request, context)
    steps = call.exchange(model, request)
    try:
        model, request = next(steps)
        while True:
            try:
                result = make(client, model, request, context)
                body = None if _is_streamed(model) else result[0].content
            except BaseException as error:
                model, request = steps.throw(error)
            else:
                model, request = steps.send((result, body))
    except StopIteration as end:
        return end.value


async def _make_request_async(
    make: Callable[..., Any], client: object, model: object, request: Document, context: object
) -> Any:
    call = _call.get()
    if call is None:
        return await make(client, model, request, context)
    steps = call.exchange(model, request)
    try:
        model, request = next(steps)
        while True:
            try:
                result = await make(client, model, request, context)
                body = None if _is_streamed(model) else await result[0].content
            except BaseException as error:
                model, request = steps.throw(error)
            else:
                model, request = steps.send((result, body))
    except StopIteration as end:
        return end.value


def _emit_until_response(emit: Callable[..., object], emitter: object, event_name: str, **keywords: Any) -> object:
    """This comes before a Stubber's response, so stubbed calls are announced too."""
    call = _call.get()
    if call is not None and event_name.startswith("before-call."):
        call.announce(keywords["params"])
    return emit(emitter, event_name, **keywords)


@contextmanager
def _counting_a_retry() -> Iterator[list[object]]:
    """Add the response to the list. A handler can tell from it, or from an error, that it may have met its own first attempt."""
    responses: list[object] = []
    try:
        yield responses
    except Exception as error:
        responses.append(getattr(error, "response", None))
        raise
    finally:
        metadata = responses[0].get("ResponseMetadata", {}) if responses and isinstance(responses[0], dict) else {}
        metadata["RetryAttempts"] = metadata.get("RetryAttempts", 0) + 1


@contextmanager
def _calling(client: object, operation: str, members: dict[str, object]) -> Iterator[_Call | None]:
    point = effects.find_point()
    call = None if point is None else _Call(point, client, operation, members)
    with effects.setting(_call, call), nullcontext() if point is None else point.making_call():
        yield call


def _make_call(make: Callable[..., object], client: object, operation: str, members: dict[str, object]) -> object:
    """botocore changes the members, so it gets a copy each time."""
    with _calling(client, operation, members) as call:
        try:
            response = make(client, operation, dict(members))
            if call is None or not call.is_lost():
                return response
        except Exception:
            if call is None or not call.is_lost():
                raise
        call.lose_response()
        with _counting_a_retry() as responses:
            responses.append(make(client, operation, dict(members)))
        return responses[0]


async def _make_call_async(
    make: Callable[..., Awaitable[object]], client: object, operation: str, members: dict[str, object]
) -> object:
    with _calling(client, operation, members) as call:
        try:
            response = await make(client, operation, dict(members))
            if call is None or not call.is_lost():
                return response
        except Exception:
            if call is None or not call.is_lost():
                raise
        call.lose_response()
        with _counting_a_retry() as responses:
            responses.append(await make(client, operation, dict(members)))
        return responses[0]


def _create_loader(create: Callable[[str | None], object], search_path_string: str | None = None) -> object:
    """Reading botocore's models again for each scenario would take most of its time. Each session of boto3 appends its folder."""
    if get_explorer() is None:
        return create(search_path_string)
    _install_async()
    if search_path_string not in _loaders:
        _loaders[search_path_string] = create(search_path_string)
    paths = _loaders[search_path_string].search_paths
    paths[:] = dict.fromkeys(paths)
    return _loaders[search_path_string]


def _create_aliaser(create: Callable[..., None], aliaser: Any, emitter: object, event_aliases: object = None) -> None:
    """Each session and client would translate the names of all its events again, which takes a fifth of a scenario."""
    create(aliaser, emitter, event_aliases)
    if event_aliases in (None, sys.modules["botocore.hooks"].EVENT_ALIASES):
        aliaser._alias_name_cache = _event_names


def _install_async() -> None:
    """aiobotocore may be imported after the engine has opened. Each of its sessions creates a loader."""
    if "aiobotocore.client" in sys.modules:
        hooks.wrap(sys.modules["aiobotocore.client"].AioBaseClient, "_make_api_call", _make_call_async)
        hooks.wrap(sys.modules["aiobotocore.client"].AioBaseClient, "_make_request", _make_request_async)


def install() -> None:
    effects.install()
    randomness.install()
    if "botocore.session" in sys.modules:
        hooks.wrap(importlib.import_module("botocore.client").BaseClient, "_make_api_call", _make_call)
        hooks.wrap(sys.modules["botocore.client"].BaseClient, "_make_request", _make_request)
        hooks.wrap(sys.modules["botocore.hooks"].EventAliaser, "emit_until_response", _emit_until_response)
        hooks.wrap(sys.modules["botocore.session"], "create_loader", _create_loader)
        hooks.wrap(sys.modules["botocore.hooks"].EventAliaser, "__init__", _create_aliaser)
        _install_async()
