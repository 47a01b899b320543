"""The loopback port at which the SDK calls of child processes end. Each request gets status 501, which SDKs do not retry, with the reason.
isolation.py starts it.

Its threads and sockets are those of the built-in modules. The threading module does not list them, they do not keep the process alive,
and a test's fake of socket.socket does not affect them.
"""

from __future__ import annotations

import json
import os
import re
import socket
from _thread import start_new_thread
from contextlib import closing, suppress
from typing import Any

__tracebackhide__ = True
_Socket: Any = socket.SocketType
_MOST_HEADER_BYTES = 65536
_IDLE_S = 10
_CODE = "NotImplemented"
_MESSAGE = (
    "This call was not sent to AWS, because lambdainvoke isolates the test and its child processes. "
    "Set AWS_ENDPOINT_URL to an emulator, or run the tests with LAMBDAINVOKE_USE_AWS=1 to use your AWS account."
)
_XML = f"<Error><Code>{_CODE}</Code><Message>{_MESSAGE}</Message></Error>"
_JSON = json.dumps({"__type": _CODE, "message": _MESSAGE})
_XML_SERVICE = re.compile(rb"/(s3|route53|cloudfront)/aws4_request")


def _choose_body(headers: bytes) -> tuple[str, str]:
    """The content type and the body. An SDK shows the message only if it has the format of the service's protocol."""
    if b"/ec2/aws4_request" in headers:
        return "text/xml", f"<Response><Errors>{_XML}</Errors></Response>"
    if b"application/x-www-form-urlencoded" in headers:
        return "text/xml", f"<ErrorResponse>{_XML}</ErrorResponse>"
    if _XML_SERVICE.search(headers):
        return "text/xml", _XML
    return "application/json", _JSON


def _read_headers(connection: socket.socket) -> bytes:
    data = b""
    while b"\r\n\r\n" not in data and len(data) < _MOST_HEADER_BYTES:
        more = connection.recv(_MOST_HEADER_BYTES)
        if not more:
            break
        data += more
    return data.partition(b"\r\n\r\n")[0]


def _respond(connection: socket.socket) -> None:
    """The rest of the request is read after the response, because closing with unread data would reset the connection."""
    with closing(connection), suppress(OSError):
        connection.settimeout(_IDLE_S)
        headers = _read_headers(connection)
        kind, body = _choose_body(headers)
        response = f"HTTP/1.1 501 Not Implemented\r\nContent-Type: {kind}\r\nContent-Length: {len(body)}\r\n"
        response += "Connection: close\r\n\r\n"
        if not headers.startswith(b"HEAD "):
            response += body
        connection.sendall(response.encode())
        connection.shutdown(socket.SHUT_WR)
        while connection.recv(65536):
            pass


def _begin_response(connection: socket.socket) -> None:
    try:
        start_new_thread(_respond, (connection,))
    except RuntimeError:  # Python 3.12 starts no thread while its atexit hooks run
        _respond(connection)


def _serve(listener: Any) -> None:
    """If it cannot go on, the port is closed, so that calls still fail at once."""
    with closing(listener), suppress(OSError):
        while True:
            with suppress(ConnectionError):
                descriptor, _ = listener._accept()
                _begin_response(_Socket(fileno=descriptor))


def _listen() -> int:
    listener = _Socket(socket.AF_INET, socket.SOCK_STREAM)
    try:
        listener.setblocking(True)
        listener.bind(("127.0.0.1", 0))
        listener.listen()
    except OSError:
        listener.close()
        raise
    if hasattr(os, "register_at_fork"):  # a child that outlives this process must not keep the port open
        os.register_at_fork(after_in_child=listener.close)
    port: int = listener.getsockname()[1]
    start_new_thread(_serve, (listener,))
    return port


def start() -> str:
    """Returns the URL. In a sandbox that allows no listener, it has port 0, to which no connection succeeds."""
    try:
        port = _listen()
    except OSError:
        port = 0
    return f"http://127.0.0.1:{port}"
