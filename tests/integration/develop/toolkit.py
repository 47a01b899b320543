"""Runs toolkit.cjs against functions with each kind of code, and tests the download of a template's folder."""
import io
import json
import os
import subprocess
import tempfile
import urllib.request
import zipfile
from typing import Any

from develop.build_tools import VENV
from develop.builds import function, project, template
from develop.bundles import ESBUILD, install_esbuild
from project import Project, get
from serve import skip

PYTHON = "def handler(event, context):\n    print('got', event)\n    return event\n"
NODE = "export const handler = async (event) => { console.log('got', JSON.stringify(event)); return event }\n"


def run_toolkit(p: Project, folder: str) -> Any:
    script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "toolkit.cjs")
    variables = {**os.environ, "NODE_PATH": str(VENV / "toolkit/node_modules")}
    return json.loads(subprocess.run(["node", script, p.host.url, folder], env=variables, stdout=subprocess.PIPE, check=True).stdout)


def test_toolkit() -> None:
    inline = function("", InlineCode=PYTHON, Handler="index.handler", LoggingConfig={"LogGroup": "shared"})
    del inline["Properties"]["CodeUri"]
    bundled = function("ts", "nodejs22.x", {"BuildMethod": "esbuild", "BuildProperties": {"External": ["@aws-sdk/*"]}})
    resources = {"Folder": function("py"), "Node": function("js", "nodejs22.x"), "Zip": function("code.zip"), "Inline": inline, "Bundle": bundled}
    p = project({"template.yaml": template(**resources), "py/app.py": PYTHON, "py/data/a.txt": "a", "py/.git/config": "", "js/app.mjs": NODE,
                 "ts/app.ts": NODE, "node_modules/@aws-sdk/client-s3/index.js": ""})
    with zipfile.ZipFile(p.path("code.zip"), "w") as archive:
        archive.writestr("app.py", PYTHON)
    with install_esbuild(p), tempfile.TemporaryDirectory() as folder:
        shown = run_toolkit(p, folder)
        assert sorted(os.listdir(f"{folder}/Folder")) == ["app.py", "data"] and os.listdir(f"{folder}/Folder/data") == ["a.txt"]
        assert sorted(os.listdir(f"{folder}/Bundle")) == ["app.js", "app.js.map"]
    assert shown["account"] == "000000000000"
    assert shown["groups"] == [*(f"/aws/lambda/{name}" for name in ("Bundle", "Folder", "Node", "Zip")), "shared"], shown["groups"]
    assert shown["functions"].keys() == resources.keys()
    for name, each in shown["functions"].items():
        assert json.loads(each["empty"]["payload"]) == {} and json.loads(each["invoked"]["payload"]) == {"item": "chair"}, (name, each)
        assert "chair" in each["invoked"]["log"] and "REPORT" in each["invoked"]["log"], (name, each)
        assert "got" in (each["source"] or ""), (name, each)
        logs = each["logs"]
        assert "chair" in logs["stream"] and logs["unfiltered"].count("START") == 2, (name, logs)
        assert "chair" in logs["found"] and "START" not in logs["found"], (name, logs)


def find_location(p: Project) -> str:
    return str(json.loads(p.host.call("GET", "/2015-03-31/functions/F")[2])["Code"]["Location"])


def download(url: str) -> dict[str, str]:
    with urllib.request.urlopen(url) as response, zipfile.ZipFile(io.BytesIO(response.read())) as archive:
        return {name: archive.read(name).decode() for name in archive.namelist()}


def test_download_follows_the_folder() -> None:
    layer = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}, "Metadata": {"BuildMethod": "python3.13"}}
    with project({"template.yaml": template(F=function("src"), L=layer), "src/app.py": "one", "layer/shared.py": "shared"}) as p:
        version = json.loads(p.host.call("GET", "/2018-10-31/layers/L/versions/1")[2])
        assert download(version["Content"]["Location"]) == {"python/shared.py": "shared"}
        p.save("src/app.py", "two")
        p.wait("F: code reloaded")
        url = find_location(p)
        assert download(url) == {"app.py": "two"}
        assert get(url.replace(".zip", ".zap"))[0] == 404
    p.save("src/large", "")
    os.truncate(p.path("src/large"), 60_000_000)
    with p:
        status, body = get(find_location(p))
        assert status == 500 and "more than 50 MB" in body, body


def test_a_download_has_no_private_files() -> None:
    code = {"app.py": "code", "lib/.generated/client.py": "code"}
    private = ".env", ".npmrc", ".aws/credentials", "lib/.env.local", "lib/prod.env"
    p = project({"template.yaml": template(F=function("src")), "src-keys/key": "secret",
                 **{f"src/{name}": code.get(name, "secret") for name in (*code, *private)}})
    for name, target in ("file", "../src-keys/key"), ("folder", "../src-keys"), ("main.py", "app.py"), ("settings", ".env"), ("aws", ".aws"):
        os.symlink(target, p.path(f"src/{name}"))
    with p:
        assert download(find_location(p)) == {**code, "main.py": "code"}


def has_lock(p: Project, file: str) -> bool:
    with open("/proc/locks") as locks:
        return any("OFDLCK" in line and f":{os.stat(p.path(file)).st_ino} " in line for line in locks)


def test_the_servers_own_files_are_never_opened(database: str, *options: str) -> None:
    """The SQLite file is not packed as code, and the server keeps its locks on it."""
    layer = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "src"}}
    files = {"template.yaml": template(F=function("src", Layers=[{"Ref": "L"}]), L=layer), "src/app.py": PYTHON, "src/variables.json": "{}"}
    p = project(files, "--env-vars", "src/variables.json", "--no-mounts", *options)
    with p:
        os.symlink(os.path.relpath(database, "src"), p.path("src/link"))
        assert has_lock(p, database)
        assert download(find_location(p)) == {"app.py": PYTHON}
        assert p.host.invoke("F")[0] == 200
        assert has_lock(p, database)


def test_a_folder_is_not_downloaded_where_requests_must_be_signed() -> None:
    import boto3

    files = {"template.yaml": template(F=function("src")), "src/app.py": "", "keys": "[default]\naws_access_key_id = a\naws_secret_access_key = b\n"}
    with project(files, "--auth", "sigv4", "--credentials", "keys") as p:
        client = boto3.client("lambda", "us-east-1", endpoint_url=p.host.url, aws_access_key_id="a", aws_secret_access_key="b")
        assert list(download(client.get_function(FunctionName="F")["Code"]["Location"])) == ["README"]


if __name__ == "__main__":
    if not os.path.exists(ESBUILD):
        skip("esbuild is missing: make all-deps")
    test_toolkit()
    test_download_follows_the_folder()
    test_a_download_has_no_private_files()
    test_the_servers_own_files_are_never_opened("src/data/lambdainvoke.db", "--data", "src/data")
    test_the_servers_own_files_are_never_opened("src/queue.db", "--queue", "sqlite:src/queue.db")
    test_a_folder_is_not_downloaded_where_requests_must_be_signed()
