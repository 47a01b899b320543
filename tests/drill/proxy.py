"""A TCP proxy on loopback. It gives one cell an incident, while other cells use the same server."""
from __future__ import annotations

import contextlib
import ctypes
import fcntl
import socket
import struct
import termios
import threading
import time
from collections.abc import Callable, Iterator

from harness import reserve_port

HOST = "127.0.0.1"
PACKET_BYTES = 4096
SO_ATTACH_FILTER = 26
DROP_ALL = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))      # the BPF instruction "return 0"


def spawn(function: Callable[..., object], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


def shut(connection: socket.socket) -> None:
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


def go_deaf(connection: socket.socket) -> None:
    """The kernel drops each packet for this socket, so its peer gets no acknowledgement and no reset. It would also repeat its own
    packets, which a dead machine does not, so those get the time to be acknowledged."""
    end = time.monotonic() + 0.5
    while any(fcntl.ioctl(connection, termios.TIOCOUTQ, bytes(4))) and time.monotonic() < end:
        time.sleep(0.005)
    connection.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(DROP_ALL)))


class Proxy:
    def __init__(self, target: int) -> None:
        self.target = target
        self.port = reserve_port()
        self.address = f"{HOST}:{self.port}"
        self.delay_s = 0.0      # of each response
        self.bytes_per_s = 0      # of all responses together; 0: no limit
        self.cut_at = b""      # the open connections vanish when a client sends these bytes, which the server does not get
        self.spoils_password = False
        self._free_at = 0.0      # when the limited link has sent all packets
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
        """A client that has met the silence never gets another byte. Neither does the server, whose side stays open as if the client's
        machine had lost power."""
        with self._lock:
            self._is_silent = is_silent
            while is_silent and self._links:
                client, server = self._links.popitem()
                self._abandoned += [client, server]
                go_deaf(server)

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

    def _requests(self, client: socket.socket) -> Iterator[bytes]:
        while data := self.read_request(client):
            if self.cut_at and self.cut_at in data:
                yield data[:data.index(self.cut_at)]
                self.set_silent(True)
                self.set_silent(False)
                self.cut_at = b""
                return
            yield data

    def _responses(self, server: socket.socket) -> Iterator[bytes]:
        while data := self._read_late(server):
            while data and (rate := self.bytes_per_s):
                packet, data = data[:PACKET_BYTES], data[PACKET_BYTES:]
                with self._lock:      # a thread that wakes late may catch up
                    self._free_at = due = max(self._free_at, time.monotonic() - 0.5) + len(packet) / rate
                time.sleep(max(0, due - time.monotonic()))
                yield packet
            yield data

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
        for connection in client, server:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        spawn(self._copy, client, self._requests(client), server)
        spawn(self._copy, client, self._responses(server), client)

    def _copy(self, client: socket.socket, chunks: Iterator[bytes], to: socket.socket) -> None:
        with contextlib.suppress(OSError):
            for data in chunks:
                if client not in self._links:
                    break
                to.sendall(data)
        with self._lock:
            if client in self._links:
                shut(self._links.pop(client))
                shut(client)
