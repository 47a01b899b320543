"""What a function's process finds around it: its code, its merged layers, /tmp, its wrapper script and its interpreter.

Most tests run twice, with mounts and with --no-mounts."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import venv
import zipfile
from unittest import mock

from harness import wait_until
from project import NODEJS, PYTHON, Project, get
from serve import BUILD, skip

tempfile.tempdir = "/tmp"        # a project below /tmp is the harder case
OTHER = "arn:aws:lambda:us-east-1:111122223333:layer:Other"
SYSTEM_PATH = os.pathsep.join(folder for folder in os.environ["PATH"].split(os.pathsep)
                              if not os.path.exists(folder + "/aws-lambda-ric") and not os.path.exists(folder + "/../pyvenv.cfg"))
EVAL = "import os, sys, time\ndef handler(event, context):\n    scope = {'os': os, 'sys': sys, 'time': time}\n    exec(event, scope)\n    return scope.get('r')\n"


def template(functions, layers=(), runtime="python3.13", handler="app.handler"):
    resources = {name: {"Type": "AWS::Serverless::Function", "Properties": properties} for name, properties in functions.items()}
    resources.update({name: {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": name}} for name in layers})
    return json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources,
                       "Globals": {"Function": {"Runtime": runtime, "Handler": handler, "CodeUri": "src", "Timeout": 60, "MemorySize": 512}}})


def refs(*names):
    return [{"Ref": name} for name in names]


def variables(**given):
    return {"Environment": {"Variables": given}}


def run(p, function, code=None):
    return json.loads(p.host.invoke(function, json.dumps(code))[2])


def new_project(files, *options, executable=()):
    p = Project(files, *options)
    for name in executable:
        os.chmod(p.path(name), 0o755)
    return p


def test_layers_are_one_tree_in_which_the_later_file_wins(options):
    files = {"template.yaml": template({"F": {"Layers": refs("one", "two")}, "Reversed": {"Layers": refs("two", "one")}}, ["one", "two"]), "src/app.py": EVAL,
             "one/python/company/__init__.py": "", "one/python/company/prices.py": "NET = 100", "one/python/word.py": "WORD = 'one'", "one/bin/tool": "#!/bin/sh\necho tool",
             "one/python/kind": "a file", "two/python/kind/__init__.py": "",
             "two/python/company/__init__.py": "", "two/python/company/taxes.py": "VAT = 19", "two/python/word.py": "WORD = 'two'",
             "two/python/lib/python3.13/site-packages/more.pth": "vendored\nimport os; os.environ['PTH'] = 'ran'\n",
             "two/python/lib/python3.13/site-packages/vendored/hidden.py": "VALUE = 7", "common/linked.py": "VALUE = 8"}
    p = new_project(files, *options, executable=["one/bin/tool"])
    os.symlink("../../common", p.path("one/python/shared"))
    os.symlink("..", p.path("common/up"))
    with p:
        assert run(p, "F", "from company import prices, taxes; import kind; r = prices.NET + taxes.VAT") == 119
        assert [run(p, name, "from word import WORD as r") for name in ("F", "Reversed")] == ["two", "one"]
        assert run(p, "F", "import hidden, shared.linked; r = [hidden.VALUE, shared.linked.VALUE, os.environ['PTH'], os.popen('tool').read()]") == [7, 8, "ran", "tool\n"]
        p.save("two/python/word.py", "WORD = 'saved'")
        p.wait("F: code reloaded")
        assert run(p, "F", "from word import WORD as r") == "saved"
        assert not os.path.exists(p.path("one/python/company/taxes.py"))


def test_a_function_that_writes_to_its_layer_does_not_change_the_source(options):
    files = {"template.yaml": template({"F": {"Layers": refs("layer")}}, ["layer"]), "src/app.py": EVAL, "layer/python/word.py": "WORD = 'source'"}
    with new_project(files, *options) as p:
        result = run(p, "F", "import word; r = open(word.__file__, 'a').write(' + 1')")
        assert result == 4 if options else "Read-only file system" in result["errorMessage"], result
        with open(p.path("layer/python/word.py")) as source:
            assert source.read() == "WORD = 'source'"


def test_a_layer_of_another_account_is_a_folder_or_a_zip_file(options):
    functions = {"Folder": {"Layers": [OTHER + ":3"]}, "Zip": {"Layers": [OTHER + "Zip:1"]}, "Missing": {"Layers": [OTHER + "Missing:1"]}}
    p = new_project({"template.yaml": template(functions), "src/app.py": EVAL, "my copy/python/word.py": "WORD = 'folder'"})
    with zipfile.ZipFile(p.path("layer.zip"), "w") as archive:
        archive.writestr("python/word.py", "WORD = 'zip'")
    p.more = *options, "--layer", f"{OTHER}={p.path('my copy')}", "--layer", f"OtherZip={p.path('layer.zip')}"
    with p:
        assert p.find(r"the layer (\S+) is not in this template.*--layer ARN=PATH") == OTHER + "Missing:1"
        assert sum("is not in this template" in line for line in p.seen) == 1
        assert [run(p, name, "from word import WORD as r") for name in ("Folder", "Zip")] == ["folder", "zip"]
    for wrong in f"{OTHER}={p.path('absent')}", f"{OTHER}={p.template}", OTHER:
        refusal = subprocess.run([BUILD + "/lambdainvoked", "--layer", wrong], capture_output=True, text=True, timeout=60, check=False)
        assert refusal.returncode == 2 and "--layer must be ARN=PATH" in refusal.stderr, refusal


def test_inv_148_the_wrapper_starts_the_runtime(options):
    wrapper = "#!/bin/sh\nexport WRAPPED=%s\nexec \"$@\"\n"
    functions = {name: {"Layers": refs("layer"), **variables(AWS_LAMBDA_EXEC_WRAPPER=path)} for name, path in {
        "Code": "/var/task/wrap.sh", "Layer": "/opt/wrap", "Missing": "/opt/absent", "Plain": "/var/task/app.py", "Redirects": "/opt/redirect"}.items()}
    functions["Node"] = {**functions["Layer"], "Runtime": "nodejs22.x", "Handler": "index.handler"}
    files = {"template.yaml": template(functions, ["layer"]), "src/app.py": EVAL + "def other(event, context): return 'other'\n",
             "src/index.js": "exports.handler = async () => process.env.WRAPPED", "src/wrap.sh": wrapper % "code", "layer/wrap": wrapper % "layer",
             "layer/redirect": "#!/bin/sh\nexport _HANDLER=app.other\nexec \"$@\"\n"}
    with new_project(files, *options, executable=["src/wrap.sh", "layer/wrap", "layer/redirect"]) as p:
        assert [run(p, name, "r = os.environ['WRAPPED']") for name in ("Code", "Layer", "Node", "Redirects")] == ["code", "layer", "layer", "other"]
        for name, status in ("Missing", 127), ("Plain", 126):
            error = run(p, name)
            assert error["errorType"] == "Runtime.ExitError" and f"exit status {status}" in error["errorMessage"], error
        p.wait("Missing .*/absent: not found")


def test_node_searches_the_layers_and_the_code_for_every_import(options):
    functions = {"Nested": {"Handler": "orders/index.handler"}, **{name.title(): {"Handler": "app." + name} for name in ("later", "root", "deep", "opt")}}
    files = {"template.yaml": template({name: {**each, "Layers": refs("layer")} for name, each in functions.items()}, ["layer"], "nodejs22.x"),
             "src/app.js": "exports.later = async () => require('./lazy')()\nexports.root = async () => require('lib/own')\n"
                           "exports.deep = async () => (await import('versioned')).default\nexports.opt = async () => require('/opt/nodejs/node_modules/word')\n",
             "src/lazy.js": "module.exports = async () => (await import('word')).default", "src/lib/own.js": "module.exports = 'own'",
             "src/orders/package.json": '{"type": "module"}', "src/orders/index.js": "import word from 'word'\nexport const handler = async () => word",
             "layer/nodejs/node_modules/word/index.js": "module.exports = 'layer'",
             "layer/nodejs/node22/node_modules/versioned/package.json": '{"exports": {"import": "./m.mjs"}}',
             "layer/nodejs/node22/node_modules/versioned/m.mjs": "export { default } from 'word'"}
    with mock.patch.dict(os.environ, PATH=SYSTEM_PATH, NODE_PATH=""), new_project(files, *options) as p:
        assert [run(p, name) for name in ("Nested", "Later", "Root", "Deep")] == ["layer", "layer", "own", "layer"]
        assert options or run(p, "Opt") == "layer"


def test_code_still_finds_what_is_linked_or_installed_beside_it(options):
    files = {"template.yaml": template({"Linked": {}, "Dot": {"CodeUri": "dot"}, "Node": {"Runtime": "nodejs22.x", "Handler": "index.handler", "CodeUri": "js/src"}}), "src/app.py": EVAL,
             "dot/app.py": EVAL, "common/words.py": "WORD = 'beside'", "js/package.json": '{"type": "module"}', "js/node_modules/word/index.js": "module.exports = 'above'",
             "js/src/index.js": "import word from 'word'\nexport const handler = async () => word"}
    p = new_project(files, *options)
    os.symlink("../common", p.path("src/common"))
    os.symlink("../common/words.py", p.path("dot/.env"))
    with p:
        assert run(p, "Dot", "r = open('.env').read()") == "WORD = 'beside'"
        assert [run(p, "Linked", "from common.words import WORD as r"), run(p, "Node")] == ["beside", "above"]
        assert options or run(p, "Linked", "open('/var/task/new', 'w')")["errorMessage"].startswith("[Errno 30]")


def test_inv_334_the_runtime_has_time_to_handle_sigterm(options):
    """It has 300 ms, in which a loaded machine may not run it, so one of many environments is enough."""
    p = new_project({"src/app.py": EVAL}, *options)
    p.save("template.yaml", template({"F": variables(STOPPED=p.path("stopped"))}))
    with p:
        def has_handled_it():
            run(p, "F", "import signal; signal.signal(signal.SIGTERM, lambda *_: os.mkdir(os.environ['STOPPED']))\n"
                        "import threading; threading.Thread(target=time.sleep, args=(60,)).start()")
            p.save("src/app.py", EVAL)
            p.wait("F: code reloaded")
            return os.path.isdir(p.path("stopped"))
        wait_until("a runtime to handle SIGTERM", has_handled_it)


def test_a_function_that_clears_its_tmp_deletes_nothing_of_the_machine():
    p = new_project({"src/app.py": EVAL, "thesis.txt": "mine"})
    with tempfile.NamedTemporaryFile() as outside:
        p.save("template.yaml", template({"F": variables(DATABASE=outside.name, ROOT="/tmp/")}))
        with p:
            assert run(p, "F", "open(os.environ['DATABASE'], 'w').write('x'); os.system('rm -rf /tmp/*'); r = os.path.exists(os.environ['DATABASE'])") is False
        assert os.path.getsize(outside.name) == 0 and all(os.path.exists(p.path(name)) for name in ("thesis.txt", "src/app.py", "template.yaml"))


def test_with_mounts_the_paths_are_those_of_aws():
    p = new_project({"src/app.py": EVAL, "layer/python/word.py": "WORD = 1"})
    p.save("template.yaml", template({"F": {"Layers": refs("layer"), **variables(SHARED=p.path("met"))}, "Other": {}}, ["layer"]))
    os.mkdir(p.path("met"))
    with p:
        assert run(p, "F", "import app, word; r = [os.getcwd(), app.__file__, word.__file__, os.environ['LAMBDA_TASK_ROOT'], open('/opt/python/word.py').read()]") == \
            ["/var/task", "/var/task/app.py", "/opt/python/word.py", "/var/task", "WORD = 1"]
        for path in "cache.json", "/opt/new", "/opt/python/word.py":
            assert run(p, "F", f"open({path!r}, 'w')")["errorMessage"].startswith("[Errno 30]"), path
        name = "/tmp/" + os.path.basename(p.folder.name) + ".own"
        # INV-332: /tmp survives a crash, and the memory does not. This is the function's first invocation, because a second one gets
        # another environment if it arrives before the runtime has asked for its next event.
        crash = f"open({name!r}, 'w').close(); sys.was_here = 1; os.kill(os.getpid(), 11)"
        assert "segmentation fault" in run(p, "Other", crash)["errorMessage"]
        assert run(p, "Other", f"r = [os.path.exists({name!r}), hasattr(sys, 'was_here')]") == [True, False]
        assert run(p, "F", f"r = os.path.exists({name!r})") is False and not os.path.exists(name)
        # Two environments of one function have a /tmp each.
        meet = (f"open(f'/tmp/{{os.getpid()}}.met', 'w')\nopen(f'{p.path('met')}/{{os.getpid()}}', 'w')\n"
                f"while len(os.listdir({p.path('met')!r})) < 2: time.sleep(0.01)\n"
                "r = sum(name.endswith('.met') for name in os.listdir('/tmp'))")
        with concurrent.futures.ThreadPoolExecutor() as threads:
            assert list(threads.map(lambda _: run(p, "F", meet), range(2))) == [1, 1]


def test_without_bubblewrap_the_summary_says_what_differs():
    with tempfile.TemporaryDirectory() as folder:
        os.symlink(sys.executable, folder + "/python3")
        for script, reason in (None, "bubblewrap is not installed"), ("#!/bin/sh\necho 'no namespaces' >&2; exit 1\n", r"bubblewrap does not work here \(no namespaces\)"):
            if script:
                with open(os.open(folder + "/bwrap", os.O_CREAT | os.O_WRONLY, 0o755), "w") as file:
                    file.write(script)
            with mock.patch.dict(os.environ, PATH=folder), new_project({"template.yaml": template({"F": {}}), "src/app.py": EVAL}) as p:
                p.find(f"(Note: {reason}, so functions have no /var/task and no /opt)")
                assert run(p, "F", "r = os.getcwd()") == os.path.realpath(p.path("src"))


def test_the_interpreter_is_the_projects_or_the_one_that_the_runtime_names():
    """All of these interpreters are below /tmp, which the function otherwise does not see."""
    version = "python3.%d" % sys.version_info[1]
    functions = {"Named": {"Runtime": "python3.9"}, "Shim": {"Runtime": "python3.10"}, "Same": {"Runtime": version}}
    with contextlib.ExitStack() as stack:
        named, active = (stack.enter_context(tempfile.TemporaryDirectory(dir="/tmp", prefix="with space ")) for _ in range(2))
        real = os.path.realpath(sys.executable)
        os.symlink(real, named + "/python3.9")
        os.mkdir(named + "/shims")
        with open(os.open(named + "/shims/python3.10", os.O_CREAT | os.O_WRONLY, 0o755), "w") as file:
            file.write("#!/bin/sh\necho 'this version is not selected'; exit 127\n")
        os.symlink(real, named + "/python3")
        venv.create(active, symlinks=True)
        p = new_project({"template.yaml": template(functions), "src/app.py": EVAL})
        tools = stack.enter_context(tempfile.TemporaryDirectory())
        if shutil.which("bwrap"):
            os.symlink(shutil.which("bwrap"), tools + "/bwrap")
        with mock.patch.dict(os.environ, PATH=f"{named}/shims:{named}:{tools}"), p:
            assert [run(p, name, "r = sys.executable") for name in ("Named", "Shim")] == [named + "/python3.9", named + "/python3"]
            assert version == "python3.9" or p.wait(r"warning: python3.9 functions run on Python 3\.\d+")
        with mock.patch.dict(os.environ, PATH=f"{active}/bin:{named}:{tools}"):
            with p:
                assert run(p, "Named", "r = sys.prefix") == active
            venv.create(p.path(".venv"), symlinks=True)
            with p:
                assert run(p, "Same", "r = sys.prefix") == os.path.realpath(p.path(".venv"))
                assert run(p, "Same", "import boto3")["errorType"] == "ModuleNotFoundError"
                p.wait("warning: AWS's Python runtime includes boto3")
                assert not any("functions run on Python" in line for line in p.seen), p.seen


def test_an_interpreter_below_opt_works_beside_layers_with_the_same_folder():
    """The server runs in a mount namespace whose /opt has the interpreter."""
    real = os.path.realpath(sys.executable)
    prepare = 'mount -t tmpfs none /opt && mkdir -p /opt/python/3/bin /opt/unused /opt/java/a.jar && ln -s "$0" /opt/python/3/bin/python3 && exec "$@"'
    outer = ["unshare", "--map-root-user", "--mount", "sh", "-c", prepare, real]
    if subprocess.run([*outer, "bwrap", "--dev-bind", "/", "/", real, "-c", ""], capture_output=True, check=False).returncode != 0:
        skip("the rest has passed, but this machine's /opt cannot be replaced, so an interpreter below it is not tested")
    function = {"Layers": refs("layer"), "Runtime": "python3.8", **variables(CLASSPATH="/opt/java/*")}
    p = new_project({"template.yaml": template({"F": function}, ["layer"]), "src/app.py": EVAL, "layer/python/word.py": "WORD = 1", "layer/java/b.jar": ""})
    p.launcher = [*outer, "env", "PATH=/opt/python/3/bin:" + os.path.dirname(shutil.which("bwrap"))]
    with p:
        assert run(p, "F", "import word; r = [sys.executable, word.WORD, os.path.exists('/opt/unused')]") == ["/opt/python/3/bin/python3", 1, False]
        assert run(p, "F", "r = sorted(os.listdir('/opt/java'))") == ["a.jar", "b.jar"]


def test_servers_share_the_bytecode_of_the_python_client_unless_others_can_write_to_the_cache(options):
    """The cache is not below /tmp, which a function with mounts does not see."""
    is_cached = "r = os.path.exists(sys.modules['_lambdainvoke_client'].__cached__)"
    with tempfile.TemporaryDirectory(dir="/var/tmp") as cache, mock.patch.dict(os.environ, XDG_CACHE_HOME=cache):
        p = new_project({"template.yaml": template({"F": {}}), "src/app.py": EVAL}, *options)
        with p:
            assert run(p, "F", is_cached) is True
            assert run(p, "F", "r = sys.dont_write_bytecode") is True
        [bytecode] = pathlib.Path(cache, "lambdainvoke").glob("_lambdainvoke_client.*")
        first = bytecode.stat()
        with p:
            assert run(p, "F", is_cached) is True
        assert os.path.samestat(first, bytecode.stat()) and first.st_mtime_ns == bytecode.stat().st_mtime_ns
        os.truncate(bytecode, 4096)    # as a full disk leaves it
        for _ in "ignored", "written again":
            with p:
                assert run(p, "F", "r = sys.pycache_prefix") is None
        assert bytecode.stat().st_size > 4096
        bytecode.parent.chmod(0o777)
        with p:
            assert run(p, "F", "r = os.path.islink(os.path.dirname(sys.modules['_lambdainvoke_client'].__cached__))") is False


def test_the_sam_init_projects_need_nothing_but_the_language():
    with tempfile.TemporaryDirectory() as folder, mock.patch.dict(os.environ, PATH=f"{folder}/bin:{SYSTEM_PATH}", NODE_PATH=""):
        venv.create(folder, symlinks=True)
        for files in PYTHON, NODEJS:
            with Project(files) as p:
                status, body = get(p.find(r"GET (\S+/hello)"))
                assert (status, json.loads(body)) == (200, {"message": "hello world"})
                p.wait("functions use the built-in runtime client")


def main():
    if not shutil.which("node"):
        skip("node is missing")
    with Project({"template.yaml": template({"F": {}}), "src/app.py": EVAL}) as p:
        has_mounts = any("read-only at /var/task" in line for line in p.seen)
    for options in [()] * has_mounts + [("--no-mounts",)]:
        test_layers_are_one_tree_in_which_the_later_file_wins(options)
        test_a_function_that_writes_to_its_layer_does_not_change_the_source(options)
        test_a_layer_of_another_account_is_a_folder_or_a_zip_file(options)
        test_inv_148_the_wrapper_starts_the_runtime(options)
        test_node_searches_the_layers_and_the_code_for_every_import(options)
        test_code_still_finds_what_is_linked_or_installed_beside_it(options)
        test_inv_334_the_runtime_has_time_to_handle_sigterm(options)
        test_servers_share_the_bytecode_of_the_python_client_unless_others_can_write_to_the_cache(options)
    test_without_bubblewrap_the_summary_says_what_differs()
    test_the_interpreter_is_the_projects_or_the_one_that_the_runtime_names()
    test_the_sam_init_projects_need_nothing_but_the_language()
    if not has_mounts:
        skip("the rest has passed, but bubblewrap does not work here, so /var/task, /opt and /tmp are not tested")
    test_with_mounts_the_paths_are_those_of_aws()
    test_a_function_that_clears_its_tmp_deletes_nothing_of_the_machine()
    test_an_interpreter_below_opt_works_beside_layers_with_the_same_folder()


if __name__ == "__main__":
    main()
