"""Starts the servers for careful_use.mjs, which checks that the web console loses no input, acts once, and shows what is true now.

The script prints "stop" or "start" to have the server with --data restarted, and waits for a line in return.
"""
import contextlib
import io
import os
import shutil
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

from harness import reserve_port
from project import NODE, Project
from serve import BUILD, serve, skip

TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Resources:
  Site:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.11
      Handler: index.handler
      Environment: {Variables: {STAGE: dev}}
      InlineCode: "handler = print"
"""
INDEX = """def handler(event, context):
    print("x" * event.get("log", 0))
    return bytes([255, 0, 13, 10]) if event.get("binary") else event
"""
FILES = {
    "index.py": INDEX.encode(),
    "util.py": b"A = 1\n",
    "logo.png": b"\x89PNG\r\n\x1a\n" + bytes(range(256)),
    "latin1.txt": "caf\xe9\n".encode("latin-1"),
    "table.csv": b"\xef\xbb\xbfa,b\r\n1,2\n3,4\r\n",
}


def write_package(path: Path, files: dict[str, bytes]) -> None:
    package = io.BytesIO()
    with zipfile.ZipFile(package, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    path.write_bytes(package.getvalue())


def run_script(command: list[str], folder: Path, stored_options: list[str]) -> None:
    environment = {**os.environ, "HOME": str(folder)}
    with contextlib.ExitStack() as stored:
        stored.enter_context(serve(*stored_options))
        with subprocess.Popen(command, cwd=folder, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as script:
            assert script.stdin
            assert script.stdout
            for line in script.stdout:
                print(line, end="", flush=True)
                if line == "stop\n":
                    stored.close()
                elif line == "start\n":
                    stored.enter_context(serve(*stored_options))
                else:
                    continue
                print("done", file=script.stdin, flush=True)
    assert script.returncode == 0


def main() -> None:
    chromium = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)
    if not chromium or not os.path.isdir(os.path.join(NODE, "puppeteer-core")):
        skip("chromium or puppeteer-core is missing: make all-deps, where there is npm")
    demo = os.path.join(BUILD, "examples", "demo.so")
    address = f"127.0.0.1:{reserve_port()}"
    with tempfile.TemporaryDirectory() as name, serve("--handlers", demo, "--allow-code") as server, Project({"template.yaml": TEMPLATE}) as project:
        folder = Path(name)
        write_package(folder / "first.zip", FILES)
        write_package(folder / "second.zip", {**FILES, "util.py": b"A = 2\n"})
        (folder / "node_modules").symlink_to(NODE)
        script = shutil.copy(Path(__file__).with_suffix(".mjs"), folder)
        command = ["node", str(script), chromium, sys.executable, server.url, project.host.url, "http://" + address]
        run_script(command, folder, ["--listen", address, "--data", str(folder / "data")])


main()
