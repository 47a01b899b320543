"""Sends each request twice to a server: with an Origin header as a test would, and from a page in Chromium. Either is a finding exactly if
Chromium refuses it. The exception is a preflight from Chromium, which does not say whether cookies would follow."""
import http.server
import itertools
import json
import os
import shutil
import subprocess
import tempfile
import threading

from project import NODE, Project
from serve import skip

APP = '''
def handler(event, context):
    headers = (event.get("queryStringParameters") or {})
    return {"statusCode": 200, "headers": {"Access-Control-Allow-" + name: value for name, value in headers.items()}}
'''
TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Globals:
  Function: {Runtime: python3.13, CodeUri: ., Handler: app.handler, Timeout: 60}
Resources:
  Bare: {Type: AWS::Serverless::Api, Properties: {StageName: a}}
  Any: {Type: AWS::Serverless::Api, Properties: {StageName: a, Cors: {AllowOrigin: "'*'", AllowMethods: "'GET,PUT'", AllowHeaders: "'*'"}}}
  Own:
    Type: AWS::Serverless::Api
    Properties: {StageName: a, Cors: {AllowOrigin: "'PAGE'", AllowHeaders: "'content-type'", AllowCredentials: true}}
  Keyed: {Type: AWS::Serverless::Api, Properties: {StageName: a, Cors: "'*'", Auth: {ApiKeyRequired: true}}}
  Http:
    Type: AWS::Serverless::HttpApi
    Properties: {CorsConfiguration: {AllowOrigins: [PAGE], AllowMethods: [GET, DELETE], AllowHeaders: [X-One], AllowCredentials: true}}
  Web:
    Type: AWS::Serverless::Function
    Properties:
      Events:
"""
URL_CONFIG = "{AuthType: NONE, Cors: {AllowOrigins: ['*'], AllowMethods: [GET, PUT], AllowHeaders: [authorization]}}"
APIS = {"Bare": "Api", "Any": "Api", "Own": "Api", "Keyed": "Api", "Http": "HttpApi"}
METHODS = ("GET", "PUT", "DELETE")
HEADERS = ({}, {"Content-Type": "application/json"}, {"Content-Type": "text/plain"}, {"X-One": "1"}, {"Authorization": "a"},
           {"Content-Type": 'text/plain; charset="utf-8"'}, {"Accept-Language": "en_US"}, {"Accept": "a" * 129}, {"Range": "bytes=-500"},
           {"Range": "bytes=0-"})


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()

    def log_message(self, *arguments):
        pass


def list_requests(origin):
    """The API None stands for a function URL."""
    responses = ("", "Origin=*", f"Origin={origin}&Credentials=true", f"Origin={origin}/")
    cases = itertools.product([*APIS, None], METHODS, HEADERS, responses, (False, True))
    return [{"api": api, "query": query, "method": method, "headers": headers, "hasCookie": has_cookie}
            for i, (api, method, headers, query, has_cookie) in enumerate(cases) if i % 7 == 0]


def write_template(origin):
    """Each request has a route or a function URL of its own, and so a finding of its own."""
    events, functions = [], []
    for (i, request), sender in itertools.product(enumerate(list_requests(origin)), ("test", "page")):
        api, name = request["api"], f"{sender}{i}"
        if api is None:
            functions.append(f"  {name}: {{Type: AWS::Serverless::Function, Properties: {{FunctionUrlConfig: {URL_CONFIG}}}}}\n")
            continue
        key = "RestApiId" if APIS[api] == "Api" else "ApiId"
        events.append(f"        {name}: {{Type: {APIS[api]}, Properties: {{{key}: !Ref {api}, Path: /{name}, Method: {request['method']}}}}}\n")
    return TEMPLATE.replace("[PAGE]", f"['{origin}']").replace("PAGE", origin) + "".join(events + functions)


def find_target(host, request, name):
    api = request["api"]
    if api is None:
        url = json.loads(host.call("GET", f"/2021-10-31/functions/{name}/url")[2])["FunctionUrl"]
        base = url[url.index("/_aws"):]
    else:
        base = f"/_aws/execute-api/{api.lower()}/{'a' if APIS[api] == 'Api' else '$default'}/"
    return f"{base}{name}?{request['query']}"


def fetch_in_chromium(chromium, origin, requests):
    with tempfile.TemporaryDirectory() as folder:
        os.symlink(os.path.abspath(NODE), os.path.join(folder, "node_modules"))
        script = shutil.copy(os.path.join(os.path.dirname(__file__), "browser.mjs"), folder)
        done = subprocess.run(["node", script, chromium, origin], input=json.dumps(requests), stdout=subprocess.PIPE, text=True, check=True,
                              timeout=250, env={**os.environ, "HOME": folder})
    return json.loads(done.stdout)


def compare(chromium, host, origin):
    requests = list_requests(origin)
    for i, request in enumerate(requests):
        request["url"] = host.url + find_target(host, request, f"page{i}")
        cookie = {"Cookie": "a=1"} if request["hasCookie"] else {}
        host.call(request["method"], find_target(host, request, f"test{i}"), None, {"Origin": origin, **request["headers"], **cookie})
    accepted = fetch_in_chromium(chromium, origin, requests)
    findings = " ".join(one["Text"] for one in json.loads(host.call("GET", "/_lambdainvoke/findings")[2])["Findings"])
    for i, request in enumerate(requests):
        assert (f"/test{i} " not in findings) == accepted[i], ("from a test", request, accepted[i])
        is_found = f"/page{i} " in findings
        assert not (is_found and accepted[i]), ("a false alarm", request)
        assert is_found or accepted[i] or request["hasCookie"], ("missed", request)
    assert len(requests) / 10 < sum(accepted) < len(requests) / 2, sum(accepted)
    print(f"{len(requests)} requests, of which Chromium accepts {sum(accepted)}")


def main():
    chromium = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)
    if not chromium or not os.path.isdir(os.path.join(NODE, "puppeteer-core")):
        skip("chromium or puppeteer-core is missing: make all-deps, where there is npm")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Page) as pages:
        threading.Thread(target=pages.serve_forever, daemon=True).start()
        origin = f"http://127.0.0.1:{pages.server_port}"
        with Project({"template.yaml": write_template(origin), "app.py": APP}) as project:
            compare(chromium, project.host, origin)
        pages.shutdown()


if __name__ == "__main__":
    main()
