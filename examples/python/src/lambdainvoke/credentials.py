"""Keeps botocore from the developer's AWS identity while an engine is open. A role, SSO or `credential_process` in a profile would call AWS,
or run a program. sdk.py installs this."""

from __future__ import annotations

import importlib
import re
from typing import Any, Awaitable, Callable

from . import hooks
from .activity import current, list_open_engines

__tracebackhide__ = True
PLACEHOLDER = "testing"
_STATIC_SOURCES = ("env", "shared-credentials-file", "config-file")


def uses_network() -> bool:
    """Whether requests may go to AWS."""
    engines = list_open_engines()
    return not engines or any(engine.uses_network for engine in engines)


def is_key_of_aws(key: str) -> bool:
    """Whether an access key has the form of a real one. Any other is harmless, and an emulator may check it."""
    return re.fullmatch(r"A[KS]IA[A-Z0-9]{16,}(?<!EXAMPLE)", key) is not None


def are_the_developers(keys: object) -> bool:
    """Whether botocore has found a real key in the environment or in a profile. Reading its properties could refresh it."""
    members = getattr(keys, "__dict__", {})
    key = members.get("access_key") or members.get("_access_key") or ""
    return members.get("method") in _STATIC_SOURCES and is_key_of_aws(key)


def make_placeholder(is_async: bool) -> object:
    module = importlib.import_module("aiobotocore.credentials" if is_async else "botocore.credentials")
    return (module.AioCredentials if is_async else module.Credentials)(PLACEHOLDER, PLACEHOLDER)


class _Postponed:
    """Placeholder keys. A session keeps its credentials, so these turn into the real ones when requests may go to AWS again."""

    def __init__(self, load: Callable[[], object]) -> None:
        self._load = load
        self._real: Any = None
        self._placeholder = make_placeholder(False)

    def __getattr__(self, name: str) -> object:
        if name.startswith("__") or not uses_network():
            return getattr(self._placeholder, name)
        self._real = self._real or self._load()
        return getattr(self._real or self._placeholder, name)


def _list_static_sources(resolver: Any) -> list[Any]:
    return [provider for provider in resolver.providers if provider.METHOD in _STATIC_SOURCES]


def _load(load: Callable[[object], object], resolver: object) -> object:
    """A real key could reach AWS in a presigned URL, or through another HTTP client."""
    if uses_network():
        return load(resolver)
    found = next(filter(None, (provider.load() for provider in _list_static_sources(resolver))), None)
    is_of_the_handler = found is not None and found.access_key == PLACEHOLDER and current() is not None
    if found is None or is_of_the_handler or are_the_developers(found):
        return _Postponed(lambda: load(resolver))
    return found


async def _load_async(load: Callable[[object], Awaitable[object]], resolver: object) -> object:
    if uses_network():
        return await load(resolver)
    for provider in _list_static_sources(resolver):
        found = await provider.load()
        if found is not None and not are_the_developers(found):
            return found
    return make_placeholder(True)


def install() -> None:
    hooks.wrap(importlib.import_module("botocore.credentials").CredentialResolver, "load_credentials", _load)


def install_async() -> None:
    resolver = importlib.import_module("aiobotocore.credentials").AioCredentialResolver
    hooks.wrap(resolver, "load_credentials", _load_async)
