"""Keeps botocore from an AWS identity that isolation.py has not seen: one that the test loads later, as from a .env file, or one that
a session has kept from earlier. A role, SSO or `credential_process` in a profile would call AWS, or run a program. After use_network(),
it gives sessions that were created in isolation the real identity. sdk.py installs this."""

from __future__ import annotations

import functools
import importlib
from typing import Any, Awaitable, Callable

from . import hooks, isolation
from .isolation import PLACEHOLDER, uses_network

__tracebackhide__ = True
_STATIC_SOURCES = ("env", "shared-credentials-file", "config-file")


def are_the_developers(keys: object) -> bool:
    """Whether botocore has found a real key in the environment or in a profile. Reading its properties could refresh it."""
    members = getattr(keys, "__dict__", {})
    key = members.get("access_key") or members.get("_access_key") or ""
    return members.get("method") in _STATIC_SOURCES and isolation.is_key_of_aws(key)


def make_placeholder(is_async: bool) -> Any:
    module = importlib.import_module("aiobotocore.credentials" if is_async else "botocore.credentials")
    kind = module.AioCredentials if is_async else module.Credentials
    return kind(PLACEHOLDER, PLACEHOLDER, PLACEHOLDER, "env")


def _postpone(load: Callable[[], object]) -> object:
    """Placeholder keys. A session keeps its credentials, so these are the real ones for as long as requests may go to AWS."""
    placeholder = make_placeholder(False)
    load_once = functools.cache(load)

    class Postponed(type(placeholder)):  # type: ignore[misc]
        def __getattribute__(self, name: str) -> object:
            if name.startswith("__") or not uses_network():
                return super().__getattribute__(name)
            return getattr(load_once() or placeholder, name)

        def __reduce__(self) -> tuple[object, ...]:
            return make_placeholder, (False,)

    return Postponed(PLACEHOLDER, PLACEHOLDER, PLACEHOLDER, "env")


def _postpone_async(load: Callable[[], Awaitable[Any]]) -> object:
    """The same for aiobotocore, which signs with the frozen credentials."""
    placeholder = make_placeholder(True)

    class Postponed(type(placeholder)):  # type: ignore[misc]
        real: Any = None

        async def get_frozen_credentials(self) -> object:
            if not uses_network():
                return await placeholder.get_frozen_credentials()
            self.real = self.real or await load() or placeholder
            return await self.real.get_frozen_credentials()

    return Postponed(PLACEHOLDER, PLACEHOLDER, PLACEHOLDER, "env")


def _renew(resolver: Any, package: str) -> object:
    """A resolver keeps the paths of the files from its creation. It lacks the source "env" if its session has named a profile, which
    that session has then found."""
    if all(provider.METHOD != "env" for provider in resolver.providers):
        return resolver
    return importlib.import_module(f"{package}.session").get_session().get_component("credential_provider")


def _list_static_sources(resolver: Any) -> list[Any]:
    return [provider for provider in resolver.providers if provider.METHOD in _STATIC_SOURCES]


def _are_for_an_emulator(keys: Any) -> bool:
    return keys is not None and not are_the_developers(keys) and vars(keys).get("access_key") != PLACEHOLDER


def _load(load: Callable[[object], object], resolver: object) -> object:
    """A real key could reach AWS in a presigned URL, or through another HTTP client."""
    if not isolation.is_on():
        return load(resolver)
    found = next(filter(None, (provider.load() for provider in _list_static_sources(resolver))), None)
    if _are_for_an_emulator(found):
        return found
    return _postpone(lambda: load(_renew(resolver, "botocore")))


async def _load_async(load: Callable[[object], Awaitable[object]], resolver: object) -> object:
    if not isolation.is_on():
        return await load(resolver)
    found = None
    for provider in _list_static_sources(resolver):
        found = found or await provider.load()
    if _are_for_an_emulator(found):
        return found
    return _postpone_async(lambda: load(_renew(resolver, "aiobotocore")))


def _get_profile(get: Callable[[object], object], session: Any) -> object:
    """A session that has read the files while they were hidden reads them again after use_network()."""
    if isolation.is_on() and uses_network() and not session.available_profiles:
        session._config = session._profile_map = None
    return get(session)


def install() -> None:
    resolver = importlib.import_module("botocore.credentials").CredentialResolver
    hooks.wrap_for_good(resolver, "load_credentials", _load)
    hooks.wrap_for_good(importlib.import_module("botocore.session").Session, "get_scoped_config", _get_profile)


def install_async() -> None:
    resolver = importlib.import_module("aiobotocore.credentials").AioCredentialResolver
    hooks.wrap_for_good(resolver, "load_credentials", _load_async)
