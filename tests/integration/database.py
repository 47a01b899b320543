"""A PostgreSQL server of our own: in a temporary folder, on a free port of 127.0.0.1, ended by its process id."""
import contextlib
import ctypes
import glob
import os
import pwd
import signal
import socket
import subprocess
import tempfile
import time

from serve import skip


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


class Database:
    def __init__(self, folder, programs, user, name="data"):
        self.folder, self.programs, self.user, self.data = folder, programs, user, os.path.join(folder, name)
        self.port, self.process = free_port(), None

    def uri(self, more=""):
        return f"postgresql://test@127.0.0.1:{self.port}/postgres{more}"

    def _before(self):               # it refuses to run as root, and ends with us
        if self.user:
            os.setgroups([])
            os.setgid(self.user.pw_gid)
            os.setuid(self.user.pw_uid)
        ctypes.CDLL(None).prctl(1, signal.SIGINT)

    def run(self, program, *arguments):
        with open(os.path.join(self.folder, "log"), "a") as log:
            subprocess.run([os.path.join(self.programs, program), *arguments], check=True, cwd="/", stdout=log, stderr=log,
                           preexec_fn=self._before)

    def start(self, *options):
        with open(os.path.join(self.folder, "log"), "a") as log:
            self.process = subprocess.Popen(
                [os.path.join(self.programs, "postgres"), "-D", self.data, "-p", str(self.port), "-c", "listen_addresses=127.0.0.1",
                 "-c", "unix_socket_directories=", "-c", "max_connections=200", *options], cwd="/", stdout=log, stderr=log,
                preexec_fn=self._before)  # noqa: PLW1509 - it only makes system calls
        for _ in range(600):
            if self.ask("SELECT 1", may_fail=True) == "1":
                return
            time.sleep(0.05)
        with open(os.path.join(self.folder, "log")) as log:
            raise AssertionError("the server did not start: " + log.read()[-2000:])

    def stop(self, sign=signal.SIGINT):
        if self.process:
            self.process.send_signal(sign)
            self.process.wait(30)
        self.process = None

    def ask(self, sql, may_fail=False):
        done = subprocess.run([os.path.join(self.programs, "psql"), "-qAtX", "-d", self.uri(), "-c", sql], check=False,
                              capture_output=True, text=True)
        assert may_fail or done.returncode == 0, done.stderr
        return done.stdout.strip()


@contextlib.contextmanager
def database(*options):
    found = sorted(glob.glob(os.environ.get("PG_BIN", "/usr/lib/postgresql/*/bin")))
    if not found or not os.path.exists(os.path.join(found[-1], "postgres")):
        skip("no PostgreSQL server is installed: make all-deps")
    user = pwd.getpwnam("postgres") if os.geteuid() == 0 else None
    with tempfile.TemporaryDirectory(prefix="li-pg-") as folder:
        if user:
            os.chown(folder, user.pw_uid, user.pw_gid)
        server = Database(folder, found[-1], user)
        server.run("initdb", "-D", server.data, "-U", "test", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync")
        server.start(*options)
        try:
            yield server
        finally:
            server.stop()
