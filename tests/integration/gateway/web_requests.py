"""What browsers and web frameworks send and return, through a REST API, an HTTP API and a function URL."""
import http.client
import json
import re
import subprocess
from urllib.parse import urlsplit

from project import Project

TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Resources:
  Site:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.11
      Handler: app.handler
      CodeUri: code
      Timeout: 28
      FunctionUrlConfig: {AuthType: NONE}
      Events:
        Rest: {Type: Api, Properties: {Path: /rest, Method: any}}
        Http: {Type: HttpApi, Properties: {Path: /http, Method: any}}
Outputs:
  Home: {Value: !Sub "${SiteUrl.FunctionUrl}home"}
"""
HANDLER = """import json
n_calls = 0
def handler(event, context):
    global n_calls
    n_calls += 1
    if event.get("rawPath") == "/home":
        return {"statusCode": 302, "headers": {"location": "/login"}}
    headers = {name.lower(): value for name, value in event["headers"].items()}
    seen = {"calls": n_calls, "parameters": len(event.get("queryStringParameters") or {}), "port": headers["x-forwarded-port"],
            "cookies": headers.get("cookie") or "; ".join(event.get("cookies", []))}
    return {"statusCode": 200, "headers": {"X-Null": None, "X-Long": "a" * 3500}, "body": json.dumps(seen)}
"""


def send(url, query="", body=None, **headers):
    parts = urlsplit(url)
    connection = http.client.HTTPConnection(parts.netloc, timeout=100)
    connection.request("POST" if body else "GET", f"{parts.path}?{query}", body, headers)
    response = connection.getresponse()
    text = response.read()
    connection.close()
    assert "X-Null" not in response.headers
    return response.status, json.loads(text) if response.status == 200 else None


def parameters(n):
    return "&".join(f"p{i}" for i in range(n))


def cookies(n, size):
    return "; ".join(f"c{i}=".ljust(size, "x") for i in range(n))


def large_requests_get_their_response(url):
    for n in 255, 300, 500, 1500:
        assert send(url, parameters(n))[1]["parameters"] == n
    assert send(url, "a&" * 4000)[1]["parameters"] == 1
    for text in cookies(1, 9000), cookies(1, 16000), cookies(4, 3072), cookies(200, 60):
        for body in None, b"x" * 200000:
            assert send(url, body=body, Cookie=text)[1]["cookies"] == text
    assert send(url, parameters(500), Cookie=cookies(100, 120))[0] == 200


def a_request_that_cannot_fit_does_not_run_its_function(url):
    n_calls = send(url)[1]["calls"]
    assert send(url, "a&" * 10000)[0] == 414
    statuses = [send(url, Cookie="a=1; " * n)[0] for n in [*range(200, 850, 10), 2000]]
    assert statuses == sorted(statuses) and set(statuses) == {200, 431}, statuses
    assert send(url)[1]["calls"] == n_calls + statuses.count(200) + 1


def the_forwarded_port_is_that_of_the_host(url):
    assert send(url)[1]["port"] == str(urlsplit(url).port)
    for host, port in ("localhost:8080", "8080"), ("[::1]:81", "81"), ("[::1]", "80"), ("127.0.0.1", "80"):
        assert send(url, Host=host)[1]["port"] == port, host


def the_summary_has_a_url_for_browsers(p):
    site, home = re.findall(r"^    for a browser: (\S+)", p.host.read_log(), re.MULTILINE)
    assert home == site + "home"
    assert b'"calls"' in subprocess.check_output(["curl", "-fsSL", "--noproxy", "*", home], timeout=100)


def main():
    with Project({"template.yaml": TEMPLATE, "code/app.py": HANDLER}) as p:
        for url in p.find("(http:.*/rest)$"), p.find("(http:.*/http)$"), p.find("^    (http:.*/_aws/lambda-url/.*)"):
            large_requests_get_their_response(url)
            a_request_that_cannot_fit_does_not_run_its_function(url)
            the_forwarded_port_is_that_of_the_host(url)
        the_summary_has_a_url_for_browsers(p)


main()
