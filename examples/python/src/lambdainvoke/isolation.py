"""Takes the developer's AWS identity out of the environment variables of the process, for good, and points the SDKs of child processes at
dead_end.py. It begins with the import of the package. sdk.py and credentials.py do the rest for botocore in this process.

Our AWS_ENDPOINT_URL is in the real environment, but not in os.environ. Python code would take it for the user's emulator there:
botocore would pass by moto, and os.environ.setdefault() or a .env file could no longer name an endpoint.
"""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import contextmanager
from typing import Any, Callable, Iterator, Mapping, NamedTuple

from . import dead_end, hooks

__tracebackhide__ = True
PLACEHOLDER = "testing"
KEYS = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")
# These give access without a key.
TOKENS = ("AWS_BEARER_TOKEN_BEDROCK", "AWS_CONTAINER_AUTHORIZATION_TOKEN", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")
_SWITCH = "LAMBDAINVOKE_USE_AWS"
_ENDPOINT = "AWS_ENDPOINT_URL"
_OWN_ENDPOINT = "LAMBDAINVOKE_OWN_ENDPOINT"  # tells a child, in each language, that its endpoint is no emulator
_WITHOUT_PROFILES = {
    "AWS_CONFIG_FILE": os.devnull,
    "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
    "BOTO_CONFIG": os.devnull,
    "AWS_EC2_METADATA_DISABLED": "true",
}
_REMOVED = (
    *TOKENS,
    "AWS_SECURITY_TOKEN",
    "AWS_ACCESS_KEY",
    "AWS_SECRET_KEY",
    "AMAZON_ACCESS_KEY_ID",
    "AMAZON_SECRET_ACCESS_KEY",
    "AMAZON_SESSION_TOKEN",
    "AWS_CREDENTIAL_EXPIRATION",
    "AWS_CREDENTIAL_FILE",
    "AWS_PROFILE",
    "AWS_DEFAULT_PROFILE",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    # With these, an SDK ignores or rejects an endpoint.
    "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS",
    "AWS_USE_FIPS_ENDPOINT",
    "AWS_USE_DUALSTACK_ENDPOINT",
)


class _Change(NamedTuple):
    """Of one variable. None: it is not set."""

    real: str | None
    isolated: str | None


class _State:
    is_on = False
    endpoint = ""
    n_lifted = 0  # open engines on which use_network() was called
    changes: dict[str, _Change] = {}


def is_on() -> bool:
    return _State.is_on


def uses_network() -> bool:
    """Whether requests may go to AWS now."""
    return not _State.is_on or _State.n_lifted > 0


def is_key_of_aws(key: str) -> bool:
    """Whether an access key has the form of a real one. Any other is harmless, and an emulator may check it."""
    return key.startswith(("AKIA", "ASIA")) and not key.endswith("EXAMPLE")


def is_in_lambda() -> bool:
    """Whether this process is a function's runtime, on AWS or under the server. Its handler may import side_effect."""
    return bool(os.environ.get("AWS_LAMBDA_RUNTIME_API"))


# ---- the variables


def _set(name: str, value: str | None) -> None:
    if value is None:
        os.environ.pop(name, None)
    else:
        os.environ[name] = value


def _list_changes() -> dict[str, _Change]:
    wanted: dict[str, str | None] = {**_WITHOUT_PROFILES, **dict.fromkeys(_REMOVED)}
    key = os.environ.get("AWS_ACCESS_KEY_ID")
    if not key or is_key_of_aws(key):
        wanted |= dict.fromkeys(KEYS, PLACEHOLDER)
        wanted["AWS_SESSION_TOKEN"] = None  # an emulator would reject it beside a key that the test sets later
    changes = {name: _Change(os.environ.get(name), value) for name, value in wanted.items()}
    return {name: change for name, change in changes.items() if change.real != change.isolated}


def hide() -> None:
    """A value that the test has set stays. The pytest plugin calls this before each test too, because the end of a patch may bring back
    a value from the time of use_network()."""
    if uses_network():
        return
    for name, change in _State.changes.items():
        if os.environ.get(name) == change.real:
            _set(name, change.isolated)
    if not os.environ.get(_ENDPOINT):
        os.putenv(_ENDPOINT, _State.endpoint)


def _reveal() -> None:
    """A value that the test has set stays, and its key keeps its secret and its token."""
    has_own_key = os.environ.get("AWS_ACCESS_KEY_ID") != PLACEHOLDER
    for name, change in _State.changes.items():
        if os.environ.get(name) == change.isolated and not (has_own_key and name in KEYS):
            _set(name, change.real)
    if not os.environ.get(_ENDPOINT):
        os.unsetenv(_ENDPOINT)


@contextmanager
def lifted() -> Iterator[None]:
    """Inside the block, the process has the developer's identity."""
    _State.n_lifted += 1
    try:
        if _State.is_on:
            _reveal()
        yield
    finally:
        _State.n_lifted -= 1
        hide()


def export_changes() -> dict[str, list[str | None]]:
    """For a worker of pytest-xdist, which inherits the isolated variables, and needs the real ones for use_network()."""
    return {name: list(change) for name, change in _State.changes.items()}


def import_changes(changes: Mapping[str, list[str | None]]) -> None:
    _State.changes |= {name: _Change(*values) for name, values in changes.items()}


# ---- child processes


def _list_ours() -> dict[str, str]:
    return {**_WITHOUT_PROFILES, _ENDPOINT: _State.endpoint, _OWN_ENDPOINT: _State.endpoint}


def _unset(unset: Callable[[Any], None], name: str | bytes) -> None:
    """When one of our variables is removed, as by os.environ.clear(), child processes still get it."""
    unset(name)
    value = _list_ours().get(os.fsdecode(name))
    if value is not None and not uses_network():
        os.putenv(name, value)


def _clear(clear: Callable[[], None]) -> None:
    """From Python 3.15 on, os.environ.clear() does not call os.unsetenv."""
    clear()
    if not uses_network():
        for name, value in _list_ours().items():
            os.putenv(name, value)


def _execute_child(
    execute: Callable[..., None],
    child: object,
    args: object,
    executable: object,
    preexec_fn: object,
    close_fds: bool,
    pass_fds: object,
    cwd: object,
    env: Mapping[Any, Any] | None,
    *rest: object,
) -> None:
    """A child with variables of its own gets those of ours that it lacks. Without close_fds, subprocess may pass os.environ itself."""
    is_inheriting = env is None and close_fds
    if not uses_network() and not is_inheriting:
        given = os.environ if env is None else env
        names = set(map(os.fsdecode, given))
        env = {name: value for name, value in _list_ours().items() if name not in names} | dict(given)
    execute(child, args, executable, preexec_fn, close_fds, pass_fds, cwd, env, *rest)


# ---- the beginning


def _is_turned_off() -> bool:
    value = os.environ.get(_SWITCH, "")
    if value not in ("", "0", "1"):
        print(
            f"lambdainvoke: {_SWITCH} must be 1 to use AWS, or 0, but is {value!r}. The tests stay isolated from AWS.",
            file=sys.stderr,
        )
    return value == "1"


def begin() -> None:
    """sdk.isolate() calls this once."""
    if os.environ.get(_ENDPOINT) == os.environ.get(_OWN_ENDPOINT):  # that of the parent process
        os.environ.pop(_ENDPOINT, None)
    if _is_turned_off():
        return
    _State.is_on = True
    _State.changes = _list_changes()
    _State.endpoint = os.environ[_OWN_ENDPOINT] = dead_end.start()
    hide()
    hooks.wrap_for_good(os, "unsetenv", _unset)
    if hasattr(os, "_clearenv"):
        hooks.wrap_for_good(os, "_clearenv", _clear)
    hooks.wrap_for_good(subprocess.Popen, "_execute_child", _execute_child)
