"""Chooses free ports on the loopback address, so that several projects can run at once."""

from __future__ import annotations

import errno
import socket

from .terminal import Refusal

ADDRESS = "127.0.0.1"
TRIES = 200

_claims: list[socket.socket] = []


def listen(first: int) -> socket.socket:
    """Listens on the first free port from `first` on. The caller closes the socket before it starts its server.

    An abstract Unix socket with the port's name keeps other launchers away from the port until this one exits.
    """
    for port in range(first, first + TRIES):
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0lambdainvoke-dev-{port}")
            listener = socket.create_server((ADDRESS, port))
        except OSError as error:
            claim.close()
            if error.errno != errno.EADDRINUSE:
                raise
            continue
        _claims.append(claim)
        return listener
    raise Refusal(f"the ports {first} to {first + TRIES - 1} are all in use; stop a program that uses one")
