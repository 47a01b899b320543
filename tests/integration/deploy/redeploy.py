"""What an earlier template has left behind: the old versions of a function, and the port of an API."""
import json
import os
import tempfile
import urllib.request

from harness import reserve_port
from serve import serve


def code(result):
    return f"def h(event, context):\n    return '{result}'\n"


def write(folder, name, text):
    with open(folder + "/next", "w") as file:
        file.write(text)
    os.rename(folder + "/next", folder + "/" + name)


def write_template(folder, **functions):
    resources = {name: {"Type": "AWS::Serverless::Function", "Properties": {"Runtime": "python3.13", "Handler": "index.h", **properties}}
                 for name, properties in functions.items()}
    write(folder, "template.json", json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources}))


def start(folder, *options):
    return serve("--template", folder + "/template.json", *options, clock="real", handlers=False)


def old_versions_run_after_a_restart(folder):
    def deploy(result):
        write(folder, "src/index.py", code(result))
        write_template(folder, Inline={"InlineCode": code(result), "AutoPublishAlias": "live"}, Folder={"CodeUri": "src", "AutoPublishAlias": "live"})

    os.mkdir(folder + "/src")
    deploy("one")
    with start(folder, "--data", folder + "/data") as host:
        write(folder, "src/index.py", code("two"))
        host.process.wait_for_log("Folder: code reloaded")
    deploy("two")
    with start(folder, "--data", folder + "/data") as host:
        assert host.invoke("Inline:1")[2] == b'"one"'
        assert host.invoke("Inline:2")[2] == b'"two"'
        assert host.invoke("Folder:1")[2] == b'"one"'
        assert host.invoke("Folder:2")[2] == b'"two"'


def a_new_api_gets_the_port_of_a_removed_one(folder):
    def route(kind, path):
        return {"InlineCode": code(kind), "Events": {"Get": {"Type": kind, "Properties": {"Path": path, "Method": "get"}}}}

    port = reserve_port()
    write_template(folder, First=route("Api", "/first"))
    with start(folder, "--api-listen", f"127.0.0.1:{port}") as host:
        write_template(folder, Between={"InlineCode": code("none")})
        host.process.wait_for_log("(?m)^Between")
        write_template(folder, Second=route("HttpApi", "/second"))
        host.process.wait_for_log(f":{port}/second")
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/second") as response:
            assert b"HttpApi" in response.read()


if __name__ == "__main__":
    for test in old_versions_run_after_a_restart, a_new_api_gets_the_port_of_a_removed_one:
        with tempfile.TemporaryDirectory() as top:
            test(top)
    print("old versions run after a restart, and ports are used again")
