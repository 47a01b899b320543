"""Published versions run from copies. The tests invoke an old version only after the edit, so that it has no warm process."""
import contextlib
import glob
import json
import os
import shutil
from typing import Any

from database import database
from develop.builds import function, project, result, template
from develop.bundles import ESBUILD, install_esbuild
from develop.debug import NODE as DEBUGGED, debug_project, debugged, wait_until_ready
from develop.debug_clients import InspectorClient
from harness import wait_until
from project import Project
from serve import skip_part

FUNCTION = "/2015-03-31/functions/F"
PYTHON = """import common.word, layered
def handler(event, context):
    if "note" in event:
        open(event["note"], "w").write("one")
    return " ".join(["one", common.word.WORD, layered.WORD])
"""
LAYER = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}}


def ask(p: Project, method: str, path: str, body: object = None) -> Any:
    status, _, text = p.host.call(method, path, body)
    assert status < 300, (path, status, text)
    return json.loads(text or "null")


def find_live(p: Project) -> str:
    return str(ask(p, "GET", FUNCTION + "/aliases/live")["FunctionVersion"])


def pin(p: Project, alias: str, version: str) -> None:
    ask(p, "POST", FUNCTION + "/aliases", {"Name": alias, "FunctionVersion": version})


def edit(p: Project, name: str, old: str, new: str) -> None:
    p.change(name, old, new)
    p.wait("F: code reloaded")


def python_project(*options: str, **properties: Any) -> Project:
    p = project({"template.yaml": template(F=function("src", Layers=[{"Ref": "Layer"}], **properties), Layer=LAYER), "src/app.py": PYTHON,
                 "src/data/large.txt": "unchanged", "common/word.py": "WORD = 'a'", "layer/python/layered.py": "WORD = 'x'"}, *options)
    os.symlink("../common", p.path("src/common"))
    return p


def test_rolling_back(*options: str) -> None:
    with python_project(*options, AutoPublishAlias="live") as p:
        pin(p, "first", "1")
        ask(p, "POST", FUNCTION + "/policy?Qualifier=1", {"StatementId": "s", "Action": "lambda:InvokeFunction", "Principal": "s3.amazonaws.com"})
        edit(p, "src/app.py", "one", "two")
        edit(p, "common/word.py", "a", "b")
        before = find_live(p)
        edit(p, "layer/python/layered.py", "x", "y")
        assert [result(p, name) for name in ("F:first", "F:" + before, "F:live", "F")] == ["one a x", "two b x", "two b y", "two b y"]
        assert "has no copy" not in p.process.read_log()


def test_restarts() -> None:
    p = python_project("--data", "data", AutoPublishAlias="live")
    with p:
        pin(p, "first", "1")
        edit(p, "src/app.py", "one", "two")
    copies = [folder + "/large.txt" for folder, _, names in os.walk(p.path("data/versions")) if "large.txt" in names]
    assert len(copies) == 2 and os.path.samefile(*copies), copies
    assert os.stat(p.path("src/data/large.txt")).st_nlink == 1
    p.change("src/app.py", "two", "two")
    for no_code in "__pycache__/app.pyc", ".app.py.swp", "app.py~", "server.log", ".idea/workspace.xml":
        p.save("src/" + no_code, "new")
    with p:
        assert (find_live(p), result(p, "F:first"), result(p, "F:live")) == ("2", "one a x", "two a x")
    for name, old, new, expected in ("src/app.py", "two", "six", "six a x"), ("layer/python/layered.py", "x", "y", "six a y"):
        p.change(name, old, new)
        with p:
            assert (result(p, "F:first"), result(p, "F:live")) == ("one a x", expected)
    os.rename(p.path("src"), p.path("moved"))
    p.change("template.yaml", '"src"', '"moved"')
    with p:
        assert (result(p, "F:first"), result(p, "F:live")) == ("one a x", "six a y")


def test_latest_published() -> None:
    provider = {"Arn": "arn:aws:lambda:us-east-1:000000000000:capacity-provider:c", "PerExecutionEnvironmentMaxConcurrency": 2}
    p = python_project("--data", "data", CapacityProviderConfig=provider, MemorySize=2048)
    with p:
        edit(p, "src/app.py", "one", "two")
        assert result(p, "F") == "two a x"
        assert os.path.exists(p.path("data/versions/F:$LATEST.PUBLISHED.version"))
    p.change("src/app.py", "two", "six")
    with p:
        assert result(p, "F") == "six a x"


def test_the_limit() -> None:
    with python_project("--data", "data") as p:
        ask(p, "POST", "/_lambdainvoke/functions/F/pause")
        for n in range(1, 15):
            assert ask(p, "POST", FUNCTION + "/versions", {})["Version"] == str(n)
            if n == 1:
                pin(p, "first", "1")
            if n == 2:
                assert p.host.invoke("F:2", {"note": p.path("note")}, X_Amz_Invocation_Type="Event")[0] == 202
            p.save("src/app.py", PYTHON.replace("one", f"after{n}"))
            p.wait("F: code reloaded")
        wait_until("12 copies of the code, and one of the layer", lambda: len(glob.glob(p.path("data/versions/copy-*"))) == 13)
        assert (result(p, "F:first"), result(p, "F:5")) == ("one a x", "after4 a x")
        assert "was removed" in result(p, "F:4")["errorMessage"]
        ask(p, "POST", "/_lambdainvoke/functions/F/resume")
        wait_until("the event", lambda: os.path.exists(p.path("note")) and os.path.getsize(p.path("note")) > 0)
        with open(p.path("note")) as note:
            assert note.read() == "after1"


def test_node_finds_what_is_above_its_folder(*options: str) -> None:
    code = "import word from 'word'\nimport { near } from '../shared/near.js'\nexport const handler = async () => `one ${word} ${near}`"
    with project({"template.yaml": template(F=function("src", "nodejs22.x", AutoPublishAlias="live")), "src/app.js": code,
                  "package.json": '{"type": "module"}', "node_modules/word/index.js": "module.exports = 'a'",
                  "shared/near.js": "export const near = 'x'"}, *options) as p:
        edit(p, "src/app.js", "one", "two")
        assert (result(p, "F:1"), result(p, "F:live")) == ("one a x", "two a x")


def test_a_bundle() -> None:
    bundle = function("src", "nodejs22.x", {"BuildMethod": "esbuild"}, AutoPublishAlias="live")
    p = install_esbuild(project({"template.yaml": template(F=bundle), "src/app.ts": "export const handler = async (): Promise<string> => 'one'",
                                 "package.json": '{"type": "module"}'}, "--data", "data", "--no-mounts"))
    with p:
        edit(p, "src/app.ts", "one", "two")
    with p:
        assert (find_live(p), result(p, "F:1"), result(p, "F:live")) == ("2", "one", "two")


def test_the_debugger() -> None:
    with debug_project({"template.yaml": template(F=debugged("nodejs22.x", AutoPublishAlias="live", Timeout=60)), "src/app.js": DEBUGGED}) as p:
        entry = wait_until_ready(p)
        edit(p, "src/app.js", "41", "51")
        assert result(p, "F:live") == 52
        with contextlib.closing(InspectorClient(entry, os.path.realpath(p.path("src/app.js")), 4)) as client:
            assert result(p, "F:1") == 42
            assert p.host.invoke("F:live", X_Amz_Invocation_Type="Event")[0] == 202
            assert client.read_at_breakpoint("total") == "52"
            client.resume()


def main() -> None:
    test_rolling_back()
    test_rolling_back("--no-mounts")
    test_restarts()
    test_latest_published()
    test_the_limit()
    if shutil.which("node") and os.path.exists(ESBUILD):
        test_node_finds_what_is_above_its_folder()
        test_node_finds_what_is_above_its_folder("--no-mounts")
        test_a_bundle()
        test_the_debugger()
    else:
        skip_part("Node.js or esbuild is missing: make all-deps")
    with database() as db:
        test_rolling_back("--queue", db.uri())


main()
