"""--keep-going, the list of what stops functions, the same list from a dry run, and the summary of a large project."""
import json
import os
import shutil
import subprocess
import urllib.request
import zipfile

from harness import wait_until
from project import Project, get
from serve import BUILD

HANDLER = "def handler(event, context):\n    return {'statusCode': 200}\n"
HEADING = "These problems stop functions from running:"
FOREIGN = "arn:aws:lambda:us-east-1:111111111111:layer:monitor:1"
WRAPPED = {"Variables": {"AWS_LAMBDA_EXEC_WRAPPER": "/opt/wrap"}}


def resource(kind, **properties):
    return {"Type": "AWS::" + kind, "Properties": properties}


def function(code="src", **more):
    return resource("Serverless::Function", **{"Runtime": "python3.13", "Handler": "app.handler", "Timeout": 30, "CodeUri": code, **more})


def event(kind, **properties):
    return {kind: {"Type": kind, "Properties": properties}}


def files(parameters=None, **resources):
    template = {"Transform": "AWS::Serverless-2016-10-31", "Parameters": parameters or {}, "Resources": resources}
    return {"template.yaml": json.dumps(template, indent=1), "src/app.py": HANDLER}


def run(p, *options, **more):
    return subprocess.run([os.path.join(BUILD, "lambdainvoked"), "--listen", "127.0.0.1:0", "--template", p.template, *options],
                          capture_output=True, text=True, timeout=60, check=False, **more)


def dry_run(p, *options, **more):
    lines = map(json.loads, run(p, "--dry-run", "--keep-going", *options, **more).stdout.splitlines())
    return [line for line in lines if "Problem" in line]


def admin(p, path, body=None):
    status, _, text = p.host.call("GET" if body is None else "POST", "/_lambdainvoke/" + path, None if body is None else json.dumps(body))
    assert status < 300, text
    return json.loads(text or "null")


def check_refusal():
    for missing in function("dist"), resource("Serverless::LayerVersion", ContentUri="layer.zip"):
        p = Project(files(Ready=function(), Later=missing))
        start, dry = run(p), run(p, "--dry-run")
        strict = run(p, "--dry-run", "--strict")
        assert start.returncode == strict.returncode == 1 and start.stderr.partition(". Build")[0] in strict.stderr, (start, strict)
        assert dry.returncode == 0 and "a start would fail" in dry.stderr.splitlines()[-1], dry
        assert "a start would fail" not in run(p, "--dry-run", "--keep-going").stderr
        assert all(option in dry.stderr for option in ("--build", "--code", "--keep-going")) and '"Problem"' not in dry.stdout, dry
        assert run(p, "--dry-run", "--build", "make").returncode == run(p, "--dry-run", "--keep-going").returncode == 0
        assert [(x["Problem"], x["Code"]) for x in dry_run(p, "--strict")] == [("error", "missing-code")]


def check_events_wait():
    """Nothing may be retried, so an early attempt would lose its event."""
    events = event("SQS", Queue={"Fn::GetAtt": "Jobs.Arn"})
    events |= event("Kinesis", Stream={"Fn::GetAtt": "Clicks.Arn"}, StartingPosition="TRIM_HORIZON", MaximumRetryAttempts=0)
    once = {"MaximumRetryAttempts": 0}
    with Project(files(Ready=function(), Later=function("out/dist", Events=events, EventInvokeConfig=once, AutoPublishAlias="live"),
                       Layered=function(Layers=[{"Ref": "Shared"}], EventInvokeConfig=once),
                       Shared=resource("Serverless::LayerVersion", ContentUri="layer.zip"), Jobs=resource("SQS::Queue"),
                       Clicks=resource("Kinesis::Stream", Name="clicks", ShardCount=1)), "--keep-going", clock="virtual") as p:
        def advance():
            admin(p, "clock", {"advance_ms": 5000})
            return len(admin(p, "invocations")["Invocations"]), len(admin(p, "invocations?status=success")["Invocations"])

        assert b"200" in p.host.invoke("Ready")[2]
        assert b"out/dist: No such file" in p.host.invoke("Later")[2] and b"layer.zip: No such file" in p.host.invoke("Layered")[2]
        for name in "Later:live", "Layered":
            assert p.host.call("POST", f"/2015-03-31/functions/{name}/invocations", "{}", {"X-Amz-Invocation-Type": "Event"})[0] == 202
        admin(p, "queues/Jobs/messages", {"MessageBody": "a"})
        admin(p, "streams/clicks/records?key=a", {})
        assert advance() == (3, 1)
        p.save("out/dist/other.py", "")
        p.wait("Later: the folder out/dist has no file for the handler app.handler")
        assert advance() == (3, 1)
        p.save("out/dist/app.py", HANDLER)
        with zipfile.ZipFile(p.path("new.zip"), "w") as layer:
            layer.writestr("python/shared.py", "")
        os.rename(p.path("new.zip"), p.path("layer.zip"))
        wait_until("the code", lambda: [admin(p, "problems")[name] for name in ("Problems", "Stopped")] == [[], {}], server=p.process)
        wait_until("the four events", lambda: advance() == (7, 5), server=p.process)
        admin(p, "reset", {})
        assert b"200" in p.host.invoke("Layered")[2]
        shutil.rmtree(p.path("out"))
        p.wait("Later: CodeUri out/dist: No such file")


def check_versions_wait():
    """A durable execution stays with its version, although the alias moves on when the code appears."""
    code = "def handler(event, context):\n    return {'Status': 'SUCCEEDED', 'Result': '1'}\n"
    durable = {"DurableConfig": {"ExecutionTimeout": 900_000}, "AutoPublishAlias": "live"}
    p = Project(files(Later=function("dist", **durable), Layered=function(Layers=[{"Ref": "Shared"}], **durable),
                      Shared=resource("Serverless::LayerVersion", ContentUri="layer")) | {"src/app.py": code}, clock="virtual")
    p.more = ["--keep-going", "--data", p.path(".data")]

    def advance():
        admin(p, "clock", {"advance_ms": 5000})
        return [each["Status"] for each in admin(p, "invocations")["Invocations"]]

    def send(*names):
        for name in names:
            assert p.host.invoke(name, X_Amz_Invocation_Type="Event")[0] == 202

    with p:
        send("Later:live", "Layered:live")
        assert advance() == []
        p.save("dist/app.py", code)
        p.save("layer/python/shared.py", "")
        wait_until("both executions", lambda: advance() == ["success"] * 2, server=p.process)
        wait_until("the deployment", lambda: not admin(p, "problems")["Stopped"], server=p.process)
        complete = json.loads(p.host.call("GET", "/2015-03-31/functions/Later/aliases/live")[2])["FunctionVersion"]
        assert p.host.call("POST", "/2015-03-31/functions/Later/aliases", {"Name": "copied", "FunctionVersion": complete})[0] == 201
        shutil.rmtree(p.path("dist"))
        wait_until("the missing code", lambda: admin(p, "problems")["Stopped"], server=p.process)
        send("Later:copied", "Later:live", "Later:live")
        assert advance() == ["success"] * 3
    with p:
        assert advance() == []
    p.save("dist/app.py", code)
    with p:
        wait_until("the stored executions", lambda: advance() == ["success"] * 2, server=p.process)


def check_list():
    project = files(Gone=function("dist"), Typo=function(Handler="ap.handler"), Gem=function(Runtime="ruby3.3"), Far=function("s3://a/b.zip"),
                    Made=function(Runtime="provided.al2023") | {"Metadata": {"BuildMethod": "makefile"}}, Bare=function(Runtime="provided.al2023"),
                    Guarded=function(Events=event("Api", Path="/a", Method="get", Auth={"Authorizer": "AWS_IAM"})),
                    Shared=resource("Serverless::LayerVersion", ContentUri="layer"), Fine=function(Handler="lib.app.handler", Layers=[{"Ref": "Shared"}]))
    with Project(project | {"layer/python/lib/app.py": HANDLER}, "--keep-going") as p:
        listed = run(p, "--dry-run", "--keep-going").stderr.split(HEADING)[1].strip().splitlines()
        assert [line.strip() for line in p.seen[-len(listed) - 2:-1]] == [HEADING, *listed], (p.seen, listed)
        found = [x for x in dry_run(p) if x["Problem"] == "blocking"]
        assert {x["Resource"]: (x["Code"], x["Subject"]) for x in found} == {
            "Gone": ("missing-code", p.path("dist")), "Typo": ("missing-code", p.path("src")), "Bare": ("missing-code", p.path("src")),
            "Made": ("not-built", p.path("src")), "Gem": ("other", None), "Far": ("other", None), "Guarded": ("other", None)}, found
        assert all(x["Remedy"] and x["Line"] and x["File"] == p.template for x in found), found
        assert sorted(map(str, admin(p, "problems")["Problems"])) == sorted(map(str, found))
        assert p.find("^Typo: (.*)").endswith("(cannot run)") and b"200" in p.host.invoke("Fine")[2]


def check_interpreter():
    p = Project(files(F=function()))
    bare = {"PATH": p.path("src")}
    [problem] = dry_run(p, env=bare)
    assert "python3 was not found" in problem["Effect"] and "--runtime 'python3.13=COMMAND'" in problem["Remedy"], problem
    assert dry_run(p, "--runtime", "python*=true", env=bare) == []


def check_esbuild():
    p = Project(files(Typed=function(Runtime="nodejs22.x") | {"Metadata": {"BuildMethod": "esbuild"}}))
    assert [x["Code"] for x in dry_run(p, env={"PATH": p.path("src")}) if x["Subject"]] == ["missing-esbuild"]
    p.save("node_modules/.bin/esbuild", "")
    assert dry_run(p) == []


def check_parameters():
    declared = {"Stage": {"Type": "String", "AllowedValues": ["dev", "prod"]}, "Size": {"Type": "Number", "MinValue": 3},
                "Stored": {"Type": "AWS::SSM::Parameter::Value<String>", "Default": "/a"}, "Bare": {"Type": "AWS::SSM::Parameter::Value<String>"}}
    p = Project(files(declared, F=function(Environment={"Variables": {name: {"Ref": name} for name in declared}})))
    assert {x["Subject"]: x["Declaration"] for x in dry_run(p) if x["Code"] == "missing-parameter"} == declared


def check_emulator():
    def needs(p, *options):
        return [x["Resource"] for x in dry_run(p, *options) if x["Code"] == "needs-emulator"]

    with Project(files(Notes=resource("Serverless::SimpleTable"), Files=resource("S3::Bucket"), ServerlessDeploymentBucket=resource("S3::Bucket")),
                 "--strict") as p:
        assert p.find("warning: (.*): only an emulator .*--emulator") == "Notes, Files"
        assert needs(p) == ["Notes", "Files"] and needs(p, "--endpoint", "s3=" + p.host.url) == ["Notes"] and needs(p, "--emulator", p.host.url) == []
    assert needs(Project(files(F=function(Environment={"Variables": {"KEY": "{{resolve:ssm:key}}"}})))) == ["F"]
    assert needs(Project(files(Pool=resource("Cognito::UserPool"), Alarm=resource("CloudWatch::Alarm"),
                               F=function(Environment={"Variables": {"POOL": {"Ref": "Pool"}}})))) == ["Pool"]


def check_models_and_wrappers():
    def route(path, model, **more):
        return function(Events=event("Api", Path=path, Method="post", RestApiId={"Ref": "Api"},
                                     RequestModel={"Model": model, "Required": True, "ValidateBody": True}, **more))

    def statuses(p):
        api = p.find("POST (http.*)/plain")
        return [get(urllib.request.Request(api + path, b"{}", {"Content-Type": "application/json"}))[0] for path in ("/ahead", "/plain", "/keyed", "/iam")]

    models = {"Ahead": {"type": "string", "pattern": "(?=a)a"}, "Plain": {"type": "string"}}
    p = Project(files(Api=resource("Serverless::Api", StageName="a", Models=models), A=route("/ahead", "Ahead"), B=route("/plain", "Plain"),
                      C=route("/keyed", "Ahead", Auth={"ApiKeyRequired": True}), D=route("/iam", "Ahead", Auth={"Authorizer": "AWS_IAM"}),
                      Watched=function(Layers=[FOREIGN], Environment=WRAPPED), Own=resource("Serverless::LayerVersion", ContentUri="layer"),
                      Wrapped=function(Layers=[FOREIGN, {"Ref": "Own"}], Environment=WRAPPED)))
    p.save("layer/wrap", '#!/bin/sh\necho the wrapper has run\nexec "$@"\n')
    os.chmod(p.path("layer/wrap"), 0o755)
    with p:
        assert statuses(p) == [501, 400, 403, 501] and b"statusCode" not in p.host.invoke("Watched")[2], p.process.read_log()
        before = admin(p, "problems")
        p.save("src/app.py", HANDLER + "\n")
        p.wait("code reloaded")
        assert "EXEC_WRAPPER" in str(before) and admin(p, "problems") == before
    p.more = ["--keep-going"]
    with p:
        assert p.find("(POST /ahead is served without that model)") and p.find("(without its AWS_LAMBDA_EXEC_WRAPPER)")
        assert statuses(p) == [200, 400, 403, 501] and b"statusCode" in p.host.invoke("Watched")[2]
        assert [x["Resource"] for x in admin(p, "problems")["Problems"]] == ["D"]
        p.host.invoke("Wrapped")
        p.wait("the wrapper has run")


def check_undefined_validation():
    uri = {"Fn::Sub": "arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/${F.Arn}/invocations"}
    validator, absent = "x-amazon-apigateway-request-validator", {"$ref": "#/absent"}
    operations = {"/validator": {validator: "absent"}, "/body": {"requestBody": absent}, "/parameter": {"parameters": [absent]},
                  "/others": {"parameters": [absent, {"in": "query", "name": "a", "required": True}]},
                  "/guarded": {validator: "absent", "security": [{"absent": []}]}}
    proxy = {"x-amazon-apigateway-integration": {"type": "aws_proxy", "httpMethod": "POST", "uri": uri}}
    body = {"openapi": "3.0.1", validator: "all", validator + "s": {"all": {"validateRequestBody": True, "validateRequestParameters": True}},
            "paths": {path: {"get": operation | proxy} for path, operation in operations.items()}}
    method = resource("ApiGateway::Method", RestApiId={"Ref": "Api"}, ResourceId={"Fn::GetAtt": "Api.RootResourceId"}, HttpMethod="GET",
                      RequestValidatorId="absent", Integration={"Type": "AWS_PROXY", "IntegrationHttpMethod": "POST", "Uri": uri})
    project = files(F=function(), Api=resource("Serverless::Api", StageName="a", DefinitionBody=body), Root=method)
    for options, expected in ([], [501] * 6), (["--keep-going"], [200, 200, 200, 200, 400, 501]):
        with Project(project, *options) as p:
            api = p.find("GET (http.*)/validator")
            assert [get(api + path)[0] for path in ("/", *operations)] == expected, p.seen
            assert p.find('("absent" is not defined.* without that validator)')


def check_summary():
    project = files(**{f"F{i}": function("src" if i else "dist", Events=event("Api", Path=f"/f{i}", Method="get")) for i in range(70)})
    with Project(project, "--keep-going") as p:
        assert len(p.seen) < 15 and p.find("(70 functions, of which 1 cannot run.*--full-summary)"), p.seen
        assert get(p.find("^API .*: (http.*)") + "/f69")[0] == 200
        p.change("template.yaml", "/f69", "/last")
        p.wait("GET http.*/last")
    with Project(project, "--keep-going", "--full-summary") as p:
        assert p.find("GET http.*/f0 (.*)") == "(its function cannot run)" and p.find("(GET http.*/f69)$")


check_refusal()
check_list()
check_interpreter()
check_esbuild()
check_parameters()
check_emulator()
check_events_wait()
check_versions_wait()
check_models_and_wrappers()
check_undefined_validation()
check_summary()
print("a project runs as far as it can, and says what is missing")
