"""Starts the programs that the package lambdainvoke-server contains. pip's scripts `lambdainvoked` and `lambdainvoke` call this module.

The program replaces the Python process, so it has the script's process ID, and gets its signals.
"""

import os
import signal
import sys

DEBIAN_CA_BUNDLE = "/etc/ssl/certs/ca-certificates.crt"
OTHER_CA_BUNDLES = ("/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem")


def _run(name: str) -> None:
    for number in (signal.SIGPIPE, signal.SIGXFSZ):    # Python ignores these, and the program would inherit that
        signal.signal(number, signal.SIG_DFL)
    if not os.environ.get("AWS_CA_BUNDLE") and not os.path.exists(DEBIAN_CA_BUNDLE):    # the bundled libcurl knows only Debian's path
        found = next(filter(os.path.exists, OTHER_CA_BUNDLES), None)
        if found:
            os.environ["AWS_CA_BUNDLE"] = found
    program = os.path.join(os.path.dirname(os.path.abspath(__file__)), "bin", name)
    try:
        os.execv(program, [name, *sys.argv[1:]])
    except OSError as error:
        sys.exit(f"{name}: cannot run {program}: {error.strerror}")


def server() -> None:
    _run("lambdainvoked")


def cli() -> None:
    _run("lambdainvoke")
