"""The context object, which is the second argument of a handler."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any, Iterable

from ._lambdainvoke import ffi, lib
from .activity import Activity, scheduled
from .clock import note_reading
from .native import CData, text_of
from .text import read

_CLIENT = ("installation_id", "app_title", "app_version_name", "app_version_code", "app_package_name")
_SHOWN = (
    "aws_request_id log_group_name log_stream_name function_name memory_limit_in_mb function_version invoked_function_arn "
    "client_context identity tenant_id"
)


def _describe(title: str, value: object, names: Iterable[str]) -> str:
    return f"{title}([{','.join(f'{name}={getattr(value, name)}' for name in names)}])"


class _Members:
    """The members of a JSON object, as a handler gets them on AWS: only the known ones, and without a __dict__."""

    __slots__: tuple[str, ...] = ()

    def __init__(self, **given: object) -> None:
        for name in self.__slots__:
            setattr(self, name, given.get(name))

    def __repr__(self) -> str:
        return _describe(type(self).__name__, self, self.__slots__)


class Client(_Members):
    __slots__ = _CLIENT


class ClientContext(_Members):
    __slots__ = ("custom", "env", "client")


class CognitoIdentity(_Members):
    __slots__ = ("cognito_identity_id", "cognito_identity_pool_id")


class Context:
    """The second argument of a handler, with the members that AWS gives it."""

    def __init__(self, invocation: CData, activity: Activity) -> None:
        variables, is_strict = activity.environment.lambda_variables, activity.environment.is_strict
        self.function_name = variables["AWS_LAMBDA_FUNCTION_NAME"]
        self.function_version = variables["AWS_LAMBDA_FUNCTION_VERSION"]
        self.memory_limit_in_mb = variables["AWS_LAMBDA_FUNCTION_MEMORY_SIZE"]
        self.log_group_name = variables["AWS_LAMBDA_LOG_GROUP_NAME"]
        self.log_stream_name = variables["AWS_LAMBDA_LOG_STREAM_NAME"]
        self.aws_request_id = activity.request_id
        self.invoked_function_arn = text_of(lib.li_invocation_get_invoked_arn(invocation))
        self.tenant_id = activity.tenant
        make_identity = CognitoIdentity if is_strict else SimpleNamespace
        self.identity: Any = make_identity(cognito_identity_id=None, cognito_identity_pool_id=None)
        self.client_context: Any = None
        self._w3c: dict[str, str] = {}
        client_context = text_of(lib.li_invocation_get_client_context(invocation, ffi.NULL))
        if client_context:
            self._read_client_context(read(client_context), is_strict)
        self._invocation = invocation  # valid until the activity is over
        self._activity = activity

    def _read_client_context(self, given: dict[str, Any], is_strict: bool) -> None:
        w3c, client = given.pop("w3c", None), given.get("client")
        if isinstance(w3c, dict):
            self._w3c = {
                name: w3c[name] for name in ("traceparent", "tracestate", "baggage") if isinstance(w3c.get(name), str)
            }
        if is_strict:
            client = None if client is None else Client(**{name: client.get(name) for name in _CLIENT})
            self.client_context = ClientContext(custom=given.get("custom"), env=given.get("env"), client=client)
            return
        if isinstance(client, dict):
            given["client"] = Client(**{name: client.get(name) for name in _CLIENT})
        self.client_context = SimpleNamespace(**{"custom": None, "client": None, "env": None, **given})

    def __repr__(self) -> str:
        return _describe("LambdaContext", self, _SHOWN.split())

    def w3c(self) -> dict[str, str]:
        """The W3C trace context of the client context."""
        return dict(self._w3c)

    def get_remaining_time_in_millis(self) -> int:
        if self._activity.is_over:
            return 0
        engine, strand = self._activity.environment.engine, scheduled()
        if engine.is_real:
            return int(lib.li_invocation_remaining_ms(self._invocation))
        if strand is not None:
            note_reading(strand)
        return max(0, self._activity.deadline_ns - engine.elapsed_ns()) // 1_000_000

    def log(self, text: object) -> None:
        self._activity.write(str(text))
