"""Each execution environment has its own modules, variables and folder."""

import logging
import os
import sys

import pytest

import app as own_app
from lambdainvoke import FunctionError

APP = """
    import logging, os
    import util
    logging.getLogger().setLevel("INFO")
    os.environ["SET_BY_IMPORT"] = util.NAME
    print("importing", util.NAME)

    def handler(event, context):
        from pack.late import LATE
        logging.info("running")
        return [util.NAME, LATE, os.environ["TABLE"], os.environ["SET_BY_IMPORT"], open("data.txt").read(), os.environ["AWS_LAMBDA_FUNCTION_NAME"]]
"""


def files_of(name):
    return {
        f"{name}/app.py": APP,
        f"{name}/util.py": f"NAME = {name!r}",
        f"{name}/pack/late.py": f"LATE = 'late {name}'",
        f"{name}/data.txt": f"file {name}",
    }


def test_two_functions_have_modules_of_the_same_names_and_the_test_sees_none_of_it(lambda_engine, save):
    folder = save(files_of("a") | files_of("b"))
    a, b = (
        lambda_engine.function(name, "app.handler", code=folder / name, env={"TABLE": name.upper()}) for name in "ab"
    )
    before = (dict(os.environ), sys.path[:], os.getcwd(), logging.root.level)
    for _ in range(2):
        assert a.invoke() == ["a", "late a", "A", "a", "file a", "a"]
        assert b.invoke() == ["b", "late b", "B", "b", "file b", "b"]
    assert (dict(os.environ), sys.path, os.getcwd(), logging.root.level) == before
    assert sys.modules["app"] is own_app and not {"util", "pack", "pack.late"} & sys.modules.keys()
    assert [("importing a" in run.log, "running" in run.log) for run in a.runs] == [(True, True), (False, True)]


def test_a_caller_does_not_pass_its_variables_or_modules_on(lambda_engine, save):
    folder = save(
        files_of("a")
        | {
            "b/util.py": "NAME = 'b'",
            "b/app.py": """
        import json, os, boto3

        def handler(event, context):
            inner = json.load(boto3.client("lambda").invoke(FunctionName="a")["Payload"])
            import util
            return [inner, util.NAME, os.environ.get("TABLE")]
    """,
        }
    )
    lambda_engine.function("a", "app.handler", code=folder / "a", env={"TABLE": "A"})
    assert lambda_engine.function("b", "app.handler", code=folder / "b").invoke() == [
        ["a", "late a", "A", "a", "file a", "a"],
        "b",
        None,
    ]


def test_overlapping_runs_have_environments_of_their_own(lambda_engine, save):
    folder = save(
        {
            "app.py": "import time\nseen = []\ndef handler(event, context):\n    seen.append(event); time.sleep(1); return seen"
        }
    )
    f = lambda_engine.function("f", "app.handler", code=folder)
    f.send(1), f.send(2)
    lambda_engine.settle()
    lambda_engine.advance(hours=1)
    f.invoke(3)
    assert [(run.is_cold, run.result) for run in f.runs] == [(True, [1]), (True, [2]), (True, [3])]


def test_a_later_layer_wins_and_the_function_wins_over_both(lambda_engine, save):
    folder = save(
        {
            "one/python/a.py": "X = 1",
            "one/python/b.py": "X = 1",
            "two/python/lib/python3.13/site-packages/b.py": "X = 2",
            "two/python/c.py": "X = 2",
            "f/c.py": "X = 3",
            "f/nested/app.py": "import a, b, c\nhandler = lambda event, context: [a.X, b.X, c.X]",
        }
    )
    assert lambda_engine.function(
        "f", "nested/app.handler", code=folder / "f", layers=[folder / "one", folder / "two"]
    ).invoke() == [1, 2, 3]


def test_a_package_that_pip_has_installed_is_imported_once(lambda_engine, save):
    folder = save(
        {
            "vendored_once/__init__.py": "imports = []",
            "vendored_once-1.dist-info/RECORD": "vendored_once/__init__.py,,",
            "app.py": "from vendored_once import imports\nimports.append(1)\nhandler = lambda event, context: len(imports)",
        }
    )
    assert [lambda_engine.function(name, "app.handler", code=folder).invoke() for name in "ab"] == [1, 2]
    del sys.modules["vendored_once"]


@pytest.mark.parametrize(
    "text, kind, said, cause",
    [
        (
            "import not_installed",
            "Runtime.ImportModuleError",
            "No module named 'not_installed'. Install it",
            ImportError,
        ),
        ("def broken(:", "Runtime.UserCodeSyntaxError", "Syntax error in module 'app'", SyntaxError),
        ("def main(event, context): pass", "Runtime.HandlerNotFound", "Its functions are: main", None),
        ("import os\nos.environ['TABLE']", "KeyError", "TABLE", KeyError),
    ],
)
def test_a_failed_cold_start_is_a_failed_run_and_is_tried_again(lambda_engine, save, text, kind, said, cause):
    f = lambda_engine.function("f", "app.handler", code=save({"app.py": text}))
    with pytest.raises(FunctionError, match=said) as caught:
        f.invoke({"n": 1})
    assert caught.value.document["errorType"] == kind and (f.runs[0].event, f.runs[0].is_cold) == ({"n": 1}, True)
    assert cause is None or isinstance(caught.value.__cause__, cause)
    save({"app.py": "def handler(event, context):\n    return 'repaired, and longer than before'"})
    assert f.invoke().startswith("repaired") and f.runs[1].is_cold


def test_a_function_object_gets_variables_and_cold_starts(lambda_engine):
    f = lambda_engine.function(
        "f",
        lambda event, context: [os.environ[name] for name in ("STAGE", "AWS_LAMBDA_FUNCTION_MEMORY_SIZE")],
        env={"STAGE": "a"},
    )
    assert f.invoke() == f.invoke() == ["a", "128"] and "STAGE" not in os.environ
    assert [run.is_cold for run in f.runs] == [True, False]


def test_each_cold_start_configures_logging_and_powertools_again(lambda_engine, save):
    folder = save(
        {
            "app.py": """
        import logging, sys
        from aws_lambda_powertools import Logger
        own, logger = logging.getLogger("own"), Logger(service="shop")
        own.addHandler(logging.StreamHandler(sys.stdout))
        own.propagate = False

        @logger.inject_lambda_context
        def handler(event, context):
            own.warning("plain line")
            logger.debug("debug line")
            logger.info("info line")
    """
        }
    )
    for level in ("INFO", "DEBUG"):
        f = lambda_engine.function(level, "app.handler", code=folder, env={"POWERTOOLS_LOG_LEVEL": level})
        f.invoke(), f.invoke()
    assert [
        [run.log.count(text) for text in ("plain line", "info line", "debug line")] + ['"cold_start":true' in run.log]
        for run in lambda_engine.runs
    ] == [[1, 1, 0, True], [1, 1, 0, False], [1, 1, 1, True], [1, 1, 1, False]]
