"""The environment variables of an execution environment. environment.py puts them in place while its code runs."""

from __future__ import annotations

import os
from typing import Any, NamedTuple

from . import isolation
from ._lambdainvoke import ffi, lib
from .native import CData, extern, text_of

__tracebackhide__ = True
# A strict handler gets these from the test. They configure the machine or a tool of the test, and no template would have them.
_OF_THE_MACHINE = (
    "PATH LD_LIBRARY_PATH SYSTEMROOT COMSPEC PATHEXT TERM PYTHONBREAKPOINT PYTHONDONTWRITEBYTECODE SSL_CERT_FILE SSL_CERT_DIR "
    "REQUESTS_CA_BUNDLE HTTP_PROXY HTTPS_PROXY NO_PROXY http_proxy https_proxy no_proxy TEST_SERVER_MODE TEST_SERVER_MODE_ENDPOINT "
    "AWS_CA_BUNDLE AWS_CONFIG_FILE AWS_SHARED_CREDENTIALS_FILE AWS_DATA_PATH AWS_EC2_METADATA_DISABLED AWS_DEFAULT_REGION "
    "AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN BOTO_CONFIG LAMBDAINVOKE_USE_AWS LAMBDAINVOKE_OWN_ENDPOINT"
)
_OF_TOOLS = ("AWS_ENDPOINT_URL", "MOTO_", "COVERAGE_", "COV_CORE_", "PYDEVD_", "DEBUGPY_")
_OF_A_LOGIN = (
    "AWS_PROFILE",
    "AWS_DEFAULT_PROFILE",
    "AWS_ROLE_",
    "AWS_WEB_IDENTITY_",
    "AWS_CONTAINER_",
)  # after use_network()

# Each run changes ten or more variables, which takes five times as long through os.environ's own methods.
_environ: Any = os.environ
_stored: dict[Any, object] = _environ._data
_TRACE, _REGION, _DEFAULT_REGION = map(_environ.encodekey, ("_X_AMZN_TRACE_ID", "AWS_REGION", "AWS_DEFAULT_REGION"))
_passed_names = frozenset(map(_environ.encodekey, _OF_THE_MACHINE.split()))
_passed_prefixes = tuple(map(_environ.encodekey, _OF_TOOLS))
_login_prefixes = tuple(map(_environ.encodekey, _OF_A_LOGIN))
_secrets = list(map(_environ.encodekey, isolation.TOKENS))


class LambdaVariables(NamedTuple):
    """Lambda's environment variables, without credentials, paths and the trace header."""

    reserved: dict[str, str]
    defaults: dict[str, str]  # such as TZ; the function's own variables take precedence


@extern
def lambdainvoke_variable(user: CData, name: CData, value: CData, is_default: int) -> None:
    variables = ffi.from_handle(user)
    (variables.defaults if is_default else variables.reserved)[text_of(name)] = text_of(value)


def list_variables(init: CData) -> LambdaVariables:
    """The variables of the execution environment that a li_init creates."""
    variables = LambdaVariables({}, {})
    lib.li_private_init_each_variable(init, lib.lambdainvoke_variable, ffi.new_handle(variables))
    return variables


def _encode(variables: dict[str, str]) -> dict[object, object]:
    return {_environ.encodekey(name): _environ.encodevalue(value) for name, value in variables.items()}


def _put(variables: dict[Any, Any]) -> None:
    """They are encoded, and None removes one."""
    for name, value in variables.items():
        if value is None:
            os.unsetenv(name)
            _stored.pop(name, None)
        else:
            os.putenv(name, value)
            _stored[name] = value


class Variables:
    """Those of a handler that is a function object. It sees the test's variables, and the test sees its changes of those.
    It gets the developer's tokens for AWS only after use_network()."""

    def __init__(self, defaults: dict[str, str], own: dict[str, str], uses_network: bool) -> None:
        """The test's values take precedence over `defaults`, and `own` takes precedence over both."""
        self._defaults = _encode(defaults)
        self._own = _encode(own)
        self._hidden = [] if uses_network else _secrets
        self._outside: dict[object, object] | None = None  # the test's variables, for which the next two were computed
        self._changes: dict[object, object] = {}
        self._saved: dict[object, object] = {}
        self._inside: dict[object, object] = {}  # all variables, after enter()

    def set_trace(self, trace: str) -> None:
        self._own[_TRACE] = self._changes[_TRACE] = _environ.encodevalue(trace)

    def _list_changes(self) -> dict[object, object]:
        changes = {name: value for name, value in self._defaults.items() if name not in _stored}
        if _REGION in changes and _DEFAULT_REGION in _stored:
            changes[_REGION] = _stored[_DEFAULT_REGION]
        return changes | {name: None for name in self._hidden if name in _stored} | self._own

    def enter(self) -> None:
        if _stored != self._outside:
            self._outside, self._changes = _stored.copy(), self._list_changes()
            self._saved = {name: _stored.get(name) for name in self._changes}
        _put(self._changes)
        self._inside = _stored.copy()

    def leave(self) -> None:
        if _stored != self._inside:
            self._keep({name for name, _ in _stored.items() ^ self._inside.items()})
            self._outside = None
        _put(self._saved)

    def _keep(self, names: set[object]) -> None:
        """The handler has changed these variables."""
        self._own |= {name: _stored.get(name) for name in names & self._changes.keys()}


class IsolatedVariables(Variables):
    """Those of a handler that is imported by name. What it changes stays in its execution environment."""

    def _keep(self, names: set[object]) -> None:
        for name in names:
            self._saved.setdefault(name, self._inside.get(name))
            self._own[name] = _stored.get(name)


class StrictVariables(IsolatedVariables):
    """The handler does not see the test's variables."""

    def __init__(self, defaults: dict[str, str], own: dict[str, str], uses_network: bool) -> None:
        super().__init__(defaults, own, uses_network)
        self._prefixes = _passed_prefixes + (_login_prefixes if uses_network else ())

    def _list_changes(self) -> dict[object, object]:
        hidden = dict.fromkeys(name for name in _stored.keys() - _passed_names if not name.startswith(self._prefixes))
        defaults = {name: value for name, value in self._defaults.items() if name not in _stored or name in hidden}
        return hidden | defaults | self._own
