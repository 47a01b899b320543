"""Starts the programs that the package lambdainvoke-server contains. pip's scripts `lambdainvoked` and `lambdainvoke` call this module.

The program replaces the Python process, so it has the script's process ID, and gets its signals.
"""

import os
import signal
import sys

DEBIAN_CA_BUNDLE = "/etc/ssl/certs/ca-certificates.crt"
OTHER_CA_BUNDLES = ("/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem")
DEBIAN_OPENSSL_CERTS = "/usr/lib/ssl/certs"


def _name_ca_bundle() -> None:
    """Names the system's CA certificates for the bundled libcurl and OpenSSL, which know only Debian's paths."""
    found = next(filter(os.path.exists, (DEBIAN_CA_BUNDLE, *OTHER_CA_BUNDLES)), None)
    if not found:
        return
    if found != DEBIAN_CA_BUNDLE and not os.environ.get("AWS_CA_BUNDLE"):
        os.environ["AWS_CA_BUNDLE"] = found
    is_chosen = os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR")
    if not is_chosen and not os.path.exists(DEBIAN_OPENSSL_CERTS):    # librdkafka uses OpenSSL's default paths
        os.environ["SSL_CERT_FILE"] = found


def _run(name: str) -> None:
    for number in (signal.SIGPIPE, signal.SIGXFSZ):    # Python ignores these, and the program would inherit that
        signal.signal(number, signal.SIG_DFL)
    _name_ca_bundle()
    program = os.path.join(os.path.dirname(os.path.abspath(__file__)), "bin", name)
    try:
        os.execv(program, [name, *sys.argv[1:]])
    except OSError as error:
        sys.exit(f"{name}: cannot run {program}: {error.strerror}")


def server() -> None:
    _run("lambdainvoked")


def cli() -> None:
    _run("lambdainvoke")
