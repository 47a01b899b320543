"""What a probe can reach in its namespace: a mock under every host name and metadata address of AWS, another host, an emulator and a proxy.
The mock records each connection and each request."""

from __future__ import annotations

import contextlib
import json
import socket
import ssl
import subprocess
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

DEVELOPER = "AKIAINVENTEDINVENTED"
AWS, OTHER = "127.0.0.2", "127.0.0.3"
METADATA = ("169.254.169.254", "169.254.170.2")


def in_background(work: Callable[..., object], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


def resolve_names(server: socket.socket) -> None:
    """Every name but other.example has the mock's address."""
    while True:
        query, client = server.recvfrom(512)
        question = query[12:query.index(b"\0", 12) + 5]
        is_for_ipv4 = question.endswith(b"\0\1\0\1")
        address = socket.inet_aton(OTHER if question.startswith(b"\5other\7example") else AWS)
        answer = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4" + address if is_for_ipv4 else b""
        server.sendto(query[:2] + b"\x81\x80\0\1\0" + bytes([is_for_ipv4]) + bytes(4) + question + answer, client)


def copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)


def serve(address: tuple[str, int], name: str, seen: list[str], tls: ssl.SSLContext | None = None) -> str:
    class Handler(BaseHTTPRequestHandler):
        def setup(self) -> None:
            if name == "aws":
                seen.append(f"a connection to {address}")
            if tls:
                self.request = tls.wrap_socket(self.request, server_side=True)
            super().setup()

        def respond(self) -> None:
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            seen.append(f"{self.headers['Host']} {self.headers['Authorization']}")
            queues = {"QueueUrls": [f"of-{name}"], "TableNames": [f"of-{name}"]}
            body = b"another host says hello" if name == "other" else json.dumps(queues).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_POST = do_PUT = respond

        def do_CONNECT(self) -> None:
            seen.append(self.path)
            with socket.create_connection((self.path.split(":")[0], 443)) as server:
                self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
                in_background(copy, self.request, server)
                copy(server, self.request)

        def log_message(self, *_arguments: object) -> None:
            pass

    server = ThreadingHTTPServer(address, Handler)
    in_background(server.serve_forever)
    return f"http://{address[0]}:{server.server_port}"


def make_certificate(folder: Path) -> Path:
    path = folder / "mock.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
                    "-keyout", folder / "mock.key", "-out", path, "-subj", "/CN=mock",
                    "-addext", "subjectAltName=DNS:*.us-east-1.amazonaws.com,DNS:other.example"], check=True, capture_output=True)
    return path


class World:
    def __init__(self, folder: Path) -> None:
        if [name for _, name in socket.if_nameindex()] != ["lo"] and Path("/proc/net/route").read_text().count("\n") > 1:
            raise SystemExit("this needs a network namespace that has only loopback; run isolation.sh")
        self.seen_by_aws: list[str] = []
        self.seen_by_proxy: list[str] = []
        certificate = make_certificate(folder)
        self.trust = dict.fromkeys(("AWS_CA_BUNDLE", "SSL_CERT_FILE", "NODE_EXTRA_CA_CERTS"), str(certificate))
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, folder / "mock.key")
        self._take_over_names(folder)
        for address in METADATA:
            subprocess.run(["ip", "address", "add", address, "dev", "lo"], check=True)
        for address in (AWS, *METADATA):
            serve((address, 80), "aws", self.seen_by_aws)
        serve((AWS, 443), "aws", self.seen_by_aws, tls)
        serve((OTHER, 443), "other", [], tls)
        self.emulator = serve(("127.0.0.1", 0), "emulator", [])
        self.proxy = serve(("127.0.0.1", 0), "proxy", self.seen_by_proxy)

    @staticmethod
    def _take_over_names(folder: Path) -> None:
        (folder / "resolv.conf").write_text("nameserver 127.0.0.1\n")
        subprocess.run(["mount", "--bind", folder / "resolv.conf", "/etc/resolv.conf"], check=True)
        server = socket.socket(type=socket.SOCK_DGRAM)
        server.bind(("127.0.0.1", 53))
        in_background(resolve_names, server)

    def forget(self) -> None:
        self.seen_by_aws.clear()
        self.seen_by_proxy.clear()
