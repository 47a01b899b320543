"""`lambdainvoke dev` with SAM templates. It runs in a network namespace, so the default ports are free."""

import json
import os
import pty
import re
import signal
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

from harness import ServerProcess, wait_until
from launcher_cache import INSTALLED, link_launcher_cache
from serve import skip, skip_part

CLI = os.path.abspath(os.path.join(os.environ["BUILD"], "lambdainvoke"))


class Folder:
    """A project with a cache of its own. Its processes have no SDK but those of the launcher."""

    def __init__(self, files, has_cache=True):
        self.temporary = tempfile.TemporaryDirectory()
        self.top = Path(self.temporary.name)
        self.path = self.top / "my project"
        self.cache = self.top / "the cache"
        self.path.mkdir()
        if has_cache:
            link_launcher_cache(self.cache)
        subprocess.run([sys.executable, "-m", "venv", "--without-pip", self.top / "venv"], check=True)
        inherited = {name: value for name, value in os.environ.items() if not re.match("NODE_PATH|PYTHONPATH|AWS_|PIP_", name)}
        self.env = inherited | {"XDG_CACHE_HOME": str(self.cache), "PATH": f"{self.top}/venv/bin:{os.environ['PATH']}",
                                "TMPDIR": str(self.top), "npm_config_update_notifier": "false", "PIP_NO_INDEX": "1"}
        for name, content in files.items():
            self.save(name, content)

    def save(self, name, content):
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        (self.path / name).write_bytes(content if isinstance(content, bytes) else content.encode())

    def begin(self, *words):
        return ServerProcess([CLI, "dev", *words], cwd=self.path, env=self.env)

    def start(self, *words):
        dev = self.begin(*words)
        dev.wait_until_ready(lambda: "Hot reload is on" in dev.read_log())
        return dev

    def run(self, *words, status=0):
        done = subprocess.run([CLI, "dev", *words], cwd=self.path, env=self.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=300, check=False)
        assert done.returncode == status, (done.returncode, done.stdout)
        return done.stdout

    def converse(self, typed, *words):
        """Runs the command on a terminal, and returns what it has printed."""
        ours, theirs = pty.openpty()
        os.write(ours, typed.encode())
        done = subprocess.run(["setsid", "--ctty", "--wait", CLI, "dev", *words], cwd=self.path, env=self.env, stdin=theirs,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300, check=True)
        os.close(ours)
        os.close(theirs)
        return done.stdout


def invoke(dev, function):
    url = dev.wait_for_log(r"listens on (\S+)")[1]
    with urllib.request.urlopen(f"{url}/2015-03-31/functions/{function}/invocations", b"{}", timeout=120) as response:
        return json.load(response)


def list_other_processes():
    """Everything in this network namespace descends from the test."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if os.readlink(process / "ns/net") == os.readlink("/proc/self/ns/net") and int(process.name) != os.getpid():
                found.append((process / "cmdline").read_text())
        except OSError:
            continue
    return found


def function(code, runtime="python3.13", **more):
    source = {"InlineCode": code} if code else {}
    return {"Type": "AWS::Serverless::Function",
            "Properties": {"Runtime": runtime, "Handler": "index.handler", "Timeout": 100, "MemorySize": 1024, **source, **more}}


def template(parameters=None, **resources):
    return json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Parameters": parameters or {}, "Resources": resources})


HELLO = template(Hello=function("def handler(e, c): return 'hello'"))
NOTES = template(
    Notes={"Type": "AWS::Serverless::SimpleTable"},
    Add=function("import boto3, os\ndef handler(e, c):\n"
                 "    boto3.resource('dynamodb').Table('Notes').put_item(Item={'id': c.aws_request_id})\n"
                 "    return os.environ.get('AWS_SAM_LOCAL')"),
    Count=function("const {DynamoDB} = require('@aws-sdk/client-dynamodb');"
                   "exports.handler = async () => (await new DynamoDB().scan({TableName: 'Notes'})).Count", "nodejs22.x"),
    Old=function("const {DynamoDB} = require('aws-sdk');"
                 "exports.handler = async () => (await new DynamoDB().scan({TableName: 'Notes'}).promise()).Count", "nodejs16.x"))


def two_projects_run_at_once_and_leave_no_process():
    first, second = Folder({"backend/template.json": NOTES}), Folder({"template.json": NOTES})
    with first.begin() as a, second.begin() as b:
        assert invoke(a, "Add") is None
        assert [invoke(a, "Count"), invoke(a, "Old"), invoke(b, "Count")] == [1, 1, 0]
        assert b"<html" in urllib.request.urlopen(b.wait_for_log(r"console will be at (\S+)")[1]).read()
        assert sum("ministack" in each for each in list_other_processes()) == 2
        assert (a.read_log() + b.read_log()).count("need --endpoint http://127.0.0.1:9002") == 1
        assert a.stop(signal.SIGINT) == 0
        assert sum("ministack" in each for each in list_other_processes()) == 1
        b.stop(signal.SIGKILL)
    wait_until("all processes to end", lambda: not list_other_processes())
    assert sorted(each.name for each in first.path.rglob("*")) == ["backend", "template.json"]


def a_build_ends_with_the_launcher():
    folder = Folder({"template.json": template(Late=function(None, CodeUri="dist")), "Makefile": "build:\n\t@echo begun; sleep 500 & sleep 500"})
    for number in (signal.SIGINT, signal.SIGKILL):
        with folder.begin() as dev:
            dev.wait_for_log("begun")
            dev.stop(number)
            assert "Traceback" not in dev.read_log()
        wait_until("the build to end", lambda: not list_other_processes())


def the_printed_line_works_and_options_win():
    folder = Folder({"template.json": HELLO})
    with folder.start("--listen", "127.0.0.1:9555") as dev:
        line = dev.wait_for_log(r"starting the server:\n(.*)")[1]
        assert "--emulator" not in line and "aws-sdk" not in line and "boto3" in line, line
    with ServerProcess(["bash", "-c", line], cwd=folder.path, env=folder.env) as server:
        assert invoke(server, "Hello") == "hello"
        assert "listens on http://127.0.0.1:9555" in server.read_log()
    assert "found the" not in folder.run("--lisen", "x", status=2)
    for words in (["--dry-run", "."], ["--region", "eu-west-1", "."], [".", "amqp://me:hunter2@host"]):
        said = folder.run(*words, status=2)
        assert "path comes first" in said and "found the" not in said and "hunter2" not in said, said
    assert "hunter2" not in folder.run("--dry-run", "--endpoint", "rabbitmq=amqp://me:hunter2@127.0.0.1:1")
    secret = {"Password": {"Type": "String", "NoEcho": True}}
    folder.save("template.json", template(secret, Hello=function("pass", Description={"Ref": "Password"})))
    for words in (["--parameter", "Password=hunter2"], ["--parameter=Password=hunter2"]):
        said = folder.run("--dry-run", *words)
        assert "Password=..." in said and '"Description":"****"' in said and "hunter2" not in said, said
    folder.save("template.json", NOTES)
    assert "starting the emulator" not in folder.run("--dry-run", "--emulator=http://127.0.0.1:1")


def the_project_nearest_the_top_wins():
    root = template(Child={"Type": "AWS::Serverless::Application", "Properties": {"Location": "child/template.json"}})
    folder = Folder({"node_modules/template.json": HELLO, "serverless.js": "exports.handler = 1", "compose.yaml": "services: {}"})
    assert "found no SAM template" in folder.run(status=1)
    folder.save("a/child/template.json", HELLO)
    folder.save("a/template.json", root.encode("utf-8-sig"))
    folder.save("a/packaged.json", HELLO)
    assert "--template a/template.json" in folder.run("--dry-run")
    folder.save("b c/stack.yml", HELLO.encode("utf-16"))
    assert "dev a/template.json\n    lambdainvoke dev 'b c/stack.yml'" in folder.run(status=2)
    assert "lambdainvoked --template a/template.json --template 'b c/stack.yml' --sdk" in folder.converse("all\n", "--dry-run")
    assert "lambdainvoked --template 'b c/stack.yml'" in folder.converse("7\n2\n", "--dry-run")
    assert "--template a/template.json" in folder.run("a", "--dry-run")


def placeholders_fit_their_constraints():
    """The server checks the constraints, and would not start."""
    patterns = [r"arn:aws[a-z-]*:iam::\d{12}:role/.+", r"^$|^(\d{1,3}\.){3}\d{1,3}/\d{1,2}$", r"[^@]+@[^@]+\.[^@]+", r"https://[^/\s]+",
                r"[A-Z][A-Z0-9_]*", r"^(?=.*[A-Z])(?=.*\d).{8,}$"]
    rules = [{}, {}, {"AllowedValues": [False, True]}, {"Type": "Number", "MinValue": 128}, {"Type": "Number", "MaxValue": "-2"},
             {"MinLength": 40}, {"MaxLength": "2"}, {"AllowedPattern": "x([0-9][0-9])+", "MinLength": 30, "MaxLength": 31},
             *({"AllowedPattern": each} for each in patterns)]
    parameters = {f"P{index}": {"Type": "String"} | each for index, each in enumerate(rules)}
    parameters |= {"PGiven": {"Type": "String"}, "PConfig": {"Type": "String"}, "PDefault": {"Type": "String", "Default": "d"}}
    show = function("import os\ndef handler(e, c): return dict(os.environ)", Environment={"Variables": {name: {"Ref": name} for name in parameters}})
    folder = Folder({"template.json": template(parameters, Show=show),
                     "samconfig.toml": 'version = 0.1\n[default.global.parameters]\nparameter_overrides = "PConfig=c"'})
    with folder.start("--parameter", "PGiven=g") as dev:
        values = invoke(dev, "Show")
        [listed] = re.findall(r"get placeholders.*--parameter NAME=VALUE.*((?:\n    .*)+)", dev.read_log())
    assert sorted(listed.split()) == sorted(f"P{index}={values[f'P{index}']}" for index in range(len(rules)))
    assert [values[name] for name in ("PGiven", "PConfig", "PDefault")] == ["g", "c", "d"]
    assert values["P0"] != values["P1"]
    assert "placeholders are predictable" in folder.run("--dry-run", "--api-listen", "0.0.0.0:3000", "--no-auth", status=1)
    parameters["P0"] |= {"AllowedPattern": "a{9}", "MaxLength": 3}
    folder.save("template.json", template(parameters, Show=show))
    assert "--parameter P0=VALUE" in folder.run(status=1)


def missing_code_is_built_at_each_start_and_save():
    script = "mkdir -p dist && cp main.js dist/index.js && echo >> ../../builds"
    folder = Folder({"template.json": template(Late=function(None, "nodejs22.x", CodeUri="my app/dist")),
                     "my app/package.json": json.dumps({"scripts": {"build": script}}), "my app/main.js": "exports.handler = async () => 1"})
    with folder.start() as dev:
        assert invoke(dev, "Late") == 1
        assert (folder.top / "builds").read_text() == "\n"
    folder.save("my app/main.js", "exports.handler = async () => 2")
    with folder.start() as dev:
        assert invoke(dev, "Late") == 2
        folder.save("my app/main.js", "exports.handler = async () => 3")
        wait_until("the new code", lambda: invoke(dev, "Late") == 3)


def code_of_an_earlier_build_is_built_only_after_a_save():
    for output, ignored in (("dist", ""), ("out", "out")):
        folder = Folder({"template.json": template(Late=function(None, CodeUri=output)), ".gitignore": ignored, "package.json": "{}",
                         "Makefile": f"build:\n\techo new >{output}/index.py", f"{output}/index.py": "old"})
        subprocess.run(["git", "init", "-q"], cwd=folder.path, check=True)
        assert " --rebuild '" in folder.run("--dry-run")
    with folder.start():
        assert (folder.path / "out/index.py").read_text() == "old"
        folder.save("main.py", "saved")
        wait_until("the build", lambda: (folder.path / "out/index.py").read_text() == "new\n")


def samconfig_has_the_port_of_the_api():
    toml = "version = 0.1\n[default.local_start_lambda.parameters]\nport = 1\n[default.local_start_api.parameters]\nport = 5400"
    yaml = "version: 0.1\ndefault:\n  local_start_api:\n    parameters:\n      port: '5400' # ours\nprod:\n  port: 1"
    for config in ({"samconfig.toml": toml}, {"samconfig.yaml": yaml}):
        assert "--api-listen 127.0.0.1:5400" in Folder({"template.json": HELLO, **config}).run("--dry-run")


def the_parameters_of_the_deployed_stack_need_config_env():
    names = "Url", "Hook", "Size", "AWS::StackName", "AWS::Region"
    show = function("pass", Description={"Fn::Join": [" ", [{"Ref": name} for name in names]]}, Environment={"Variables": {"FROM": "template"}})
    parameters = {"Url": {"Type": "String", "Default": "sandbox"}, "Hook": {"Type": "String"}, "Size": {"Type": "String"}}
    config = ('[default.global.parameters]\nparameter_overrides = "Size=small"\n[default.deploy.parameters]\nstack_name = "shop"\n'
              'region = "eu-west-1"\nparameter_overrides = "Url=live Hook=partner"\n')
    folder = Folder({"template.json": template(parameters, Show=show), "samconfig.toml": config})
    assert '"sandbox fake-hook small shop eu-west-1"' in folder.run("--dry-run")
    assert '"live partner small shop eu-west-1"' in folder.run("--dry-run", "--config-env", "default")
    with folder.start() as dev:
        dev.wait_for_log(r"\[default.deploy\] in \S.*samconfig.toml, are not used. To use them, pass --config-env default")
    with ServerProcess([CLI + "d", "--template", "template.json"], cwd=folder.path, env=folder.env) as server:
        server.wait_for_log(r"Parameters from \[default.global\] in .*: Size\nParameters from \[default.deploy\] in .*samconfig.toml: Url, Hook\n")
        assert "partner" not in server.read_log()


def the_runtime_client_of_java_is_supplied():
    """The Maven of this test copies the jar files that `make all-deps` has fetched."""
    java = Path(os.environ["VENV"], "runtimes/java").resolve()
    if not (java / "Echo.class").exists():
        skip_part("Java is missing")
        return
    folder = Folder({"template.json": template(Text=function(None, "java17", CodeUri="classes", Handler="Text::run")),
                     "Text.java": 'public class Text { public String run(Object event) { return "hello"; } }'}, has_cache=False)
    subprocess.run(["javac", "-d", "classes", "Text.java"], cwd=folder.path, check=True)
    for jar in java.glob("lib/*.jar"):
        name, _, version = jar.stem.rpartition("-")
        group = "com/amazonaws" if name.startswith("aws-") else "software/amazon/awssdk"
        folder.save(f"../central/{group}/{name}/{version}/{jar.name}", jar.read_bytes())
    maven = folder.top / "venv/bin/mvn"
    maven.write_text('#!/bin/sh\n[ "$2" = --version ] || cp -r "$HOME/central" "${3#-Dmaven.repo.local=}"\n')
    maven.chmod(0o755)
    folder.env["HOME"] = str(folder.top)
    with folder.start("--yes") as dev:
        assert invoke(dev, "Text") == "hello"


def nothing_is_installed_without_consent():
    mail = function("def handler(e, c): return 1", Policies=[{"SESCrudPolicy": {"IdentityName": "example.com"}}])
    folder = Folder({"template.json": template(Mail=mail)}, has_cache=False)
    for said in (folder.run("--dry-run"), folder.converse("n\n", "--dry-run")):
        assert re.search(r"Add --yes, or run these commands:\n.*boto3==.*\n.*ministack==", said) and "npm" not in said, said
    assert not (folder.cache / "lambdainvoke/dev").exists()


def a_failed_installation_prints_commands_that_work():
    """The npm of this test fails until a file exists."""
    folder = Folder({"template.json": template(Hello=function("exports.handler = 1", "nodejs22.x"))}, has_cache=False)
    npm = folder.top / "venv/bin/npm"
    npm.write_text('#!/bin/sh\nwhile [ "$1" != --prefix ]; do shift; done\nmkdir -p "$2/node_modules" && test -e online\n')
    npm.chmod(0o755)
    for said in (folder.converse("\n", "--dry-run"), folder.run("--yes", "--dry-run")):
        assert "installing aws-sdk-3 (1 of 1)" in said and "--sdk" not in said, said
    folder.save("online", "")
    subprocess.run(re.search("has failed.*\n(.*)", said)[1], shell=True, cwd=folder.path, env=folder.env, check=True)
    assert "--sdk" in folder.run("--dry-run")


def an_old_python_on_the_path_installs_nothing():
    """The first Python on PATH claims to be 3.9, which is too old for boto3 and ministack."""
    folder = Folder({"template.json": HELLO}, has_cache=False)
    [packages] = folder.top.glob("venv/lib/*/site-packages")
    (packages / "old.pth").write_text("import sys; sys.version_info = (3, 9, 0)")
    newer = folder.top.resolve() / "newer"
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", "--copies", newer], check=True)
    folder.env["PATH"] = f"{folder.top}/venv/bin:{newer}/bin:{os.environ['PATH']}"
    said = folder.run("--dry-run")
    assert f"{newer}/bin/python3 -m venv" in said, said


def odd_settings_cause_no_traceback():
    Folder({"template.json": template(Late=function(None, CodeUri="dist")), "package.json": '{"scripts": null}'}).run("--dry-run")
    assert '"context" in cdk.json must be' in Folder({"cdk.json": '{"app": "true", "context": [1]}'}).run("--synth", status=1)


def the_file_of_a_cdk_app_is_quoted():
    Folder({"cdk.json": '{"app": "my app.js"}', "my app.js": ""}).run("--synth")


def a_placeholder_keeps_its_digits():
    text = template({"Python": {"Type": "String", "AllowedValues": [3.11]}}, F=function("pass", Description={"Ref": "Python"}))
    assert "Python=3.10" in Folder({"template.json": text.replace("3.11", "3.10")}).run("--dry-run")


def a_nested_placeholder_is_a_valid_name():
    child = template({"Name": {"Type": "String"}}, F=function("pass", FunctionName={"Ref": "Name"}))
    root = template(Child={"Type": "AWS::Serverless::Application", "Properties": {"Location": "child.json"}})
    assert "Child/Name=fake-childname" in Folder({"template.json": root, "child.json": child}).run("--dry-run")


def run_all(*cases):
    if len(list(INSTALLED.glob("*/installed"))) < 5:
        skip("the launcher's packages are missing: make all-deps")
    for case in cases:
        case()
        print(case.__name__.replace("_", " "), flush=True)


if __name__ == "__main__":
    run_all(two_projects_run_at_once_and_leave_no_process, a_build_ends_with_the_launcher, the_printed_line_works_and_options_win,
            the_project_nearest_the_top_wins, placeholders_fit_their_constraints, missing_code_is_built_at_each_start_and_save,
            nothing_is_installed_without_consent, a_failed_installation_prints_commands_that_work,
            code_of_an_earlier_build_is_built_only_after_a_save, samconfig_has_the_port_of_the_api,
            the_parameters_of_the_deployed_stack_need_config_env,
            the_runtime_client_of_java_is_supplied,
            an_old_python_on_the_path_installs_nothing,
            odd_settings_cause_no_traceback,
            the_file_of_a_cdk_app_is_quoted,
            a_placeholder_keeps_its_digits,
            a_nested_placeholder_is_a_valid_name)
