"""One table of handlers, and what a caller gets from each. check.py runs them in a package and in AWS's runtime client.

A row has a name, the body of a Python handler, a Node handler, and the right result. None stands for a language that has no such case.
A Node handler that needs version 3 or 4 of AWS's client says so in its name; the others run in both.
"""


def error(kind, message):
    return {"errorType": kind, "errorMessage": message}


PYTHON_PRELUDE = """import collections, decimal, enum, json
Point = collections.namedtuple("Point", "x y")
class Colour(enum.IntEnum): RED = 1
"""
NODE_PRELUDE = "const sleep = ms => new Promise(resolve => setTimeout(resolve, ms))\n"

CASES = [
    ("an object", "return {'a': [1, 2.5, None, True, 'Köln']}", "async () => ({ a: [1, 2.5, null, true, 'Köln'] })", {"a": [1, 2.5, None, True, "Köln"]}),
    ("the event", "return event", "async event => event", {"n": 1}),
    ("nothing", "pass", "async () => {}", None),
    ("a subclass of int", "return [Colour.RED, (1, 2)]", None, [1, [1, 2]]),
    ("a Decimal", "return decimal.Decimal('19.99')", None, 19.99),
    ("nested Decimals", "return {'n': [decimal.Decimal(2**70), decimal.Decimal('1E+3')]}", None, {"n": [2**70, 1000.0]}),
    ("bytes of JSON", "return json.dumps({'a': 1}).encode()", None, {"a": 1}),
    ("other bytes", r"return b'\xff\x00raw'", None, b"\xff\x00raw"),
    ("nested bytes", "return {b'key': 'Köln'.encode()}", None, {"key": "Köln"}),
    ("nested bytes that are not UTF-8", r"return [b'\xff']", None,
     error("Runtime.MarshalError", "Unable to marshal response: 'utf-8' codec can't decode byte 0xff in position 0: invalid start byte")),
    ("a named tuple", "return [Point(1, 2)]", None, [{"x": 1, "y": 2}]),
    ("keys that are not strings", "return {1: 1, 2.5: 2, None: 3, False: 4}", "async () => ({ 1: 1, 2.5: 2, null: 3, false: 4 })",
     {"1": 1, "2.5": 2, "null": 3, "false": 4}),
    ("one list twice", "x = [1]; return [x, x]", "async () => { const x = [1]; return [x, x] }", [[1], [1]]),
    ("a set", "return {1}", None, error("Runtime.MarshalError", "Unable to marshal response: Object of type set is not JSON serializable")),
    ("a Buffer, a Date and NaN", None, "async () => [Buffer.from('a'), new Date(0), NaN]", [{"type": "Buffer", "data": [97]}, "1970-01-01T00:00:00.000Z", None]),
    ("an exception", "raise TypeError('no card')", "async () => { throw new TypeError('no card') }", error("TypeError", "no card")),
    ("an exception without a message", "raise Exception()", "() => { throw new Error() }", error(("Exception", "Error"), "")),
    ("a thrown string", None, "async () => { throw 'no card' }", error("string", "no card")),
    ("a thrown object", None, "async () => { throw { name: 'Mine', message: 'no card' } }", error("object", "[object Object]")),
    ("the identity", "return [context.identity.cognito_identity_id, context.identity.cognito_identity_pool_id, context.tenant_id, context.client_context]",
     "async (event, context) => ['identity', 'tenantId', 'clientContext', 'identity'].map(name => name in context ? context[name] : 'missing')", [None] * 4),
    ("the trace context", "return context.w3c()", None, {}),
    ("the context", "return [context.function_version, context.memory_limit_in_mb, context.get_remaining_time_in_millis() > 0, "
     "context.log_group_name == '/aws/lambda/' + context.function_name, context.invoked_function_arn.endswith(context.function_name)]",
     "async (event, c) => [c.functionVersion, c.memoryLimitInMB, c.getRemainingTimeInMillis() > 0, "
     "c.logGroupName === '/aws/lambda/' + c.functionName, c.invokedFunctionArn.endsWith(c.functionName)]", ["$LATEST", "512", True, True, True]),
    ("4: a plain return value", None, "event => event.n", 1),
    ("3: a callback", None, "(event, context, callback) => { setTimeout(() => callback(null, 1), 20) }", 1),
    ("3: a callback with an error", None, "(event, context, callback) => callback(new RangeError('no card'))", error("RangeError", "no card")),
    ("3: a callback with a string", None, "(event, context, callback) => callback('no card')", error("string", "no card")),
    ("3: a callback with a false error", None, "(event, context, callback) => callback(false, 1)", error("boolean", "false")),
    ("3: a callback twice", None, "(event, context, callback) => { callback(null, 1); callback(null, 2) }", 1),
    ("3: async, with an unused callback", None, "async (event, context, callback) => { await sleep(20); return 1 }", 1),
    ("3: async, with an unused callback, throws", None, "async (event, context, callback) => { throw new Error('no card') }", error("Error", "no card")),
    ("3: async, with a callback first", None, "async (event, context, callback) => { callback(null, 1); return 2 }", 1),
    ("3: async, with a callback too late", None, "async (event, context, callback) => { setTimeout(() => callback(null, 1), 20) }", None),
    ("3: a wrapper that passes on its arguments", None, "(...all) => { setTimeout(() => all[2](null, 1), 20) }", 1),
    ("3: a callback waits for timers", None, "(event, context, callback) => { const r = [1]; setTimeout(() => r.push(2), 200); callback(null, r) }", [1, 2]),
    ("3: a callback that does not wait", None,
     "(event, context, callback) => { const r = [1]; context.callbackWaitsForEmptyEventLoop = false; setTimeout(() => r.push(2), 200); callback(null, r) }", [1]),
    ("3: context.succeed", None, "(event, context) => { setTimeout(() => context.succeed(1), 20) }", 1),
    ("3: context.fail", None, "(event, context) => context.fail('no card')", error("string", "no card")),
    ("3: context.done", None, "async (event, context) => { context.done(null, 1); return 2 }", 1),
    ("a timer and no result", None, "(event, context) => { setTimeout(() => {}, 20) }", None),
]
