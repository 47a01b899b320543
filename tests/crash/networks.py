"""Servers that each run in a network namespace of their own, with one link to their clients and one to the database.

The test itself runs in a new namespace too, so none of this can reach or change the machine's network."""
import http.client
import os
import signal
import subprocess
import sys

from harness import ServerProcess, wait_until
from serve import BUILD, skip

os.environ["PATH"] = os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]       # functions run with this Python and its packages


def enter_private_network():
    """Start this program again in a new network namespace."""
    if os.environ.get("HAS_PRIVATE_NETWORK"):
        ip("link set lo up")
        return
    unshare = ["unshare", "--net", *([] if os.geteuid() == 0 else ["--map-current-user", "--keep-caps"])]
    if subprocess.run([*unshare, "ip", "link", "add", "near", "type", "veth", "peer", "name", "far"], check=False).returncode != 0:
        skip("this system does not allow network namespaces with veth links")
    os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, "HAS_PRIVATE_NETWORK": "1"})


def ip(command, inside=()):
    subprocess.run([*inside, "ip", *command.split()], check=True)


class IsolatedServer:
    """Clients reach it at 10.1.N.2, and it reaches the database at 10.2.N.1."""

    def __init__(self, number, log):
        self.number, self.log, self.process = number, log, None
        self.address, self.port, self.database_address = f"10.1.{number}.2", 9001, f"10.2.{number}.1"
        self.holder = subprocess.Popen(["unshare", "--net", "cat"], stdin=subprocess.PIPE)
        path = f"/proc/{self.holder.pid}/ns/net"
        wait_until("a new namespace", lambda: os.stat(path).st_ino != os.stat("/proc/self/ns/net").st_ino)
        self.network, self.inside = os.stat(path).st_ino, ["nsenter", "--net=" + path]
        ip("link set lo up", self.inside)
        for link, subnet in ((f"clients{number}", f"10.1.{number}"), (f"database{number}", f"10.2.{number}")):
            ip(f"link add {link} type veth peer name {link} netns {self.holder.pid}")
            for inside, end in (((), 1), (self.inside, 2)):
                ip(f"address add {subnet}.{end}/24 dev {link}", inside)
                ip(f"link set {link} up", inside)

    def start(self, *options):
        command = [os.path.join(BUILD, "lambdainvoked"), "--listen", f"0.0.0.0:{self.port}", "--no-auth", "--names", self.address, *options]
        self.process = ServerProcess([*self.inside, *command], log=self.log, name=f"server {self.number}")

    def is_healthy(self):
        connection = http.client.HTTPConnection(self.address, self.port, timeout=10)
        try:
            connection.request("GET", "/_lambdainvoke/health")
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    def set_database_link(self, state):
        ip(f"link set database{self.number} {state}")

    def close(self):
        if self.process:
            self.process.stop(signal.SIGKILL)
        self.holder.communicate()
