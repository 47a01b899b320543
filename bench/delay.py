"""delay.py - a TCP relay on the loopback address that makes a local server seem to be across a network."""
import contextlib
import queue
import socket
import threading
import time


def receive(source: socket.socket) -> bytes:
    try:
        return source.recv(1 << 16)
    except OSError:
        return b""


def send_when_due(chunks: queue.SimpleQueue[tuple[float, bytes]], server: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while True:
            due, data = chunks.get()
            time.sleep(max(0, due - time.monotonic()))
            if not data:
                server.shutdown(socket.SHUT_WR)
                return
            server.sendall(data)


def copy_requests(client: socket.socket, server: socket.socket, seconds: float) -> None:
    chunks: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()
    threading.Thread(target=send_when_due, args=(chunks, server), daemon=True).start()
    while data := receive(client):
        chunks.put((time.monotonic() + seconds, data))
    chunks.put((0, b""))


def relay(client: socket.socket, port: int, seconds: float) -> None:
    with client, socket.create_connection(("127.0.0.1", port)) as server, contextlib.suppress(OSError):
        for end in (client, server):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=copy_requests, args=(client, server, seconds), daemon=True).start()
        while data := receive(server):
            client.sendall(data)


def delayed_port(port: int, seconds: float) -> int:
    """Returns a port that leads to the given one until this process ends, and adds so many seconds to each round trip."""
    listener = socket.create_server(("127.0.0.1", 0))

    def accept() -> None:
        while True:
            client, _ = listener.accept()
            threading.Thread(target=relay, args=(client, port, seconds), daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return int(listener.getsockname()[1])
