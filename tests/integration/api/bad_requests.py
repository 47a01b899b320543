"""Bad input against a live host. Each row gets the error that is specified; afterwards the next request is served, memory is as before,
nothing runs, and no file is left."""
import base64
import functools
import io
import json
import os
import socket
import tempfile
import threading
import warnings
import zipfile

from harness import wait_until
from serve import has_strict_microhttpd, serve

SAYS = os.environ["SAYS"]
FUNCTIONS = "/2015-03-31/functions"
INVOKE = FUNCTIONS + "/echo/invocations"
HEAD = f"POST {INVOKE} HTTP/1.1\r\nHost: localhost\r\n".encode()
ROLE = {"Role": "arn:aws:iam::000000000000:role/r", "Runtime": "python3.13", "Handler": "a.b"}
LIMIT = 6291456                  # bytes of a synchronous request
MEMORY_MB = 160                  # of the whole host, with bodies of the limit and zips of 10 MB
NO_ZIP = b"Could not unzip uploaded file"


class Watched:
    """A host that is looked at after each row."""

    def __init__(self, host, folder):
        self.host, self.folder, self.n = host, folder, 0
        self.files = self.list_files()

    def list_files(self):
        return sorted(os.path.join(at, name) for at, _, names in os.walk(self.folder) for name in names if name.endswith((".zip", ".part")))

    def memory_mb(self):
        with open(f"/proc/{self.host.process.pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmRSS:")) // 1024

    def running(self):
        metrics = self.host.call("GET", "/_lambdainvoke/metrics")[2].decode()
        return next(line for line in metrics.splitlines() if line.startswith("lambdainvoke_concurrent_executions ")).split()[1] != "0"

    def check(self, what, is_right, detail):
        assert is_right, f"{what}: {detail}"
        assert self.host.invoke("echo", "7")[2] == b"7", f"{what}: the next request"
        wait_until(f"{what}: all invocations to end", lambda: not self.running())
        assert self.list_files() == self.files, f"{what}: left {self.list_files()}"
        assert os.environ.get("SAN") or self.memory_mb() < MEMORY_MB, f"{what}: {self.memory_mb()} MB"
        self.n += 1

    def asks(self, what, answer, status, part):
        self.check(what, answer[0] == status and part in answer[2], answer)

    def sends(self, what, data, expected, is_closed=True, timeout=20):
        """Bytes as they are. expected: how the answer begins behind HTTP/1.1, b"" for none."""
        got, end = b"", "closed"
        with socket.create_connection(("127.0.0.1", self.host.port), timeout=timeout) as client:
            try:
                client.sendall(data)
                while is_closed or b"\r\n\r\n" not in got:
                    piece = client.recv(65536)
                    if not piece:
                        break
                    got += piece
            except (ConnectionResetError, BrokenPipeError):
                pass
            except socket.timeout:
                end = "open"
        self.check(what, (got[9:].startswith(expected) if expected else got == b"") and end == "closed", (end, got[:300]))
        return got.partition(b"\r\n\r\n")[2]


def make_zip(*files, method=zipfile.ZIP_DEFLATED):
    out = io.BytesIO()
    with warnings.catch_warnings(), zipfile.ZipFile(out, "w", method) as archive:
        warnings.simplefilter("ignore")                          # a name that is there twice is wanted
        for name, text in files:
            archive.writestr(name, text)
    return out.getvalue()


@functools.cache
def make_large_zips():
    """One with too many bytes, and one with too many files. They take seconds to make."""
    return make_zip(("a", bytes(300 << 20))), make_zip(*((str(i), "") for i in range(100001)), method=zipfile.ZIP_STORED)


def api(w):
    host, broken = w.host, "Could not parse request body into json"
    new = {"FunctionName": "new", **ROLE}

    def create(code, **more):
        return host.call("POST", FUNCTIONS, {**new, "Code": {"ZipFile": code if isinstance(code, str) else base64.b64encode(code).decode()}, **more})

    w.asks("no JSON", host.invoke("echo", "nope"), 400, broken.encode())
    w.asks("no UTF-8", host.invoke("echo", b'"\xff"'), 400, broken.encode())
    w.asks("no JSON to the control plane", host.call("POST", FUNCTIONS, "nope"), 400, b"The request body is not valid JSON")
    w.asks("a list", host.call("POST", FUNCTIONS, "[]"), 400, b"The request body must be a JSON object")
    for missing in "Handler", "Runtime":
        w.asks("no " + missing, create(make_zip(("a.py", "")), **{missing: None}), 400, b"Runtime and Handler are mandatory")
    w.asks("wrong types", host.call("POST", FUNCTIONS, {**new, "Role": 7, "Code": []}), 400, b"Role must be a string")
    w.asks("half a surrogate", host.call("PUT", FUNCTIONS + "/echo/configuration", '{"Description":"\\ud800"}'), 400, b"an unpaired surrogate")
    w.asks("no base64", create("%%%"), 400, b"ZipFile is not valid base64")
    w.asks("an old revision", host.call("PUT", FUNCTIONS + "/echo/configuration", {"Timeout": 5, "RevisionId": "x"}), 412, b"latest Revision Id")
    w.asks("a context that is none", host.invoke("echo", X_Amz_Client_Context="%%"), 400, b"Client context")
    for size, status in ((LIMIT, b"200 "), (LIMIT + 1, b"413 ")):
        body = b'"' + b"x" * (size - 2) + b'"'
        chunks = b"".join(b"%x\r\n%s\r\n" % (len(piece), piece) for piece in (body[i:i + 50000] for i in range(0, size, 50000)))
        w.sends(f"{size} bytes, declared", HEAD + b"Connection: close\r\nContent-Length: %d\r\n\r\n" % size + body, status)
        w.sends(f"{size} bytes, chunked", HEAD + b"Connection: close\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks + b"0\r\n\r\n", status)

    good, stored = make_zip(("a.py", "1")), bytearray(make_zip(("a.py", "hello"), method=zipfile.ZIP_STORED))
    stored[stored.index(b"hello")] ^= 1
    link = zipfile.ZipInfo("link")
    link.create_system, link.external_attr = 3, 0o120777 << 16
    too_many_bytes, too_many_files = make_large_zips()
    w.asks("no code", host.call("POST", FUNCTIONS, {**new, "Code": {}}), 400, b"provide a source")
    for what, code, part in (("no zip", b"no zip", NO_ZIP), ("an empty one", b"", NO_ZIP), ("a zip cut short", good[:-10], NO_ZIP),
                             ("a wrong checksum", bytes(stored), b"a.py: damaged"), ("a name with ..", make_zip(("../x", "")), NO_ZIP),
                             ("a name from the root", make_zip(("/x", "")), NO_ZIP), ("a link", make_zip((link, "/etc/passwd")), b"symbolic link"),
                             ("a name twice", make_zip(("a", "1"), ("a", "2")), b"duplicate"),
                             ("300 MB out of 300 KB", too_many_bytes, b"Unzipped size must be smaller than 262144000 bytes"),
                             ("100,001 files", too_many_files, NO_ZIP)):
        w.asks(what, create(code), 400, part)

    answers = []
    threads = [threading.Thread(target=lambda i=i: answers.append(host.call("PUT", FUNCTIONS + "/fail/configuration", {"Timeout": 10 + i})))
               for i in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(30)
    last = json.loads(host.call("GET", FUNCTIONS + "/fail/configuration")[2])["Timeout"]
    done = [json.loads(body)["Timeout"] for status, _, body in answers if status == 200]
    w.check("updates at once", len(answers) == 8 and last in done and {status for status, _, _ in answers} <= {200, 409}, (last, answers))


# Requests as they come, and how their answer begins. All of these end the connection.
FRAMING = (
    ("two lengths", HEAD + b"Content-Length: 2\r\nContent-Length: 3\r\n\r\n{}", b"400 "),
    ("length and chunks", HEAD + b"Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n", b"400 "),
    ("a length with a sign", HEAD + b"Content-Length: +2\r\n\r\n{}", b"400 "),
    ("a length in hexadecimal", HEAD + b"Content-Length: 0x2\r\n\r\n{}", b"400 "),
    ("a length with a blank", HEAD + b"Content-Length: 2 2\r\n\r\n{}", b"400 "),
    ("a length beyond numbers", HEAD + b"Content-Length: 99999999999999999999999\r\n\r\n{}", b"413 "),
    ("another coding", HEAD + b"Transfer-Encoding: gzip, chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n", b"400 "),
    ("chunked twice", HEAD + b"Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n", b"400 "),
    ("a chunk that is longer than it says", HEAD + b"Transfer-Encoding: chunked\r\n\r\n1\r\n{}\r\n0\r\n\r\n", b"400 "),
    ("a chunk with a word for its size", HEAD + b"Transfer-Encoding: chunked\r\n\r\nzz\r\n{}\r\n0\r\n\r\n", b"400 "),
    ("a chunk with a sign", HEAD + b"Transfer-Encoding: chunked\r\n\r\n+2\r\n{}\r\n0\r\n\r\n", b"400 "),
    ("a chunk of 2^64 bytes", HEAD + b"Transfer-Encoding: chunked\r\n\r\n10000000000000000\r\n{}\r\n0\r\n\r\n", b"413 "),
    ("a bare LF", HEAD + b"X: 1\nY: 2\r\nContent-Length: 2\r\n\r\n{}", b"400 "),
    ("a bare CR", HEAD + b"X: 1\rY: 2\r\nContent-Length: 2\r\n\r\n{}", b"400 "),
    ("a folded line", HEAD + b"X: 1\r\n Y: 2\r\nContent-Length: 2\r\n\r\n{}", b"400 "),
    ("a zero byte", HEAD + b"X: 1\0\r\nContent-Length: 2\r\n\r\n{}", b"400 "),
    ("a blank before the colon", HEAD + b"Content-Length : 2\r\n\r\n{}", b"400 "),
    ("no Host", b"GET /2015-03-31/functions HTTP/1.1\r\n\r\n", b"400 "),
    ("a path with a blank", b"GET /2015-03-31/func tions HTTP/1.1\r\nHost: localhost\r\n\r\n", b"400 "),
    ("two of them", HEAD + b"Host: localhost\r\nContent-Length: 2\r\n\r\n{}", b"400 "),
    ("a first line of 9 KB", b"GET /" + b"a" * 9000 + b" HTTP/1.1\r\nHost: localhost\r\n\r\n", b"414 "),
    ("a header of 17 KB", HEAD + b"X: " + b"a" * 17000 + b"\r\nContent-Length: 2\r\n\r\n{}", b"431 "),
    ("a header of 1 MB", HEAD + b"X: " + b"a" * 1000000 + b"\r\n\r\n", b"431 "),
    ("101 headers", HEAD + b"X: 1\r\n" * 101 + b"\r\n", b"431 "),
    ("no HTTP", b"hello\r\n\r\n", b""),
    ("a greeting of TLS", b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\r\n\r\n", b""),
    ("HTTP/2", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", b"505 "),
    ("a head that takes minutes", HEAD + b"X-Slow", b""),
)

# What libmicrohttpd refuses before the host hears of it: with this status, and a page of its own.
BY_DAEMON = ("a length ", "a chunk ", "a header of 1 MB", "HTTP/2")
# A strict libmicrohttpd refuses everything but these itself, and has another status for two of the requests.
BY_OUR_LIMITS = ("a first line of 9 KB", "a header of 17 KB", "101 headers")
STRICT_STATUS = {"a length beyond numbers": (b"400 ", b"413 "), "another coding": (b"400 ", b"501 ")}


def http(w):
    is_strict = has_strict_microhttpd()
    for what, data, expected in FRAMING:
        body = w.sends(what, data, STRICT_STATUS.get(what, expected) if is_strict else expected)
        if what in BY_OUR_LIMITS if is_strict else expected and not what.startswith(BY_DAEMON):
            w.check(what, body.startswith(b'{"Type":"User",'), body)
    for method, path, status in (("GET", "/nothing", 404), ("BREW", FUNCTIONS, 405), ("GET", FUNCTIONS + "/a%00b", 400),
                                 ("GET", FUNCTIONS + "/..%2fb", 400), ("GET", FUNCTIONS + "/%zz", 400), ("TRACE", "/", 404)):
        w.asks(f"{method} {path}", w.host.call(method, path), status, b"essage")
    w.asks("another Host", w.host.invoke("echo", Host="evil.example"), 403, b"The Host header must be")
    w.asks("another Origin", w.host.invoke("echo", Origin="http://evil.example"), 403, b"Cross-origin requests from web pages are not allowed.")
    w.asks("a page without an origin", w.host.invoke("echo", Origin="null"), 403, b"Cross-origin requests from web pages are not allowed.")


STREAMED = "?type=application/vnd.awslambda.http-integration-response"
REFUSED = b"Internal Server Error"


def urls(w):
    host, text = w.host, {"Content-Type": "text/plain"}

    def make(name, mode):
        url = json.loads(host.call("POST", f"/2021-10-31/functions/{name}/url", {"AuthType": "NONE", "InvokeMode": mode})[2])["FunctionUrl"]
        return url[len(host.url):]

    says = make("says", "BUFFERED")
    for answer in ('{"statusCode":99}', '{"statusCode":101}', '{"statusCode":600}', '{"statusCode":"x"}', '{"statusCode":200,"headers":[1]}',
                   '{"statusCode":200,"headers":{"X":"a\\r\\nSet-Cookie: b"}}', '{"statusCode":200,"headers":{"X\\r\\nY":"a"}}',
                   '{"statusCode":200,"headers":{"Content-Type":"a\\nb"}}', '{"statusCode":200,"cookies":["a\\nb"]}',
                   '{"statusCode":200,"headers":{"X":"%s"}}' % ("a" * 70000),
                   '{"statusCode":200,"headers":{%s}}' % ",".join(f'"X{i}":1' for i in range(101))):
        w.asks(answer[:60], host.call("POST", says, answer, text), 502, REFUSED)
    host.call("DELETE", "/2021-10-31/functions/says/url")
    says = make("says", "RESPONSE_STREAM") + STREAMED
    w.asks("a good prelude", host.call("POST", says, '{"statusCode":201}' + "~" * 8 + "body", text), 201, b"body")
    for answer in ("x" * 20000, "no JSON" + "~" * 8, "[" * 9000 + "~" * 8, "{}", '{"statusCode":99}' + "~" * 8, '{"headers":{"a":"b\\nc"}}' + "~" * 8):
        w.asks("prelude " + answer[:20], host.call("POST", says, answer, text), 502, REFUSED)

    given = {"X-Forwarded-For": "8.8.8.8", "X-Forwarded-Proto": "gopher", "x-amzn-trace-id": "mine", "X-Amzn-Tls-Version": "mine", "x-amzn-request-id": "m"}
    status, _, body = host.call("GET", make("echo", "BUFFERED"), headers=given)
    event = json.loads(body)
    w.check("headers of our own", status == 200 and "mine" not in body.decode() and "x-amzn-request-id" not in event["headers"] and
            event["headers"]["x-forwarded-for"] == event["requestContext"]["http"]["sourceIp"] == "127.0.0.1", body)

    stream = make("stream", "RESPONSE_STREAM")
    for what, event in (("one who leaves before the answer", [300, "late"]), ("one who leaves in its middle", ["x" * 60000] * 60)):
        sent = json.dumps({"pieces": event}).encode()
        with socket.create_connection(("127.0.0.1", host.port), timeout=20) as client:
            client.sendall(f"POST {stream} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                           f"Content-Length: {len(sent)}\r\n\r\n".encode() + sent)
            if len(event) > 2:
                client.recv(1000)
        w.check(what, True, "")


def limits():
    """REL-75, REL-78: each limit has its option."""
    with serve("--head-bytes", "4096", "--line-bytes", "1000", "--address-connections", "3", "--names", "lambda.test,other.test", clock="real") as host:
        assert host.call("GET", "/" + "a" * 1001)[0] == 414
        assert host.invoke("echo", X="a" * 4096)[0] == 431
        assert host.invoke("echo", X="a" * 3000)[0] == 200
        assert host.invoke("echo", Host="lambda.test")[0] == 200 and host.invoke("echo", Host="third.test")[0] == 403
        with socket.create_connection(("127.0.0.1", host.port), timeout=20) as client:       # one behind the other, whoever is in a hurry
            client.sendall(b"".join(HEAD + b"Content-Length: 3\r\n\r\n%03d" % i for i in range(100, 140)))
            got = b""
            while got.count(b"HTTP/1.1 200 OK") < 40 or not got.endswith(b"139"):
                got += client.recv(65536)
            assert [got.index(b"\r\n\r\n%d" % i) for i in range(100, 140)] == sorted(got.index(b"\r\n\r\n%d" % i) for i in range(100, 140))
        there = []
        for _ in range(3):
            there.append(socket.create_connection(("127.0.0.1", host.port), timeout=20))
            there[-1].sendall(HEAD + b"Content-Length: 1\r\n\r\n7")
            assert there[-1].recv(1000).startswith(b"HTTP/1.1 200 ")
        try:
            assert socket.create_connection(("127.0.0.1", host.port), timeout=20).recv(10) == b""
        except ConnectionResetError:
            pass
        there.pop().close()
        assert wait_until("the closed connection to free its slot", lambda: host.invoke("echo", "7"), ignore=OSError)[2] == b"7"
        assert "rejected a request with status 429: 127.0.0.1" in host.read_log()


limits()
total = 0
with tempfile.TemporaryDirectory() as data:
    for more in (("--data", data), ()):                          # the host's one loop, and the daemon's own thread
        with serve("--head-time", "1", "--handlers", SAYS, *more, clock="real") as served:
            watched = Watched(served, data)
            for part in (api, http, urls):
                part(watched)
            total += watched.n
print(f"{total} times the specified error, and the next request served")
