"""The built-in runtime client for Python, which _lambdainvoke_start.py runs when awslambdaric is not installed. It needs only the standard library.

A handler sees what it sees on AWS: the same context, JSON encoding, error documents and log formats. tests/integration/runtimes/runtime_cases.py runs
one table of cases against both clients."""
from __future__ import annotations

import _socket    # the socket module would add a tenth to a cold start
import importlib
import io
import json
import logging
import os
import sys
import time
import traceback

TYPE_CHECKING = False    # importing typing would slow down every cold start
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from typing import Any

IS_JSON_LOG = os.environ.get("AWS_LAMBDA_LOG_FORMAT", "").upper() == "JSON"
IS_LENIENT = "_LAMBDAINVOKE_LENIENT" in os.environ
SECONDS = "%Y-%m-%dT%H:%M:%S"
current: dict[str, str] = {}    # the headers of the running invocation


class RuntimeFault(Exception):
    """An error of the runtime itself, such as Runtime.HandlerNotFound."""

    def __init__(self, kind: str, message: str, stack: list[str] | None = None) -> None:
        super().__init__(message)
        self.kind, self.stack = "Runtime." + kind, stack or []


class RuntimeApi:
    """A connection to the Runtime API, or to an extension's proxy in front of it.

    Requests are not pipelined, because a proxy may reorder them. A proxy may also close the connection at any time."""

    def __init__(self) -> None:
        host, _, port = os.environ["AWS_LAMBDA_RUNTIME_API"].rpartition(":")
        self.host, self.port = host.encode(), int(port)    # a str would load the IDNA codec
        self.connect()

    def connect(self) -> None:
        """Tries each address of the host, because a proxy may be named as localhost."""
        *others, last = _socket.getaddrinfo(self.host, self.port, 0, _socket.SOCK_STREAM)
        for family, _, _, _, address in others:
            try:
                return self.connect_to(family, address)
            except OSError:
                continue
        return self.connect_to(last[0], last[4])

    def connect_to(self, family: int, address: Any) -> None:
        self.socket = _socket.socket(family, _socket.SOCK_STREAM)
        self.socket.settimeout(None)    # the function may have set a default
        self.socket.connect(address)
        self.socket.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)
        self.input = io.BufferedReader(io.FileIO(self.socket.fileno(), closefd=False))

    def send(self, request: bytes) -> bytes:
        """Returns the status line of the response, or nothing if the connection was closed."""
        try:
            self.socket.sendall(request)
            return self.input.readline()
        except ConnectionError:
            return b""

    def send_again(self, request: bytes) -> bytes:
        self.input.close()
        self.socket.close()
        try:
            self.connect()
        except ConnectionError:
            return b""
        return self.send(request)

    def read_body(self, headers: dict[str, str]) -> bytes:
        if "content-length" in headers:
            return self.input.read(int(headers["content-length"]))
        if "transfer-encoding" not in headers:
            return self.input.read()
        chunks = []
        while size := int(self.input.readline().partition(b";")[0], 16):
            chunks.append(self.input.read(size + 2)[:-2])
        while len(self.input.readline()) > 2:
            pass
        return b"".join(chunks)

    def call(self, request: bytes) -> tuple[int, dict[str, str], bytes]:
        status_line = self.send(request) or self.send_again(request)
        if not status_line:
            sys.exit("the Runtime API has closed the connection")
        status, headers = int(status_line[9:12]), {}
        while len(line := self.input.readline()) > 2:
            name, _, value = line.decode(errors="replace").partition(":")
            headers[name.lower()] = value.strip()
        return status, headers, b"" if status == 204 else self.read_body(headers)

    def next(self) -> tuple[int, dict[str, str], bytes]:
        return self.call(b"GET /2018-06-01/runtime/invocation/next HTTP/1.1\r\nHost: localhost\r\n\r\n")

    def post(self, path: str, header: str, body: bytes) -> None:
        """If the server refuses a result, it has told the caller."""
        head = f"POST /2018-06-01/runtime/{path} HTTP/1.1\r\nHost: localhost\r\n{header}\r\nContent-Length: {len(body)}\r\n\r\n"
        self.call(head.encode() + body)


# ---- JSON

def as_plain(value: Any) -> Any:
    """A copy in which named tuples are objects, and keys of bytes are text."""
    if isinstance(value, tuple) and hasattr(value, "_asdict"):
        value = value._asdict()
    if isinstance(value, dict):
        return {key.decode() if isinstance(key, bytes) else key: as_plain(item) for key, item in value.items()}
    return [as_plain(item) for item in value] if isinstance(value, (list, tuple)) else value


def has_named_tuple(value: Any) -> bool:
    pending = [value]
    for item in pending:
        if isinstance(item, tuple) and hasattr(item, "_asdict"):
            return True
        pending += [each for each in (item.values() if isinstance(item, dict) else item) if isinstance(each, (dict, list, tuple))]
    return False


class Encoder(json.JSONEncoder):
    """Like simplejson, which AWS's client uses: a Decimal keeps its digits, bytes are text, and a named tuple is an object."""

    MARK = os.urandom(8).hex()    # json cannot write a number verbatim, so it is written between marks that go with their quotes

    def default(self, value: Any) -> Any:
        if "decimal" in sys.modules and isinstance(value, sys.modules["decimal"].Decimal):
            return float("nan") if value.is_nan() else f"{self.MARK}{value}{self.MARK}"
        if callable(getattr(value, "_asdict", None)):
            return as_plain(value._asdict())
        return value.decode() if isinstance(value, bytes) else super().default(value)

    def encode(self, value: Any) -> str:
        try:
            text = super().encode(value)
        except TypeError:
            text = super().encode(as_plain(value))
        if "[" in text and isinstance(value, (dict, list, tuple)) and has_named_tuple(value):
            text = super().encode(as_plain(value))
        return text.replace('"' + self.MARK, "").replace(self.MARK + '"', "")


MINOR_VERSION = os.environ.get("AWS_EXECUTION_ENV", "").rpartition(".")[2]
to_json = Encoder(ensure_ascii=not MINOR_VERSION.isdigit() or int(MINOR_VERSION) < 12).encode


# ---- the context

class Members:
    """The members of a JSON object as attributes. A missing one is None."""

    __slots__: tuple[str, ...] = ()

    @classmethod
    def read(cls, given: Any) -> Any:
        if given is None:
            return None
        members = type(cls.__name__, (cls,), dict.fromkeys(cls.__slots__))() if IS_LENIENT else cls()    # the subclass has a __dict__
        for name in cls.__slots__:
            setattr(members, name, given.get(name))
        return members

    def __repr__(self) -> str:
        return describe(self, self.__slots__)


def describe(value: object, names: Iterable[str]) -> str:
    return f"{type(value).__name__}([{','.join(f'{name}={getattr(value, name)}' for name in names)}])"


class Client(Members):
    __slots__ = "installation_id", "app_title", "app_version_name", "app_version_code", "app_package_name"


class ClientContext(Members):
    __slots__ = "custom", "env", "client"


class CognitoIdentity(Members):
    __slots__ = "cognito_identity_id", "cognito_identity_pool_id"


class LambdaContext:
    """Functions import this as awslambdaric.lambda_context.LambdaContext, so it has the parameters of that class."""

    def __init__(self, invoke_id: str, client_context: Any, cognito_identity: Any, epoch_deadline_time_in_ms: int,
                 invoked_function_arn: str | None = None, tenant_id: str | None = None) -> None:
        identity = cognito_identity or {}
        self.aws_request_id = invoke_id
        self.log_group_name = os.environ.get("AWS_LAMBDA_LOG_GROUP_NAME")
        self.log_stream_name = os.environ.get("AWS_LAMBDA_LOG_STREAM_NAME")
        self.function_name = os.environ.get("AWS_LAMBDA_FUNCTION_NAME")
        self.memory_limit_in_mb = os.environ.get("AWS_LAMBDA_FUNCTION_MEMORY_SIZE")
        self.function_version = os.environ.get("AWS_LAMBDA_FUNCTION_VERSION")
        self.invoked_function_arn = invoked_function_arn
        self.client_context = ClientContext.read(client_context)
        self.identity = CognitoIdentity.read({"cognito_identity_id": identity.get("cognitoIdentityId"),
                                              "cognito_identity_pool_id": identity.get("cognitoIdentityPoolId")})
        self.tenant_id = tenant_id
        self._epoch_deadline_time_in_ms = epoch_deadline_time_in_ms
        self._w3c = None
        if self.client_context:
            self.client_context.client = Client.read(self.client_context.client)
            self._w3c = client_context.get("w3c")

    def __repr__(self) -> str:
        return describe(self, [name for name in vars(self) if name[0] != "_"])

    def get_remaining_time_in_millis(self) -> int:
        return max(0, self._epoch_deadline_time_in_ms - int(time.time() * 1000))

    def w3c(self) -> dict[str, str]:
        given = self._w3c if isinstance(self._w3c, dict) else {}
        return {name: given[name] for name in ("traceparent", "tracestate", "baggage") if isinstance(given.get(name), str)}

    def log(self, message: object) -> None:
        print(message, end="")


def make_context(headers: dict[str, str]) -> LambdaContext:
    def parsed(name: str) -> Any:
        return json.loads(headers[name]) if headers.get(name) else None

    return LambdaContext(headers["lambda-runtime-aws-request-id"], parsed("lambda-runtime-client-context"),
                         parsed("lambda-runtime-cognito-identity"), int(headers["lambda-runtime-deadline-ms"]),
                         headers.get("lambda-runtime-invoked-function-arn"), headers.get("lambda-runtime-aws-tenant-id"))


# ---- logging

class JsonFormatter(logging.Formatter):
    STANDARD = {*vars(logging.makeLogRecord({})), "aws_request_id", "tenant_id", "stackTrace", "errorType", "errorMessage"}

    def format(self, record: logging.LogRecord) -> str:
        entry: dict[str, Any] = {
            "timestamp": self.formatTime(record, SECONDS + "Z"), "level": logging.getLevelName(min(50, record.levelno) // 10 * 10),
            "message": record.msg if isinstance(record.msg, dict) and not record.args else record.getMessage(), "logger": record.name}
        if record.exc_info and record.exc_info[0]:
            entry.update(stackTrace=traceback.format_tb(record.exc_info[2]), errorType=record.exc_info[0].__name__, errorMessage=str(record.exc_info[1]))
        entry.update(requestId=current.get("lambda-runtime-aws-request-id", ""), tenantId=current.get("lambda-runtime-aws-tenant-id"),
                     location=record.exc_info and f"{record.pathname}:{record.funcName}:{record.lineno}")
        extra = {name: value for name, value in vars(record).items() if name not in self.STANDARD and name not in entry}
        return json.dumps({name: value for name, value in {**entry, **extra}.items() if value is not None}, ensure_ascii=False, default=str) + "\n"


class LambdaLoggerFilter(logging.Filter):
    def filter(self, record: logging.LogRecord) -> bool:
        record.aws_request_id = current.get("lambda-runtime-aws-request-id", "")
        record.tenant_id = current.get("lambda-runtime-aws-tenant-id")
        return True


class LambdaLoggerHandler(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        text = self.format(record)
        sys.stdout.write(text if text.endswith("\n") else text + "\n")


def set_up_logging() -> None:
    for name, errors in ("stdout", "backslashreplace" if IS_LENIENT else "strict"), ("stderr", "backslashreplace"):
        setattr(sys, name, io.TextIOWrapper(io.FileIO(getattr(sys, name).fileno(), "w", closefd=False), "utf-8", errors, write_through=True))
    logging.Formatter.converter = time.gmtime
    handler = LambdaLoggerHandler()
    handler.setFormatter(JsonFormatter() if IS_JSON_LOG else
                         logging.Formatter("[%(levelname)s]\t%(asctime)s.%(msecs)03dZ\t%(aws_request_id)s\t%(message)s\n", SECONDS))
    handler.addFilter(LambdaLoggerFilter())
    logging.getLogger().addHandler(handler)
    level = os.environ.get("AWS_LAMBDA_LOG_LEVEL", "").upper().replace("TRACE", "DEBUG")
    if isinstance(logging.getLevelName(level), int):
        logging.getLogger().setLevel(level)


def report(error: Exception, request_id: str) -> tuple[str, bytes]:
    """Log an error, and return the header and the document for the Runtime API."""
    if isinstance(error, RuntimeFault):
        kind, stack = error.kind, error.stack
    else:
        kind, stack = type(error).__name__, traceback.format_list([frame for frame in traceback.extract_tb(error.__traceback__) if frame.filename != __file__])
    document = {"errorMessage": str(error), "errorType": kind, "requestId": request_id, "stackTrace": stack}
    if IS_JSON_LOG:
        sys.stdout.write(to_json({"timestamp": time.strftime(SECONDS + "Z", time.gmtime()), "level": "ERROR", **document}) + "\n")
    else:    # carriage returns keep the lines in one log event, and no-break spaces keep their indentation
        lines = [line.lstrip(" ").rjust(len(line), "\u00a0") for frame in stack for line in frame.splitlines()]
        sys.stdout.write("\r".join([f"[ERROR] {kind}{': ' if str(error) else ''}{error}", "Traceback (most recent call last):", *lines]) + "\n")
    return f"Lambda-Runtime-Function-Error-Type: {kind if kind.isascii() and kind.isprintable() else 'Runtime.Unknown'}", to_json(document).encode(errors="backslashreplace")


# ---- the handler

def load(name: str) -> Callable[[Any, LambdaContext], Any]:
    module_name, dot, function_name = name.rpartition(".")
    if not dot:
        raise RuntimeFault("MalformedHandlerName", f"Bad handler '{name}': not enough values to unpack (expected 2, got 1)")
    if module_name.partition(".")[0] in sys.builtin_module_names:
        raise RuntimeFault("BuiltInModuleConflict", f"Cannot use built-in module {module_name} as a handler module")
    try:
        module = importlib.import_module(module_name.replace("/", "."))
    except ImportError as error:
        raise RuntimeFault("ImportModuleError", f"Unable to import module '{module_name}': {error}") from None
    except SyntaxError as error:
        raise RuntimeFault("UserCodeSyntaxError", f"Syntax error in module '{module_name}': {error}",
                           [f'  File "{error.filename}" Line {error.lineno}\n    {error.text}']) from None
    if not hasattr(module, function_name):
        raise RuntimeFault("HandlerNotFound", f"Handler '{function_name}' missing on module '{module_name}'")
    return getattr(module, function_name)


def call(handler: Callable[[Any, LambdaContext], Any], body: bytes) -> tuple[str, bytes]:
    """Returns the header and the body of the response."""
    try:
        event = json.loads(body)
    except (ValueError, RecursionError) as error:
        raise RuntimeFault("UnmarshalError", f"Unable to unmarshal input: {error}") from None
    result = handler(event, make_context(current))
    if isinstance(result, bytes):
        return "Content-Type: application/unknown", result
    try:
        return "Content-Type: application/json", to_json(result).encode()
    except UnicodeEncodeError as error:
        sys.exit(f"The response has a lone surrogate, on which AWS's runtime exits too: {error}")
    except Exception as error:
        raise RuntimeFault("MarshalError", f"Unable to marshal response: {error}") from None


def serve(name: str) -> None:
    global current
    try:
        handler = load(name)
    except Exception as error:
        logging.warning("LAMBDA_WARNING: Unhandled exception. The most likely cause is an issue in the function code.")
        RuntimeApi().post("init/error", *report(error, ""))
        sys.exit(1)
    api = RuntimeApi()
    while True:
        status, current, body = api.next()
        if status != 200:
            sys.exit(1)    # the execution environment is shutting down
        request_id = current["lambda-runtime-aws-request-id"]
        if "lambda-runtime-trace-id" in current:
            os.environ["_X_AMZN_TRACE_ID"] = current["lambda-runtime-trace-id"]
        try:
            outcome, (header, body) = "response", call(handler, body)
        except Exception as error:
            outcome, (header, body) = "error", report(error, request_id)
        if invocation_id := current.get("lambda-runtime-invocation-id"):    # tells a late result from that of a retry
            header += f"\r\nLambda-Runtime-Invocation-Id: {invocation_id}"
        api.post(f"invocation/{request_id}/{outcome}", header, body)


def main(name: str) -> None:
    """On Managed Instances, each concurrent invocation has a process of its own, as on AWS."""
    set_up_logging()
    if "AWS_LAMBDA_MAX_CONCURRENCY" not in os.environ:
        serve(name)
    import multiprocessing.connection
    workers = [multiprocessing.get_context("fork").Process(target=serve, args=(name,)) for _ in range(int(os.environ["AWS_LAMBDA_MAX_CONCURRENCY"]))]
    for worker in workers:
        worker.start()
    ended = multiprocessing.connection.wait([worker.sentinel for worker in workers])[0]
    worker = next(worker for worker in workers if worker.sentinel == ended)
    worker.join()
    os._exit(abs(worker.exitcode or 0))    # the server ends the others with this process
