"""Functions whose code comes over the API and runs in processes of its own, by AWS's runtime clients; and what each way to fail says."""
import base64
import concurrent.futures
import contextlib
import io
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import zipfile

from harness import wait_until
from serve import serve, skip, skip_part

ROLE = "arn:aws:iam::000000000000:role/any"
VENV = os.environ.get("VENV", "")
GODIR = os.environ.get("GODIR", "")
NODE = os.path.join(VENV, "node", "node_modules")
os.environ["PATH"] = os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]
os.environ["NODE_PATH"] = NODE
os.environ["NOT_FOR_FUNCTIONS"] = "a secret of whoever runs the host"

PYTHON_CODE = """
import os, sys
starts = 0
def handler(event, context):
    global starts
    starts += 1
    print("has", context.aws_request_id)
    if event.get("fail"):
        raise ValueError("no")
    return {"python": event, "starts": starts, "name": context.function_name, "own": os.environ.get("OWN")}
"""

NODE_CODE = """
exports.handler = async event => { if (event.fail) throw new TypeError('no'); return { node: event } }
exports.stream = awslambda.streamifyResponse(async (event, out) => {
  out = awslambda.HttpResponseStream.from(out, { statusCode: 201, headers: { 'content-type': 'text/plain' } })
  out.write('one ')
  await new Promise(resolve => setTimeout(resolve, 20))
  out.write('two'); out.end()
})
"""

GO_CODE = """package main

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/aws/aws-lambda-go/lambda"
)

func main() {
	lambda.Start(func(_ context.Context, event map[string]json.RawMessage) (any, error) {
		if event["fail"] != nil {
			return nil, errors.New("no")
		}
		if event["panic"] != nil {
			panic("no")
		}
		return map[string]any{"go": event}, nil
	})
}
"""


def package(files):
    """A zip of {name: text or bytes}; a program can be executed, unless its name ends in a sign that is taken away."""
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, data in files.items():
            info = zipfile.ZipInfo(name.rstrip("-"))
            info.create_system, info.external_attr = 3, (0o100644 if name.endswith("-") else 0o100755) << 16
            archive.writestr(info, data)
    return out.getvalue()


def create(host, name, runtime, files, handler="app.handler", timeout=30, **more):
    status, _, body = host.call("POST", "/2015-03-31/functions", {
        "FunctionName": name, "Runtime": runtime, "Handler": handler, "Role": ROLE, "Timeout": timeout,
        "Code": {"ZipFile": base64.b64encode(package(files)).decode()}, **more})
    assert status == 201, body


def create_shell(host, name, do, timeout=30):
    create(host, name, "provided.al2023", {"bootstrap": SHELL}, timeout=timeout, Environment={"Variables": {"DO": do}})


def ask(host, name, event="{}", error=None):
    """Its answer; with error, that of a function that has failed with this errorType."""
    status, headers, body = host.invoke(name, event, X_Amz_Log_Type="Tail")
    answer = json.loads(body)
    assert status == 200, (name, body)
    assert ("x-amz-function-error" in headers) == (error is not None), (name, body)
    assert not error or answer["errorType"] == error, (name, body)
    return answer, base64.b64decode(headers.get("x-amz-log-result", "")).decode()


def python(host):
    create(host, "py", "python3.13", {"app.py": PYTHON_CODE}, Environment={"Variables": {"OWN": "mine"}})
    answer, log = ask(host, "py", '{"a":1}')
    assert answer == {"python": {"a": 1}, "starts": 1, "name": "py", "own": "mine"}, answer
    assert "has " in log, log
    answer, log = ask(host, "py", '{"fail":1}', "ValueError")
    assert "\nTraceback (most recent call last):\n" in log and "\r" not in log, log
    assert answer["errorMessage"] == "no" and "requestId" in answer, answer
    assert ask(host, "py")[0]["starts"] == 3                                     # INV-332: an error keeps the environment
    by_cli(host)
    layers(host)
    variables(host)
    endpoints(host)
    create(host, "bad-import", "python3.13", {"app.py": "import there_is_none\n"})
    answer, _ = ask(host, "bad-import", error="Runtime.ImportModuleError")       # INV-147
    assert "No module named 'there_is_none'" in answer["errorMessage"], answer


def by_cli(host):
    """As the manual says it: create-function, wait, invoke."""
    if not shutil.which("aws"):
        skip_part("the AWS CLI is missing: make all-deps")
        return
    with tempfile.TemporaryDirectory() as folder:
        def aws(*arguments):
            return subprocess.run(["aws", "lambda", *arguments], cwd=folder, check=True, capture_output=True, timeout=60, env={
                **os.environ, "AWS_ENDPOINT_URL": host.url, "AWS_REGION": "us-east-1", "AWS_DEFAULT_REGION": "us-east-1",
                "AWS_ACCESS_KEY_ID": "x", "AWS_SECRET_ACCESS_KEY": "x", "AWS_CONFIG_FILE": "none", "AWS_SHARED_CREDENTIALS_FILE": "none"})

        with open(os.path.join(folder, "app.zip"), "wb") as file:
            file.write(package({"app.py": "def handler(event, context): return {'hello': event['name']}"}))
        aws("create-function", "--function-name", "hello", "--runtime", "python3.13", "--handler", "app.handler",
            "--zip-file", "fileb://app.zip", "--role", ROLE, "--endpoint-url", host.url)
        aws("wait", "function-active-v2", "--function-name", "hello", "--endpoint-url", host.url)
        with open(os.path.join(folder, "event"), "w", encoding="utf-8") as file:
            file.write('{"name":"you"}')
        aws("invoke", "--function-name", "hello", "--payload", "fileb://event", "out", "--endpoint-url", host.url)
        with open(os.path.join(folder, "out"), "rb") as file:
            assert json.load(file) == {"hello": "you"}


def layers(host):
    """A module of a layer is found, and a program of one runs what has none."""
    arns = []
    for name, files in (("module", {"python/lib/python3.13/site-packages/there.py": "VALUE = 7"}), ("runtime", {"bootstrap": SHELL})):
        status, _, body = host.call("POST", f"/2018-10-31/layers/{name}/versions",
                                    {"Content": {"ZipFile": base64.b64encode(package(files)).decode()}})
        assert status == 201, body
        arns.append(json.loads(body)["LayerVersionArn"])
    other = "arn:aws:lambda:us-east-1:123456789012:layer:elsewhere:1"
    create(host, "layered", "python3.13", {"app.py": "import there\ndef handler(event, context): return there.VALUE"}, Layers=[other, arns[0]])
    answer, log = ask(host, "layered")
    assert answer == 7 and other in log, (answer, log)
    create(host, "by-layer", "provided.al2023", {"data": ""}, Layers=[arns[1]], Environment={"Variables": {"DO": "true"}})
    assert ask(host, "by-layer")[0] == "done"


def variables(host):
    """INV-420, INV-422, INV-424: the environment of a function, which it may change in part."""
    create(host, "env", "python3.13", {"app.py": "import os\ndef handler(event, context): return dict(os.environ)"},
           Environment={"Variables": {"TZ": "UTC", "MY_OWN": "a=b"}})
    env, _ = ask(host, "env")
    folder = env["LAMBDA_TASK_ROOT"]
    for name, value in {"_HANDLER": "app.handler", "AWS_REGION": "us-east-1", "AWS_DEFAULT_REGION": "us-east-1", "TZ": "UTC", "MY_OWN": "a=b",
                        "AWS_EXECUTION_ENV": "AWS_Lambda_python3.13", "AWS_LAMBDA_FUNCTION_NAME": "env", "LANG": "en_US.UTF-8",
                        "AWS_LAMBDA_FUNCTION_MEMORY_SIZE": "128", "AWS_LAMBDA_FUNCTION_VERSION": "$LATEST",
                        "AWS_LAMBDA_INITIALIZATION_TYPE": "on-demand", "AWS_LAMBDA_LOG_GROUP_NAME": "/aws/lambda/env",
                        "AWS_XRAY_CONTEXT_MISSING": "LOG_ERROR", "AWS_ENDPOINT_URL_LAMBDA": host.url}.items():
        assert env.get(name) == value, (name, env.get(name))
    assert re.fullmatch(r"\d{4}/\d\d/\d\d/\[\$LATEST\][0-9a-f]{32}", env["AWS_LAMBDA_LOG_STREAM_NAME"]), env
    assert {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "LAMBDA_RUNTIME_DIR", "AWS_LAMBDA_RUNTIME_API"} < set(env)
    assert f"{folder}/lib" in env["LD_LIBRARY_PATH"] and "NOT_FOR_FUNCTIONS" not in env, env
    own = {"PATH": "/opt/bin:/usr/bin:/bin", "PYTHONPATH": "/opt/python", "NODE_PATH": "./:/opt/node_modules", "LD_LIBRARY_PATH": ""}
    create(host, "own-path", "python3.13", {"app.py": "import os\ndef handler(event, context): return dict(os.environ)"}, Environment={"Variables": own})
    found, _ = ask(host, "own-path")
    for name, value in own.items():
        assert found[name] == ":".join(filter(None, (value, env.get(name)))), (name, found[name])


def endpoints(host):
    """INV-414: environments of one function that run at once have a port each."""
    create(host, "ports", "python3.13", {"app.py": "import os, time\ndef handler(event, context):\n    open(event['here'] + context.aws_request_id, 'w')\n"
                                                   "    while len(os.listdir(event['here'])) < 2: time.sleep(0.01)\n"
                                                   "    return os.environ['AWS_LAMBDA_RUNTIME_API']"})
    with tempfile.TemporaryDirectory() as folder, concurrent.futures.ThreadPoolExecutor() as threads:
        event = json.dumps({"here": folder + "/"})
        ports = [answer for answer, _ in threads.map(lambda _: ask(host, "ports", event), range(2))]
    assert len(set(ports)) == 2 and all(port.startswith("127.0.0.1:") for port in ports), ports


def node(host):
    create(host, "node", "nodejs20.x", {"index.js": NODE_CODE}, "index.handler", MemorySize=512)
    assert ask(host, "node", '{"a":1}')[0] == {"node": {"a": 1}}
    assert ask(host, "node", '{"fail":1}', "TypeError")[0]["errorMessage"] == "no"
    create(host, "pieces", "nodejs20.x", {"index.js": NODE_CODE}, "index.stream", MemorySize=512)
    status, _, body = host.call("POST", "/2021-10-31/functions/pieces/url", {"AuthType": "NONE", "InvokeMode": "RESPONSE_STREAM"})
    assert status == 201, body
    status, headers, body = host.call("GET", json.loads(body)["FunctionUrl"].split(str(host.port))[1])
    assert (status, headers["content-type"], body) == (201, "text/plain", b"one two"), (status, headers, body)
    status, _, body = host.call("POST", "/2018-10-31/layers/for-modules/versions", {"Content": {"ZipFile": base64.b64encode(package(
        {"nodejs/node_modules/there/index.js": "exports.value = 7"})).decode()}})
    assert status == 201, body
    for name, more in ("index.mjs", {}), ("index.js", {"package.json": '{"type":"module"}'}):        # `import` finds it, too
        create(host, name.replace(".", "-"), "nodejs20.x", {name: "import { value } from 'there'\nexport const handler = async () => value", **more},
               "index.handler", MemorySize=512, Layers=[json.loads(body)["LayerVersionArn"]])
        assert ask(host, name.replace(".", "-"))[0] == 7


def go(host):
    with tempfile.TemporaryDirectory() as folder:
        for name in ("go.mod", "go.sum"):
            shutil.copy(os.path.join(GODIR, name), folder)
        with open(os.path.join(folder, "main.go"), "w", encoding="utf-8") as file:
            file.write(GO_CODE)
        subprocess.run(["go", "build", "-tags", "lambda.norpc", "-o", "bootstrap", "."], cwd=folder, check=True,
                       env={**os.environ, "CGO_ENABLED": "0", "GOFLAGS": "-mod=mod", "GOPROXY": "off"})
        with open(os.path.join(folder, "bootstrap"), "rb") as file:
            create(host, "go", "provided.al2023", {"bootstrap": file.read()}, "any")
    assert ask(host, "go", '{"a":1}')[0] == {"go": {"a": 1}}
    assert ask(host, "go", '{"fail":1}', "errorString")[0]["errorMessage"] == "no"
    for _ in range(10):     # the client reports a panic and then exits, while the next invocation is already on its way
        assert ask(host, "go", '{"panic":1}', "string")[0]["errorMessage"] == "no"
        assert ask(host, "go", '{"a":1}')[0] == {"go": {"a": 1}}


# A runtime in a few lines of shell, so that it can do what a client would not. It does $DO when it has an event.
SHELL = """#!/bin/sh
api=http://$AWS_LAMBDA_RUNTIME_API/2018-06-01/runtime
while id=$(curl -sSi "$api/invocation/next" | tr -d '\\r' | sed -n 's/^Lambda-Runtime-Aws-Request-Id: //Ip'); do
    eval "$DO"
    curl -sS -o /dev/null -d '"done"' "$api/invocation/$id/response"
done
"""


def ends(host):
    """INV-143 to 148: how a process can end, and what the caller reads."""
    for name, do, error, part in (
            ("hang", "sleep 100", "Sandbox.Timedout", "Task timed out after 1.00 seconds"),
            ("exit0", "exit 0", "Runtime.ExitError", "Error: Runtime exited without providing a reason"),
            ("exit3", "exit 3", "Runtime.ExitError", "Error: Runtime exited with error: exit status 3"),
            ("signal", "kill -SEGV $$", "Runtime.ExitError", "Error: Runtime exited with error: signal: segmentation fault"),
            ("memory", "head -c 1000000000 /dev/zero | tail -n 1", "Runtime.OutOfMemory", "signal: killed"),
            ("deaf", "trap '' TERM; sleep 100", "Sandbox.Timedout", "1.00 seconds")):
        create_shell(host, name, do, 30 if name == "memory" else 1)
        answer, log = ask(host, name, error=error)
        assert part in answer["errorMessage"], (name, answer)
        assert name != "memory" or "Memory Size: 128 MB\tMax Memory Used: 128 MB" in log, log
    for name, do in (("silent", "exec >&- 2>&-"), ("loud", "head -c 300000000 /dev/zero"), ("forks", "sleep 100 & true")):
        create_shell(host, name, do)
        assert ask(host, name)[0] == "done", name
    for name, files, error, part in (
            ("none", {"other": SHELL}, "Runtime.InvalidEntrypoint", "Couldn't find valid bootstrap(s)"),
            ("not-executable", {"bootstrap-": SHELL}, "Runtime.InvalidEntrypoint", "ermission denied"),
            ("early", {"bootstrap": "#!/bin/sh\nexit 4\n"}, "Runtime.ExitError", "exit status 4"),
            ("no-next", {"bootstrap": "#!/bin/sh\nsleep 100\n"}, "Sandbox.Timedout", "")):
        create(host, name, "provided.al2023", files, timeout=1)
        answer, _ = ask(host, name, error=error)
        assert part in answer["errorMessage"], (name, answer)
    create(host, "unknown", "ruby3.4", {"app.rb": "x"})
    assert "--runtime 'ruby*=exec ruby " in ask(host, "unknown", error="Runtime.InvalidEntrypoint")[0]["errorMessage"]


def refused():
    with serve(clock="real") as host:
        create(host, "f", "provided.al2023", {"bootstrap": "#!/bin/sh\necho run >&2\n"})
        answer, log = ask(host, "f", error="Runtime.InvalidEntrypoint")
        assert "--allow-code" in answer["errorMessage"] and "run" not in log, answer


def own_command():
    """--runtime: the handler's name comes in a variable, as the folder does."""
    command = 'rust*=exec sh "$LAMBDA_TASK_ROOT/run" "$_HANDLER"'
    with serve("--allow-code", "--runtime", command, clock="real") as host:
        create(host, "own", "rust1.x", {"run": SHELL})
        assert ask(host, "own")[0] == "done"


def apart():
    """REL-45: C handlers in processes of their own: the same answers, on both clocks, and an error for one that ends its process."""
    for clock in ("real", "virtual"):
        with serve("--handlers-in-processes", clock=clock) as host:
            assert ask(host, "echo", '{"a":1}')[0] == {"a": 1}
            assert "exit status 7" in ask(host, "crash", '{"status":7}', "Runtime.ExitError")[0]["errorMessage"]


def marked():
    """Processes that a host has started."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/environ", "rb") as file:
            if b"AWS_LAMBDA_FUNCTION_NAME=family" in file.read():
                found.append(pid)
    return found


def nothing_is_left():
    for by in (signal.SIGTERM, signal.SIGKILL):
        with serve("--allow-code", clock="real", handlers=False) as host:
            create_shell(host, "family", "sleep 1000 & setsid sleep 1000 & (setsid sleep 1000 &)")
            assert ask(host, "family")[0] == "done"
            assert len(marked()) > 3
            host.process.stop(by)
        wait_until(f"all processes of the function to exit after {by.name}", lambda: not marked())


def full():
    """All places for connections are taken by callers who wait. One goes, and who has come in the meantime is not left in the dark."""
    with tempfile.TemporaryDirectory() as folder, serve("--allow-code", "--connections", "32", clock="real", handlers=False) as host:
        def call(name):
            caller = socket.create_connection(("127.0.0.1", host.port), timeout=30)
            caller.sendall(f"POST /2015-03-31/functions/{name}/invocations HTTP/1.1\r\nHost: localhost\r\n"
                           "Connection: close\r\nContent-Length: 2\r\n\r\n{}".encode())
            return caller

        for name in "first", "other":
            create_shell(host, name, f"touch {folder}/$$; until [ -e {folder}/{name} ]; do sleep 0.1; done")
        callers = [call("first")] + [call("other") for _ in range(31)]
        wait_until("32 handlers to begin", lambda: len(os.listdir(folder)) >= 32)
        late = call("none")
        open(f"{folder}/first", "w").close()
        late.settimeout(10)
        late.recv(100)           # an answer, or the end: places that are left are few
        open(f"{folder}/other", "w").close()
        for caller in callers:
            caller.close()


def main():
    if not shutil.which("curl"):
        skip("curl is missing")
    left = []
    client = subprocess.run([sys.executable, "-c", "import awslambdaric"], check=False, capture_output=True)
    refused()
    apart()
    own_command()
    with serve("--allow-code", clock="real", handlers=False) as host:
        ends(host)
        for what, run, is_there in (
                ("awslambdaric", python, client.returncode == 0),
                ("aws-lambda-ric", node, shutil.which("node") and os.path.exists(os.path.join(NODE, "aws-lambda-ric"))),
                ("aws-lambda-go", go, shutil.which("go") and os.path.exists(os.path.join(GODIR, "go.sum")))):
            if is_there:
                run(host)
            else:
                left.append(what)
    full()
    nothing_is_left()
    if left:
        skip("the rest passed, but without " + ", ".join(left) + ": make all-deps")
    print("functions in Python, Node, Go and shell")


main()
