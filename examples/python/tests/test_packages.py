"""An execution environment gets its own copy of an installed package that keeps a registry."""

import sys
from unittest import mock

import pytest

import lambdainvoke

REGISTRY = """
    import outside
    names = []
    def declare(name):
        if name in names: raise ValueError(name + " is declared already")
        names.append(name)
    def refuse():
        outside.n_refused += 1
        raise ValueError("never")
    def fetch():
        try: outside.get()
        except ValueError as error: raise LookupError(str(error))
    def ask(): return "real"
"""
APP = """
    import os, registry, wrapper
    print("importing")
    exec(os.environ.get("INIT", "wrapper.declare('book')"))
    handler = lambda event, context: [registry.names, registry.ask()]
"""


@pytest.fixture
def add(save, monkeypatch):
    """add(engine, INIT) adds a function with the next name."""
    packages = {"registry": REGISTRY, "wrapper": "import registry\ndef declare(name): registry.declare(name)"}
    files = {f"site-packages/{name}/__init__.py": text for name, text in packages.items()}
    records = {f"site-packages/{name}-1.dist-info/RECORD": f"{name}/__init__.py,," for name in packages}
    folder = save({**files, **records, "src/declares.py": APP})
    monkeypatch.syspath_prepend(folder / "site-packages")
    monkeypatch.setitem(sys.modules, "outside", mock.Mock(n_refused=0))

    def add_function(engine, init=None):
        variables = {"INIT": init} if init else {}
        return engine.function(f"f{len(engine.functions)}", "declares.handler", code=folder / "src", env=variables)

    yield add_function
    for name in packages:
        sys.modules.pop(name, None)


def test_a_second_cold_start_gets_copies_of_the_packages_that_refuse_it(lambda_engine, add):
    functions = [add(lambda_engine) for _ in range(3)]
    assert [f.invoke() for f in functions] == [[["book"], "real"]] * 3
    assert [run.log for run in lambda_engine.runs] == ["importing\n"] * 3
    with mock.patch("registry.ask", return_value="fake"):
        assert functions[2].invoke() == [["book"], "fake"]


def test_an_error_that_no_copy_cures_is_reported_and_searched_once(lambda_engine, add):
    add(lambda_engine).invoke()
    failing = add(lambda_engine, "registry.refuse()")
    assert [failing.call().error["errorMessage"] for _ in range(3)] == ["never"] * 3
    assert sys.modules["outside"].n_refused == 3 + 1


def test_a_mock_that_fails_once_is_not_tried_again(lambda_engine, add):
    add(lambda_engine).invoke()
    with mock.patch("registry.declare", side_effect=[ValueError("once"), None]):
        assert add(lambda_engine).call().error["errorMessage"] == "once"


def test_a_failure_that_a_package_wraps_is_not_tried_again(lambda_engine, add):
    add(lambda_engine).invoke()
    sys.modules["outside"].get.side_effect = [ValueError("once"), None]
    assert add(lambda_engine, "registry.fetch()").call().error["errorMessage"] == "once"


def test_the_error_names_a_package_that_cannot_be_copied(lambda_engine, add, tmp_path):
    guard = "import outside\nif outside.is_loaded is True: raise ImportError('not twice')\noutside.is_loaded = True\n"
    file = tmp_path / "site-packages/wrapper/__init__.py"
    file.write_text(guard + file.read_text())
    add(lambda_engine).invoke()
    with pytest.raises(
        lambdainvoke.FunctionError, match=r"(?s)declared already.*own copy of the package wrapper.*not twice"
    ):
        add(lambda_engine).invoke()


@pytest.mark.lambda_engine(copy_packages=["registry"])
def test_the_option_names_a_package_that_leaks_without_an_error(lambda_engine, add):
    assert [add(lambda_engine, "registry.names.append(1)").invoke()[0] for _ in range(2)] == [[1], [1]]


@pytest.mark.parametrize(
    "names, error", [("yaml", "a list"), (["py-yaml"], "import NAME"), (["botocore"], "cannot be")]
)
def test_wrong_names_are_refused(names, error):
    with pytest.raises((TypeError, lambdainvoke.Error), match=error):
        lambdainvoke.Engine(copy_packages=names)
