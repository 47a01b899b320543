"""Knows AWS's host names, and refuses botocore's connections to them. sdk.py lets a request go as far as the socket, so that the fakes
below the SDK get it: vcrpy, or a patched transport."""

from __future__ import annotations

import functools
import importlib
import sys
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Callable, Iterator
from urllib.parse import urlsplit

from . import hooks

__tracebackhide__ = True
_OTHER_DOMAINS = ("on.aws", "api.aws", "amazonaws.eu")  # of function URLs, and those that an old botocore lacks


@functools.cache
def _list_suffixes() -> tuple[str, ...]:
    partitions = importlib.import_module("botocore.loaders").Loader().load_data("partitions")["partitions"]
    domains = [partition["outputs"][name] for partition in partitions for name in ("dnsSuffix", "dualStackDnsSuffix")]
    return tuple({"." + domain for domain in (*domains, *_OTHER_DOMAINS)})


def is_aws(url: str) -> bool:
    return ("." + (urlsplit(url).hostname or "").rstrip(".")).endswith(_list_suffixes())


class Refused(BaseException):
    """It is no Exception, because the HTTP client would turn that into an error of its own."""


_is_refusing = ContextVar("lambdainvoke refuses connections", default=False)


@contextmanager
def refusing() -> Iterator[None]:
    """Inside the block, botocore raises Refused instead of using a socket."""
    token = _is_refusing.set(True)
    try:
        yield
    finally:
        _is_refusing.reset(token)


def _use_socket(use: Callable[..., object], *args: object, **keywords: object) -> object:
    if _is_refusing.get():
        raise Refused
    return use(*args, **keywords)


def install() -> None:
    """`request` is for a connection that was opened before the engine."""
    module = importlib.import_module("botocore.awsrequest")
    for connection in (module.AWSHTTPConnection, module.AWSHTTPSConnection):
        hooks.wrap_for_good(connection, "_new_conn", _use_socket)
        hooks.wrap_for_good(connection, "request", _use_socket)


def install_async() -> None:
    hooks.wrap_for_good(importlib.import_module("aiohttp").BaseConnector, "connect", _use_socket)
    if "aiobotocore.httpxsession" in sys.modules:  # its other HTTP client, since version 2.23
        hooks.wrap_for_good(sys.modules["aiobotocore.httpxsession"].HttpxSession, "send", _use_socket)
