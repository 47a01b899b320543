"""Spare processes: a cold start after a save takes one, and the function cannot tell. runtime_cases.py runs the table of handlers on them."""
import contextlib
import glob
import json
import os
import shutil
import signal
import tempfile
import venv
from concurrent.futures import ThreadPoolExecutor

from develop.bundles import ESBUILD, install_esbuild
from harness import wait_until
from project import Project
from serve import skip, skip_part

STARTED, TAKEN, DISCARDED = "started a spare process", "a cold start has taken its spare process", "discarded its spare process"
FUNCTIONS = "/2015-03-31/functions/"
PYTHON = """import os, sys
def handler(event, context):
    if event.get("crash"):
        open("/tmp/left", "w").close()
        os._exit(1)
    return {"word": "%s", "variables": dict(os.environ), "stream": context.log_stream_name, "folder": os.getcwd(), "file": __file__,
            "input": os.readlink("/proc/self/fd/0"), "options": sys.argv, "path": sys.path, "is_left": os.path.exists("/tmp/left")}
"""
NODE = """import fs from 'node:fs'
export const handler = async (event, context) => ({
  word: '%s', variables: { ...process.env }, stream: context.logStreamName, folder: process.cwd(), files: fs.readdirSync('.'),
  place: new Error().stack.match(/[^ (]*app\\.\\w+:\\d+/)[0], input: fs.readlinkSync('/proc/self/fd/0'), options: [process.argv, process.execArgv]
})
"""


def function(folder="py", runtime="python3.13", variables=None, **properties):
    return {"Type": "AWS::Serverless::Function",
            "Properties": {"CodeUri": folder, "Runtime": runtime, "Handler": "app.handler", "Timeout": 60, "MemorySize": 512,
                           "Environment": {"Variables": variables or {}}, **properties}}


def make_project(resources, files, *options):
    template = json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources})
    p = Project({"template.yaml": template, "py/app.py": PYTHON % "one", "js/app.mjs": NODE % "one", **files},
                "--log-level", "debug", "--set", "limits.init_ms=60000", *options)
    p.launcher = ["env", "NODE_PATH="]
    return p


def call(p, name, **event):
    return json.loads(p.host.invoke(name, event)[2])


def count(p, name, words):
    return p.process.read_log().count(f" {name}: {words}\n")


def wait_for(p, name, words, n=1):
    wait_until(f"line {n} with '{name}: {words}'", lambda: count(p, name, words) >= n, server=p.process)


def children(pid):
    found = []
    for path in glob.glob(f"/proc/{pid}/task/*/children"):
        with contextlib.suppress(OSError), open(path) as file:
            found += map(int, file.read().split())
    return found


def find_spares(p):
    """The server's children that were started as spares, whether or not they have been taken since."""
    found = []
    for pid in children(p.process.pid):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/environ", "rb") as file:
            if b"_LAMBDAINVOKE_SPARE=" in file.read():
                found.append(pid)
    return found


def find_only_spare(p):
    return wait_until("one spare", lambda: len(found := find_spares(p)) == 1 and found[0], server=p.process)


def read_system_call(pid):
    """Its number and first argument. That of the calling thread is read()."""
    with open(f"/proc/{pid}/syscall") as file:
        return file.read().split()[:2]


def wait_until_ready(p):
    pid = find_only_spare(p)

    def is_reading():
        return read_system_call((children(pid) or [pid])[0]) == [read_system_call("thread-self")[0], "0x0"]
    with contextlib.suppress(PermissionError, FileNotFoundError):    # not every kernel shows it
        wait_until("the spare to read its input", is_reading, server=p.process)


def reload(p, name, path, text):
    p.save(path, text)
    p.wait(f"^{name}: code reloaded")


def test_a_function_sees_what_it_sees_in_a_new_process(resource, path, source, *options):
    with install_esbuild(make_project({"App": resource}, {path: source % "one"}, *options)) as p:
        results = [call(p, "App")]
        for n, word in (1, "two"), (2, "three"):
            wait_for(p, "App", STARTED, n)
            reload(p, "App", path, source % word)
            results.append(call(p, "App"))
            wait_for(p, "App", TAKEN, n)
    assert [each.pop("word") for each in results] == ["one", "two", "three"], results
    assert len({each["stream"] for each in results}) == 3, results
    for each in results:
        variables = each["variables"]
        assert variables.pop("AWS_LAMBDA_LOG_STREAM_NAME") == each.pop("stream"), each
        for name in "AWS_LAMBDA_RUNTIME_API", "_X_AMZN_TRACE_ID", "LAMBDAINVOKE_PROCESS":
            del variables[name]
    assert results[0] == results[1] == results[2], results


def test_a_new_version_takes_the_spare():
    with make_project({"App": function(AutoPublishAlias="live")}, {}) as p:
        assert call(p, "App:live")["variables"]["AWS_LAMBDA_FUNCTION_VERSION"] == "1"
        if "Functions have their code read-only" not in p.process.read_log():    # each version then has its own path
            return
        wait_for(p, "App", STARTED)
        reload(p, "App", "py/app.py", PYTHON % "two")
        result = call(p, "App:live")
        assert (result["word"], result["variables"]["AWS_LAMBDA_FUNCTION_VERSION"]) == ("two", "2"), result
        wait_for(p, "App", TAKEN)


def test_the_module_type_is_read_after_the_wait():
    files = {"typed/app.js": "exports.handler = async () => 'script'", "typed/package.json": "{}"}
    with make_project({"App": function("typed", "nodejs22.x")}, files) as p:
        assert call(p, "App") == "script"
        wait_for(p, "App", STARTED)
        wait_until_ready(p)
        p.save("typed/package.json", '{"type": "module"}')
        reload(p, "App", "typed/app.js", "export const handler = async () => 'module'")
        assert call(p, "App") == "module"
        wait_for(p, "App", TAKEN)


def test_a_package_that_is_installed_meanwhile_is_found():
    p = make_project({"App": function()}, {"editable/word.py": "WORD = 'installed'"})
    venv.create(p.path(".venv"), symlinks=True)
    with p:
        call(p, "App")
        wait_for(p, "App", STARTED)
        wait_until_ready(p)
        p.save(glob.glob(p.path(".venv/lib/*/site-packages"))[0] + "/editable.pth", p.path("editable"))
        reload(p, "App", "py/app.py", "import word\ndef handler(event, context): return word.WORD")
        assert call(p, "App") == "installed"
        wait_for(p, "App", TAKEN)


def test_a_replaced_folder_is_the_one_that_runs():
    with make_project({"App": function()}, {"next/app.py": PYTHON % "two"}) as p:
        call(p, "App")
        wait_for(p, "App", STARTED)
        wait_until_ready(p)
        os.rename(p.path("py"), p.path("old"))
        os.rename(p.path("next"), p.path("py"))
        wait_until("the new code", lambda: call(p, "App").get("word") == "two")


def test_tmp_survives_a_crash_but_not_a_save():
    with make_project({"App": function()}, {}) as p:
        if "Functions have their code read-only" not in p.process.read_log():
            skip_part("without bubblewrap, a function has no /tmp of its own")
            return
        call(p, "App", crash=True)
        wait_for(p, "App", STARTED)
        assert call(p, "App")["is_left"]
        call(p, "App", crash=True)
        for word in "two", "three":
            reload(p, "App", "py/app.py", PYTHON % word)
            assert not call(p, "App")["is_left"]


def test_no_spare_where_it_would_be_noticed():
    def layer(folder):
        return {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": folder}}
    noticing = {"Wrapped": function(variables={"AWS_LAMBDA_EXEC_WRAPPER": "/usr/bin/env"}),
                "Required": function("js", "nodejs22.x", {"NODE_OPTIONS": "--enable-source-maps -r os"}),
                "Imported": function("js", "nodejs22.x", {"NODE_OPTIONS": "--import=node:os"}),
                "Path": function(variables={"PYTHONPATH": "vendor"}),
                "Customized": function(Layers=[{"Ref": "Site"}]),
                "Extended": function(Layers=[{"Ref": "Extension"}])}
    plain = function("js", "nodejs22.x", {"NODE_OPTIONS": "--enable-source-maps --stack-trace-limit=50", "NODE_ENV": "production"})
    p = make_project({**noticing, "Plain": plain, "Site": layer("site"), "Extension": layer("extension")},
                     {"site/python/sitecustomize.py": "", "extension/extensions/quit": "#!/bin/sh\n"})
    os.chmod(p.path("extension/extensions/quit"), 0o755)
    with p:
        for name in "Plain", *noticing:    # Plain would be pushed out by three that want a spare
            call(p, name)
        wait_for(p, "Plain", STARTED)
    assert p.process.read_log().count(STARTED) == 1, p.process.read_log()


def test_only_the_last_functions_have_one_and_it_takes_no_concurrency():
    with make_project({name: function(ReservedConcurrentExecutions=1) for name in "ABCD"}, {}) as p:
        call(p, "A")
        wait_for(p, "A", STARTED)
        for name in "ABCD":
            assert call(p, name)["word"] == "one"
        for name in "BCD":
            wait_for(p, name, STARTED)
        wait_for(p, "A", DISCARDED)
        wait_until("three spares", lambda: len(find_spares(p)) == 3)


def test_a_spare_that_has_died_is_not_taken():
    with make_project({"App": function()}, {}) as p:
        call(p, "App")
        wait_for(p, "App", STARTED)
        pid = find_only_spare(p)
        os.killpg(pid, signal.SIGKILL)
        wait_until("its exit", lambda: not os.path.exists(f"/proc/{pid}"))
        reload(p, "App", "py/app.py", PYTHON % "two")
        assert call(p, "App")["word"] == "two"
        wait_for(p, "App", STARTED, 2)


def test_it_ends_with_the_settings_the_function_a_reset_and_the_server():
    def wait_until_gone(pid):
        wait_until("the spare to exit", lambda: not os.path.exists(f"/proc/{pid}"))

    def new_spare(n):
        wait_for(p, "App", STARTED, n)
        return find_only_spare(p)

    with tempfile.TemporaryDirectory() as scratch:
        p = make_project({"App": function()}, {}, "--allow-code")
        p.launcher.append("TMPDIR=" + scratch)
        with p:
            call(p, "App")
            pid = new_spare(1)
            assert p.host.call("PUT", FUNCTIONS + "App/configuration", {"Environment": {"Variables": {"NEW": "yes"}}})[0] == 200
            wait_until_gone(pid)
            pid = new_spare(2)
            assert p.host.call("DELETE", FUNCTIONS + "App")[0] == 204
            wait_until_gone(pid)
            wait_until("its /tmp to be removed", lambda: not glob.glob(scratch + "/*/tmp-*"))
            for n in 3, 4:
                assert p.host.call("POST", "/_lambdainvoke/reset")[0] in (200, 204)
                wait_until_gone(pid)
                call(p, "App")
                pid = new_spare(n)
        assert not os.path.exists(f"/proc/{pid}") and not os.listdir(scratch)


def main():
    if not shutil.which("node") or not os.path.exists(ESBUILD):
        skip("Node.js and esbuild are needed: make all-deps")
    bundle = {**function("ts", "nodejs22.x"), "Metadata": {"BuildMethod": "esbuild"}}
    kinds = (function(), "py/app.py", PYTHON), (function("js", "nodejs22.x"), "js/app.mjs", NODE), (bundle, "ts/app.ts", NODE)
    compare = test_a_function_sees_what_it_sees_in_a_new_process
    with ThreadPoolExecutor(3) as pool:
        results = [pool.submit(compare, *kind, *options) for kind in kinds for options in ((), ("--no-mounts",))]
        results += [pool.submit(test) for name, test in globals().items() if name.startswith("test_") and test is not compare]
    for result in results:
        result.result()


if __name__ == "__main__":
    main()
