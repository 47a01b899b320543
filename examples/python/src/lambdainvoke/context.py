"""The context object, which is the second argument of a handler."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from ._lambdainvoke import ffi, lib
from .activity import Activity, current
from .clock import note_reading
from .text import read, text_of


class _Client(dict[str, Any]):
    """client_context.client. Its members are attributes, as on AWS, and keys, as in release 0.2."""

    MEMBERS = ("installation_id", "app_title", "app_version_name", "app_version_code", "app_package_name")

    def __getattr__(self, name: str) -> Any:
        if name in self.MEMBERS:
            return self.get(name)
        raise AttributeError(name)


class Context:
    """The second argument of a handler, with the members that AWS gives it."""

    def __init__(self, invocation: Any, activity: Activity) -> None:
        variables = activity.environment.lambda_variables
        self.function_name = variables["AWS_LAMBDA_FUNCTION_NAME"]
        self.function_version = variables["AWS_LAMBDA_FUNCTION_VERSION"]
        self.memory_limit_in_mb = variables["AWS_LAMBDA_FUNCTION_MEMORY_SIZE"]
        self.log_group_name = variables["AWS_LAMBDA_LOG_GROUP_NAME"]
        self.log_stream_name = variables["AWS_LAMBDA_LOG_STREAM_NAME"]
        self.aws_request_id = activity.request_id
        self.invoked_function_arn = text_of(lib.li_invocation_get_invoked_arn(invocation))
        self.tenant_id = text_of(lib.li_invocation_get_tenant(invocation)) or None
        self.identity = SimpleNamespace(cognito_identity_id=None, cognito_identity_pool_id=None)
        self.client_context: SimpleNamespace | None = None
        self._w3c: dict[str, str] = {}
        client_context = text_of(lib.li_invocation_get_client_context(invocation, ffi.NULL))
        if client_context:
            self._read_client_context(read(client_context))
        self._invocation = invocation  # valid until the activity is over
        self._activity = activity

    def _read_client_context(self, given: dict[str, Any]) -> None:
        w3c, client = given.pop("w3c", None), given.get("client")
        if isinstance(w3c, dict):
            self._w3c = {
                name: w3c[name] for name in ("traceparent", "tracestate", "baggage") if isinstance(w3c.get(name), str)
            }
        if isinstance(client, dict):
            given["client"] = _Client(client)
        self.client_context = SimpleNamespace(**{"custom": None, "client": None, "env": None, **given})

    def w3c(self) -> dict[str, str]:
        """The W3C trace context of the client context."""
        return dict(self._w3c)

    def get_remaining_time_in_millis(self) -> int:
        if self._activity.is_over:
            return 0
        strand, slept_ns = current(), self._activity.used_ns
        if strand is not None and strand.activity is self._activity and not self._activity.environment.engine._is_real:
            note_reading(strand)
            slept_ns = strand.slept_ns
        return max(0, int(lib.li_invocation_remaining_ms(self._invocation)) - slept_ns // 1_000_000)

    def log(self, text: str) -> None:
        self._activity.write(text)
