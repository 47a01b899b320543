"""The authorizers of a running project accept the tokens of `lambdainvoke token`, and those of the console (tokens.mjs)."""
import json
import os
import re
import shutil
import subprocess
import urllib.request

from project import NODE, Project, get
from serve import BUILD, skip_part

TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Globals:
  Api:
    Auth:
      Authorizers:
        Users: {UserPoolArn: !GetAtt Pool.Arn, Identity: {ValidationExpression: web}}
        Strict: {UserPoolArn: !GetAtt Pool.Arn, Identity: {ValidationExpression: 'app-[0-9]+'}}
        Own: {FunctionArn: !GetAtt Me.Arn}
  HttpApi:
    Auth:
      Authorizers:
        Users: {IdentitySource: $request.header.Authorization, JwtConfiguration: {issuer: !GetAtt Pool.ProviderURL, audience: [web]}}
        Partners: {IdentitySource: $request.querystring.key, JwtConfiguration: {issuer: 'https://partner.example', audience: [shop]}}
Resources:
  Pool: {Type: AWS::Cognito::UserPool}
  Me:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.12
      Handler: index.handler
      Timeout: 100
      InlineCode: |
        import json
        def handler(event, context):
            authorizer = event["requestContext"]["authorizer"]
            return {"statusCode": 200, "body": json.dumps(authorizer.get("jwt", authorizer)["claims"])}
      Events:
        Me: {Type: Api, Properties: {Path: /me, Method: get, Auth: {Authorizer: Users}}}
        Own: {Type: Api, Properties: {Path: /own, Method: get, Auth: {Authorizer: Own}}}
        Read: {Type: Api, Properties: {Path: /read, Method: get, Auth: {Authorizer: Users, AuthorizationScopes: [shop/read]}}}
        Write: {Type: HttpApi, Properties: {Path: /write, Method: get, Auth: {Authorizer: Users, AuthorizationScopes: [shop/write, all]}}}
"""
OTHER_AUTHORIZERS = """        Partner: {Type: HttpApi, Properties: {Path: /partner, Method: get, Auth: {Authorizer: Partners}}}
        Strict: {Type: Api, Properties: {Path: /strict, Method: get, Auth: {Authorizer: Strict}}}
"""


def token(p, *words, status=0, **variables):
    done = subprocess.run([os.path.join(BUILD, "lambdainvoke"), "token", "--endpoint", p.host.url, *words], env=variables,
                          capture_output=True, text=True, check=False)
    assert done.returncode == status, done
    return done.stderr if status else done.stdout.strip()


def call(p, path, text):
    """Returns the claims that the function got, or the status of a refusal."""
    status, body = get(urllib.request.Request(p.find(rf"GET (http\S*{path})\b") + "?key=" + text, headers={"Authorization": text}))
    return json.loads(body) if status == 200 else status


def one_token_serves_all_routes():
    with Project({"template.yaml": TEMPLATE}, clock="virtual") as p:
        for path in "/me", "/write", "/own":
            assert call(p, path, "") == 401
            assert (f"`lambdainvoke token --endpoint {p.host.url}`" in p.wait(f"GET {path} 401")) == (path != "/own")
        p.host.advance(3 * 86400_000)
        text = token(p, "sub=ada", "name=ü=???>>>~~~", "--groups", "admins,staff")
        claims = call(p, "/me", text)
        assert [claims[name] for name in ("sub", "cognito:username", "name", "cognito:groups")] == ["ada", "ada", "ü=???>>>~~~", "admins,staff"], claims
        assert call(p, "/read", text)["sub"] == "ada"
        assert call(p, "/write", text)["cognito:groups"] == "[admins staff]"
        assert call(p, "/read", token(p, "--route", "GET /read"))["token_use"] == "access"
        assert call(p, "/write", token(p, "scope=shop/read")) == 403
        assert call(p, "/me", token(p, "--claims", '{"exp": 1}')) == 401
        assert "sub" not in call(p, "/me", token(p, "--claims", '{"sub": null}'))
        assert "No such route" in token(p, "--route", "GET /own", status=1)
        for words in ["ada"], ["--claims", "[]"], ["--claims", "{"]:
            token(p, *words, status=2)


def several_authorizers_need_a_choice():
    with Project({"template.yaml": TEMPLATE + OTHER_AUTHORIZERS}) as p:
        api = re.search(r'"GET /partner" of the API (\S+)', token(p, "aud=web", status=1))[1]
        assert call(p, "/partner", token(p, "--api", api, "--route", "GET /partner"))["aud"] == "shop"
        assert "No such route" in token(p, "--api", api, "--route", "GET /me", status=1)
        assert "app-[0-9]+" in token(p, "--route", "GET /strict", status=1)
        assert call(p, "/strict", token(p, "--route", "GET /strict", "aud=app-1"))["aud"] == "app-1"
        if shutil.which("chromium") and os.path.isdir(os.path.join(NODE, "puppeteer-core")):
            subprocess.run(["node", "gateway/tokens.mjs", shutil.which("chromium"), p.host.url], check=True, timeout=200)
        else:
            skip_part("chromium or puppeteer-core is missing: make all-deps")


def a_server_without_admin_makes_no_token():
    p = Project({"template.yaml": TEMPLATE, "keys": "[default]\naws_access_key_id = ada\naws_secret_access_key = secret\n"})
    p.more = "--auth", "sigv4", "--credentials", p.path("keys")
    p.launcher = ["sh", "-c", 'for word; do shift; [ "$word" = --admin ] || set -- "$@" "$word"; done; exec "$@"', "sh"]
    with p:
        assert "status 403" in token(p, status=1)
        assert "start it with --admin" in token(p, status=1, AWS_ACCESS_KEY_ID="ada", AWS_SECRET_ACCESS_KEY="secret")
        assert call(p, "/me", "any") == 501


one_token_serves_all_routes()
several_authorizers_need_a_choice()
a_server_without_admin_makes_no_token()
print("the authorizers accept the tokens")
