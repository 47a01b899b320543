"""Runs the handlers of tests/data/handlers.json on the server, with the built-in runtime clients and with AWS's, which are the reference.

A row has a `name` and its `runtimes`, and one of these:
  code             the body of a Python handler, or a JavaScript function. These rows share a process, in their order
  handler, files   a function of its own, with its environment `variables`. With `tenant`, it isolates tenants and is invoked for that one

With `json_log`, the function has JSON logs. `client_context` replaces the invocation's CLIENT_CONTEXT, and null stands for none.

It expects one of `result`, `error` (both JSON) and `body` (text). A string that begins with ~ is a regular expression, which is searched in the
value or in its JSON. A row may also have:
  log          a regular expression for the invocation's log
  advice       a regular expression for a line of the server's log, with the built-in client
  lenient      what is expected instead with --lenient
  difference   what is expected instead with one `client` ("built-in" or "installed"), and the `text` that differences-from-aws.md has for it

After its rows have run, a function loses its files and gets a spare process. Then the files return, and the rows run again in the spare.

With arguments, only the rows of those runtimes run."""
import base64
import http.client
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
import venv
from concurrent.futures import ThreadPoolExecutor

from harness import wait_until
from project import VENV, Project
from serve import skip, skip_part

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..")
INSTALLED = os.path.abspath(os.path.join(VENV, "readme"))
MACHINE = os.pathsep.join(folder for folder in os.environ["PATH"].split(os.pathsep) if not os.path.exists(os.path.join(folder, "aws-lambda-ric")))
CLIENT_CONTEXT = {"custom": {"a": "b"}, "client": {"app_title": "shop"}}
JSON_LOG = {"LogFormat": "JSON", "ApplicationLogLevel": "INFO"}

STREAM = """exports.handler = awslambda.streamifyResponse(async (event, stream) => {
  stream = awslambda.HttpResponseStream.from(stream, { statusCode: 201, headers: { 'x-kind': 'parts' } })
  if (event.rawPath === '/pipe') return require('node:stream/promises').pipeline(require('node:stream').Readable.from(Array(200).fill('x'.repeat(65536))), stream)
  stream.write('one ')
  while (!require('node:fs').existsSync(process.env.GO)) await new Promise(resolve => setTimeout(resolve, 5))
  if (event.rawPath === '/fail') throw new Error('in the middle')
  stream.write({ two: 2 })
  stream.end()
})
"""


def read(*path):
    with open(os.path.join(TOP, *path), encoding="utf-8") as file:
        return file.read()


ROWS = json.loads(read("tests", "data", "handlers.json"))


def matches(expected, value):
    if isinstance(expected, str) and expected.startswith("~"):
        return bool(re.search(expected[1:], value if isinstance(value, str) else json.dumps(value), re.S))
    if isinstance(expected, dict):
        return isinstance(value, dict) and expected.keys() == value.keys() and all(matches(expected[key], value[key]) for key in value)
    if isinstance(expected, list):
        return isinstance(value, list) and len(expected) == len(value) and all(map(matches, expected, value))
    return type(expected) is type(value) and expected == value


# ---- the project

def shared_module(runtime, rows):
    """A handler that runs the code of the row that the event names."""
    codes = {index: row["code"] for index, row in enumerate(rows) if "code" in row}
    if runtime.startswith("python"):
        functions = "".join(f"def case{index}(event, context):\n{textwrap.indent(code, '    ')}\n" for index, code in codes.items())
        return f"import collections, decimal, logging, os, sys\n{functions}" \
            "def handler(event, context):\n    return globals()['case%d' % event.pop('case')](event, context)\n"
    parameters = "event, context, callback" if runtime == "nodejs22.x" else "event, context"
    functions = "".join(f"  {index}: {code},\n" for index, code in codes.items())
    return f"const cases = {{\n{functions}}}\n" \
        f"exports.handler = ({parameters}) => {{ const i = event.case; delete event.case; return cases[i]({parameters}) }}\n"


def function_of(index, row):
    if "files" in row:
        return f"Own{index}"
    return "Json" if row.get("json_log") else "Text"


def make_project(runtime, rows, environment, *options):
    extension = ".py" if runtime.startswith("python") else ".js"
    module = shared_module(runtime, rows)
    p = Project({"layer/nodejs/node_modules/word/index.js": "module.exports = 'layer'\n", "src/stream.js": STREAM,
                 "Text/cases" + extension: module, "Json/json_cases" + extension: module},
                "--set", "init.retry_in_invoke=0", "--set", "limits.init_ms=60000", *options)
    p.launcher = ["env", *(f"{name}={value}" for name, value in environment.items())]
    functions = {"Text": {"Handler": "cases.handler", "CodeUri": "Text"},
                 "Json": {"Handler": "json_cases.handler", "CodeUri": "Json", "LoggingConfig": JSON_LOG},
                 "Stream": {"Handler": "stream.handler", "FunctionUrlConfig": {"AuthType": "NONE", "InvokeMode": "RESPONSE_STREAM"}}}
    for index, row in enumerate(rows):
        if "files" not in row:
            continue
        name = function_of(index, row)
        functions[name] = {"Handler": row["handler"], "CodeUri": name, "Environment": {"Variables": row.get("variables", {})}}
        if row.get("json_log"):
            functions[name]["LoggingConfig"] = JSON_LOG
        if "tenant" in row:
            functions[name]["TenancyConfig"] = {"TenantIsolationMode": "PER_TENANT"}
        p.save(f"{name}/README", "")    # move_files needs a file that is watched, and node_modules is not
        for file, text in row["files"].items():
            p.save(f"{name}/{file}", text)
            os.chmod(p.path(f"{name}/{file}"), 0o755)
    resources = {name: {"Type": "AWS::Serverless::Function", "Properties": properties} for name, properties in functions.items()}
    p.save("template.yaml", json.dumps({
        "Transform": "AWS::Serverless-2016-10-31",
        "Globals": {"Function": {"Runtime": runtime, "CodeUri": "src", "Timeout": 60, "MemorySize": 512, "Layers": [{"Ref": "Layer"}],
                                 "Environment": {"Variables": {"GO": p.path("go")}}}},
        "Resources": {"Layer": {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}}, **resources}}))
    return p


# ---- the checks

def request_headers(row):
    headers = {"X_Amz_Log_Type": "Tail"}
    client_context = row.get("client_context", CLIENT_CONTEXT)
    if client_context is not None:
        headers["X_Amz_Client_Context"] = base64.b64encode(json.dumps(client_context).encode()).decode()
    if "tenant" in row:
        headers["X_Amz_Tenant_Id"] = row["tenant"]
    return headers


def expectation(row, client):
    return row["difference"] if row.get("difference", {}).get("client") == client else row


def run_row(p, index, row, expected):
    """Returns what was wrong, or None."""
    event = {"name": "Zoë", "n": [1, 2.5, None], **({"case": index} if "code" in row else {})}
    status, headers, body = p.host.invoke(function_of(index, row), json.dumps(event, ensure_ascii=False).encode(), **request_headers(row))
    log = base64.b64decode(headers["x-amz-log-result"]).decode(errors="replace")
    kind, = {"result", "error", "body"} & expected.keys()
    is_right = status == 200 and ("x-amz-function-error" in headers) == (kind == "error") and \
        matches(expected[kind], body.decode(errors="replace") if kind == "body" else json.loads(body)) and \
        re.search(expected.get("log", ""), log, re.S)
    return None if is_right else f"{row['name']}: expected {expected}\ngot {body[:1000]}\n{log}"


def check_streaming(p):
    """The handler goes on only when its first chunk has arrived."""
    path = json.loads(p.host.call("GET", "/2021-10-31/functions/Stream/url")[2])["FunctionUrl"].split(str(p.host.port))[1].rstrip("/")
    for end in "/fail", "/whole":
        connection = http.client.HTTPConnection("127.0.0.1", p.host.port, timeout=60)
        connection.request("GET", path + end)
        response = connection.getresponse()
        assert (response.status, response.headers["x-kind"], response.read(4)) == (201, "parts", b"one ")
        p.save("go", "")
        try:
            assert (end, response.read()) == ("/whole", b'{"two":2}')
        except http.client.IncompleteRead:
            assert end == "/fail"
        os.remove(p.path("go"))
    assert len(p.host.call("GET", path + "/pipe")[2]) == 200 * 65536


def server_log(p):
    p.process.stop()
    return p.seen + list(p.process.new_lines())


def check_notices(lines, rows, is_built_in):
    """The server says once that it uses the built-in client, and gives each advice once."""
    assert sum("use the built-in runtime client" in line for line in lines) == is_built_in, lines
    assert not any("\\x1e" in line for line in lines), lines
    for row in rows:
        if is_built_in and "advice" in row:
            assert sum(bool(re.search(row["advice"], line)) for line in lines) == 1, (row["name"], lines)


def move_files(p, name, source, target):
    """Returns when the server has reloaded the function."""
    def count_reloads():
        return p.process.read_log().count(f"{name}: code reloaded")

    before = count_reloads()
    os.makedirs(p.path(target), exist_ok=True)
    for entry in os.listdir(p.path(source)):
        os.rename(p.path(f"{source}/{entry}"), p.path(f"{target}/{entry}"))
    wait_until(f"a reload of {name}", lambda: count_reloads() > before, server=p.process)


def count_spares(p, name):
    """Returns how many spare processes of a function wait, and how many were taken."""
    log = p.process.read_log()
    started, taken, discarded = (log.count(f" {name}: {verb} spare process") for verb in ("started a", "a cold start has taken its", "discarded its"))
    return started - taken - discarded, taken


def run_on_spare(p, name, run):
    """The function's files are in later/. They return only when it has a spare."""
    wait_until(f"a spare of {name}", lambda: count_spares(p, name)[0] > 0, server=p.process)
    _, taken = count_spares(p, name)
    move_files(p, name, "later/" + name, name)
    failures = run(name)
    wait_until(f"a cold start to take the spare of {name}", lambda: count_spares(p, name)[1] > taken, server=p.process)
    return [f"in a spare process, {failure}" for failure in failures if failure]


def run_table(runtime, client, **environment):
    """Returns the failures. The server has spares for the three functions that were invoked last, and none for a function with a wrapper."""
    rows = [row for row in ROWS if runtime in row["runtimes"]]
    functions = {}
    for index, row in enumerate(rows):
        functions.setdefault(function_of(index, row), []).append((index, row))

    def run(name):
        return [run_row(p, index, row, expectation(row, client)) for index, row in functions[name]]

    def has_wrapper(name):
        return "AWS_LAMBDA_EXEC_WRAPPER" in functions[name][0][1].get("variables", {})

    names, failures = list(functions), []
    with make_project(runtime, rows, environment, "--log-level", "debug") as p:
        for batch in (names[at:at + 3] for at in range(0, len(names), 3)):
            failures += [failure for name in batch for failure in run(name)]
            with_spares = [name for name in batch if not has_wrapper(name)]
            for name in with_spares:
                move_files(p, name, name, "later/" + name)
            for name in with_spares:
                failures += run_on_spare(p, name, run)
        if runtime.startswith("nodejs"):
            check_streaming(p)
        if not any(failures):
            check_notices(server_log(p), rows, client == "built-in")
    print(len(rows), "rows on", runtime, "with the", client, "client")
    lenient = [row for row in rows if "lenient" in row]
    if lenient and client == "built-in":
        with make_project(runtime, lenient, environment, "--lenient") as p:
            failures += [run_row(p, index, row, row["lenient"]) for index, row in enumerate(lenient)]
            assert not any("--lenient" in line for line in server_log(p))
    return [f"{runtime}, {client} client, {failure}" for failure in failures if failure]


def check_listed_differences():
    section = read("man", "guide", "differences-from-aws.md").split("## Python and Node.js runtime clients\n")[1].split("\n## ")[0]
    listed = [" ".join(item.split()) for item in section.split("\n- ")[1:]]
    assert listed == [row["difference"]["text"] for row in ROWS if "difference" in row], listed


HTTP2_CALL = """(http2) => new Promise((resolve, reject) => {
  const session = http2.connect(process.env.AWS_ENDPOINT_URL_LAMBDA).on('error', reject)
  session.request({':path': '/2015-03-31/functions'}).on('error', reject).end()
    .on('response', headers => { session.destroy(); resolve(headers[':status']) })
})"""
HTTP2_FILES = {
    "required.js": "exports.handler = async () => require('./library.cjs')()",
    "library.cjs": f"module.exports = () => ({HTTP2_CALL})(require('http2'))",
    "dynamic.js": "exports.handler = async () => (await import('./module.mjs')).handler()",
    "module.mjs": f"import {{connect}} from 'node:http2'\nexport const handler = async () => ({HTTP2_CALL})({{connect}})",
    "thread.js": "const {Worker} = require('worker_threads'), {once} = require('events')\n"
                 "exports.handler = async () => (await once(new Worker(__dirname + '/worker.mjs'), 'message'))[0]",
    "worker.mjs": "import {parentPort} from 'worker_threads'\nimport {handler} from './module.mjs'\nparentPort.postMessage(await handler())",
    "forked.js": "const {fork} = require('child_process'), {once} = require('events')\n"
                 "exports.handler = async () => (await once(fork(__dirname + '/child.mjs'), 'message'))[0]",
    "child.mjs": "import {handler} from './module.mjs'\nprocess.send(await handler().catch(String))",
    "preloaded.js": "exports.handler = async () => require('./library.cjs')()",
    "dual/package.json": '{"type": "module"}',
    "dual/index.js": "export {handler} from '../module.mjs'",
    "dual/index.cjs": "",
    "wrapped.js": "exports.handler = async () => globalThis.call()",
    "wrapper": '#!/bin/sh\nnode=$1\nshift\nexec "$node" --import ./setup.mjs "$@"\n',
    "setup.mjs": "import {handler} from './module.mjs'\nglobalThis.call = handler",
    "detected.js": "export {handler} from './module.mjs'",
    "computed.js": f"exports.handler = async () => ({HTTP2_CALL.replace('http2', 'h2')})(require('node:http' + 2))",
    "builtin.js": f"exports.handler = async () => ({HTTP2_CALL.replace('http2', 'h2')})(process.getBuiltinModule('http' + 2))",
}


def check_http2(runtime, client, **variables):
    """However a function loads node:http2, it reaches the server."""
    expected = {"required": 200, "dynamic": 200, "module": 200, "thread": 200, "forked": 200, "preloaded": 200,
                "dual": 200, "wrapped": 200, "detected": 200, "computed": 200, "builtin": 200}
    resources = {name: {"Type": "AWS::Serverless::Function",
                        "Properties": {"Runtime": runtime, "CodeUri": ".", "Handler": name + ".handler", "Timeout": 30, "MemorySize": 512}}
                 for name in expected}
    resources["dual"]["Properties"]["Handler"] = "dual/index.handler"
    resources["wrapped"]["Properties"]["Environment"] = {"Variables": {"AWS_LAMBDA_EXEC_WRAPPER": "/var/task/wrapper"}}
    resources["detected"]["Properties"]["Environment"] = {
        "Variables": {"NODE_OPTIONS": "--experimental-detect-module --experimental-require-module"}}
    resources["preloaded"]["Properties"]["Environment"] = {"Variables": {"NODE_OPTIONS": "--require ./library.cjs"}}
    project = Project({"template.yaml": json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources}), **HTTP2_FILES})
    os.chmod(project.path("wrapper"), 0o755)
    project.launcher = ["env", *(f"{name}={value}" for name, value in variables.items())]
    with project:
        results = {name: json.loads(project.host.invoke(name, {})[2]) for name in expected}
    assert results == expected, (runtime, client, results)


def main():
    check_listed_differences()
    if not shutil.which("node") or not all(os.path.isdir(os.path.join(INSTALLED, name)) for name in ("npm", "ric3")):
        skip("AWS's runtime clients are not installed: make all-deps, where there is npm")
    version = subprocess.check_output(["node", "-p", "process.versions.node"], text=True).split(".")
    if (int(version[0]), int(version[1])) < (20, 19):
        skip("the rows about ES modules need Node.js 20.19 or later")
    new_node = f"{INSTALLED}/node/bin:{MACHINE}"
    with tempfile.TemporaryDirectory() as folder:
        venv.create(folder, symlinks=True)
        bare_python, our_python = f"{folder}/bin:{MACHINE}", f"{os.path.dirname(sys.executable)}:{MACHINE}"
        runs = [("python3.11", "built-in", bare_python, ""),
                ("python3.11", "installed", our_python, ""),
                ("python3.13", "built-in", bare_python, ""),
                ("python3.13", "installed", our_python, ""),
                ("nodejs22.x", "built-in", MACHINE, ""),
                ("nodejs22.x", "installed", MACHINE, INSTALLED + "/ric3/node_modules"),
                ("nodejs24.x", "built-in", new_node, "")]
        if os.path.exists(INSTALLED + "/npm/lib/node_modules/aws-lambda-ric/index.mjs"):
            runs.append(("nodejs24.x", "installed", new_node, INSTALLED + "/npm/lib/node_modules"))
        else:
            skip_part("AWS's runtime client for Node.js 24 is not installed: make all-deps")
        with ThreadPoolExecutor(len(runs)) as pool:    # these mostly wait
            results = [pool.submit(run_table, runtime, client, PATH=path, NODE_PATH=node_path)
                       for runtime, client, path, node_path in runs if runtime in sys.argv[1:] or not sys.argv[1:]]
        failures = [failure for result in results for failure in result.result()]
    assert not failures, "\n\n".join(failures)
    for runtime, client, path, node_path in runs:
        if runtime.startswith("nodejs"):
            check_http2(runtime, client, PATH=path, NODE_PATH=node_path)


if __name__ == "__main__":
    main()
