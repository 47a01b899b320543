"""Cognito's unsigned calls stay local if the project has a user pool. Any other call of AWS gets a warning, and finds no network here."""
import os
import re
import socketserver
import subprocess
import threading
from pathlib import Path

from develop.launcher import Folder, function, invoke, run_all, template
from harness import wait_until
from serve import skip

OLD_BOTO = Path(os.environ["VENV"], "old-boto3").resolve()
CLIENTS = Path(os.environ["VENV"], "http-clients").resolve()
IDP = "cognito-idp.us-east-1.amazonaws.com"

# Each handler returns, for each client, whether the emulator has responded.
NODE = """const https = require('https'), AWS = require('aws-sdk')
const url = 'https://cognito-idp.us-east-1.amazonaws.com/', method = 'POST'
const headers = {'X-Amz-Target': 'AWSCognitoIdentityProviderService.SignUp', 'Content-Type': 'application/x-amz-json-1.1'}
const user = () => ({ClientId: process.env.CLIENT ?? 'none', Username: `u${Math.random()}`, Password: 'Example-1234'})
const post = options => new Promise((resolve, reject) => https.request(url, options, resolve).on('error', reject).end(JSON.stringify(user())))
const isLocal = call => call.then(() => true, error => Boolean(error.statusCode))
const own = {accessKeyId: 'testown', secretAccessKey: 'own', maxRetries: 0}
exports.handler = async () => ({
  sdk: await isLocal(new AWS.CognitoIdentityServiceProvider({maxRetries: 0}).signUp(user()).promise()),
  identity: await isLocal(new AWS.CognitoIdentity({maxRetries: 0}).getId({IdentityPoolId: 'us-east-1:1'}).promise()),
  fetch: await isLocal(fetch(url, {method, headers, body: JSON.stringify(user())})),
  https: await isLocal(post({method, headers})),
  own: await isLocal(new AWS.CognitoIdentityServiceProvider({...own, region: 'eu-west-1'}).listUserPools({MaxResults: 1}).promise()),
  other: await isLocal(fetch('https://files.s3.amazonaws.com/a'))
})"""
SDK = """import boto3, botocore.awsrequest, botocore.config, botocore.httpsession, os, uuid
def user():
    return {"ClientId": os.getenv("CLIENT", "none"), "Username": uuid.uuid4().hex, "Password": "Example-1234"}
def client(name, region="us-east-1", **more):
    return boto3.client(name, region, config=botocore.config.Config(retries={"max_attempts": 0}), **more)
def is_local(call):
    try:
        call()
    except Exception as error:
        return type(error).__name__ != "EndpointConnectionError"
    return True
def handler(event, context):
    own = client("cognito-idp", "eu-west-1", aws_access_key_id="testown", aws_secret_access_key="own")
    return {"sdk": is_local(lambda: client("cognito-idp").sign_up(**user())),
            "identity": is_local(lambda: client("cognito-identity").get_id(IdentityPoolId="us-east-1:1")),
            "own": is_local(lambda: own.list_user_pools(MaxResults=1)),
            "other": is_local(lambda: botocore.httpsession.URLLib3Session().send(
                botocore.awsrequest.AWSRequest("GET", "https://files.s3.amazonaws.com/a").prepare()))}
"""
PLAIN = """import aiohttp, asyncio, httpx, json, os, requests, urllib.request, urllib3, uuid
URL = "https://cognito-idp.us-east-1.amazonaws.com"
HEADERS = {"X-Amz-Target": "AWSCognitoIdentityProviderService.SignUp", "Content-Type": "application/x-amz-json-1.1"}
def user():
    return json.dumps({"ClientId": os.environ["CLIENT"], "Username": uuid.uuid4().hex, "Password": "Example-1234"}).encode()
async def post():
    async with aiohttp.request("POST", URL, data=user(), headers=HEADERS) as response:
        return await response.read()
def handler(event, context):
    bodies = [urllib.request.urlopen(urllib.request.Request(URL, user(), HEADERS)).read(), requests.post(URL, user(), headers=HEADERS).content,
              urllib3.request("POST", URL, body=user(), headers=HEADERS).data, httpx.post(URL, content=user(), headers=HEADERS).content,
              asyncio.run(post())]
    return ["UserSub" in json.loads(body) for body in bodies]
"""
# This opens a tunnel as https-proxy-agent and undici do.
TUNNEL = """const http = require('http'), tls = require('tls'), servername = 'files.s3.amazonaws.com'
exports.handler = () => new Promise(resolve => http.request(process.env.HTTPS_PROXY, {method: 'CONNECT', path: `${servername}:443`})
  .on('connect', (response, socket) => tls.connect({socket, servername}).on('error', () => resolve({}))).end())"""
POOL = {"Type": "AWS::Cognito::UserPool"}
CLIENT = {"Type": "AWS::Cognito::UserPoolClient", "Properties": {"UserPoolId": {"Ref": "Pool"}}}


def functions(**variables):
    return {"Node": function(NODE, "nodejs16.x", Environment={"Variables": variables}),
            "Python": function(SDK, Environment={"Variables": variables | {"PYTHONPATH": str(OLD_BOTO)}})}


def list_local(dev, name):
    return sorted(client for client, is_local in invoke(dev, name).items() if is_local)


def list_warned(dev, name):
    dev.wait_for_log(f'{name} connects to real AWS, at "files.s3')  # that is each handler's last call
    return re.findall(f'{name} connects to real AWS, at "(.*?)"', dev.read_log())


def unsigned_calls_stay_local_and_the_others_get_one_warning():
    variables = {"CLIENT": {"Ref": "Client"}}
    plain = function(PLAIN, Environment={"Variables": variables | {"PYTHONPATH": str(CLIENTS)}})
    folder = Folder({"template.json": template(Pool=POOL, Client=CLIENT, Plain=plain, **functions(**variables))})
    with folder.start() as dev:
        assert (results := invoke(dev, "Plain")) == [True] * 5, results
        for name, expected in [("Node", ["fetch", "https", "identity", "sdk"]), ("Python", ["identity", "sdk"])] * 2:
            assert list_local(dev, name) == expected, name
        for name in "Node", "Python":
            assert list_warned(dev, name) == ["cognito-idp.eu-west-1.amazonaws.com", "files.s3.amazonaws.com"]


class Proxy(socketserver.StreamRequestHandler):
    """Accepts each request, and then closes the connection."""

    def handle(self):
        self.server.methods.add(self.rfile.readline().split()[0])
        while self.rfile.readline().strip():
            pass
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
        self.request.recv(4096)


def a_proxy_gets_no_password_and_hides_no_call():
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Proxy) as proxy:
        proxy.methods = set()
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{proxy.server_address[1]}"
        variables = {"CLIENT": {"Ref": "Client"}, "HTTP_PROXY": url, "HTTPS_PROXY": url, "NO_PROXY": "127.0.0.1,localhost"}
        resources = functions(**variables) | {
            "Plain": function(PLAIN, Environment={"Variables": variables | {"PYTHONPATH": str(CLIENTS)}}),
            "Node": function(TUNNEL, "nodejs16.x", Environment={"Variables": variables})}
        folder = Folder({"template.json": template(Pool=POOL, Client=CLIENT, **resources)})
        with folder.start() as dev:
            results = {name: invoke(dev, name) for name in resources}
            assert proxy.methods == {b"CONNECT"}, proxy.methods
            assert results["Plain"] == [True] * 5, results
            assert list_warned(dev, "Python") == ["cognito-idp.eu-west-1.amazonaws.com", "files.s3.amazonaws.com"]
            assert list_warned(dev, "Node") == ["files.s3.amazonaws.com"]
        proxy.shutdown()


def a_pool_that_a_save_adds_takes_effect():
    """No function refers to the pool, so their processes go on."""
    folder = Folder({"template.json": template(**functions())})
    with folder.start() as dev:
        for name in "Node", "Python":
            assert list_local(dev, name) == []
            assert IDP in list_warned(dev, name)
        folder.save("template.json", template(Pool=POOL, **functions()))
        wait_until("the new pool", lambda: all("sdk" in list_local(dev, name) for name in ("Node", "Python")))


if __name__ == "__main__":
    assert not subprocess.check_output(["ip", "route"]), "run this through sign_in.sh"
    if not OLD_BOTO.is_dir() or not CLIENTS.is_dir():
        skip("an SDK is missing: make all-deps")
    run_all(unsigned_calls_stay_local_and_the_others_get_one_warning, a_proxy_gets_no_password_and_hides_no_call,
            a_pool_that_a_save_adds_takes_effect)
