"""Starts lambdainvoked on a free port of 127.0.0.1, and ends it by its own pid: `with serve() as host: host.call(…)`."""
import contextlib
import http.client
import json
import os
import subprocess
import sys
import tempfile

from harness import TIMEOUT_S, ServerProcess, read_port_file

BUILD = os.path.abspath(os.environ.get("BUILD", "build"))
if os.access("/var/tmp", os.W_OK):       # tests talk to their functions through files, and a function has a /tmp of its own
    tempfile.tempdir = "/var/tmp"


def skip(why):
    print(why)
    sys.exit(77)


def skip_part(why):
    """Report that the script leaves out some of its cases and goes on. tests/run.sh counts these lines."""
    print(f"skipped: {why}", flush=True)


def has_strict_microhttpd():
    """From version 0.9.77 on, libmicrohttpd itself refuses a malformed request, with a status and an HTML page of its own."""
    return subprocess.run(["pkg-config", "--atleast-version=0.9.77", "libmicrohttpd"], check=False).returncode == 0


class Host:
    address = "127.0.0.1"

    def __init__(self, port, process):
        self.port, self.process, self.url = port, process, f"http://127.0.0.1:{port}"

    def call(self, method, path, body=None, headers=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT_S)
        if isinstance(body, (dict, list)):
            body = json.dumps(body)
        connection.connect()        # a reset here must be raised, because there is no response to read
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):     # it is refused before all of it was sent: the answer is there
            connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        answer = response.status, {k.lower(): v for k, v in response.getheaders()}, response.read()
        connection.close()
        return answer

    def invoke(self, name, body="{}", **headers):
        return self.call("POST", f"/2015-03-31/functions/{name}/invocations", body,
                         {k.replace("_", "-"): v for k, v in headers.items()})

    def read_log(self):
        return self.process.read_log()

    def advance(self, ms):
        status, _, body = self.call("POST", "/_lambdainvoke/clock", {"advance_ms": ms})
        assert status == 200, body

    def messages(self, queue):
        status, _, body = self.call("GET", f"/_lambdainvoke/queues/{queue}/messages")
        return json.loads(body)["Messages"] if status == 200 else []


@contextlib.contextmanager
def serve_signed(key, secret):
    """A host that wants right signatures, by one key."""
    with tempfile.NamedTemporaryFile("w", suffix=".credentials") as file:
        file.write(f"[default]\naws_access_key_id = {key}\naws_secret_access_key = {secret}\n")
        file.flush()
        with serve("--auth", "sigv4", "--credentials", file.name) as host:
            yield host


@contextlib.contextmanager
def serve(*more, clock="virtual", admin=True, handlers=True):
    """handlers=False: one that runs programs only, whose runtimes and clients share a thread."""
    program = os.path.join(BUILD, "lambdainvoked")
    if not os.path.exists(program):
        skip("lambdainvoked is not built (libmicrohttpd is missing)")
    with tempfile.TemporaryDirectory() as folder:
        port_file = os.path.join(folder, "port")
        process = ServerProcess(
            [program, "--listen", "127.0.0.1:0", "--port-file", port_file, "--clock", clock,
             *(["--handlers", os.path.join(BUILD, "examples", "handlers.so")] if handlers else []), *(["--admin"] if admin else []), *more])
        port = process.wait_until_ready(lambda: read_port_file(port_file))
        try:
            yield Host(port, process)
        finally:
            process.stop_and_check()
