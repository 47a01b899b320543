"""Without --allow-code, the server runs only the code, handlers, layers and variables that its template has chosen."""
import base64
import io
import json
import os
import tempfile
import zipfile
from typing import Any

from database import database
from harness import wait_until
from project import Project
from serve import Host, serve

FUNCTIONS = "/2015-03-31/functions"
OUTSIDE = "arn:aws:lambda:us-east-1:000000000000:layer:outside:1"
CODE = """import os
def handler(event, context):
    return os.environ.get("WORD")
def other(event, context):
    return "other"
"""
SETTINGS: dict[str, Any] = {"Runtime": "python3.13", "Handler": "index.handler", "Environment": {"Variables": {"WORD": "template", "MORE": ""}}}
CHANGED = {"Environment": {"Variables": {"WORD": "client"}}}


def zipped(name: str, text: str) -> bytes:
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        archive.writestr(name, text)
    return out.getvalue()


def upload(package: bytes) -> dict[str, str]:
    return {"ZipFile": base64.b64encode(package).decode()}


def make_project(*options: str) -> Project:
    def function(**properties: Any) -> dict[str, Any]:
        return {"Type": "AWS::Serverless::Function", "Properties": {**SETTINGS, "Timeout": 60, **properties}}

    resources = {"Folder": function(CodeUri="src", Layers=[{"Ref": "Own"}], AutoPublishAlias="live"), "Zip": function(CodeUri="code.zip"),
                 "Named": function(InlineCode=CODE, Layers=[OUTSIDE]), "Plain": function(InlineCode=CODE, Environment={"Variables": {}}),
                 "Own": {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer.zip"}}}
    template = json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources})
    p = Project({"template.yaml": template, "src/index.py": CODE}, "--set", "limits.init_ms=60000", *options)
    for name in "code.zip", "layer.zip":
        with open(p.path(name), "wb") as file:
            file.write(zipped("index.py", CODE))
    return p


def ask(host: Host, method: str, path: str, body: object = None) -> Any:
    status, _, text = host.call(method, path, body)
    assert status < 300, (path, status, text)
    return json.loads(text or "null")


def result(host: Host, name: str) -> Any:
    return json.loads(host.invoke(name)[2])


def check_refused(host: Host, path: str, body: object, word: str) -> None:
    status, headers, text = host.call("PUT", FUNCTIONS + path, body)
    assert (status, headers.get("x-amzn-errortype")) == (403, "AccessDeniedException"), (body, status, text)
    assert f"The {word} of".encode() in text and b"--allow-code" in text, text


def check_does_not_run(host: Host, name: str) -> None:
    found = result(host, name)
    assert isinstance(found, dict) and "--allow-code" in found["errorMessage"], (name, found)


def publish_layer(host: Host, name: str) -> str:
    return str(ask(host, "POST", f"/2018-10-31/layers/{name}/versions", {"Content": upload(zipped("python/more.py", ""))})["LayerVersionArn"])


def test_changes_are_refused(p: Project) -> None:
    changes: list[dict[str, Any]] = [
        {"Handler": "index.other"}, {"Runtime": "python3.12"}, {"Layers": []}, {"Layers": [publish_layer(p.host, "mine")]}, CHANGED,
        {"Environment": {}}, {"ImageConfig": {"Command": ["index.other"]}}]
    for change in changes:
        check_refused(p.host, "/Folder/configuration", {**change, "Timeout": 7}, *change)
    repeated = '{"Environment": {"Variables": {"WORD": "template", "MORE": "", "WORD": "client"}}}'
    check_refused(p.host, "/Folder/configuration", repeated, "Environment")
    check_refused(p.host, "/Folder/configuration", {**CHANGED, "TemplateSeal": None, "TemplateCodeSha256": ""}, "Environment")
    check_refused(p.host, "/Folder/code", upload(zipped("index.py", "pass")), "code")
    status, _, text = p.host.call("DELETE", "/2018-10-31/layers/Own/versions/1")
    assert status == 403 and b"--allow-code" in text, text
    ask(p.host, "DELETE", "/2018-10-31/layers/mine/versions/1")
    shown = ask(p.host, "GET", FUNCTIONS + "/Folder/configuration")
    assert shown["Timeout"] == 60 and "TemplateSeal" not in shown, shown
    assert result(p.host, "Folder") == "template"


def test_unchanged_values_pass(p: Project) -> None:
    layers = [each["Arn"] for each in ask(p.host, "GET", FUNCTIONS + "/Folder/configuration")["Layers"]]
    reordered = {"Variables": {"MORE": "", "WORD": "template"}}
    ask(p.host, "PUT", FUNCTIONS + "/Folder/configuration", {**SETTINGS, "Environment": reordered, "Layers": layers, "MemorySize": 256})
    assert result(p.host, "Folder:" + ask(p.host, "POST", FUNCTIONS + "/Folder/versions", {})["Version"]) == "template"
    for nothing in {}, {"Variables": {}}:
        ask(p.host, "PUT", FUNCTIONS + "/Plain/configuration", {"Environment": nothing, "Layers": []})
    assert result(p.host, "Plain") is None
    with open(p.path("code.zip"), "rb") as file:
        ask(p.host, "PUT", FUNCTIONS + "/Zip/code", upload(file.read()))
    assert result(p.host, "Zip") == "template"
    check_refused(p.host, "/Zip/configuration", CHANGED, "Environment")


def test_the_code_cannot_be_borrowed(p: Project) -> None:
    with open(p.path("code.zip"), "rb") as file:
        function = {**SETTINGS, **CHANGED, "Role": "arn:aws:iam::000000000000:role/any", "Code": upload(file.read())}
    sha256 = ask(p.host, "GET", FUNCTIONS + "/Zip/configuration")["CodeSha256"]
    function["TemplateSeal"] = {**SETTINGS, **CHANGED, "CodeSha256": sha256}
    ask(p.host, "DELETE", FUNCTIONS + "/Zip")
    for name in "New", "Zip":
        assert ask(p.host, "POST", FUNCTIONS, {**function, "FunctionName": name})["CodeSha256"] == sha256
        check_does_not_run(p.host, name)


def test_a_layer_that_the_template_only_names_cannot_be_supplied(p: Project) -> None:
    assert publish_layer(p.host, "outside") == OUTSIDE
    p.change("template.yaml", '"Named": {', '"Added": {"Type": "AWS::SQS::Queue"}, "Named": {')
    wait_until("the deployment", lambda: "Layers" in ask(p.host, "GET", FUNCTIONS + "/Named/configuration"))
    check_does_not_run(p.host, "Named")


def test_stored_changes(data: str) -> None:
    p = make_project("--data", data, "--allow-code")
    with p:
        ask(p.host, "PUT", FUNCTIONS + "/Folder/configuration", CHANGED)
        ask(p.host, "POST", FUNCTIONS + "/Folder/versions", {})
        ask(p.host, "PUT", FUNCTIONS + "/Zip/code", upload(zipped("index.py", "handler = lambda *_: 'client'")))
        ask(p.host, "PUT", FUNCTIONS + "/Plain/configuration", {"Timeout": 77})
        assert [result(p.host, name) for name in ("Folder", "Folder:2", "Zip")] == ["client"] * 3
    p.more = p.more[:-1]
    p.change("template.yaml", '"ContentUri"', '"Description": "newer", "ContentUri"')
    with p:
        assert [result(p.host, name) for name in ("Folder", "Folder:live", "Folder:1", "Zip")] == ["template"] * 4
        check_does_not_run(p.host, "Folder:2")
        assert ask(p.host, "GET", FUNCTIONS + "/Plain/configuration")["Timeout"] == 77


def test_other_servers(uri: str) -> None:
    with make_project("--queue", uri) as p:
        with serve("--queue", uri, clock="real", handlers=False) as without_template:
            check_refused(without_template, "/Folder/configuration", CHANGED, "Environment")
        with serve("--queue", uri, "--allow-code", clock="real", handlers=False) as other:
            ask(other, "PUT", FUNCTIONS + "/Folder/configuration", CHANGED)
        wait_until("the change to arrive", lambda: result(p.host, "Folder") != "template")
        check_does_not_run(p.host, "Folder")
        ask(p.host, "PUT", FUNCTIONS + "/Folder/configuration", SETTINGS)
        assert result(p.host, "Folder") == "template"


def main() -> None:
    with make_project() as p:
        test_changes_are_refused(p)
        test_unchanged_values_pass(p)
        test_the_code_cannot_be_borrowed(p)
        test_a_layer_that_the_template_only_names_cannot_be_supplied(p)
    with tempfile.TemporaryDirectory() as folder:
        test_stored_changes(os.path.join(folder, "data"))
    with database() as db:
        test_other_servers(db.uri())


main()
