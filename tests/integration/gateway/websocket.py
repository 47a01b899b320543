"""WebSocket APIs of a template: a client of the package websockets, and a function that sends by boto3 as it would on AWS."""
import base64
import concurrent.futures
import contextlib
import functools
import json
import os
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from unittest import mock

from certificates import make
from harness import read_lines, wait_until
from project import Project
from serve import BUILD, skip

try:
    from websockets import exceptions
    from websockets.sync.client import connect as connect_with_defaults
except ImportError:
    skip("the Python package websockets is missing")

# The client's own limits of 10 seconds are too short on a busy machine: the handshake waits for the cold start of $connect.
connect = functools.partial(connect_with_defaults, open_timeout=60, close_timeout=60)

CODE = """import json, os, time
import boto3, botocore.config

def handler(event, context):
    c = event["requestContext"]
    with open(os.environ["NOTES"], "a") as f:
        f.write(json.dumps(event) + "\\n")
    if "methodArn" in event:
        effect = "Allow" if event["queryStringParameters"]["user"] == "ada" else "Deny"
        return {"principalId": "ada", "policyDocument": {"Statement": [{"Action": "*", "Effect": effect, "Resource": event["methodArn"]}]}}
    if c["routeKey"] == "$connect":
        while event.get("queryStringParameters") == {"token": "wait"} and not os.path.exists(os.environ["NOTES"] + ".go"):
            time.sleep(0.01)
        offered = event["headers"].get("Sec-WebSocket-Protocol", "")
        return {"statusCode": 401 if (event.get("queryStringParameters") or {}).get("token") == "wrong" else 200,
                "headers": {"Sec-WebSocket-Protocol": offered.split(", ")[-1]} if offered else {}}
    if c["routeKey"] == "fail":
        raise ValueError("no")
    if c["routeKey"] == "others":
        body = json.loads(event["body"])
        endpoint = f"https://{c['domainName']}/{c['stage']}"
        if "variable" in body:
            endpoint = "https://" + os.environ[body["variable"]].removeprefix("wss://")
        clients = boto3.client("apigatewaymanagementapi", endpoint_url=endpoint,
                               config=botocore.config.Config(retries={"total_max_attempts": 1}))
        try:
            if body["do"] == "send":
                for _ in range(body.get("times", 1)):
                    clients.post_to_connection(ConnectionId=body["to"], Data=body["text"].encode())
            elif body["do"] == "look":
                return {"statusCode": 200, "body": clients.get_connection(ConnectionId=body["to"])["Identity"]["SourceIp"]}
            else:
                clients.delete_connection(ConnectionId=body["to"])
        except clients.exceptions.GoneException as error:
            return {"statusCode": 200, "body": str(error.response["ResponseMetadata"]["HTTPStatusCode"])}
        return {"statusCode": 200, "body": "done"}
    return {"statusCode": 200, "body": "id " + c["connectionId"]}
"""
FUNCTION = """Transform: AWS::Serverless-2016-10-31
Resources:
  Chat:
    Type: AWS::Serverless::Function
    Properties: {CodeUri: src, Handler: app.handler, Runtime: python3.13, Timeout: 30, FunctionUrlConfig: {AuthType: NONE}}
"""
SAM = FUNCTION + """  Api:
    Type: AWS::Serverless::WebSocketApi
    Properties:
      StageName: live
      RouteSelectionExpression: $request.body.action
      Routes:
        $connect: {FunctionArn: !GetAtt Chat.Arn}
        $disconnect: {FunctionArn: !GetAtt Chat.Arn}
        $default: {FunctionArn: !GetAtt Chat.Arn}
        me: {FunctionArn: !GetAtt Chat.Arn, RouteResponseSelectionExpression: $default}
        fail: {FunctionArn: !GetAtt Chat.Arn}
        others: {FunctionArn: !GetAtt Chat.Arn, RouteResponseSelectionExpression: $default}
Globals:
  Function:
    Environment:
      Variables:
        SOCKET_URL: !Sub 'wss://${Api}.execute-api.${AWS::Region}.amazonaws.com/live'
        SOCKET_HOST: !Sub '${Api}.execute-api.${AWS::Region}.amazonaws.com/live'
Outputs:
  Url: {Value: !Sub 'wss://${Api}.execute-api.${AWS::Region}.amazonaws.com/live'}
"""
PLAIN = FUNCTION + """  Api: {Type: AWS::ApiGatewayV2::Api, Properties: {Name: api, ProtocolType: WEBSOCKET, RouteSelectionExpression: '${request.body.what.to}'}}
  To: {Type: AWS::ApiGatewayV2::Integration, Properties: {ApiId: !Ref Api, IntegrationType: AWS_PROXY, IntegrationUri:
       !Sub 'arn:aws:apigateway:${AWS::Region}:lambda:path/2015-03-31/functions/${Chat.Arn}/invocations'}}
  Me: {Type: AWS::ApiGatewayV2::Route, Properties: {ApiId: !Ref Api, RouteKey: me, RouteResponseSelectionExpression: $default, Target: !Sub 'integrations/${To}'}}
  Stage: {Type: AWS::ApiGatewayV2::Stage, Properties: {ApiId: !Ref Api, StageName: dev, AutoDeploy: true}}
Outputs:
  Url: {Value: !Sub '${Api.ApiEndpoint}/dev'}
"""


def project(template, clock="real"):
    p = Project({"template.yaml": template, "src/app.py": CODE}, clock=clock)
    p.save("vars.json", json.dumps({"Parameters": {"NOTES": p.path("notes")}}))
    p.more += ("--env-vars", p.path("vars.json"))
    return p


def ask(client, **message):
    client.send(json.dumps(message))
    return client.recv(timeout=60)


def who(client):
    return ask(client, action="me").removeprefix("id ")


def events(p, kind):
    noted = [json.loads(line) for line in read_lines(p.path("notes"))]
    return [e for e in noted if e["requestContext"]["eventType"] == kind]


def wait_for_events(p, kind, wanted, n=1):
    """Return the events of this type whose request context is wanted, once there are n of them."""
    def find():
        return [e for e in events(p, kind) if wanted(e["requestContext"])]
    wait_until(f"{n} {kind} events", lambda: len(find()) >= n, ignore=FileNotFoundError)
    return find()


def wait_for_end(p, identity):
    return wait_for_events(p, "DISCONNECT", lambda c: c["connectionId"] == identity)[0]["requestContext"]


def connect_refuse_and_routes(p, url):
    """TRG-103, TRG-104"""
    for address in (url, url + "/live", url + "/?token=right"):
        with connect(address) as client:
            identity = who(client)
    assert wait_for_end(p, identity)["disconnectStatusCode"] == 1000
    opened = [e for e in events(p, "CONNECT") if e["requestContext"]["connectionId"] == identity][0]
    assert opened["queryStringParameters"] == {"token": "right"}, opened
    assert opened["headers"]["Upgrade"] == "websocket" and opened["requestContext"]["stage"] == "live", opened
    try:
        with connect(url + "?token=wrong"):
            raise AssertionError("$connect refuses, and the client is let in")
    except exceptions.InvalidStatus as error:
        assert error.response.status_code == 401
    with connect(url, subprotocols=["a", "b"]) as client:
        assert client.subprotocol == "b", client.subprotocol
        client.send("this is no JSON")
        client.send('{"action": "unknown"}')
        client.send('["me"]')
        assert json.loads(ask(client, action="fail"))["message"] == "Internal server error"
    others = wait_for_events(p, "MESSAGE", lambda c: c["routeKey"] == "$default", 3)
    assert {e["body"] for e in others} == {"this is no JSON", '{"action": "unknown"}', '["me"]'}, others


def functions_send(url):
    """TRG-105, by AWS's own client: to another connection, and to one that has gone."""
    with connect(url) as one, connect(url) as two:
        to = who(two)
        assert ask(one, action="others", do="send", to=to, text="héllo") == "done"
        assert two.recv(timeout=60) == "héllo"
        assert ask(one, action="others", do="look", to=to) == "127.0.0.1"
        for variable in "SOCKET_URL", "SOCKET_HOST":
            assert ask(one, action="others", do="look", to=to, variable=variable) == "127.0.0.1"
        assert ask(one, action="others", do="end", to=to) == "done"
        try:
            two.recv(timeout=60)
        except exceptions.ConnectionClosed as end:
            assert end.rcvd.code == 1000, end
        assert ask(one, action="others", do="send", to=to, text="?") == "410"
        assert ask(one, action="others", do="look", to="made-up") == "410"


def nothing_else_is_served_there(url, p):
    """Where functions send to clients: what waits for a function would have no answer."""
    with connect(url) as client:
        who(client)
    place = events(p, "MESSAGE")[-1]["requestContext"]["domainName"]
    function = p.find("^    http://[^/]*/_aws/lambda-url/(.*)/")
    trusting = ssl._create_unverified_context()
    for path, host in (("/2015-03-31/functions/Chat/invocations?/@connections/", place), (f"/_aws/lambda-url/{function}/@connections/a", place),
                       ("/live/@connections/a", function + ".lambda-url.localhost")):
        asked = urllib.request.Request(f"https://{place}{path}", b"{}", {"Host": host})
        try:
            raise AssertionError(urllib.request.urlopen(asked, timeout=60, context=trusting).read())
        except urllib.error.HTTPError as error:
            assert error.code == 404 and b"serves only" in error.read(), (path, error)


def closes(client, code):
    try:
        client.recv(timeout=60)
    except exceptions.ConnectionClosed as end:
        assert end.rcvd and end.rcvd.code == code, end
    else:
        raise AssertionError(f"the connection goes on, and should end by {code}")


def limits_are_those_of_aws(url):
    with connect(url) as client:
        client.send(("x" * 32768 for _ in range(4)))             # 128 KB in four frames
        assert who(client)
        with contextlib.suppress(exceptions.ConnectionClosed):  # the server may close before the client has sent its empty last frame
            client.send(["x" * 32768] * 4 + ["x"])
        closes(client, 1009)
    with connect(url) as client:
        client.send("x" * 32769)
        closes(client, 1009)
    with connect(url) as client:
        client.send(b"binary")
        closes(client, 1003)


def ask_for(url, path="/", tls=None):
    host, port = url.split("/")[2].split(":")
    s = socket.create_connection((host, int(port)), timeout=60)
    if tls:
        s = tls.wrap_socket(s, server_hostname=host)
    key = base64.b64encode(os.urandom(16)).decode()
    s.sendall("\r\n".join([f"GET {path} HTTP/1.1", f"Host: {host}:{port}", "Connection: keep-alive, Upgrade", "Upgrade: websocket",
                           "Sec-WebSocket-Version: 13", f"Sec-WebSocket-Key: {key}", "", ""]).encode())
    return s


def reset(s):
    s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    s.close()


def a_client_that_vanishes_is_told_of(p, url):
    s = ask_for(url)
    answer = s.recv(4096)
    assert answer.startswith(b"HTTP/1.1 101 "), answer
    newest = events(p, "CONNECT")[-1]["requestContext"]["connectionId"]
    s.sendall(b"\x81\x85half")                                  # in the middle of a message
    reset(s)
    assert wait_for_end(p, newest)["disconnectStatusCode"] == 1006


def who_closes_and_reads_nothing_ends_all_the_same(p, url):
    s = ask_for(url)
    assert s.recv(4096).startswith(b"HTTP/1.1 101 ")
    identity = events(p, "CONNECT")[-1]["requestContext"]["connectionId"]
    with connect(url) as one:
        for _ in range(5):                                       # until there is no room for more, also not a moment later
            assert ask(one, action="others", do="send", to=identity, text="x" * 30000, times=1000) != "done"
    s.sendall(b"\x88\x82\0\0\0\0\x03\xe8")
    assert wait_for_end(p, identity)["disconnectStatusCode"] == 1000
    s.close()


def what_is_no_handshake_is_refused(p, url):
    for more, says in ((["Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: short"], b"16 bytes"),):
        host, port = url.removeprefix("ws://").split(":")
        with socket.create_connection((host, int(port)), timeout=60) as s:
            s.sendall("\r\n".join(["GET / HTTP/1.1", f"Host: {host}", "Connection: Upgrade", "Upgrade: websocket", *more, "", ""]).encode())
            answer = s.recv(4096)
            assert answer.startswith(b"HTTP/1.1 400 ") and says in answer, answer
    assert p.process.poll() is None


def many_at_once(url):
    with contextlib.ExitStack() as all_of_them:
        clients = [all_of_them.enter_context(connect(url)) for _ in range(30)]
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            assert len(set(pool.map(who, clients))) == 30


def who_sends_much_at_once_is_heard_again(url):
    """More than the functions that a client may have running: it is not read until some have answered."""
    with connect(url) as client:
        for _ in range(20):
            client.protocol.send_text(b'{"action": "me"}')
        client.socket.sendall(b"".join(client.protocol.data_to_send()))
        answers = {client.recv(timeout=60) for _ in range(20)}
        assert answers == {"id " + who(client)}, answers


def a_client_may_go_before_it_is_let_in():
    """On a host that keeps data, whose loop sees it go while $connect runs."""
    p = project(SAM)
    p.more += ("--data", p.path("data"))
    with mock.patch.dict(os.environ, MALLOC_PERTURB_="165"), p:  # memory that was freed is no longer what it was
        url = p.find("^Url = (.*)")
        with connect(url) as client:
            who(client)
        for _ in range(5):
            s = ask_for(url, "/?token=wait")
            assert p.host.call("GET", "/_lambdainvoke/health")[0] == 200         # one loop serves both: it has read the first
            reset(s)
        p.save("notes.go", "")
        wait_for_events(p, "DISCONNECT", lambda c: True, 6)


def by_cloudformation():
    with project(PLAIN) as p, connect(p.find("^Url = (ws:.*)")) as client:       # no $connect: everybody is let in
        assert ask(client, what={"to": "me"}).startswith("id ")
        assert json.loads(ask(client, action="me"))["message"] == "Forbidden", "no route, and no $default"
        p.process.terminate()
        closes(client, 1001)


def an_authorizer_protects_the_connection():
    auth = "      Auth: {AuthType: CUSTOM, AuthArn: !GetAtt Chat.Arn, IdentitySource: [route.request.querystring.user]}\n"
    with project(SAM.replace("      Routes:\n", auth + "      Routes:\n")) as p:
        url = p.find("^Url = (.*)")
        for query, status in (("", 401), ("?user=eve", 403)):
            try:
                connect(url + query).close()
                raise AssertionError(f"{query} was let in")
            except exceptions.InvalidStatus as error:
                assert error.response.status_code == status, error
        with connect(url + "?user=ada") as client:
            assert "x-lambdainvoke-authorizer" not in client.response.headers
            who(client)
            assert events(p, "MESSAGE")[0]["requestContext"]["authorizer"]["principalId"] == "ada"


def by_tls():
    """Who has said good-bye sees the end of the connection, and does not give up waiting for it."""
    with tempfile.TemporaryDirectory() as folder:
        cert, key = make(folder, "own")
        p = project(SAM)
        p.more += ("--tls-cert", cert, "--tls-key", key)
        with p, connect(p.find("^Url = (wss:.*)"), ssl=ssl.create_default_context(cafile=cert)) as client:
            who(client)
            client.close()
            try:
                client.recv()
            except exceptions.ConnectionClosed as end:
                assert end.__cause__ is None, repr(end.__cause__)


def the_server_ends_a_tls_connection_after_a_close_frame_of_any_length(is_interrupted):
    """libmicrohttpd 0.9.75 forwards four bytes in each run, so the length of the echoed reason decides which run sends the last byte.
    Those runs may also all happen while the thread that closes the connection is interrupted."""
    with tempfile.TemporaryDirectory() as folder:
        cert, key = make(folder, "own")
        p = project(PLAIN)
        if is_interrupted:
            source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "slow_shutdown.c")
            subprocess.run([*os.environ.get("CC", "cc").split(), "-shared", "-fPIC", "-o", f"{folder}/slow.so", source], check=True)
            p.launcher = ["env", f"LD_PRELOAD={folder}/slow.so"]
        p.more += ("--tls-cert", cert, "--tls-key", key)
        with p:
            url, context = p.find("^Url = (wss:.*)"), ssl.create_default_context(cafile=cert)
            for length in range(0, 120, 4):
                with ask_for(url, tls=context) as s:
                    assert s.recv(4096).startswith(b"HTTP/1.1 101 ")
                    s.sendall(bytes([0x88, 0x80 | (2 + length), 0, 0, 0, 0]) + b"\x03\xe8" + b"x" * length)
                    assert b"".join(iter(functools.partial(s.recv, 4096), b"")).startswith(b"\x88")


def the_silent_go_after_ten_minutes():
    with project(SAM, clock="virtual") as p, connect(p.find("^Url = (.*)"), ping_interval=None) as client:
        who(client)
        p.host.advance(9 * 60000)
        who(client)
        p.host.advance(10 * 60000)
        closes(client, 1001)


def main():
    if not os.path.exists(os.path.join(BUILD, "lambdainvoked")):
        skip("lambdainvoked is not built (libmicrohttpd is missing)")
    if subprocess.run([sys.executable, "-c", "import awslambdaric, boto3"], capture_output=True, check=False).returncode != 0:
        skip("awslambdaric or boto3 is missing")
    with project(SAM) as p:
        url = p.find("^Url = (.*)")
        if "is unavailable" in "".join(p.seen):
            skip("lambdainvoked is built without WebSocket (libwslay is missing)")
        assert url.startswith("ws://127.0.0.1:"), url
        p.find(r"^ +(\$connect ws://127.0.0.1:\d+)$")
        connect_refuse_and_routes(p, url)
        functions_send(url)
        nothing_else_is_served_there(url, p)
        limits_are_those_of_aws(url)
        a_client_that_vanishes_is_told_of(p, url)
        who_closes_and_reads_nothing_ends_all_the_same(p, url)
        what_is_no_handshake_is_refused(p, url)
        many_at_once(url)
        who_sends_much_at_once_is_heard_again(url)
    a_client_may_go_before_it_is_let_in()
    by_cloudformation()
    an_authorizer_protects_the_connection()
    by_tls()
    the_server_ends_a_tls_connection_after_a_close_frame_of_any_length(is_interrupted=False)
    if not os.environ.get("SAN"):  # a sanitizer does not allow LD_PRELOAD
        the_server_ends_a_tls_connection_after_a_close_frame_of_any_length(is_interrupted=True)
    the_silent_go_after_ten_minutes()
    print("clients of WebSocket APIs are served as on AWS")


if __name__ == "__main__":
    main()
