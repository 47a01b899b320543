"""`lambdainvoke dev` with several projects. The tests run the commands that its messages print."""

import json
import os
import re
import select
import subprocess
import sys
import tempfile
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from develop.launcher import CLI, HELLO, Folder, function, invoke, run_all, template
from develop.launcher_frameworks import FRAMEWORKS, with_frameworks
from harness import ServerProcess, wait_until
from serve import skip

# The framework spends most of its time on its schema, which launcher_frameworks.py covers.
WITHOUT_SCHEMA = """
const Module = require('node:module')
const load = Module._load
Module._load = (name, ...more) => name === './resolve-ajv-validate' ? async () => () => true : load(name, ...more)
"""
SHOW = "import os\ndef handler(e, c): return dict(os.environ)"
PROVIDER = "provider: {name: aws, runtime: python3.11, timeout: 28}\npackage: {excludeDevDependencies: false}\n"

FRONT = PROVIDER + """
service: front
useDotenv: true
custom: {sizes: {showroom: big, nojobs: small}}
functions:
  show:
    handler: app.handler
    events: [sqs: "${cf:worker-qa.JobsArn}"]
    environment:
      QUEUE: ${cf:worker-qa.JobsUrl}
      IMPORTED: !ImportValue worker-qa-url
      POOL: !Sub "${AWS::Region} ${ssm:/shop/pool}"
      LITERALS: ${self:custom.sizes.${ssm:/shop/site}, 'marked'} ${self:custom.sizes.${cf:worker-qa.Mode}, 'marked'}
      TEXTS: ${ssm:/shop/team} ${cf:Infra.Size} ${env:GREETING}
"""
WORKER = PROVIDER + """
service: worker
resources:
  Resources:
    Jobs: {Type: AWS::SQS::Queue}
  Outputs:
    JobsArn: {Value: !GetAtt Jobs.Arn}
    Mode: {Value: !Join ["", ["no", jobs]]}
    JobsUrl: {Value: !Ref Jobs}
    Exported: {Value: !Ref Jobs, Export: {Name: !Sub "${AWS::StackName}-url"}}
"""
# This app copies a finished cloud assembly, because CDK itself takes seconds to load.
CDK_APP = {
    "infra/cdk.json": json.dumps({"app": 'mkdir -p "$CDK_OUTDIR" && cp assembly/* "$CDK_OUTDIR"'}),
    "infra/assembly/manifest.json": json.dumps(
        {"artifacts": {"Infra": {"type": "aws:cloudformation:stack", "properties": {"templateFile": "Infra.template.json"}}}}),
    "infra/assembly/Infra.template.json": json.dumps(
        {"Resources": {"Jobs": {"Type": "AWS::SQS::Queue"}}, "Outputs": {"Size": {"Value": "large"}}})}


def without_schema(folder):
    folder.save("../quick.cjs", WITHOUT_SCHEMA)
    folder.env["NODE_OPTIONS"] = f"--require {folder.top}/quick.cjs"
    return folder


def parameter(name, value):
    return {"Type": "AWS::SSM::Parameter", "Properties": {"Name": name, "Type": "String", "Value": value}}


def list_commands(said):
    return re.findall(r"^    (lambdainvoke dev .*)", said, re.MULTILINE)


def start_printed(folder, command):
    env = folder.env | {"PATH": f"{os.path.dirname(CLI)}:{folder.env['PATH']}"}
    dev = ServerProcess(["sh", "-c", f"exec {command}"], cwd=folder.path, env=env)
    dev.wait_until_ready(lambda: "Hot reload is on" in dev.read_log())
    return dev


def each_command_of_the_question_works():
    def shared(team):
        secret = {"Type": "AWS::SecretsManager::Secret", "Properties": {"Name": "key", "SecretString": "open"}}
        return {"z/names/template.json": json.dumps({"Resources": {"Team": parameter("/shop/team", team)}}),
                "z/secrets/template.json": template(Key=secret, Users={"Type": "AWS::Cognito::UserPool"}, Pool=parameter("pool", {"Ref": "Users"}))}

    show = function(SHOW, Environment={"Variables": {"TEXT": "{{resolve:ssm:/shop/team}} {{resolve:secretsmanager:key}}",
                                                     "POOL": "{{resolve:ssm:pool}}"}})
    folder = Folder({"a/template.json": template(Show=show), **shared("blue"),
                     "b c/template.json": template(Built=function(None, CodeUri="out")),
                     "b c/Makefile": "build:\n\tmkdir -p out && cp main.py out/index.py", "b c/main.py": "def handler(e, c): return 1"})
    first, second, together = list_commands(folder.run("--region", "eu-west-1", status=2))
    with start_printed(folder, together) as dev:
        variables = invoke(dev, "Show")
        assert [variables["TEXT"], variables["AWS_REGION"], invoke(dev, "Built")] == ["blue open", "eu-west-1", 1], variables
        assert variables["POOL"].startswith("eu-west-1_"), variables
        for name, content in (shared("red") | {"b c/main.py": "def handler(e, c): return 2"}).items():
            folder.save(name, content)
        wait_until("both saves", lambda: [invoke(dev, "Show")["TEXT"], invoke(dev, "Built")] == ["red open", 2])
        assert "--build" not in dev.read_log(), dev.read_log()
    folder.save("a/template.json", HELLO)
    for command, name, result in ((first, "Hello", "hello"), (second, "Built", 2)):
        with start_printed(folder, command) as dev:
            assert invoke(dev, name) == result


def services_see_the_values_of_later_projects():
    shared = template(Users={"Type": "AWS::Cognito::UserPool"}, Pool=parameter("/shop/pool", {"Ref": "Users"}),
                      Team=parameter("/shop/team", "blue"), Site=parameter("/shop/site", "showroom"), Room={"Type": "AWS::SQS::Queue"})
    folder = with_frameworks({"front/serverless.yml": FRONT, "front/app.py": SHOW, "front/.env.qa": "GREETING=one", ".gitignore": ".env*",
                              "worker/serverless.yml": WORKER, "shared/template.json": shared, **CDK_APP})
    subprocess.run(["git", "init", "-q"], cwd=folder.path, check=True)
    with without_schema(folder).start("front", "infra", "worker", "shared", "--stage", "qa", "--listen", "127.0.0.1:9555") as dev:
        variables = invoke(dev, "front-qa-show")
        assert variables["QUEUE"] == variables["IMPORTED"] == "http://127.0.0.1:9555/000000000000/worker-qa-Jobs", variables
        assert variables["POOL"].startswith("us-east-1 us-east-1_"), variables
        assert variables["TEXTS"] == "blue large one", variables
        assert variables["LITERALS"] == "big small", variables
        assert "placeholder" not in dev.read_log(), dev.read_log()
        assert "is not created" not in dev.read_log(), dev.read_log()
        assert "invented ID" not in dev.read_log(), dev.read_log()
        folder.save("front/.env.qa", "GREETING=two")
        wait_until("the new .env", lambda: invoke(dev, "front-qa-show")["TEXTS"] == "blue large two")
        folder.save("shared/template.json", shared.replace("blue", "red"))
        wait_until("the other stack's new value", lambda: invoke(dev, "front-qa-show")["TEXTS"] == "red large two")


def compose_names_the_services_and_their_parameters():
    front = PROVIDER + "service: front\nfunctions: {show: {handler: app.handler, environment: {TEXT: '${param:queue}'}}}"
    compose = "services:\n  web: {path: front, config: web.yml, params: {queue: '${sls:stage} ${jobs.JobsUrl}'}}\n  jobs: {path: worker}"
    folder = with_frameworks({"app/serverless-compose.yml": compose, "app/front/web.yml": front, "app/front/app.py": SHOW,
                              "app/worker/serverless.yml": WORKER, "app/template.json": HELLO})
    with folder.start() as dev:
        assert invoke(dev, "Hello") == "hello"
        [command] = list_commands(dev.read_log())
    folder.save("app/serverless.yml", WORKER)
    assert {command, "lambdainvoke dev app/serverless.yml"} < set(list_commands(folder.run(status=2)))
    with start_printed(without_schema(folder), command) as dev:
        assert invoke(dev, "front-dev-show")["TEXT"] == "dev http://127.0.0.1:9001/000000000000/Jobs"
    for wrong, error in (("worker, dependsOn: web", "circular dependency"), ("gone", "correct the path of jobs")):
        folder.save("app/serverless-compose.yml", compose.replace("worker", wrong))
        assert error in folder.run("app/serverless-compose.yml", status=1)


def an_output_of_compose_sets_the_region_and_the_profile():
    infra = "service: infra\nprovider: {name: aws, region: eu-central-1}\nresources: {Outputs: {region: {Value: '${self:provider.region}'}, who: {Value: %s}}}"
    show = "\npackage: {excludeDevDependencies: false}\nfunctions: {show: {handler: app.handler, environment: {TEXT: '${self:provider.profile, \"\"}'}}}"
    compose = """services:
  api: {path: api, params: {region: '${infra.region}', profile: '${infra.who}'}}
  web: {path: web, region: '${infra.region}'}
  infra: {path: infra}"""
    folder = without_schema(with_frameworks({
        "serverless-compose.yml": compose, "infra/serverless.yml": infra % "ada", "api/app.py": SHOW, "web/app.py": SHOW,
        "api/serverless.yml": "service: api\nprovider: {name: aws, runtime: python3.11, timeout: 28, region: '${param:region}', profile: '${param:profile}'}" + show,
        "web/serverless.yml": "service: web\nprovider: {name: aws, runtime: python3.11, timeout: 28}" + show}))
    with folder.start() as dev:
        variables = invoke(dev, "api-dev-show")
        assert [variables["AWS_REGION"], variables["TEXT"]] == ["eu-central-1", "ada"], variables
        assert "--stage dev --region eu-central-1" in dev.read_log(), dev.read_log()
        folder.save("infra/serverless.yml", infra % "bob")
        wait_until("the new output", lambda: invoke(dev, "api-dev-show")["TEXT"] == "bob")
    folder.save("serverless-compose.yml", compose.replace("'${infra.region}',", "'${infra.typo}',"))
    assert "which no service has: infra.typo" in folder.run("--synth", "--reuse", status=1)


def a_deeper_project_is_offered_and_a_failed_one_is_left_out():
    folder = Folder({"template.json": HELLO, "infra/cdk.json": '{"app": "false"}', "infra/package.json": '{"dependencies": {"absent": "1"}}'})
    [together] = list_commands(folder.run("--dry-run"))
    assert together == "lambdainvoke dev template.json infra/cdk.json --dry-run"
    said = folder.run(*together.split()[2:-1], status=1)
    assert "(cd ./infra && npm install)" in said, said
    with start_printed(folder, *list_commands(said)) as dev:
        assert invoke(dev, "Hello") == "hello"


def a_failed_service_of_compose_is_left_out():
    api = PROVIDER + "service: api\nfunctions: {show: {handler: app.handler, environment: {TEXT: '${param:team}'}}}"
    folder = with_frameworks({"serverless-compose.yml": "services: {api: {path: api, params: {team: blue}}, web: {path: web}}",
                              "api/serverless.yml": api, "api/app.py": SHOW,
                              "web/cdk.json": '{"app": "echo more >> page.html; false"}', "web/Makefile": "build:\n\ttouch compiled"})
    said = without_schema(folder).run("serverless-compose.yml", status=1)
    [command] = list_commands(said.partition("make build")[0])
    assert list_commands(said) == [command, command] and said.count("serverless package") == 1, said
    with start_printed(folder, command) as dev:
        assert invoke(dev, "api-dev-show")["TEXT"] == "blue"
        assert "serverless package" not in dev.read_log(), dev.read_log()
    assert "but is wbe" in folder.run("api", "web", "--exclude", "wbe", status=2)
    assert "leaves no project" in folder.run("web", "--exclude=web", status=2)


def unconnected_stacks_get_advice():
    jobs = {"Resources": {"Jobs": {"Type": "AWS::SQS::Queue"}},
            "Outputs": {"Queue": {"Value": {"Fn::GetAtt": "Jobs.Arn"}, "Export": {"Name": "b-queue"}}, "Url": {"Value": {"Ref": "Jobs"}}}}
    show = function(SHOW, Timeout=30, Environment={"Variables": {"URL": {"Ref": "Url"}, "OTHER": {"Fn::ImportValue": "prod-queue"}}},
                    Events={"Job": {"Type": "SQS", "Properties": {"Queue": {"Ref": "Queue"}}}})
    parameters = {name: {"Type": "String"} for name in jobs["Outputs"]}
    folder = Folder({"a.json": template(parameters, Show=show), "b/template.json": json.dumps(jobs)})
    with folder.start("a.json", "b") as dev:
        said = dev.read_log()
    assert "\n    b-queue (b/template.json)" in said, said
    with start_printed(folder, *list_commands(said)) as dev:
        assert invoke(dev, "Show")["URL"] == "http://127.0.0.1:9001/000000000000/Jobs"


def an_output_is_reused_until_a_file_changes():
    folder = Folder(CDK_APP)
    folder.run("--synth")
    assert "reusing" in folder.run("--reuse", "--dry-run")
    assert "reusing" not in folder.run("--synth")
    folder.save("settings.txt", "new")
    assert "reusing" not in folder.run("--synth", "--reuse")
    assert "reusing" not in folder.run("--synth", "--reuse", "--region", "eu-west-1")
    folder.save("other/template.json", HELLO)
    folder.run("--synth", "infra", "other")
    folder.save("other/config.ts", "the app does not import this")
    assert "reusing" in folder.run("--synth", "infra", "other", "--reuse")
    folder.save("infra/app.ts", "import '../other/config'")
    folder.run("--synth", "infra", "other")
    folder.save("other/config.ts", "now it does")
    assert "reusing" not in folder.run("--synth", "infra", "other", "--reuse")


def builds_get_a_default_region_but_no_variable():
    command = f"{sys.executable} app.py"
    app = "import boto3, os\nprint('got', boto3.Session().region_name, os.getenv('AWS_REGION'), os.getenv('AWS_DEFAULT_REGION'))"
    folder = Folder({"cdk.json": json.dumps({"app": command}), "app.py": app})
    assert "got us-east-1 None None" in folder.run("--synth")
    assert "got eu-west-1 None None" in folder.run("--without-aws", command, "--region", "eu-west-1")


def fake_framework(name, version, script, service):
    folder = Folder({"serverless.yml": PROVIDER + service, "app.py": SHOW, "node_modules/.bin/serverless": f"#!/bin/sh\n{script}",
                     f"node_modules/{name}/package.json": json.dumps({"name": name, "version": version})})
    (folder.path / "node_modules/.bin/serverless").chmod(0o755)
    folder.env["HOME"] = str(folder.top)
    return folder


def supply_version_3(folder, *paths):
    marker = Path(re.search("touch '(.*)'", folder.run(*paths, "--serverless-3", status=1))[1])
    marker.parent.mkdir()
    marker.with_name("node_modules").symlink_to(FRAMEWORKS)
    marker.touch()


def a_login_or_another_version_has_a_remedy():
    service = ("org: example\napp: shop\nservice: shop\nframeworkVersion: '4'\nstages: {default: {params: {team: blue}}}\n"
               "functions: {show: {handler: app.handler, environment: {TEXT: '${param:team}'}}}")
    assert "has the frameworkVersion 4, but version 3" in fake_framework("serverless", "3.40.0", "false", service).run(status=1)
    assert "remove `org`" in fake_framework("serverless", "3.40.0", "false", "org: example").run("--aws-credentials", status=1)
    folder = fake_framework("serverless", "4.1.0", "false", service)
    [command] = list_commands(folder.run(status=1))
    supply_version_3(folder)
    with start_printed(without_schema(folder), command) as dev:
        assert invoke(dev, "shop-dev-show")["TEXT"] == "blue"


def osls_4_can_require_modules_and_gets_placeholders():
    parser = "node_modules/osls/lib/configuration/variables/parse.js"
    folder = fake_framework("osls", "4.3.1", f"""echo "$NODE_OPTIONS"; node -p 'require("./{parser}")()[0].sources[1].value'""", "")
    folder.save(parser, "module.exports = () => [{sources: [{type: 'ssm', address: {value: '/db'}}]}]")
    said = folder.run("--synth")
    assert "${ssm:/db} = fake-db" in said and "plugins.cjs" not in said, said


def each_stack_has_its_own_code_and_file_name():
    def queue(name):
        return {"Type": "AWS::SQS::Queue", "Properties": {"QueueName": name}}

    def reader(name):
        return function(None, Timeout=30, Role={"Fn::GetAtt": "Role.Arn"},
                        Events={"Job": {"Type": "SQS", "Properties": {"Queue": f"arn:aws:sqs:us-east-1:000000000000:{name}"}}})

    trust = {"Statement": [{"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}]}
    role = {"Type": "AWS::IAM::Role", "Properties": {"AssumeRolePolicyDocument": trust}}
    nested = {"Type": "AWS::Serverless::Application", "Properties": {"Location": "inner.json"}}
    folder = Folder({"a/template.json": template(First=function(None), Top=queue("top"), Inner=nested), "a/inner.json": template(Low=queue("low")),
                     "b/template.json": template(Second=reader("top"), Third=reader("low"), Role=role),
                     **{f"{name}/index.py": f"def handler(e, c): return '{name}'" for name in "ab"}})
    with folder.start("a", "b") as dev:
        assert [invoke(dev, "First"), invoke(dev, "Second")] == ["a", "b"]
        for expected in ("Second.* from b\\b", "pass in .{Top.Arn} from a/template.json", "pass in .{Low.Arn} from a/inner.json"):
            assert re.search(expected, dev.read_log()), dev.read_log()


def a_mapping_finds_the_queue_of_a_later_stack():
    event = {"Type": "SQS", "Properties": {"Queue": "arn:aws:sqs:us-east-1:000000000000:Jobs"}}
    folder = Folder({"a.json": template(Show=function(SHOW, Timeout=30, Events={"Job": event})), "b.json": template(Jobs={"Type": "AWS::SQS::Queue"})})
    with folder.start("a.json", "b.json") as dev:
        assert "new, empty" not in dev.read_log(), dev.read_log()
        with urllib.request.urlopen("http://127.0.0.1:9001/2015-03-31/event-source-mappings") as response:
            assert len(json.load(response)["EventSourceMappings"]) == 1


def a_route_delivers_its_message_or_logs_the_refusal():
    def route(form):
        return {"post": {"responses": {"200": {"description": "sent"}}, "x-amazon-apigateway-integration": {
            "type": "aws", "httpMethod": "POST", "uri": "arn:aws:apigateway:us-east-1:sqs:path/000000000000/Jobs",
            "requestParameters": {"integration.request.header.Content-Type": "'application/x-www-form-urlencoded'"},
            "requestTemplates": {"application/json": form}, "responses": {"default": {"statusCode": "200"}}}}}

    def fields(prefix, *pairs):
        return "".join(f"&{prefix}.1.{each}" for each in pairs)

    colour = fields("MessageAttributes", "Name=colour", "Value.DataType=String", "Value.StringValue=red")
    colour += "&MessageAttribute.2.Name=size&MessageAttribute.2.Value.DataType=Number&MessageAttribute.2.Value.StringValue=9"
    late = fields("SendMessageBatchRequestEntry", "Id=a", "MessageBody=b", "DelaySeconds=9999")
    many = "".join(f"&SendMessageBatchRequestEntry.{n}.{each}" for n in range(2, 10) for each in (f"Id=n{n}", "MessageBody=" + "x" * 200))
    paths = {"/good": route(f"Action=SendMessage&MessageBody=hi{colour}"), "/bad": route("Action=SendMessage&Body=hi"),
             "/batch": route(f"Action=SendMessageBatch{many}{late}")}
    api = {"Type": "AWS::Serverless::Api", "Properties": {"StageName": "dev", "DefinitionBody": {"openapi": "3.0.1", "paths": paths}}}
    read = function("def handler(e, c): print('got', *e['Records'][0]['messageAttributes'])", Timeout=30,
                    Events={"Job": {"Type": "SQS", "Properties": {"Queue": {"Fn::GetAtt": "Jobs.Arn"}}}})
    folder = Folder({"template.json": template(Api=api, Read=read, Jobs={"Type": "AWS::SQS::Queue"})})

    def post_all():
        for path in paths:
            urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:3000{path}", b"{}", {"Content-Type": "application/json"})).close()

    for options in ([], ["--log", "json"], ["--log-level", "debug"]):
        with ServerProcess([f"{CLI}d", "--template", "template.json", *options], cwd=folder.path, env=folder.env) as server:
            server.wait_until_ready(lambda: "Hot reload is on" in server.read_log())
            post_all()
            server.wait_for_log("/bad: sqs has refused.*MessageBody.*Request: " + ("POST" if "debug" in options else "not shown"))
    with folder.start() as dev:
        post_all()
        assert dev.wait_for_log("got (colour.*)")[1].startswith("colour size"), dev.read_log()
        dev.wait_for_log("/bad: sqs has refused.*status 400.*MessageBody.*Request: POST /0+/Jobs Action=SendMessage&Body=hi")
        dev.wait_for_log('/batch: sqs has refused.*status 200.: {"Id":"a".*Action=SendMessageBatch.*DelaySeconds=9999')
        assert dev.read_log().count("has refused") == 2, dev.read_log()


def a_failed_condition_does_not_log_the_stored_item():
    put = {"TableName": "Users", "Item": {"id": {"S": "ada"}, "word": {"S": "$input.params('word')"}},
           "ConditionExpression": "attribute_not_exists(id)", "ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
    paths = {"/": {"get": {"responses": {"200": {"description": "put"}}, "x-amazon-apigateway-integration": {
        "type": "aws", "httpMethod": "POST", "uri": "arn:aws:apigateway:us-east-1:dynamodb:action/PutItem",
        "requestTemplates": {"application/json": json.dumps(put)}, "responses": {"default": {"statusCode": "200"}}}}}}
    api = {"Type": "AWS::Serverless::Api", "Properties": {"StageName": "dev", "DefinitionBody": {"openapi": "3.0.1", "paths": paths}}}
    folder = Folder({"template.json": template(Api=api, Users={"Type": "AWS::Serverless::SimpleTable", "Properties": {"TableName": "Users"}})})
    with folder.start() as dev:
        for word in ("sesame", "other"):
            with urllib.request.urlopen(urllib.request.Request("http://127.0.0.1:3000/", headers={"word": word})) as response:
                body = response.read()
        assert b"sesame" in body, body
        dev.wait_for_log("dynamodb has refused.*ConditionalCheckFailed")
        assert "sesame" not in dev.read_log(), dev.read_log()


def all_pools_and_clients_exist_and_any_sender_is_accepted():
    code = """import boto3
def handler(e, c):
    message = {"Subject": {"Data": "Hi"}, "Body": {"Text": {"Data": "Hi"}}}
    to = {"ToAddresses": ["ada@example.com"]}
    boto3.client("ses").send_email(Source="shop@example.com", Destination=to, Message=message)
    boto3.client("sesv2").send_email(FromEmailAddress="shop@example.com", Destination=to, Content={"Simple": message})
    client = boto3.client("ssm").get_parameter(Name="client")["Parameter"]["Value"]
    return boto3.client("cognito-idp").sign_up(ClientId=client, Username="ada", Password="Invented-123")"""
    pool = {"Resources": {"Pool": {"Type": "AWS::Cognito::UserPool"}}, "Outputs": {"Id": {"Value": {"Ref": "Pool"}, "Export": {"Name": "pool"}}}}
    client = {"Type": "AWS::Cognito::UserPoolClient", "Properties": {"UserPoolId": {"Fn::ImportValue": "pool"}}}
    folder = Folder({"a.json": template(Join=function(code), Client=client, Id=parameter("client", {"Ref": "Client"})), "b.json": json.dumps(pool)})
    with folder.start("a.json", "b.json") as dev:
        assert "UserSub" in invoke(dev, "Join"), dev.read_log()
        assert "AWS_SECRET_ACCESS_KEY=test AWS_ENDPOINT_URL=http://127.0.0.1:9001" in dev.read_log(), dev.read_log()


def a_parameter_gets_the_real_value_of_an_output():
    def show(pool, key):
        return function(SHOW, Environment={"Variables": {"POOL": {"Ref": pool}, "KEY": key}})

    auth = json.loads(template({"KeyId": {"Type": "String", "Default": "own"}}, Owner=show("Pool", {"Ref": "KeyId"}),
                               Pool={"Type": "AWS::Cognito::UserPool"}, Key={"Type": "AWS::KMS::Key"}))
    auth["Outputs"] = {"PoolId": {"Value": {"Ref": "Pool"}}, "KeyId": {"Value": {"Ref": "Key"}, "Export": {"Name": "key"}}}
    api = template({name: {"Type": "String"} for name in auth["Outputs"]}, User=show("PoolId", {"Ref": "KeyId"}))
    folder = Folder({"auth/template.json": json.dumps(auth), "api/template.json": api})
    [command] = list_commands(folder.run("api", "auth", "--dry-run"))
    with start_printed(folder, command.replace("--dry-run", "")) as dev:
        owner, user = invoke(dev, "Owner"), invoke(dev, "User")
        assert owner["POOL"] == user["POOL"] != "us-east-1_Pool", user
        assert owner["KEY"] == "own" and re.search("CloudFormation: .*Key", dev.read_log()), dev.read_log()
    given = ["./api", "./auth", "--dry-run", "--parameter"]
    for path in ("./auth", "api/../auth", folder.path / "auth"):
        folder.run(*given, f"PoolId=Fn::Output:{path}/template.json:PoolId")
    said = folder.run(*given, "PoolId=Fn::Output:auth/template.json:Gone", status=1)
    assert "no other project provides" in said and "only available in AWS" not in said, said


def stack(parameters, outputs):
    show = function(SHOW, Environment={"Variables": {name: {"Ref": name} for name in parameters}})
    document = json.loads(template({name: {"Type": "String", **rules} for name, rules in parameters.items()}, Show=show))
    return json.dumps(document | {"Outputs": {name: {"Value": "real"} for name in outputs}})


def a_misspelled_output_gets_the_valid_ones():
    folder = Folder({"a.json": stack({"Id": {}}, []), "b.json": stack({}, ["PoolId"])})
    said = folder.run("a.json", "b.json", "--dry-run", "--parameter", "Id=Fn::Output:b.json:Typo", status=1)
    assert "\n    Fn::Output:b.json:PoolId" in said and "Outputs" in said, said


def an_empty_default_is_offered_an_output_unless_that_is_circular():
    def list_offered(*words):
        return re.findall(r"(\w+)=Fn::Output", "".join(list_commands(folder.run("a.json", "b.json", "--dry-run", *words))))

    empty = {"Default": ""}
    folder = Folder({"a.json": stack({"Pool": {}, "Client": empty, "Url": empty, "Stage": {"Default": "dev"}}, ["Url", "Site"]),
                     "b.json": stack({}, ["Pool", "Client", "Stage"])})
    assert list_offered() == ["Pool", "Client"]
    assert list_offered("--parameter", "Pool=mine") == ["Client"]
    assert list_offered("--parameter", "Client=mine") == ["Pool"]
    folder.save("b.json", stack({"Site": empty}, ["Pool"]))
    assert list_offered() == ["Pool"]


def a_service_is_postponed_while_its_provider_is_broken():
    folder = with_frameworks({"a/serverless.yml": PROVIDER + "service: a\nbad: [",
                              "b/serverless.yml": PROVIDER + "service: b\ncustom: {x: '${cf:a-dev.X}'}"})
    said = without_schema(folder).run("a", "b", status=1)
    assert "Cannot parse" in said and "b/serverless.yml is built later" in said and "calls an AWS service" not in said, said
    assert "the build of a/serverless.yml has failed" in said, said


def a_refused_resource_shows_the_code_and_the_message():
    client = {"Type": "AWS::Cognito::UserPoolClient", "Properties": {"UserPoolId": "a_a'b"}}
    with Folder({"template.json": template(Show=function(SHOW), Web=client)}).start() as dev:
        assert "failed: ResourceNotFoundException: User pool a_a'b does not exist" in dev.read_log(), dev.read_log()


def a_stop_during_a_background_save_is_no_failure():
    """The saving process blocks, because its file is a named pipe that is too small for the item."""
    put = function("import boto3\ndef handler(e, c): boto3.resource('dynamodb').Table('Notes').put_item(Item={'id': 'a', 'text': 'x' * 300000})")
    folder = Folder({"template.json": template(Put=put, Notes={"Type": "AWS::Serverless::SimpleTable"})})
    pipe = folder.path / "data/emulator/dynamodb.json.tmp"
    with folder.start("--data", "data") as dev:
        invoke(dev, "Put")
        wait_until("the first save", lambda: not pipe.with_name("unsaved").exists())
        os.mkfifo(pipe)
        invoke(dev, "Put")
        with open(os.open(pipe, os.O_RDWR), "rb") as reader:
            assert select.select([reader], [], [], 100)[0], "no background save"
            pipe.unlink()
            dev.stop()
        assert "cannot save" not in dev.read_log(), dev.read_log()
    assert "Notes" in pipe.with_suffix("").read_text()


def plugins_of_each_module_format_load():
    plugin = "export default class { constructor() { console.log('loaded', import.meta.url) } }"
    folder = with_frameworks({"serverless.yml": PROVIDER + "service: shop\nplugins: [./entry.cjs, ./plain.mjs, ./waiting.mjs]",
                              "entry.cjs": "module.exports = process.features.require_module ? require('./inner.mjs').default : class {}",
                              "inner.mjs": plugin, "plain.mjs": plugin, "waiting.mjs": f"await 0; {plugin}"})
    can_require = subprocess.check_output(["node", "-p", "process.features.require_module"], text=True).strip() == "true"
    said = without_schema(folder).run("--synth")
    assert said.count("loaded file:") == (3 if can_require else 2), said


def a_service_for_version_4_gets_its_dotenv_files():
    text = "${env:A} ${env:B} ${env:C} ${env:D} ${env:AWS_PROFILE, 'hidden'} ${param:title, 'none'} ${env:URL} ${env:AWS_BEARER_TOKEN_X, 'hidden'}"
    service = f'service: api\nframeworkVersion: "4"\nfunctions: {{show: {{handler: app.handler, description: "{text}"}}}}'
    folder = with_frameworks({"serverless-compose.yml": "services: {api: {path: api, params: {title: null}}}", ".env": "A=top\nAWS_PROFILE=mine",
                              "api/serverless.yml": PROVIDER + service, "api/app.py": SHOW, "api/.env.dev": "A=dev\nB=dev", "api/.env": "B=own\nC=own\nD=own\nURL=http://$A/${C:-none}\nAWS_BEARER_TOKEN_X=invented"})
    folder.env["D"] = "shell"
    supply_version_3(folder, "api")
    without_schema(folder).run("serverless-compose.yml", "--synth", "--serverless-3")
    assert "top dev own shell hidden none http://top/own hidden" in (folder.path / "api/.serverless/cloudformation-template-update-stack.json").read_text()


def a_save_builds_and_delays_only_its_own_service():
    def service(name, text):
        plain = "resources: {Parameters: {Size: {Type: String, Default: big}}}\n"
        return PROVIDER + plain + f"service: {name}\nplugins: [./gate.js]\nfunctions: {{show: {{handler: app.handler, environment: {{TEXT: {text}}}}}}}"

    gate = """require('child_process').execSync('basename "$PWD" >> "$HOME/built"; while [ -e "$HOME/hold" ]; do sleep 0.1; done')
              module.exports = class {}"""
    folder = with_frameworks({})
    for name in "ab":
        for file, content in {"serverless.yml": service(name, "old"), "app.py": SHOW, "gate.js": gate}.items():
            folder.save(f"{name}/{file}", content)
    built, hold = folder.top / "built", folder.top / "hold"
    with without_schema(folder).start("a", "b") as dev:
        built.write_text("")
        hold.touch()
        folder.save("b/serverless.yml", service("b", "new"))
        wait_until("the build", built.read_text)
        assert invoke(dev, "a-dev-show")["TEXT"] == "old"
        hold.unlink()
        assert invoke(dev, "b-dev-show")["TEXT"] == "new"
        assert built.read_text() == "b\n"


def a_project_is_built_for_each_folder_that_it_reaches():
    folder = Folder({**CDK_APP, "b/template.json": HELLO, "c/template.json": HELLO, "c/package.json": '{"name": "pricing"}',
                     "b/x.ts": "import '../c/x'", "README.md": "See ./b and ./c", "serverless-compose.yml": "services: {c: {path: ./c}}",
                     **{f"serverless-compose.{suffix}": '{"services": {"c": {"path": "./c"}}}' for suffix in ("ts", "js", "json")}})

    def is_built_after_a_save():
        folder.run("--synth", "infra", "b", "c")
        folder.save("c/x.ts", os.urandom(8).hex())
        return "reusing" not in folder.run("--synth", "infra", "b", "c", "--reuse")

    for name, text in (("infra/app.ts", "import '../b/x'"), ("infra/app.ts", "import 'pricing'"), ("shared/x.ts", "import '../c/x'"),
                       ("tsconfig.json", '{"compilerOptions": {"paths": {"~/*": ["c/*"]}}}')):
        folder.save(name, text)
        assert is_built_after_a_save(), text
        folder.save(name, "")
    assert not is_built_after_a_save()
    (folder.path / "infra/linked").symlink_to("../c")
    assert is_built_after_a_save()


def a_service_that_uses_the_saved_project_waits():
    uses = {"file": "'${file(../b/c.yml):t}'", "cf": "'${cf:b-dev.Text}'", "imports": "!ImportValue text", "given": "!Ref Text"}
    outputs = "service: b\nresources: {Outputs: {Text: {Value: '${file(c.yml):t}', Export: {Name: text}}}}"
    folder = with_frameworks({"b/serverless.yml": PROVIDER + outputs, "b/c.yml": "t: old"})
    for name, text in uses.items():
        folder.save(f"{name}/serverless.yml", PROVIDER + f"service: {name}\nfunctions: {{show: {{handler: app.handler, environment: {{TEXT: {text}}}}}}}")
        folder.save(f"{name}/app.py", SHOW)
    with open(folder.path / "given/serverless.yml", "a") as file:
        file.write("\nresources: {Parameters: {Text: {Type: String}}}")
    reference = "Text=Fn::Output:b/.serverless/cloudformation-template-update-stack.json:Text"
    with without_schema(folder).start("b", *uses, "--parameter", reference) as dev, ThreadPoolExecutor(len(uses)) as pool:
        folder.save("b/c.yml", "t: new")
        texts = list(pool.map(lambda name: invoke(dev, f"{name}-dev-show")["TEXT"], uses))
        assert texts == ["new"] * len(uses), texts


def a_function_gets_the_esbuild_of_its_own_project():
    bundled = function(None, "nodejs22.x", CodeUri="../src") | {"Metadata": {"BuildMethod": "esbuild", "BuildProperties": {"EntryPoints": ["index.js"]}}}
    folder = Folder({"a/template.json": HELLO, "b/template.json": template(Bundled=bundled), "src/index.js": "exports.handler = async () => 1"})
    for name in "ab":
        folder.save(f"{name}/node_modules/.bin/esbuild", f"#!/bin/sh\necho esbuild of {name} >&2; false")
        (folder.path / name / "node_modules/.bin/esbuild").chmod(0o755)
    with folder.start("a", "b") as dev:
        dev.wait_for_log("esbuild of [ab]")
        assert "esbuild of b" in dev.read_log(), dev.read_log()


def the_error_of_a_framework_comes_first_and_last():
    folder = Folder({"cdk.json": '{"app": "echo real error; false"}', "Makefile": "build:\n\t@echo other error; false"})
    said = folder.run(status=1)
    assert re.findall(r"^(\w+) error$", said, re.MULTILINE) == ["real", "other", "real"] and "--aws-credentials" not in said, said


def only_installed_packages_get_bytecode():
    """The virtual environment is not below /tmp, which is read-only for a function with mounts."""
    folder = Folder({"template.json": template(Show=function(None)), "index.py": "import sys, word\ndef handler(e, c): return sys.dont_write_bytecode"})
    with tempfile.TemporaryDirectory(dir="/var/tmp") as venv:
        subprocess.run([sys.executable, "-m", "venv", "--without-pip", venv], check=True)
        [packages] = Path(venv).glob("lib/*/site-packages")
        (packages / "word.py").touch()
        folder.env["PATH"] = f"{venv}/bin:{folder.env['PATH']}"
        with folder.start() as dev:
            assert invoke(dev, "Show") is True
        assert list(packages.rglob("word.*.pyc")) and not list(folder.path.rglob("*.pyc"))


if __name__ == "__main__":
    if not (FRAMEWORKS / "serverless").is_dir():
        skip("the Serverless Framework is missing: make all-deps")
    run_all(each_command_of_the_question_works, services_see_the_values_of_later_projects, compose_names_the_services_and_their_parameters,
            an_output_of_compose_sets_the_region_and_the_profile,
            a_deeper_project_is_offered_and_a_failed_one_is_left_out, unconnected_stacks_get_advice, an_output_is_reused_until_a_file_changes,
            a_login_or_another_version_has_a_remedy, osls_4_can_require_modules_and_gets_placeholders,
            builds_get_a_default_region_but_no_variable, a_failed_service_of_compose_is_left_out,
            each_stack_has_its_own_code_and_file_name,
            a_mapping_finds_the_queue_of_a_later_stack,
            a_route_delivers_its_message_or_logs_the_refusal,
            a_failed_condition_does_not_log_the_stored_item,
            all_pools_and_clients_exist_and_any_sender_is_accepted,
            a_parameter_gets_the_real_value_of_an_output,
            a_misspelled_output_gets_the_valid_ones,
            an_empty_default_is_offered_an_output_unless_that_is_circular,
            a_service_is_postponed_while_its_provider_is_broken,
            a_refused_resource_shows_the_code_and_the_message,
            a_stop_during_a_background_save_is_no_failure,
            plugins_of_each_module_format_load,
            a_service_for_version_4_gets_its_dotenv_files,
            a_save_builds_and_delays_only_its_own_service,
            a_project_is_built_for_each_folder_that_it_reaches,
            a_service_that_uses_the_saved_project_waits,
            a_function_gets_the_esbuild_of_its_own_project,
            the_error_of_a_framework_comes_first_and_last,
            only_installed_packages_get_bytecode)
