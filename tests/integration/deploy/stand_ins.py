"""A protection that the server cannot check responds with 501. Its stand-in works only in a process that has --admin."""
import base64
import json
import re

from database import database
from deploy.deploy_authorizers import API, HANDSHAKE
from deploy.deploy_site import TRIGGERS, Site, arn, event, function, resource, template, temporary_folder

POOL = "us-east-1_pool"
REFERENCE = "{{resolve:secretsmanager:partner}}"


def make_token(issuer):
    def encode(part):
        return base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=")

    return encode({"alg": "RS256"}) + "." + encode({"iss": issuer, "aud": "shop", "sub": "admin", "exp": 4000000000}) + ".AAAA"


# Each of these requests passes only a stand-in. The last item is how the start names the route.
MADE_UP = [
    (f"{API}/http/live/jwt", {"Authorization": make_token("https://issuer.example")}, "GET /jwt of http"),
    (f"{API}/rest/live/cognito", {"Authorization": make_token(f"https://cognito-idp.us-east-1.amazonaws.com/{POOL}")}, "GET /cognito of rest"),
    (f"{API}/rest/live/key", {"x-api-key": "local-api-key-for-rest"}, "GET /key of rest"),
    (f"{API}/secret/live/key", {"x-api-key": "local-api-key-for-secret"}, "GET /key of secret"),
    (f"{API}/own/live/reference", {"x-api-key": REFERENCE}, "GET /reference of own"),
    (f"{API}/walled/live/page", {}, "GET /page of walled"),
    ("/_aws/elb/any/", {}, "of a load balancer"),
    (f"{API}/socket/live", {"x-api-key": "local-api-key-for-socket", **HANDSHAKE}, "$connect of socket"),
    (f"{API}/own/live/iam", {}, "GET /iam of own"),
]


def keys(api, *values):
    found = {f"{api}Plan": resource("ApiGateway::UsagePlan", ApiStages=[{"ApiId": {"Ref": api}, "Stage": "live"}])}
    for n, value in enumerate(values):
        found[f"{api}Key{n}"] = resource("ApiGateway::ApiKey", Enabled=True, Value=value)
        found[f"{api}Use{n}"] = resource("ApiGateway::UsagePlanKey", KeyId={"Ref": f"{api}Key{n}"}, KeyType="API_KEY", UsagePlanId={"Ref": f"{api}Plan"})
    return found


def make_template():
    def rest(api, path, **auth):
        return event("Api", RestApiId={"Ref": api}, Path=path, Method="get", **({"Auth": auth} if auth else {}))

    events = {"Open": rest("Rest", "/open"), "Cognito": rest("Rest", "/cognito", Authorizer="Pool"), "Page": rest("Walled", "/page"),
              **{f"Key{api}": rest(api, "/key", ApiKeyRequired=True) for api in ("Rest", "Secret", "Partner")},
              "Jwt": event("HttpApi", ApiId={"Ref": "Http"}, Path="/jwt", Method="get", Auth={"Authorizer": "Jwt"})}
    jwt = {"IdentitySource": "$request.header.Authorization", "JwtConfiguration": {"issuer": "https://issuer.example", "audience": ["shop"]}}
    pool = {"UserPoolArn": f"arn:aws:cognito-idp:us-east-1:000000000000:userpool/{POOL}"}
    return template(
        Backend=function("def handler(event, context): return {'statusCode': 200, 'body': 'open'}", Timeout=25, Events=events,
                         FunctionUrlConfig={"AuthType": "AWS_IAM"}),
        Rest=resource("Serverless::Api", StageName="live", Auth={"Authorizers": {"Pool": pool}}),
        **{api: resource("Serverless::Api", StageName="live") for api in ("Secret", "Partner", "Walled")},
        **keys("Secret", REFERENCE), **keys("Partner", "a-key-of-the-template", REFERENCE),
        Wall=resource("WAFv2::WebACLAssociation", WebACLArn="acl",
                      ResourceArn={"Fn::Sub": "arn:aws:apigateway:${AWS::Region}::/restapis/${Walled}/stages/live"}),
        Balancer=resource("ElasticLoadBalancingV2::LoadBalancer"),
        Group=resource("ElasticLoadBalancingV2::TargetGroup", TargetType="lambda", Targets=[{"Id": arn("Backend")}]),
        Fence=resource("WAFv2::WebACLAssociation", WebACLArn="acl", ResourceArn={"Ref": "Balancer"}),
        Graph=resource("AppSync::GraphQLApi", Name="graph"),
        Hedge=resource("WAFv2::WebACLAssociation", WebACLArn="acl", ResourceArn=arn("Graph")),
        Http=resource("Serverless::HttpApi", StageName="live", Auth={"Authorizers": {"Jwt": jwt}}),
        Socket=resource("Serverless::WebSocketApi", StageName="live", RouteSelectionExpression="$request.body.action",
                        Routes={"$connect": {"FunctionArn": arn("Backend"), "ApiKeyRequired": True}}))


class ProductionSite(Site):
    """Its servers have --admin only if the test passes it."""

    def command(self, *options, **how):
        return [word for word in super().command(**how) if word != "--admin"] + list(options)


def get(server, path, headers):
    return server.call("GET", path, None, headers)[0]


def function_url(server):
    url = server.ask("GET", "/2021-10-31/functions/Backend/url")["FunctionUrl"]
    return "/_aws/lambda-url/" + re.search("[a-z0-9]{32}", url)[0] + "/"


def add_own_routes(server):
    """An emulator that lacks a secret leaves its reference in the keys too."""
    for path, protection in ("/iam", {"security": "IAM"}), ("/reference", {"apiKeys": [REFERENCE]}), ("/both", {"apiKeys": [REFERENCE, "own-key"]}):
        route = {"apiId": "own", "stage": "live", "path": path, "method": "GET", **protection}
        server.ask("POST", TRIGGERS, {"Kind": "apigw-rest", "FunctionName": "Backend", "Options": route})


def expect_stand_ins(server):
    for path, headers, _ in MADE_UP:
        assert get(server, path, headers) == (101 if "socket" in path else 200), path
    assert get(server, function_url(server), {"Authorization": "x"}) == 200
    assert "These routes are closed" not in server.read_log()


def expect_closed(server):
    listed = server.process.wait_for_log(r"(?s)These routes are closed.*?:\n(.*?)To serve them")[1]
    for path, headers, name in MADE_UP:
        assert get(server, path, headers) == 501, path
        assert f" {name}: " in listed, (name, listed)
    assert get(server, function_url(server), {"Authorization": "x"}) == 501
    assert "the function URL of Backend: " in listed
    assert len(listed.splitlines()) == len(MADE_UP) + 1, listed
    assert get(server, f"{API}/rest/live/open", {}) == 200
    for key, status in ("a-key-of-the-template", 200), (REFERENCE, 403), ("local-api-key-for-partner", 403):
        assert get(server, f"{API}/partner/live/key", {"x-api-key": key}) == status, key
    for key, status in ("own-key", 200), (REFERENCE, 403):
        assert get(server, f"{API}/own/live/both", {"x-api-key": key}) == status, key
    log = server.read_log()
    assert "a-key-of-the-template" not in log and "local-api-key" not in log, log
    for api in "rest", "http", "own":
        assert f"{server.url}{API}/{api}/live\n" in log, (api, log)
    assert f"{server.url}/_aws/elb/NAME\n" in log, log


def check_restart(folder):
    site = ProductionSite(folder, "data", options=["--clock", "virtual"])  # which makes a test of an engine, but not of a server
    with site.run(make_template(), "--admin") as server:
        add_own_routes(server)
        expect_stand_ins(server)
    with site.run(make_template()) as server:
        expect_closed(server)
        own_address = server.process.wait_for_log(rf"    routes of http: http://127.0.0.1:(\d+) and \S+{API}/http/live\n")[1]
        server.port = int(own_address)
        assert get(server, "/jwt", MADE_UP[0][1]) == 501


def check_unknown_arn(folder):
    document = make_template()
    document["Resources"]["Wall"]["Properties"]["ResourceArn"] = {"Fn::ImportValue": "stage"}
    with ProductionSite(folder).run(document) as server:
        assert get(server, f"{API}/walled/live/page", {}) == 501


def check_cluster(folder, db):
    site = ProductionSite(folder, db, options=["--allow-code"])
    with site.run(make_template(), "--admin") as developer:
        add_own_routes(developer)
        with site.run(None) as production:
            expect_closed(production)
            expect_stand_ins(developer)


def main():
    with temporary_folder() as folder:
        check_restart(folder)
        check_unknown_arn(folder)
        with database("-c", "fsync=off") as db:
            check_cluster(folder, db)


if __name__ == "__main__":
    main()
