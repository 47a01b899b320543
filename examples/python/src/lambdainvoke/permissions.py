"""Asks the library whether the role of a template's function allows a request of boto3. sdk.py calls this for botocore's events."""

from __future__ import annotations

import os
from contextvars import ContextVar
from html import unescape
from typing import TYPE_CHECKING, Any

from . import isolation
from ._lambdainvoke import ffi, lib
from .frames import find_line
from .native import check

if TYPE_CHECKING:
    from .api import Response
    from .function import Definition

__tracebackhide__ = True
# Those that the library reads (lib/api/permission/). Passing all would double the cost of the check.
_READ_HEADERS = frozenset(
    "accept content-type smithy-protocol x-amz-acl x-amz-copy-source x-amz-tagging x-amz-target x-amzn-trace-id".split()
)
WATCHED_EVENTS = ("after-call.", "before-sign.s3.")

_last_read: ContextVar[list[str] | None] = ContextVar("last_read", default=None)  # the headers of its check


def _to_text(value: str | bytes) -> str:
    return value if isinstance(value, str) else value.decode(errors="replace")


def _is_function_key(key: str) -> bool:
    """A client with other keys, such as those of an assumed role, has other permissions."""
    return not isolation.uses_network() and key in (isolation.PLACEHOLDER, os.environ.get("AWS_ACCESS_KEY_ID"))


def check_request(function: Definition, request: Any) -> Response | None:
    """Returns the service's error if permissions are enforced and the role does not allow the request. An unsigned one needs no role."""
    headers = request.headers
    signature = _to_text(headers.get("Authorization", ""))
    _last_read.set(None)
    if not function.is_checked or not signature:
        return None
    texts = ["X-Lambdainvoke-Call", f"{request.method} {request.url}", "Authorization", signature]
    for name in headers:
        if name.lower() in _READ_HEADERS:
            texts += name, _to_text(headers[name])
    if not _is_function_key(signature.partition("Credential=")[2].partition("/")[0]):
        texts += "X-Lambdainvoke-Case", "other-credentials"
    elif request.method in ("GET", "HEAD"):
        _last_read.set(texts)
    body = request.body if request.method == "POST" else None
    if isinstance(body, str):
        body = body.encode()
    return _ask(function, texts, body if isinstance(body, bytes) else b"")


def watch_event(function: Definition, event: str, keywords: dict[str, Any]) -> None:
    """For WATCHED_EVENTS. The response of botocore's Stubber has no URL."""
    if not function.is_checked or not function.engine.handle:
        return
    if event.startswith("before-sign."):
        _check_presigned(function, keywords)
    elif getattr(keywords["http_response"], "url", None) is None:
        model = keywords["model"]
        texts = _describe_unsent("stubbed", model.service_model.signing_name, "POST https://aws/")
        _ask(function, [*texts, "X-Amz-Target", f"Any.{model.name}"])
    elif keywords["http_response"].status_code == 404:
        _check_missing(function, keywords["model"].http["method"], keywords["parsed"])


def _describe_unsent(case: str, service: str, line: str) -> list[str]:
    scope = f"AWS4-HMAC-SHA256 Credential=testing/20260101/us-east-1/{service}/aws4_request"
    return ["X-Lambdainvoke-Case", case, "X-Lambdainvoke-Call", line, "Authorization", scope]


def _check_presigned(function: Definition, keywords: dict[str, Any]) -> None:
    """Keys that can be refreshed have no plain access_key, and are not the function's."""
    if not str(keywords["signature_version"]).endswith(("-query", "-presign-post")):
        return
    request, keys = keywords["request"], keywords["request_signer"]._credentials
    if _is_function_key(getattr(keys, "__dict__", {}).get("access_key", "")):
        _ask(function, _describe_unsent("presigned", "s3", f"{request.method} {request.url}"))


def _check_missing(function: Definition, method: str, parsed: dict[str, Any]) -> None:
    """botocore is about to raise the error in parsed. The response to HEAD has no body, and so no code."""
    if parsed.get("Error", {}).get("Code") == "NoSuchBucket":
        return
    texts = _last_read.get()
    denial = _ask(function, [*texts, "X-Lambdainvoke-Case", "not-found"]) if texts else None
    if denial is None:
        return
    message = unescape(denial.text.partition("<Message>")[2].partition("</Message>")[0])
    parsed["Error"] = {"Code": "403" if method == "HEAD" else "AccessDenied", "Message": message}
    parsed.setdefault("ResponseMetadata", {})["HTTPStatusCode"] = denial.status


def _ask(function: Definition, headers: list[str], body: bytes = b"") -> Response | None:
    """headers has names and values in turn."""
    packed = "\0".join(headers).encode(errors="replace")
    engine, target = function.engine, f"/_lambdainvoke/permissions/{function.name}".encode()
    responses: list[Response] = []
    check(
        lib.lambdainvoke_check(
            engine.get_api(), target, packed, len(packed), body, len(body), ffi.new_handle(responses)
        )
    )
    if not responses:
        return None
    engine.findings.collect(find_line(engine.findings.folder))
    return responses[0] if responses[0].status != 204 else None
