"""One table of cases for each language runs against the built-in runtime client and against AWS's, so what AWS's does is what the table says.

A case is a handler, and what its caller must get. ANY matches every value, Like searches a value for a pattern, and `log` is a pattern for
the invocation's log."""
import base64
import http.client
import json
import os
import re
import shutil
import sys
import tempfile
import venv
from collections import namedtuple
from unittest import mock

from project import VENV, Project
from serve import skip

ANY = mock.ANY
INSTALLED = os.path.abspath(os.path.join(VENV, "readme"))
MACHINE = os.pathsep.join(folder for folder in os.environ["PATH"].split(os.pathsep) if not os.path.exists(os.path.join(folder, "aws-lambda-ric")))
CLIENT_CONTEXT = base64.b64encode(json.dumps({"custom": {"a": "b"}, "client": {"app_title": "shop"}}).encode()).decode()
TIME, ID = r"\d{4}-\d\d-\d\dT[\d:]{8}\.\d{3}Z", "[-0-9a-f]{36}"

Case = namedtuple("Case", "code result log is_error", defaults=("", False))


class Like:
    def __init__(self, pattern):
        self.pattern = pattern

    def __eq__(self, other):
        return bool(re.search(self.pattern, other if isinstance(other, str) else json.dumps(other), re.S))

    def __repr__(self):
        return f"Like({self.pattern!r})"


def fails(code, kind, message, log="", **more):
    return Case(code, {"errorType": kind, "errorMessage": message, **more}, log, True)


# ---- Python: the body of a handler

PYTHON_FAULT = {"requestId": ANY, "stackTrace": []}
PYTHON = [
    Case("return event", {"name": "Zoë", "n": [1, 2.5, None]}),
    Case("pass", None),
    Case("return event['name']", '"Zoë"'.encode()),
    Case("return b'\\xff raw'", b"\xff raw"),
    Case("return {'price': decimal.Decimal('1.10'), 'big': [decimal.Decimal('12345678901234567890.5')], 'text': b'abc', 1: (2, 3)}",
         b'{"price": 1.10, "big": [12345678901234567890.5], "text": "abc", "1": [2, 3]}'),
    Case("return [collections.namedtuple('P', 'x y')(1, 2)]", [{"x": 1, "y": 2}]),
    Case("return [{b'k': b'v'}, type('Row', (), {'_asdict': lambda self: {'a': 1}})()]", [{"k": "v"}, {"a": 1}]),
    Case("return 'x' * 3000000", "x" * 3000000),
    fails("return {1}", "Runtime.MarshalError", "Unable to marshal response: Object of type set is not JSON serializable", **PYTHON_FAULT),
    fails("raise ValueError('no')", "ValueError", "no", r"\[ERROR\] ValueError: no\nTraceback \(most recent call last\):\n\xa0\xa0File \"\S*/cases.py\"",
          requestId=Like(ID), stackTrace=[Like(r'^  File "\S*/cases.py", line \d+, in handler\n'), Like("raise ValueError")]),
    fails("raise KeyError", "KeyError", "", r"\[ERROR\] KeyError\n", requestId=ANY, stackTrace=ANY),
    Case("return [context.function_name, context.function_version, context.memory_limit_in_mb, context.invoked_function_arn, context.aws_request_id, "
         "context.log_group_name, context.log_stream_name, context.tenant_id, context.identity.cognito_identity_id, "
         "0 < context.get_remaining_time_in_millis() <= 60000, os.environ['_X_AMZN_TRACE_ID']]",
         ["Text", "$LATEST", "512", Like(":function:Text$"), Like(ID), "/aws/lambda/Text", Like(r"\[\$LATEST\]"), None, None, True, Like("^Root=1-")]),
    Case("return [context.client_context.custom, context.client_context.env, context.client_context.client.app_title]", [{"a": "b"}, None, "shop"]),
    Case("print('plain'); print('é', file=sys.stderr)", None, "\nplain\né\n"),
    Case("logging.info('hidden'); logging.warning('a %s', 'b')", None, rf"LATEST\n\[WARNING\]\t{TIME}\t{ID}\ta b\n"),
    Case("return len(logging.getLogger().handlers)", 1),
    fails("sys.exit(3)", "Runtime.ExitError", Like("exit status 3")),
]
PYTHON_JSON_LOG = [
    Case("logging.debug('hidden'); logging.info('a %s', 1, extra={'order': 7})", None,
         rf'}}\n{{"timestamp": "[^"]*Z", "level": "INFO", "message": "a 1", "logger": "root", "requestId": "{ID}", "order": 7}}\n'),
    Case("logging.warning({'a': 1})", None, '"level": "WARNING", "message": {"a": 1}'),
    fails("raise ValueError('no')", "ValueError", "no", '"level": "ERROR", "errorMessage": "no", "errorType": "ValueError"', requestId=ANY, stackTrace=ANY),
]
PYTHON_FILES = {"pkg/sub/mod.py": "def handler(event, context): return __name__\n", "broken.py": "def f(:\n", "raises.py": "1 / 0\n",
                "needs.py": "import there_is_none\n"}
PYTHON_HANDLERS = [
    Case("pkg/sub/mod.handler", "pkg.sub.mod"),
    Case("pkg.sub.mod.handler", "pkg.sub.mod"),
    fails("cases.missing", "Runtime.HandlerNotFound", "Handler 'missing' missing on module 'cases'", **PYTHON_FAULT),
    fails("cases", "Runtime.MalformedHandlerName", Like("^Bad handler 'cases'"), **PYTHON_FAULT),
    fails("needs.handler", "Runtime.ImportModuleError", "Unable to import module 'needs': No module named 'there_is_none'", **PYTHON_FAULT),
    fails("broken.handler", "Runtime.UserCodeSyntaxError", Like("^Syntax error in module 'broken'"), requestId="", stackTrace=[Like("broken.py. Line 1")]),
    fails("raises.handler", "ZeroDivisionError", "division by zero", requestId="", stackTrace=Like("raises.py")),
    fails("sys.handler", "Runtime.BuiltInModuleConflict", ANY, **PYTHON_FAULT),
]


def python_module(cases):
    return "import collections, decimal, logging, os, sys\n" + "".join(f"def case{i}(event, context):\n    {case.code}\n" for i, case in enumerate(cases)) + \
        "def handler(event, context):\n    return globals()['case%d' % event.pop('case')](event, context)\n"


# ---- Node.js: a handler

NODE = [
    Case("async event => event", {"name": "Zoë", "n": [1, 2.5, None]}),
    Case("async () => {}", None),
    Case("async () => 'é'.repeat(1500000)", "é" * 1500000),
    Case("async () => ({ at: new Date(0), none: undefined })", b'{"at":"1970-01-01T00:00:00.000Z"}'),
    Case("async () => { setTimeout(() => {}, 1); return 1 }", 1),
    fails("async () => { throw new TypeError('no') }", "TypeError", "no", rf'{TIME}\t{ID}\tERROR\tInvoke Error \t{{"errorType":"TypeError","errorMessage":"no","stack":\[',
          trace=Like('^."TypeError: no", "    at ')),
    fails("() => { throw new RangeError('at once') }", "RangeError", "at once", trace=ANY),
    Case("async () => { throw Object.assign(new Error('odd'), { stack: 1 }) }", Like('"errorType": "handled"'), is_error=True),
    fails("async () => { throw 'text' }", "string", "text", trace=[]),
    Case("async (_, c) => [c.functionName, c.functionVersion, c.memoryLimitInMB, c.invokedFunctionArn, c.awsRequestId, c.logGroupName, c.clientContext, "
         "c.getRemainingTimeInMillis() <= 60000, process.env._X_AMZN_TRACE_ID]",
         ["Text", "$LATEST", "512", Like(":function:Text$"), Like(ID), "/aws/lambda/Text", {"custom": {"a": "b"}, "client": {"app_title": "shop"}}, True, Like("^Root=1-")]),
    Case("async () => { console.log('a %d', 1, { b: 2 }); console.warn('x\\ny') }", None, rf"\n{TIME}\t{ID}\tINFO\ta 1 {{ b: 2 }}\n{TIME}\t{ID}\tWARN\tx\ny\n"),
    Case("async () => [(await import('word')).default, require('lib/own'), (await import('lib/own.js')).default]", ["layer", "own", "own"]),
    fails("async () => { process.exit(3) }", "Runtime.ExitError", Like("exit status 3")),
]
NODE_UP_TO_22 = [
    fails("async () => { const a = {}; a.a = a; return a }", "Error", "Unable to stringify response body", trace=ANY),
    Case("() => 'ignored'", None),
    Case("(_, c, callback) => { callback(null, 'first'); callback(null, 'second') }", "first"),
    Case("(_, c, callback) => { const result = []; setTimeout(() => result.push('waited'), 20); callback(null, result) }", ["waited"]),
    Case("(_, c, callback) => { const result = []; c.callbackWaitsForEmptyEventLoop = false; setTimeout(() => result.push(1), 20); callback(null, result) }", []),
    fails("(_, c, callback) => callback(new Error('no'))", "Error", "no", trace=ANY),
    Case("(_, c) => { setTimeout(() => c.succeed('later'), 5) }", "later"),
    fails("(_, c) => c.fail()", "string", "handled", trace=[]),
    Case("() => new Promise(() => {})", None),
    fails("() => { setTimeout(() => { throw new Error('late') }, 1) }", "Error", "late", "Uncaught Exception", trace=ANY),
    fails("async () => { Promise.reject(new Error('lost')); await new Promise(r => setTimeout(r, 30000)) }", "Runtime.UnhandledPromiseRejection", "Error: lost",
          "Unhandled Promise Rejection", trace=ANY),
]
NODE_FROM_24 = [Case("() => 'returned'", "returned")]
NODE_JSON_LOG = [
    Case("async () => { console.debug('hidden'); console.log({ a: 1 }); console.error('x', new TypeError('no')) }", None,
         rf'^(?!.*hidden).*\n{{"timestamp":"{TIME}","level":"INFO","requestId":"{ID}","message":{{"a":1}}}}\n.*"level":"ERROR".*"errorType":"TypeError","errorMessage":"no","stackTrace":\['),
]
NODE_FILES = {
    "lib/own.js": "module.exports = 'own'\n",
    "module.mjs": "import word from 'word'\nconst ready = await Promise.resolve(word)\nexport const handler = async () => ready\n",
    "typed/package.json": '{"type": "module"}',
    "typed/deep/index.js": "export const handler = async () => (await import('word')).default\n",
    "common.cjs": "exports.a = { b: async () => 'nested' }\nexports.number = 1\nexports.callback = (event, context, callback) => callback()\n",
    "broken.js": "exports.handler = (\n",
    "needs.js": "require('there-is-none')\n",
    "stream.js": """exports.handler = awslambda.streamifyResponse(async (event, stream) => {
  stream = awslambda.HttpResponseStream.from(stream, { statusCode: 201, headers: { 'x-kind': 'parts' } })
  if (event.rawPath === '/pipe') return require('node:stream/promises').pipeline(require('node:stream').Readable.from(Array(200).fill('x'.repeat(65536))), stream)
  stream.write('one ')
  while (!require('node:fs').existsSync(process.env.GO)) await new Promise(resolve => setTimeout(resolve, 5))
  if (event.rawPath === '/fail') throw new Error('in the middle')
  stream.write({ two: 2 })
  stream.end()
})
""",
}
NODE_HANDLERS = [
    Case("module.handler", "layer"),
    Case("typed/deep/index.handler", "layer"),
    Case("common.a.b", "nested"),
    fails("common.missing", "Runtime.HandlerNotFound", "common.missing is undefined or not exported", trace=ANY),
    fails("common.number", "Runtime.HandlerNotFound", "common.number is not a function", trace=ANY),
    fails("common", "Runtime.MalformedHandlerName", "Bad handler", trace=ANY),
    fails("needs.handler", "Runtime.ImportModuleError", Like("^Error: Cannot find module 'there-is-none'"), trace=ANY),
    fails("absent.handler", "Runtime.ImportModuleError", Like("^Error: Cannot find module 'absent'"), trace=ANY),
    fails("broken.handler", "Runtime.UserCodeSyntaxError", Like("^SyntaxError: Unexpected end of input"), trace=ANY),
]


def node_module(cases, parameters):
    return f"const cases = [\n{''.join(f'  {case.code},{chr(10)}' for case in cases)}]\n" \
        f"exports.handler = ({parameters}) => {{ const i = event.case; delete event.case; return cases[i]({parameters}) }}\n"


# ---- running them

def project(runtime, files, handlers):
    functions = {"Text": {"Handler": "cases.handler"}, "Json": {"Handler": "json_cases.handler", "LoggingConfig": {"LogFormat": "JSON", "ApplicationLogLevel": "INFO"}},
                 "Stream": {"Handler": "stream.handler", "FunctionUrlConfig": {"AuthType": "NONE", "InvokeMode": "RESPONSE_STREAM"}},
                 **{f"H{i}": {"Handler": case.code} for i, case in enumerate(handlers)}}
    resources = {name: {"Type": "AWS::Serverless::Function", "Properties": properties} for name, properties in functions.items()}
    p = Project({"layer/nodejs/node_modules/word/index.js": "module.exports = 'layer'\n", **{"src/" + name: text for name, text in files.items()}},
                "--set", "init.retry_in_invoke=0")
    p.save("template.yaml", json.dumps({
        "Transform": "AWS::Serverless-2016-10-31",
        "Globals": {"Function": {"Runtime": runtime, "CodeUri": "src", "Timeout": 60, "MemorySize": 512, "Layers": [{"Ref": "Layer"}],
                                 "Environment": {"Variables": {"GO": p.path("go")}}}},
        "Resources": {"Layer": {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer"}}, **resources}}))
    return p


def check(p, client, function, case, index=0):
    event = json.dumps({"name": "Zoë", "n": [1, 2.5, None], "case": index}, ensure_ascii=False).encode()
    status, headers, body = p.host.invoke(function, event, X_Amz_Log_Type="Tail", X_Amz_Client_Context=CLIENT_CONTEXT)
    log = base64.b64decode(headers["x-amz-log-result"]).decode(errors="replace")
    where = f"{client}: {case.code}\ngot {body[:1000]}\n{log}"
    assert status == 200 and ("x-amz-function-error" in headers) == case.is_error, where
    assert case.result == (body if isinstance(case.result, bytes) else json.loads(body)), where
    assert re.search(case.log, log, re.S), where


def check_all(p, client, cases, json_cases, handlers):
    for function, table in ("Text", cases), ("Json", json_cases):
        for index, case in enumerate(table):
            check(p, client, function, case, index)
    for index, case in enumerate(handlers):
        check(p, client, f"H{index}", case)
    return len(cases) + len(json_cases) + len(handlers)


def check_notice(p, is_built_in):
    """The server says once that it uses the built-in client."""
    p.process.stop()
    lines = p.seen + list(p.process.new_lines())
    assert sum("use the built-in runtime client" in line for line in lines) == is_built_in, lines
    assert not any("\x1e" in line for line in lines), lines


def test_python(client, interpreter):
    files = {"cases.py": python_module(PYTHON), "json_cases.py": python_module(PYTHON_JSON_LOG), **PYTHON_FILES}
    with mock.patch.dict(os.environ, PATH=os.path.dirname(interpreter) + os.pathsep + MACHINE), project("python3.13", files, PYTHON_HANDLERS) as p:
        n = check_all(p, client, PYTHON, PYTHON_JSON_LOG, PYTHON_HANDLERS)
        check_notice(p, client == "built-in")
    return n


def check_streaming(p):
    """The handler goes on only when its first chunk has arrived."""
    path = json.loads(p.host.call("GET", "/2021-10-31/functions/Stream/url")[2])["FunctionUrl"].split(str(p.host.port))[1].rstrip("/")
    for end in "/fail", "/whole":
        connection = http.client.HTTPConnection("127.0.0.1", p.host.port, timeout=60)
        connection.request("GET", path + end)
        response = connection.getresponse()
        assert (response.status, response.headers["x-kind"], response.read(4)) == (201, "parts", b"one ")
        p.save("go", "")
        try:
            assert (end, response.read()) == ("/whole", b'{"two":2}')
        except http.client.IncompleteRead:
            assert end == "/fail"
        os.remove(p.path("go"))
    assert len(p.host.call("GET", path + "/pipe")[2]) == 200 * 65536


def test_node(client, runtime, path, node_path):
    has_callbacks = runtime == "nodejs22.x"
    cases, parameters = NODE + (NODE_UP_TO_22 if has_callbacks else NODE_FROM_24), "event, context, callback" if has_callbacks else "event, context"
    handlers = NODE_HANDLERS if has_callbacks else NODE_HANDLERS[:3] + [fails("common.callback", "Runtime.CallbackHandlerDeprecated", ANY, trace=ANY)]
    files = {"cases.js": node_module(cases, parameters), "json_cases.js": node_module(NODE_JSON_LOG, parameters), **NODE_FILES}
    with mock.patch.dict(os.environ, PATH=path, NODE_PATH=node_path), project(runtime, files, handlers) as p:
        n = check_all(p, f"{client} on {runtime}", cases, NODE_JSON_LOG, handlers)
        check_streaming(p)
        check_notice(p, client == "built-in")
    return n


def main():
    if not shutil.which("node") or not all(os.path.isdir(os.path.join(INSTALLED, name)) for name in ("npm", "ric3")):
        skip("AWS's runtime clients are not installed: make all-deps, where there is npm")
    new_node = f"{INSTALLED}/node/bin:{MACHINE}"
    with tempfile.TemporaryDirectory() as folder:
        venv.create(folder, symlinks=True)
        n = test_python("built-in", folder + "/bin/python") + test_python("awslambdaric", sys.executable)
    n += test_node("built-in", "nodejs22.x", MACHINE, "") + test_node("aws-lambda-ric 3", "nodejs22.x", MACHINE, INSTALLED + "/ric3/node_modules")
    n += test_node("built-in", "nodejs24.x", new_node, "")
    if os.path.exists(INSTALLED + "/npm/lib/node_modules/aws-lambda-ric/index.mjs"):
        n += test_node("aws-lambda-ric 4", "nodejs24.x", new_node, INSTALLED + "/npm/lib/node_modules")
    print(n, "cases")


if __name__ == "__main__":
    main()
