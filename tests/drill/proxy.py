"""A TCP proxy on loopback. It gives one cell an incident, while other cells use the same server."""
from __future__ import annotations

import contextlib
import socket
import threading
import time
from collections.abc import Callable

from harness import reserve_port

HOST = "127.0.0.1"


def spawn(function: Callable[..., object], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


def shut(connection: socket.socket) -> None:
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


class Proxy:
    def __init__(self, target: int) -> None:
        self.target = target
        self.port = reserve_port()
        self.address = f"{HOST}:{self.port}"
        self.delay_s = 0.0      # of each response
        self.spoils_password = False
        self._is_silent = False
        self._links: dict[socket.socket, socket.socket] = {}      # the server's side of each client
        self._abandoned: list[socket.socket] = []      # they stay open
        self._lock = threading.Lock()
        self.listen()

    def listen(self) -> None:
        self._listener = socket.create_server((HOST, self.port))
        self._acceptor = spawn(self._accept, self._listener)

    def refuse(self) -> None:
        """Refuse new connections until listen() is called."""
        shut(self._listener)
        self._acceptor.join()

    def disconnect(self) -> None:
        with self._lock:
            for server in self._links.values():
                shut(server)

    def set_silent(self, is_silent: bool) -> None:
        """A client that has met the silence never gets another byte. The server sees it leave, and frees its locks and messages."""
        with self._lock:
            self._is_silent = is_silent
            while is_silent and self._links:
                client, server = self._links.popitem()
                self._abandoned.append(client)
                shut(server)

    def read_request(self, client: socket.socket) -> bytes:
        data = client.recv(65536)
        return data.replace(b"\0test\0test", b"\0test\0oops") if self.spoils_password else data      # SASL PLAIN

    def read_response(self, server: socket.socket) -> bytes:
        return server.recv(65536)

    def _read_late(self, server: socket.socket) -> bytes:
        if self.delay_s:
            server.recv(1, socket.MSG_PEEK)
            time.sleep(self.delay_s)
        return self.read_response(server)

    def _accept(self, listener: socket.socket) -> None:
        with listener, contextlib.suppress(OSError):
            while True:
                self._connect(listener.accept()[0])

    def _connect(self, client: socket.socket) -> None:
        with self._lock:
            if self._is_silent:
                self._abandoned.append(client)
                return
            try:
                server = socket.create_connection((HOST, self.target))
            except OSError:
                client.close()
                return
            self._links[client] = server
        spawn(self._copy, client, lambda: self.read_request(client), server)
        spawn(self._copy, client, lambda: self._read_late(server), client)

    def _copy(self, client: socket.socket, read: Callable[[], bytes], to: socket.socket) -> None:
        with contextlib.suppress(OSError):
            to.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := read():
                to.sendall(data)
        with self._lock:
            if client in self._links:
                shut(self._links.pop(client))
                shut(client)
