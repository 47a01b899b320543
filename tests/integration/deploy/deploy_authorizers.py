"""--no-authorizers opens the template's routes only in the process that has it, and is never stored."""
from database import database
from deploy.deploy_site import TRIGGERS, Site, arn, event, function, resource, template, temporary_folder
from harness import wait_until

HANDSHAKE = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ=="}
API = "/_aws/execute-api"
# The status of a request without credentials.
PROTECTED = {f"{API}/rest/live/token": 401, f"{API}/rest/live/cognito": 401, f"{API}/rest/live/key": 403, f"{API}/rest/live/iam": 501,
             f"{API}/private/live/policy": 501, f"{API}/http/live/jwt": 401, f"{API}/http/live/lambda": 401, "/_aws/elb/any/": 501, f"{API}/socket/live": 401}
OWN_ROUTE = f"{API}/own/live/key"


def make_template(edit):
    def rest(path, api="Rest", **auth):
        return event("Api", RestApiId={"Ref": api}, Path=path, Method="get", **({"Auth": auth} if auth else {}))

    def http(path, authorizer):
        return event("HttpApi", ApiId={"Ref": "Http"}, Path=path, Method="get", Auth={"Authorizer": authorizer})

    events = {"Token": rest("/token", Authorizer="Token"), "Cognito": rest("/cognito", Authorizer="Pool"), "Key": rest("/key", ApiKeyRequired=True),
              "Iam": rest("/iam", Authorizer="AWS_IAM"), "Policy": rest("/policy", "Private"), "Jwt": http("/jwt", "Jwt"), "Lambda": http("/lambda", "Lambda"),
              "Edit": rest(f"/edit{edit}")}
    jwt = {"IdentitySource": "$request.header.Authorization", "JwtConfiguration": {"issuer": "https://issuer.example", "audience": ["shop"]}}
    by_lambda = {"FunctionArn": arn("Check"), "AuthorizerPayloadFormatVersion": "2.0", "Identity": {"Headers": ["Authorization"]}}
    pool = "arn:aws:cognito-idp:us-east-1:000000000000:userpool/us-east-1_pool"
    return template(
        Check=function("def handler(event, context): raise Exception('Unauthorized')"),
        Backend=function("def handler(event, context): return {'statusCode': 200, 'body': 'open'}", Timeout=25, Events=events),
        Rest=resource("Serverless::Api", StageName="live", Auth={"Authorizers": {"Token": {"FunctionArn": arn("Check")}, "Pool": {"UserPoolArn": pool}}}),
        Private=resource("Serverless::Api", StageName="live", Auth={"ResourcePolicy": {"IpRangeWhitelist": ["192.0.2.0/24"]}}),
        Http=resource("Serverless::HttpApi", StageName="live", Auth={"Authorizers": {"Jwt": jwt, "Lambda": by_lambda}}),
        Socket=resource("Serverless::WebSocketApi", StageName="live", RouteSelectionExpression="$request.body.action",
                        Auth={"AuthType": "CUSTOM", "AuthArn": arn("Check"), "IdentitySource": ["route.request.querystring.user"]},
                        Routes={"$connect": {"FunctionArn": arn("Backend")}}),
        Group=resource("ElasticLoadBalancingV2::TargetGroup", TargetType="lambda", Targets=[{"Id": arn("Backend")}]),
        Rule=resource("ElasticLoadBalancingV2::ListenerRule", Actions=[{"Type": "authenticate-oidc"}, {"Type": "forward", "TargetGroupArn": {"Ref": "Group"}}]))


def read_statuses(server):
    return {path: server.call("GET", path, None, HANDSHAKE if "socket" in path else {})[0] for path in PROTECTED}


def expect_open(server):
    statuses = read_statuses(server)
    assert statuses == {path: 101 if "socket" in path else 200 for path in PROTECTED}, statuses
    assert server.call("GET", OWN_ROUTE)[0] == 403, "a route that is not the template's was opened"


def expect_protected(server):
    statuses = read_statuses(server)
    assert statuses == PROTECTED, statuses


def add_own_route(server):
    route = {"apiId": "own", "stage": "live", "path": "/key", "method": "GET", "apiKeys": ["secret"]}
    server.ask("POST", TRIGGERS, {"Kind": "apigw-rest", "FunctionName": "Backend", "Options": route})


def wait_for_edit(server, edit):
    wait_until(f"edit {edit}", lambda: f"/edit{edit}".encode() in server.call("GET", TRIGGERS)[2])


def check_restart(folder):
    site = Site(folder, "data")
    with site.run(make_template(1), "--no-authorizers") as server:
        add_own_route(server)
        expect_open(server)
    for document in None, make_template(1):
        with site.run(document) as server:
            expect_protected(server)


def check_cluster(folder, db):
    site = Site(folder, db, options=["--allow-code"])
    opened = site.neighbor()
    with site.run(make_template(1)) as first, site.run(None) as follower:
        add_own_route(first)
        with opened.run(make_template(2), "--no-authorizers") as server:
            expect_open(server)
            opened.reload(server, make_template(3))
            expect_open(server)
            for other in first, follower:
                wait_for_edit(other, 3)
                expect_protected(other)
            site.reload(first, make_template(4))
            wait_for_edit(server, 4)
            expect_open(server)
        expect_protected(first)


def main():
    with temporary_folder() as folder:
        check_restart(folder)
        with database("-c", "fsync=off") as db:
            check_cluster(folder, db)


if __name__ == "__main__":
    main()
