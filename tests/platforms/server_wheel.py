"""Tests the installed wheel lambdainvoke-server as a user would. server-wheel.sh runs it with the Python of the wheel's virtual environment, in a
Debian root that has nothing else, and in a network namespace that has only loopback.

server_wheel.py [GLIBC]    with GLIBC, the folder of an older glibc, the server runs on that
"""

import importlib.metadata
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Resources:
  Hello:
    Type: AWS::Serverless::Function
    Properties:
      FunctionName: hello
      Runtime: python3.11
      Handler: app.handler
      Timeout: 120
      CodeUri: src
      Events:
        Get: {Type: HttpApi, Properties: {Path: /hello, Method: get}}
"""
# A function must load the system's OpenSSL and SQLite, not those of the wheel.
HANDLER = """import sqlite3, ssl
def handler(event, context):
    return {"path": event.get("rawPath"), "uses_wheel": "lambdainvoke_server" in open("/proc/self/maps").read()}
"""
GLIBC_FILES = re.compile(r"ld-linux|lib(c|m|resolv)\.so")

wheel = importlib.metadata.distribution("lambdainvoke-server")
package = Path(wheel.locate_file("lambdainvoke_server"))
os.environ["PATH"] = os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]


def check_licenses():
    sources = {line.split()[0]: line.split()[1] for line in wheel.read_text("licenses/SOURCES").splitlines()[2:]}
    assert set(sources) == {path.name for path in (package / "lib").iterdir() if not path.name.startswith("liblambdainvoke")}
    for name in [*sources.values(), "LICENSE", "common-licenses/LGPL-2.1", "common-licenses/Apache-2.0"]:
        assert "copyright" in wheel.read_text(f"licenses/{name}").lower(), name
    return len(sources)


def check_libraries(pid, glibc):
    """The server has loaded every part. apt and Python bring some of the same libraries, which it must not use."""
    loaded = {Path(path) for path in re.findall(r"/\S+\.so\S*", Path(f"/proc/{pid}/maps").read_text())}
    assert {path for path in loaded if path.parent == package / "lib"} == set((package / "lib").iterdir()), loaded
    for path in loaded - set((package / "lib").iterdir()):
        assert path.parent == Path(glibc) if glibc else GLIBC_FILES.match(path.name), path


def get(server, url):
    deadline = time.monotonic() + 120
    while True:
        try:
            return json.load(urllib.request.urlopen(url, timeout=120))
        except urllib.error.URLError as error:
            if not isinstance(error.reason, ConnectionRefusedError) or server.poll() is not None or time.monotonic() > deadline:
                raise
            time.sleep(0.05)


def check_server(command, options, glibc):
    server = subprocess.Popen([*command("lambdainvoked"), "--template", "template.yaml", *options])
    try:
        assert get(server, "http://127.0.0.1:3000/hello") == {"path": "/hello", "uses_wheel": False}
        response = subprocess.check_output([*command("lambdainvoke"), "invoke", "hello"], input=b"{}")
        assert json.loads(response) == {"path": None, "uses_wheel": False}
        if options:
            check_libraries(server.pid, glibc)
        server.send_signal(signal.SIGTERM)
        assert server.wait() == 0
    finally:
        server.kill()


def main(glibc=None):
    def command(name):
        if not glibc:
            return [name]
        return ["env", "LD_BIND_NOW=1", next(Path(glibc).glob("ld-linux*")), "--library-path", glibc, package / "bin" / name]

    os.chdir(tempfile.mkdtemp())
    Path("src").mkdir()
    Path("src/app.py").write_text(HANDLER)
    Path("template.yaml").write_text(TEMPLATE)
    check_server(command, [], glibc)
    check_server(command, ["--data", "data", "--endpoint", "sqs=http://127.0.0.1:4566"], glibc)    # these load the optional libraries
    print(f"{check_licenses()} bundled libraries")


main(*sys.argv[1:])
