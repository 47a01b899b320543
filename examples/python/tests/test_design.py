"""The rules of DESIGN.md: modules use each other's public members, and a private API that has gone gives a clear error."""

import ast
import importlib.metadata
import platform
import re
import subprocess
import sys
from pathlib import Path

import pytest

from lambdainvoke import Engine, Error, private

SOURCES = sorted(Path(private.__file__).parent.glob("*.py"))
# Documented functions of named tuples and of os, a function of Windows's C library, and a cache that botocore can do without.
HARMLESS = {"_replace", "_exit", "_tzset", "_alias_name_cache"}


def is_own(attribute):
    return isinstance(attribute.value, ast.Name) and attribute.value.id in ("self", "cls")


@pytest.mark.parametrize("source", SOURCES, ids=lambda source: source.name)
def test_a_module_uses_only_its_own_private_members_and_the_listed_ones(source):
    nodes = list(ast.walk(ast.parse(source.read_text("utf-8"))))
    attributes = [node for node in nodes if isinstance(node, ast.Attribute) and re.match("_[^_]", node.attr)]
    defined = {node.name for node in nodes if isinstance(node, ast.FunctionDef)}
    defined |= {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    defined |= {node.attr for node in attributes if is_own(node) and isinstance(node.ctx, ast.Store)}
    allowed = defined | HARMLESS | set(re.findall(r"\w+", str(private.APIS)))
    foreign = [node for node in attributes if not is_own(node) and node.attr not in allowed]
    assert [f"line {node.lineno}: {ast.unparse(node)}" for node in foreign] == []


def test_the_design_page_names_each_package_with_private_apis():
    page = (Path(__file__).parents[1] / "DESIGN.md").read_text("utf-8")
    packages = {re.match(r"_?(\w+)", place)[1] for place in private.APIS}
    assert {package for package in packages if f"`{package}" not in page} == set()


@pytest.mark.parametrize(
    "change, name, version",
    [
        ("import threading; threading.__dict__.pop('_register_atexit')", "Python", platform.python_version()),
        ("import greenlet; greenlet.greenlet = object", "greenlet", importlib.metadata.version("greenlet")),
        ("import botocore.endpoint as m; del m.Endpoint._send", "botocore", importlib.metadata.version("botocore")),
        (
            "import botocore.hooks as m; m.HierarchicalEmitter = object",
            "botocore",
            importlib.metadata.version("botocore"),
        ),
        ("import moto.core.models as m; del m.botocore_stubber", "moto", importlib.metadata.version("moto")),
    ],
    ids=["Python", "greenlet", "a method", "an attribute", "moto"],
)
def test_an_api_that_has_gone_names_its_package(change, name, version):
    program = (
        f"import concurrent.futures.thread, botocore.session; {change}; import lambdainvoke; lambdainvoke.Engine()"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert f"which {name} {version} does not have" in done.stderr.splitlines()[-1]


def test_an_api_of_pytest_that_has_gone_fails_the_explored_test(pytester):
    pytester.makeconftest("import _pytest.runner\ndef pytest_collection_finish(): del _pytest.runner.SetupState")
    pytester.makepyfile("import pytest\n@pytest.mark.lambda_explore\ndef test_it(): pass")
    result = pytester.runpytest_subprocess("-p", "no:cacheprovider")
    result.stdout.fnmatch_lines([f"*SetupState.teardown_exact, which pytest {pytest.__version__} does not have*"])


def test_a_variable_of_powertools_that_has_gone_fails_the_cold_start(save, monkeypatch):
    logger = pytest.importorskip("aws_lambda_powertools.logging.logger")
    monkeypatch.delattr(logger, "is_cold_start")
    with Engine() as engine, pytest.raises(Error, match=r"is_cold_start, which aws_lambda_powertools \d"):
        engine.function("f", "app.handler", code=save({"app.py": "handler = lambda *_: 1"})).invoke()
