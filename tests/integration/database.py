"""A PostgreSQL server of our own: in a temporary folder, on a free port of 127.0.0.1, ended by its process id."""
import contextlib
import ctypes
import glob
import os
import pwd
import signal
import subprocess
import tempfile

from harness import ServerProcess, reserve_port
from serve import skip


class Database:
    def __init__(self, folder, programs, user, name="data"):
        self.folder, self.programs, self.user, self.data = folder, programs, user, os.path.join(folder, name)
        self.port, self.process = reserve_port(), None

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
        command = [os.path.join(self.programs, "postgres"), "-D", self.data, "-p", str(self.port), "-c", "listen_addresses=127.0.0.1",
                   "-c", "unix_socket_directories=", "-c", "max_connections=200", *options]
        self.process = ServerProcess(command, cwd="/", preexec_fn=self._before)
        self.process.wait_until_ready(lambda: self.ask("SELECT 1", may_fail=True) == "1")

    def stop(self, sign=signal.SIGINT):
        if self.process:
            self.process.stop(sign)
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
