"""Uses the server as someone on macOS or Windows does: from outside its container, through the ports that compose.yaml publishes.

container.sh starts this script in an empty network namespace, which is the host. A second namespace is the container. Without an argument,
the server of this build runs there. With the name of a buildah container, its entry point runs beside ministack, as in compose.yaml."""
import base64
import concurrent.futures
import contextlib
import http.client
import json
import os
import posixpath
import re
import signal
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml
from develop.build_tools import VENV
from develop.builds import function, make_old, template
from develop.bundles import ESBUILD
from develop.debug_clients import AdapterClient, InspectorClient
from harness import TIMEOUT_S, ServerProcess, wait_until
from launcher_cache import link_launcher_cache
from project import Project, get
from serve import BUILD, Host

FILES = Path(__file__).parents[3] / "lib/packaging/container"
SERVICES = yaml.safe_load((FILES / "compose.yaml").read_text())["services"]
SERVER = os.path.join(BUILD, "lambdainvoked")
HOST_ADDRESS, CONTAINER_ADDRESS = "192.0.2.1", "192.0.2.2"
WORKSPACE = "/Users/me/shop"  # where the editor has the project
ATTACH_PORT = 9100
DEBUG = ["--debug=Py", "--debug=Js", "--debug=Ts=9230", f"--attach=Outside={ATTACH_PORT}"]

PYTHON = "import shared\ndef handler(event, context):\n    total = shared.same(42)\n    return total\n"
NODE = "\nexports.handler = async () => {\n  const total = 42\n  return total\n}\n"
TYPESCRIPT = "export const handler = async (): Promise<string> => 'one'\n"
SIGN = """import { PutObjectCommand, S3Client } from "@aws-sdk/client-s3"
import { getSignedUrl } from "@aws-sdk/s3-request-presigner"
const s3 = new S3Client({ requestChecksumCalculation: "WHEN_REQUIRED" })
export const handler = () => getSignedUrl(s3, new PutObjectCommand({ Bucket: "uploads", Key: "cat.txt" }))
"""
READ = """import boto3
def handler(event, context):
    key = event["Records"][0]["s3"]["object"]["key"]
    print("uploaded", boto3.client("s3").get_object(Bucket="uploads", Key=key)["Body"].read().decode())
"""


def make_project(has_emulator: bool) -> Project:
    """Its esbuild and its virtual environment were installed on another platform."""
    layer = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}, "Metadata": {"BuildMethod": "python3.13"}}
    route = {"Get": {"Type": "HttpApi", "Properties": {"Path": "/hello", "Method": "get"}}}
    resources = {"L": layer, "Py": function("py", Layers=[{"Ref": "L"}]), "Js": function("js", "nodejs22.x"),
                 "Ts": function("ts", "nodejs22.x", {"BuildMethod": "esbuild"}, Events=route, FunctionUrlConfig={"AuthType": "NONE"})}
    if has_emulator:
        upload = {"Put": {"Type": "S3", "Properties": {"Bucket": {"Ref": "Box"}, "Events": "s3:ObjectCreated:*"}}}
        resources |= {"Box": {"Type": "AWS::S3::Bucket", "Properties": {"BucketName": "uploads"}},
                      "Sign": function("sign", "nodejs22.x"), "Read": function("read", Events=upload)}
    foreign = ["node_modules/.bin/esbuild", ".venv/bin/python3"]
    files = {"template.yaml": template(**resources), "py/app.py": PYTHON, "layer/shared.py": "def same(value):\n    return value\n",
             "js/app.js": NODE, "ts/app.ts": TYPESCRIPT, "sign/app.mjs": SIGN, "read/app.py": READ, **dict.fromkeys(foreign, "for another platform")}
    p = Project(files)
    make_old(p, *files)
    for name in foreign:
        os.chmod(p.path(name), 0o755)
    return p


# ---- the container and its ports


@contextlib.contextmanager
def container_network() -> Iterator[list[str]]:
    """Yields the command that runs another command in the container's network."""
    with ServerProcess(["unshare", "-n", "sh", "-c", "echo ready; exec sleep infinity"]) as holder:
        holder.wait_for_log("ready")
        enter = ["nsenter", "-n", "-t", str(holder.pid)]
        subprocess.run(["ip", "link", "add", "outside", "type", "veth", "peer", "name", "inside", "netns", str(holder.pid)], check=True)
        for prefix, link, address in ([], "outside", HOST_ADDRESS), (enter, "inside", CONTAINER_ADDRESS):
            commands = f"link set lo up\naddress add {address}/24 dev {link}\nlink set {link} up\n"
            subprocess.run([*prefix, "ip", "-batch", "-"], input=commands, text=True, check=True)
        yield enter


def copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


def forward(client: socket.socket, port: int) -> None:
    with client, contextlib.suppress(OSError), socket.create_connection((CONTAINER_ADDRESS, port)) as server:
        back = threading.Thread(target=copy, args=(server, client), daemon=True)
        back.start()
        copy(client, server)
        back.join()


def accept(listener: socket.socket, port: int) -> None:
    while True:
        threading.Thread(target=forward, args=(listener.accept()[0], port), daemon=True).start()


def publish(line: str) -> None:
    """Takes a line of `ports`. The container sees the host's other address as its peer, as with Docker."""
    address, outside, inside = line.split(":")
    assert address == "127.0.0.1" and outside == inside, line
    for port in range(int(inside.split("-")[0]), int(inside.split("-")[-1]) + 1):
        threading.Thread(target=accept, args=(socket.create_server((address, port)), port), daemon=True).start()


def start_build(enter: list[str], p: Project, *options: str) -> ServerProcess:
    variables = {**os.environ, "container": "test", "PYTHONPATH": str(VENV / "debugpy"), "PATH": f"{os.path.dirname(ESBUILD)}:{os.environ['PATH']}"}
    return ServerProcess([*enter, SERVER, "--no-mounts", *options], cwd=p.folder.name, env=variables, name="lambdainvoked")


def start_entry_point(enter: list[str], p: Project, *words: str, **more: str) -> ServerProcess:
    path = os.pathsep.join([BUILD, os.path.dirname(ESBUILD), os.environ["PATH"]])
    variables = {**os.environ, "container": "test", "PYTHONPATH": str(VENV / "debugpy"), "PATH": path, **more}
    return ServerProcess([*enter, "sh", str(FILES / "entry-point.sh"), *words], cwd=p.folder.name, env=variables, name="the entry point")


def find_entry_point(pid: int) -> int | None:
    """It is the first descendant of buildah that is not buildah."""
    if not Path(f"/proc/{pid}/cmdline").read_text().startswith("buildah"):
        return pid
    children = [child for task in Path(f"/proc/{pid}/task").iterdir() for child in (task / "children").read_text().split()]
    return find_entry_point(int(children[0])) if children else None


@contextlib.contextmanager
def run_image(enter: list[str], p: Project, name: str, *options: str) -> Iterator[ServerProcess]:
    """A container engine sends its stop signal to the entry point, and buildah does not pass one on."""
    config = json.loads(subprocess.run(["buildah", "inspect", name], stdout=subprocess.PIPE, check=True).stdout)["OCIv1"]["config"]
    volume, = SERVICES["lambda"]["volumes"]
    run = ["buildah", "run", "--isolation", "chroot", "--volume", volume.replace(".", p.folder.name, 1), name, "--"]
    with ServerProcess([*enter, *run, *config["Entrypoint"], *(options or config["Cmd"])], name="the image") as server:
        server.wait_for_log("Hot reload is on")
        entry_point = wait_until("the entry point", lambda: find_entry_point(server.pid), ignore=OSError)
        try:
            yield server
        finally:
            os.kill(entry_point, signal.SIGTERM)
        assert server.wait(TIMEOUT_S) == 0, server.log_tail()


@contextlib.contextmanager
def run_ministack(enter: list[str], image: str | None = None) -> Iterator[ServerProcess]:
    """Runs the command of compose.yaml. Without an image, this build's files replace the image's, and tini is left out."""
    service = SERVICES["ministack"]
    assert service["image"] == SERVICES["lambda"]["image"] and "command" not in service
    with tempfile.TemporaryDirectory() as folder:
        variables = {"PATH": os.environ["PATH"], "DOCKER_HOST": f"unix://{folder}/none"}  # as in a container, there is no Docker engine
        if image:
            settings = [f"--env={name}={value}" for name, value in service["environment"].items()]
            command = ["buildah", "run", "--isolation", "chroot", *settings, "--workingdir", service["working_dir"], image, "--", *service["entrypoint"]]
            variables = {**os.environ, **variables}
        else:
            python, *words = service["entrypoint"][service["entrypoint"].index("--") + 1:]
            command = [python.replace("/usr/local", str(VENV)), *words]
            variables |= {name: value.replace("/usr/local/bin", os.path.abspath(BUILD)) for name, value in service["environment"].items()}
            variables |= {"TMPDIR": folder, "S3_DATA_DIR": f"{folder}/s3", "STATE_DIR": f"{folder}/state"}
        with ServerProcess([*enter, *command], cwd=folder, env=variables, name="ministack") as ministack:
            probe = [*enter, *service["healthcheck"]["test"][1:]]
            ministack.wait_until_ready(lambda: subprocess.run(probe, capture_output=True, check=False).returncode == 0)
            entry_point = find_entry_point(ministack.pid) or ministack.pid
            try:
                yield ministack
            finally:
                os.kill(entry_point, signal.SIGTERM)


# ---- what the user does


def check_urls(server: ServerProcess) -> None:
    log = server.read_log()
    bound_addresses = "http://0.0.0.0:3000 and http://0.0.0.0:9001/_aws/execute-api/"  # these say what is open
    assert bound_addresses in log, log
    assert "listens on http://127.0.0.1:9001" in log and "0.0.0.0" not in log.replace(bound_addresses, "").replace("ws://0.0.0.0", ""), log
    route = server.wait_for_log(r"GET (http://127.0.0.1:3000/hello)")[1]
    function_url = server.wait_for_log(r"http://127.0.0.1:9001/_aws/lambda-url/(\w+)/")
    assert get(route) == get(function_url[0]) == (200, "one")
    host = Host(9001, server)
    assert host.call("GET", "/", headers={"Host": f"{function_url[1]}.lambda-url.us-east-1.localhost:9001"})[2] == b"one"
    assert b"<script>" in host.call("GET", "/")[2]
    assert [api["Url"] for api in json.loads(host.call("GET", "/_lambdainvoke/apis")[2])["Apis"]] == ["http://127.0.0.1:3000"]
    assert host.call("GET", "/_lambdainvoke/invocations", headers={"Origin": host.url})[0] == 200


def check_guards(host: Host) -> None:
    for headers in {"Host": "shop.test:9001"}, {"Host": f"{CONTAINER_ADDRESS}:9001"}, {"Host": "0.0.0.0:9001"}, {"Origin": "http://shop.test"}:
        assert host.call("GET", "/_lambdainvoke/invocations", headers=headers)[0] == 403, headers


def check_many_connections() -> None:
    """All of them have one peer address."""
    with contextlib.ExitStack() as stack:
        for _ in range(70):
            connection = stack.enter_context(contextlib.closing(http.client.HTTPConnection("127.0.0.1", 9001, timeout=TIMEOUT_S)))
            connection.request("GET", "/_lambdainvoke/health")
            assert connection.getresponse().read()


def serve_one_invocation(runtime: Host) -> None:
    request_id = runtime.call("GET", "/2018-06-01/runtime/invocation/next")[1]["lambda-runtime-aws-request-id"]
    runtime.call("POST", f"/2018-06-01/runtime/invocation/{request_id}/response", "7")


def check_attach(host: Host) -> None:
    """The function fails until the runtime is connected."""
    threading.Thread(target=serve_one_invocation, args=(Host(ATTACH_PORT, host.process),), daemon=True).start()
    wait_until("the attached runtime's response", lambda: host.invoke("Outside")[2] == b"7", server=host.process)


def read_launch_entry(server: ServerProcess, name: str) -> Any:
    server.wait_for_log(f"{name}: ready to debug with .* at 127.0.0.1:")
    return json.loads(server.wait_for_log(f'    (\\{{"name":"{name}".*)')[1].replace("${workspaceFolder}", WORKSPACE))


def check_python_debugger(host: Host) -> None:
    entry = read_launch_entry(host.process, "Py")
    client = AdapterClient(entry, f"{WORKSPACE}/layer/shared.py", 2)
    assert client.call("setBreakpoints", source={"path": f"{WORKSPACE}/py/app.py"}, breakpoints=[{"line": 4}])["breakpoints"][0]["verified"]
    with concurrent.futures.ThreadPoolExecutor() as threads, contextlib.closing(client):
        response = threads.submit(host.invoke, "Py")
        for variable in "value", "total":
            assert client.read_at_breakpoint(variable) == "42"
            client.resume()
        assert response.result()[2] == b"42"


def check_node_debugger(host: Host) -> None:
    """VS Code maps the paths for Node.js itself, so this does the same."""
    entry = read_launch_entry(host.process, "Js")
    client = InspectorClient(entry, f"{WORKSPACE}/js/app.js".replace(entry["localRoot"], entry["remoteRoot"]), 4)
    with concurrent.futures.ThreadPoolExecutor() as threads, contextlib.closing(client):
        response = threads.submit(host.invoke, "Js")
        assert client.read_at_breakpoint("total") == "42"
        client.resume()
        assert response.result()[2] == b"42"
    entry = read_launch_entry(host.process, "Ts")
    with contextlib.closing(InspectorClient(entry)) as client:
        source_map = json.loads(base64.b64decode(client.find_script("/app.js")["sourceMapURL"].removeprefix("data:application/json;base64,")))
    (pattern, local), = entry["sourceMapPathOverrides"].items()
    match = re.fullmatch(re.escape(pattern).replace(r"\*", "(.*)"), source_map["sources"][0])
    assert match and posixpath.normpath(local.replace("*", match[1])) == f"{WORKSPACE}/ts/app.ts", (entry, source_map["sources"])


def check_reload(p: Project, server: ServerProcess) -> None:
    p.change("ts/app.ts", "one", "two")
    wait_until("the new code", lambda: get("http://127.0.0.1:3000/hello") == (200, "two"), server=server)


def check_emulator(host: Host) -> None:
    url = json.loads(host.invoke("Sign")[2])
    assert str(url).startswith("http://127.0.0.1:4566/"), url
    status, _, body = Host(4566, host.process).call("PUT", url.removeprefix("http://127.0.0.1:4566"), "meow")
    assert status == 200, (url, body, host.read_log())
    host.process.wait_for_log("Read \\| uploaded meow")


def check_emulator_guard(emulator: Host) -> None:
    page = {"Origin": "https://other.example"}
    for client, status in ({}, 200), ({"Host": "ministack:4566"}, 200), (page, 403), ({"Host": "rebound.example:4566"}, 403):
        assert emulator.call("GET", "/2015-03-31/functions/", headers=client)[0] == status, client
    assert emulator.call("PUT", "/guarded")[0] == 200
    assert emulator.call("PUT", "/guarded/a", "text", page)[0] == 403


def check_daily_loop(p: Project, server: ServerProcess) -> None:
    host = Host(9001, server)
    server.wait_for_log("Hot reload is on")
    for notice in "port 9001 and the ports of the APIs are open", "environment variables", r"\(--admin\)", "ports of --debug", "ports of --attach":
        server.wait_for_log(notice)
    check_urls(server)
    check_guards(host)
    check_many_connections()
    check_attach(host)
    check_python_debugger(host)
    check_node_debugger(host)
    check_reload(p, server)


def test_build(enter: list[str]) -> None:
    p = make_project(has_emulator=False)
    options = [option for option in SERVICES["lambda"]["command"] if not option.startswith("--emulator")]
    with start_entry_point(enter, p, "--set=limits.init_ms=60000", *options, *DEBUG) as server:
        check_daily_loop(p, server)
        server.stop_and_check()


def test_compose(enter: list[str]) -> None:
    p = make_project(has_emulator=True)
    with run_ministack(enter) as ministack:
        emulator = Host(4566, ministack)
        check_emulator_guard(emulator)
        with start_entry_point(enter, p, *SERVICES["lambda"]["command"], "--set=limits.init_ms=60000") as server:
            server.wait_for_log("Hot reload is on")
            assert emulator.call("PUT", "/uploads/cat.txt", "meow", {"Origin": "http://localhost:5173"})[0] == 200
            server.wait_for_log("Read \\| (uploaded meow|.*boto3)")
            server.stop_and_check()


def test_dev(enter: list[str]) -> None:
    p = make_project(has_emulator=True)
    p.change("py/app.py", "return total", "__import__('boto3').client('s3').put_object(Bucket='uploads', Key='cat.txt', Body=b'meow')")
    with tempfile.TemporaryDirectory() as folder:
        cache = Path(folder, "cache")
        link_launcher_cache(cache)
        variables = {"XDG_CACHE_HOME": str(cache), "DOCKER_HOST": f"unix://{folder}/none", "TMPDIR": folder}
        with start_entry_point(enter, p, "dev", ".", "--set=limits.init_ms=60000", **variables) as server:
            server.wait_for_log("--container --no-mounts --poll 500")
            server.wait_for_log("read their code and environment variables")
            server.wait_for_log("Hot reload is on")
            host = Host(9001, server)
            check_urls(server)
            check_guards(host)
            host.invoke("Py")
            server.wait_for_log("Read \\| uploaded meow")
            check_reload(p, server)
            server.stop_and_check()


def test_nothing_is_reachable_without_the_option(enter: list[str]) -> None:
    p = make_project(has_emulator=False)
    with start_build(enter, p, "--template=.", "--admin", "--debug=Js", f"--attach=Outside={ATTACH_PORT}") as server:
        assert "remoteRoot" not in read_launch_entry(server, "Js")
        server.wait_for_log("Hot reload is on")
        for port in 9001, 3000, 9229, ATTACH_PORT:
            with socket.socket() as probe:
                assert probe.connect_ex((CONTAINER_ADDRESS, port)) != 0, port


def test_a_server_on_a_network_does_not_give_away_its_folders(enter: list[str]) -> None:
    p = make_project(has_emulator=False)
    with start_build(enter, p, "--template=.", f"--listen={CONTAINER_ADDRESS}:9001", "--no-auth") as server:
        server.wait_for_log("Hot reload is on")
        host = Host(9001, server)
        location = json.loads(host.call("GET", "/2015-03-31/functions/Js")[2])["Code"]["Location"]
        status, _, package = host.call("GET", location[location.index("/_lambdainvoke/"):])
        assert status == 200 and b"README" in package and b"app.js" not in package, package


def test_the_option_is_refused_outside_a_container() -> None:
    """This machine may be a container itself, so the server gets a root folder with nothing but itself and its libraries."""
    libraries = re.findall(r"(/\S+) \(0x", subprocess.run(["ldd", SERVER], stdout=subprocess.PIPE, text=True, check=True).stdout)
    with tempfile.TemporaryDirectory() as root:
        subprocess.run(["cp", "--parents", SERVER, *libraries, root], check=True)
        variables = {"PATH": os.environ["PATH"] + ":/usr/sbin", "LD_LIBRARY_PATH": ":".join(map(os.path.dirname, libraries))}
        done = subprocess.run(["chroot", root, SERVER, "--container"], env=variables, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert done.returncode == 2 and "it is not a container" in done.stderr, done


def test_image(enter: list[str], name: str) -> None:
    p = make_project(has_emulator=False)
    for words in [], ["dev"]:
        with run_image(enter, p, name, *words) as server:
            check_urls(server)
    p = make_project(has_emulator=True)
    with run_ministack(enter, name) as ministack:
        check_emulator_guard(Host(4566, ministack))
        with run_image(enter, p, name, *SERVICES["lambda"]["command"], "--set=limits.init_ms=60000", *DEBUG) as server:
            check_daily_loop(p, server)
            check_emulator(Host(9001, server))


def main() -> None:
    with container_network() as enter:
        for line in *SERVICES["ministack"]["ports"], "127.0.0.1:9230:9230", f"127.0.0.1:{ATTACH_PORT}:{ATTACH_PORT}":
            publish(line)
        if sys.argv[1:]:
            test_image(enter, sys.argv[1])
            return
        test_build(enter)
        test_compose(enter)
        test_dev(enter)
        test_nothing_is_reachable_without_the_option(enter)
        test_a_server_on_a_network_does_not_give_away_its_folders(enter)
        test_the_option_is_refused_outside_a_container()


if __name__ == "__main__":
    main()
