"""Runs the table of handlers that the server runs with AWS's runtime client; tests/integration/runtimes/runtime_cases.py describes its rows.
Each row gives the same here, or is one of the differences that the package's README lists."""

import base64
import importlib.util
import json
import os
import re
import textwrap
from pathlib import Path

import boto3
import botocore.session
import pytest

PACKAGE = Path(__file__).resolve().parents[1]
TABLE = PACKAGE.parents[1] / "tests/data/handlers.json"
if not TABLE.exists():
    pytest.skip("the table of handlers is only in the repository", allow_module_level=True)
ROWS = [row for row in json.loads(TABLE.read_text("utf-8")) if row["runtimes"][0].startswith("python")]
CLIENT_CONTEXT = {"custom": {"a": "b"}, "client": {"app_title": "shop"}}
MARSHAL_ERROR = {"errorType": "Runtime.MarshalError", "errorMessage": "~surrogate", "requestId": "~", "stackTrace": []}

# The text in the README, and what each row gives instead. None: the row cannot run here.
DIFFERENCES = {
    "A response has no spaces between its JSON values, and is UTF-8 whatever `Runtime` names.": {
        "text is escaped before Python 3.12": {"body": '"Zoë"'},
        "decimals keep their digits": {"body": '{"price":1.10,"big":[12345678901234567890.5],"text":"abc","1":[2,3]}'},
        "NaN is written although it is no JSON": {"body": "[NaN,Infinity,NaN]"},
    },
    "An unpaired surrogate in a result is a `Runtime.MarshalError`. On AWS, the runtime exits.": {
        "a lone surrogate in the result": {"error": MARSHAL_ERROR},
    },
    "`KeyboardInterrupt` ends the test, as `AssertionError` does.": {"KeyboardInterrupt is not caught": None},
    "The context is no instance of `awslambdaric`'s class. That package and its dependencies can be imported only if they are installed.": {
        "the context's class can be imported": {"result": [False, 0]},
    },
    "With JSON logs, `logging.exception` outside an `except` block is logged. On AWS it raises an `AttributeError`.": {
        "logging.exception without an exception, in a JSON log": {"result": None},
    },
    "No wrapper script runs, because no process is started.": {"a wrapper script adds an option": {"result": {}}},
}
INSTEAD = {name: expected for rows in DIFFERENCES.values() for name, expected in rows.items()}
NOT_ON_WINDOWS = (
    "an exception",
    "multiprocessing.Process and Pipe",
    "multiprocessing.Pool",
    "multiprocessing.Queue",
    "ProcessPoolExecutor",
)


def matches(expected, value):
    if isinstance(expected, str) and expected.startswith("~"):
        return bool(re.search(expected[1:], value if isinstance(value, str) else json.dumps(value), re.S))
    if isinstance(expected, dict):
        has_keys = isinstance(value, dict) and expected.keys() == value.keys()
        return has_keys and all(matches(expected[key], value[key]) for key in value)
    if isinstance(expected, list):
        return isinstance(value, list) and len(expected) == len(value) and all(map(matches, expected, value))
    return type(expected) is type(value) and expected == value


def make_project(row):
    module = "json_cases" if row.get("json_log") else "cases"
    code = "import collections, decimal, logging, os, sys\ndef case0(event, context):\n"
    code += (
        textwrap.indent(row.get("code", ""), "    ") + "\ndef handler(event, context): return case0(event, context)\n"
    )
    properties = {
        "FunctionName": "Text",
        "Runtime": row["runtimes"][0],
        "CodeUri": "src",
        "Handler": row.get("handler", module + ".handler"),
        "Timeout": 60,
        "MemorySize": 512,
        "Environment": {"Variables": row.get("variables", {})},
    }
    if row.get("json_log"):
        properties["LoggingConfig"] = {"LogFormat": "JSON", "ApplicationLogLevel": "INFO"}
    if "tenant" in row:
        properties["TenancyConfig"] = {"TenantIsolationMode": "PER_TENANT"}
    resources = {"Text": {"Type": "AWS::Serverless::Function", "Properties": properties}}
    files = {f"src/{name}": text for name, text in row.get("files", {module + ".py": code}).items()}
    return {"template.json": json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources}), **files}


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
@pytest.mark.parametrize("row", [row for row in ROWS if INSTEAD.get(row["name"], row)], ids=lambda row: row["name"])
def test_row(lambda_engine, save, row):
    for module in re.findall(r"(?:from|import) (awslambdaric|simplejson|snapshot_restore_py)", row.get("code", "")):
        if not importlib.util.find_spec(module):
            pytest.skip(f"{module} is missing; it comes with AWS's runtime client for Linux")
    if "tenant" in row and "TenantId" not in str(botocore.session.Session().get_service_data("lambda")["shapes"]):
        pytest.skip("this botocore lacks tenant isolation")
    if os.name == "nt" and row["name"] in NOT_ON_WINDOWS:
        pytest.skip("the row has the paths, the error numbers or the fork of Linux")
    expected = INSTEAD.get(row["name"], row)
    lambda_engine.load(save(make_project(row)))
    options = {"TenantId": row["tenant"]} if "tenant" in row else {}
    client_context = row.get("client_context", CLIENT_CONTEXT)
    if client_context is not None:
        options["ClientContext"] = base64.b64encode(json.dumps(client_context).encode()).decode()
    event = json.dumps({"name": "Zoë", "n": [1, 2.5, None]})
    response = boto3.client("lambda").invoke(FunctionName="Text", Payload=event, LogType="Tail", **options)
    body, log = response["Payload"].read().decode(errors="replace"), base64.b64decode(response["LogResult"]).decode()
    (kind,) = {"result", "error", "body"} & expected.keys()
    assert ("FunctionError" in response) == (kind == "error"), body
    assert matches(expected[kind], body if kind == "body" else json.loads(body)), body[:1000]
    assert re.search(expected.get("log", ""), log, re.S), log


def test_the_readme_lists_exactly_these_differences():
    section = (PACKAGE / "README.md").read_text("utf-8").split("### Differences from AWS\n")[1].split("\n#")[0]
    assert [" ".join(item.split()) for item in section.split("\n- ")[1:]] == list(DIFFERENCES)
    assert INSTEAD.keys() <= {row["name"] for row in ROWS}
