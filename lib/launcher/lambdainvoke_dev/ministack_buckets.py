"""Lets another site's web page use a bucket only as the bucket's CORS rules allow. guarded_ministack.py calls it for
the clients that it does not trust.

S3 applies the rules only to preflights and to the headers of a response, and leaves the rest to the signature. The
emulator's key is public, so here they also decide the request itself. That covers a form, which has no preflight."""

from __future__ import annotations

from typing import Any
from urllib.parse import unquote

from .ministack_common import Response, load_service, ministack, warn_once

MAX_QUOTED = 200
READS = ("GET", "HEAD")


def _refuse(origin: str, method: str, bucket: str) -> Response:
    """A browser does not show the reason to the page, so it is also printed."""
    reason = (
        f"a page of {origin[:MAX_QUOTED]} may not send this {method[:MAX_QUOTED]} request to the bucket "
        f"{bucket[:MAX_QUOTED]}. Open the page on localhost, or allow its origin, method and headers in the bucket's "
        "CorsConfiguration"
    )
    warn_once(reason)
    refusal: Response = load_service("s3")._cors_error("AccessForbidden", reason, 403)
    return refusal


def find_target(path: str, headers: dict[str, str]) -> tuple[str, str]:
    """Returns the bucket and the key. They are "" unless the request names a bucket that exists."""
    return ministack._s3_cors_target(headers.get("host", ""), path) or ("", "")


def _is_allowed(bucket: str, method: str, headers: dict[str, str]) -> bool:
    return bool(load_service("s3").cors_response_headers(bucket, method, headers))


def answer_preflight(bucket: str, key: str, headers: dict[str, str]) -> Response:
    response: Response = load_service("s3").cors_preflight(bucket, key, headers)
    if response[0] != 403:
        return response
    return _refuse(headers["origin"], headers.get("access-control-request-method", ""), bucket)


def find_refusal(method: str, path: str, headers: dict[str, str], query: Any) -> Response | None:
    """Browsers send Origin with every request but a plain read, as for a link or an image."""
    is_from_page = "origin" in headers or ("sec-fetch-site" in headers and method not in READS)
    if not is_from_page:
        return None
    origin = headers.get("origin", "null")
    bucket, key = find_target(path, headers)
    changes_bucket = not key and method in ("PUT", "DELETE")  # a page must not widen the rules, or add a trigger
    if changes_bucket or not _is_allowed(bucket, method, headers):
        return _refuse(origin, method, bucket or f"of {path}")
    if source := load_service("s3")._merge_hoisted_amz_headers(headers, query).get("x-amz-copy-source"):
        source_bucket = unquote(source.lstrip("/")).partition("/")[0]
        if not _is_allowed(source_bucket, "GET", headers):
            return _refuse(origin, "GET", source_bucket)
    return None


def with_cors_headers(response: Response, method: str, path: str, headers: dict[str, str]) -> Response:
    """Replaces ministack's headers, which allow every origin, with those of the rule that matches."""
    status, usual, body = response
    others = {name: value for name, value in usual.items() if not name.lower().startswith("access-control-")}
    allowed = load_service("s3").cors_response_headers(find_target(path, headers)[0], method, headers)
    return status, others | {"Vary": "Origin"} | allowed, body
