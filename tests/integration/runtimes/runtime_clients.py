"""REL-88: runtimes that do not keep to the Runtime API, on a port of --attach: each call has its error, and the next invocation works."""
import contextlib
import http.client
import json
import os
import pathlib
import select
import socket
import struct
import tempfile
import threading
import time

from harness import reserve_port, wait_until
from serve import BUILD, serve, skip_part

LIMIT = 6291556


class Runtime:
    """A client of the Runtime API that does what it is told."""

    def __init__(self, port):
        self.port = port
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)

    def ask(self, method, path, body=None, headers=None):
        self.connection.request(method, "/2018-06-01/runtime" + path, body, headers or {})
        response = self.connection.getresponse()
        return response.status, response.headers, response.read()

    def next(self):
        status, headers, body = self.ask("GET", "/invocation/next")
        assert status == 200, (status, body)
        return headers["Lambda-Runtime-Aws-Request-Id"], body

    def answer(self, id_, body, kind="response", **more):
        status, _, answer = self.ask("POST", f"/invocation/{id_}/{kind}", body, **more)
        return status, json.loads(answer)

    def raw(self, data):
        """Send these bytes on a connection of their own, and leave."""
        with socket.create_connection(("127.0.0.1", self.port)) as s:
            s.sendall(data)


class Call(threading.Thread):
    """An invocation that waits for its answer. Until a runtime asks for work, the function is one whose code may not run here."""

    def __init__(self, host, event="{}"):
        super().__init__()
        self.host, self.event, self.result = host, event, None
        self.start()

    def run(self):
        while not self.result or b"--allow-code" in self.result[2]:
            status, headers, body = self.host.invoke("f", self.event)
            self.result = status, headers.get("x-amz-function-error"), body

    def end(self):
        self.join(30)
        assert self.result, "no answer"
        return self.result


def works(host, runtime):
    call = Call(host, "[1]")
    id_, event = runtime.next()
    assert event == b"[1]", event
    assert runtime.answer(id_, "2") == (202, {"status": "OK"})
    assert call.end() == (200, None, b"2"), call.result


def out_of_order(host, runtime):
    call = Call(host)
    id_, _ = runtime.next()
    assert runtime.next()[0] == id_                                              # INV-402: the same event again
    status, body = runtime.ask("POST", "/init/error", "{}")[::2]
    assert status == 403 and b"from Running to InitError" in body, body
    assert runtime.answer(id_[::-1], "1") == (400, {"errorMessage": "Invalid request ID", "errorType": "InvalidRequestID"})
    assert runtime.answer(id_, '"first"')[0] == 202
    status, body = runtime.answer(id_, '"second"')
    assert status == 403 and body["errorType"] == "InvalidStateTransition", body
    assert call.end() == (200, None, b'"first"'), call.result


def too_large(host, runtime):
    for size in LIMIT, LIMIT + 1:
        for is_chunked in False, True:
            call = Call(host)
            id_, _ = runtime.next()
            body = b"1" * size
            status, answer = runtime.answer(id_, iter([body[:size // 2], body[size // 2:]]) if is_chunked else body)
            assert status == (202 if size == LIMIT else 413), (size, is_chunked, status, answer)
            got = call.end()
            assert got[1] is None and len(got[2]) == size if size == LIMIT else b"Function.ResponseSizeTooLarge" in got[2], got[:2]


def half_a_body(host, runtime):
    for head in "Content-Length: 100\r\n\r\nhalf", "Transfer-Encoding: chunked\r\n\r\n64\r\nhalf":
        call = Call(host)
        id_, _ = runtime.next()
        runtime.raw(f"POST /2018-06-01/runtime/invocation/{id_}/response HTTP/1.1\r\nHost: localhost\r\n{head}".encode())
        assert b"Runtime.TruncatedResponse" in call.end()[2], call.result


def leaves_while_it_waits(host, runtime):
    """An event does not go to a client that has gone: the function's own program would run it, and here there is none."""
    runtime.raw(b"GET /2018-06-01/runtime/invocation/next HTTP/1.1\r\nHost: localhost\r\n\r\n")
    wait_until("the server to notice that the runtime has left", lambda: b"--allow-code" in host.invoke("f")[2])
    works(host, runtime)


def caller_leaves(host, runtime):
    """Who asked goes while the function runs, in good order or not: its answer is taken all the same."""
    for how in socket.SHUT_RDWR, None:
        caller = socket.create_connection(("127.0.0.1", host.port))
        caller.sendall(b"POST /2015-03-31/functions/f/invocations HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\n{}")
        id_, _ = runtime.next()
        if how is None:
            caller.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        else:
            caller.shutdown(how)
        caller.close()
        status, answer = runtime.answer(id_, b"1")
        assert status == 202, (how, status, answer)


def pages_of_others(host, runtime):
    for headers in {"Origin": "http://example.com"}, {"Host": "example.com"}:
        assert runtime.ask("GET", "/invocation/next", headers=headers)[0] == 403, headers


class Stream:
    """An answer in pieces, to somebody who reads the function's URL."""

    def __init__(self, host, runtime):
        host.call("POST", "/2021-10-31/functions/f/url", {"AuthType": "NONE", "InvokeMode": "RESPONSE_STREAM"})
        url = json.loads(host.call("GET", "/2021-10-31/functions/f/url")[2])["FunctionUrl"]
        works(host, runtime)                                                     # so that the next call waits for this runtime
        self.reader = http.client.HTTPConnection("127.0.0.1", host.port, timeout=30)
        self.reader.request("GET", url.split(str(host.port))[1])
        self.id = runtime.next()[0]
        self.socket = socket.create_connection(("127.0.0.1", runtime.port), timeout=30)
        self.socket.sendall((f"POST /2018-06-01/runtime/invocation/{self.id}/response HTTP/1.1\r\nHost: localhost\r\n"
                             "Content-Type: text/plain\r\nTransfer-Encoding: chunked\r\n"
                             "Lambda-Runtime-Function-Response-Mode: streaming\r\n\r\n").encode())

    def send(self, piece):
        self.socket.sendall(f"{len(piece):x}\r\n".encode() + piece + b"\r\n")

    def end(self, trailers=""):
        self.socket.sendall(f"0\r\n{trailers}\r\n".encode())
        return self.socket.recv(100).split(b" ")[1]


def streams(host, runtime):
    """A piece is read before the next is written; who reads slowly holds the runtime back, and gets all."""
    stream = Stream(host, runtime)
    stream.send(b"first")
    answer = stream.reader.getresponse()
    assert answer.headers["Content-Type"] == "text/plain" and answer.read(5) == b"first"
    sent, piece, n = [], b"x" * 65536, 1000

    def send():
        while len(sent) < n:
            stream.send(piece)
            sent.append(piece)

    writer = threading.Thread(target=send)
    writer.start()
    before = -1
    while before != len(sent):
        before = len(sent)
        time.sleep(0.5)
    assert before < n, "nobody reads, and all is taken"
    assert answer.read(n * len(piece)) == n * piece
    writer.join(30)
    assert stream.end() == b"202"
    assert answer.read() == b""


def fails_in_the_middle(host, runtime):
    for _ in range(20):                                                          # the reader is not left waiting, whoever is faster
        fails_once(host, runtime)


def fails_once(host, runtime):
    stream = Stream(host, runtime)
    stream.send(b"first")
    answer = stream.reader.getresponse()
    assert stream.end("Lambda-Runtime-Function-Error-Type: Function.Boom\r\nLambda-Runtime-Function-Error-Body: e30=\r\n") == b"202"
    try:
        answer.read()
    except http.client.IncompleteRead:
        return                                                                   # INV-554
    raise AssertionError("the reader takes it for whole")


def rubbish(host, runtime):
    for data in b"", b"\0\xff" * 500, b"GET / HTTP/1.1\r\nHost: localhost\r\n" + b"a: b\r\n" * 5000, b"POST /2018-06-01/runtime/invocation/next HTTP/1.1\r\n\r\n":
        with contextlib.suppress(ConnectionError):
            runtime.raw(data)
    good = (b"POST /2018-06-01/runtime/invocation/0/response HTTP/1.1\r\nHost: r\r\nTransfer-Encoding: chunked\r\n\r\n"
            b"5;a=b\r\nhello\r\n0\r\nTrailer: 1\r\n\r\n")
    for at in range(len(good)):                                                  # cut off at each byte, and with each byte another
        with contextlib.suppress(ConnectionError):
            runtime.raw(good[:at])
        for byte in b"\r\n\0 f:":
            with contextlib.suppress(ConnectionError):
                runtime.raw(good[:at] + bytes([byte]) + good[at + 1:])


def is_heard(host, runtime, client, wait):
    """The answer of a runtime is taken while the host is busy with what another client asks for; wait returns when it is."""
    call = Call(host)
    id_, _ = runtime.next()
    with socket.create_connection(("127.0.0.1", host.port)) as other:
        other.sendall(f"POST /2015-03-31/{client[0]} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(client[1])}\r\n\r\n{client[1]}".encode())
        with wait() as go_on:
            assert runtime.answer(id_, "1") == (202, {"status": "OK"})
            assert not select.select([other], [], [], 0)[0], "the host was not busy any more"
            go_on()
        assert other.recv(9) == b"HTTP/1.1 "
    assert call.end() == (200, None, b"1"), call.result


def busy_hosts():
    """The server waits for a Node.js that is slow to report its features, and for a queue that does not respond."""
    port = reserve_port()
    with tempfile.TemporaryDirectory() as folder, socket.create_server(("127.0.0.1", 0)) as queue:
        node = os.path.join(folder, "node22")
        with open(node, "w", encoding="utf-8") as file:
            file.write('#!/bin/sh\necho $$ >> "$0.pids"\nwhile [ -e "$0" ]; do sleep 0.05; done\n')
        os.chmod(node, 0o755)
        os.environ["PATH"] = folder + os.pathsep + os.environ["PATH"]
        template = os.path.join(folder, "template.json")
        with open(template, "w", encoding="utf-8") as file:
            json.dump({"Transform": "AWS::Serverless-2016-10-31", "Resources": {"Slow": {"Type": "AWS::Serverless::Function", "Properties": {
                "FunctionName": "slow", "Runtime": "nodejs22.x", "Handler": "app.handler", "CodeUri": "."}}}}, file)

        @contextlib.contextmanager
        def starts():
            pids = wait_until("the server to run Node.js", lambda: pathlib.Path(node + ".pids").read_text().split(), ignore=FileNotFoundError)

            def go_on():
                assert os.path.exists(f"/proc/{pids[0]}"), "the server took the response only after its wait for Node.js had timed out"
                os.remove(node)

            yield go_on

        @contextlib.contextmanager
        def asks():
            queue.settimeout(30)
            with queue.accept()[0]:
                yield lambda: None

        mapping = json.dumps({"FunctionName": "f", "EventSourceArn": "arn:aws:sqs:us-east-1:000000000000:q"})
        with serve("--attach", f"f={port}", "--template", template, clock="real", handlers=False) as host:
            is_heard(host, Runtime(port), ("functions/slow/invocations", "{}"), starts)
        if not os.path.exists(os.path.join(BUILD, "liblambdainvoke-aws.so")):
            skip_part("a slow endpoint is not tested, because liblambdainvoke-aws is not built")
            return
        with serve("--attach", f"f={port}", "--endpoint", f"sqs=http://127.0.0.1:{queue.getsockname()[1]}", clock="real", handlers=False) as host:
            is_heard(host, Runtime(port), ("event-source-mappings", mapping), asks)


def main():
    busy_hosts()
    port = reserve_port()
    with serve("--attach", f"f={port}", clock="real", handlers=False) as host:
        runtime = Runtime(port)
        rows = works, out_of_order, too_large, half_a_body, streams, fails_in_the_middle, pages_of_others, rubbish, leaves_while_it_waits, caller_leaves
        for row in rows:
            row(host, runtime)
            works(host, runtime)
    print(len(rows), "kinds of runtimes")


main()
