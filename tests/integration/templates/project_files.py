"""The files around a template: samconfig, --env-vars, and code that changes through links, clean builds and the function's own writes."""
import json
import os
import shutil
import subprocess

from harness import ServerProcess
from project import NODE, Project
from serve import BUILD, skip

TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Parameters:
  Stage: {Type: String, Default: dev}
  Note: {Type: String, Default: none}
Resources:
  Show:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.13
      CodeUri: service/out
      Handler: app.handler
      Timeout: 30
      Environment:
        Variables: {STAGE: !Ref Stage, NOTE: !Ref Note, STACK: !Ref AWS::StackName, WHERE: !Ref AWS::Region}
"""
TOML = "version = 0.1\n[default.global.parameters]\n"
YAML = "version: 0.1\ndefault:\n  deploy:\n    parameters:\n      parameter_overrides:"
OVERRIDES = TOML + "parameter_overrides = "
LONG = "1234567890123456789"

# The files, and the variables that they give. The SAM CLI reads the same, except that it insists on a version and refuses a byte-order mark,
# and that it rounds a decimal fraction.
READABLE = [
    ({"samconfig.toml": OVERRIDES + r'"Note=\"{\\\"a\\\":\\\"b c\\\"}\" Stage=\"qa\""'}, {"NOTE": '{"a":"b c"}', "STAGE": "qa"}),
    ({"samconfig.toml": OVERRIDES + '"Note=it\'s Stage=qa"'}, {"NOTE": "it's", "STAGE": "qa"}),
    ({"samconfig.toml": OVERRIDES + r'"Note=\"gr\u00f6\u00dfe \U0001F600\""'}, {"NOTE": "größe 😀"}),
    ({"samconfig.toml": OVERRIDES + "'ParameterKey=Note,ParameterValue=a\\ b ParameterKey=Stage,ParameterValue=qa'"}, {"NOTE": "a b", "STAGE": "qa"}),
    ({"samconfig.toml": OVERRIDES + '"""\\\n  Note=a \\\n  Stage=qa"""'}, {"NOTE": "a", "STAGE": "qa"}),
    ({"samconfig.toml": OVERRIDES + '[\n  "Stage=qa", # a comment ]\n  {Note = ["a", 2]},\n]'}, {"NOTE": "a,2", "STAGE": "qa"}),
    ({"samconfig.toml": '[default.global.parameters.parameter_overrides]\n"Note" = 1_000\nStage = true'}, {"NOTE": "1000", "STAGE": "True"}),
    ({"samconfig.toml": "[[default.deploy.parameters.parameter_overrides]]\nNote = 'C:\\a'"}, {"NOTE": "C:\\a"}),
    ({"samconfig.toml": '\ufeffversion = 0.1\r\n[default]\r\nglobal.parameters.parameter_overrides = "Stage=qa"\r\n'}, {"STAGE": "qa"}),
    ({"samconfig.toml": OVERRIDES + '"file://p/one.yaml"', "p/one.yaml": "Stage: qa\n$include: file://two.toml\n", "p/two.toml": "Note = 2.5"},
     {"STAGE": "qa", "NOTE": "2.5"}),
    ({"samconfig.toml": TOML + 'stack_name = "shop"\nregion = "eu-west-1"'}, {"STACK": "shop", "WHERE": "eu-west-1"}),
    ({"samconfig.yaml": YAML + "\n        - Stage: 7\n        - Note: [a, b]\n"}, {"STAGE": "7", "NOTE": "a,b"}),
    ({"samconfig.yaml": YAML + f"\n        Stage: {LONG}\n        Note: [0.{LONG}, 3.10]\n"}, {"STAGE": LONG, "NOTE": f"0.{LONG},3.10"}),
    ({"samconfig.toml": OVERRIDES + f"{{Stage = {LONG}, Note = +1_{LONG}}}"}, {"STAGE": LONG, "NOTE": "1" + LONG}),
    ({"samconfig.toml": TOML + 'env_vars = "env.json"', "env.json": f'{{"Show": {{"STAGE": {LONG}, "NOTE": {{"a": [-{LONG}]}}}}}}'},
     {"STAGE": LONG, "NOTE": f'{{"a":[-{LONG}]}}'}),
    ({"samconfig.yml": YAML + " Stage=qa\n"}, {"STAGE": "qa"}),
    ({"samconfig.toml": '[default.local_start_api.parameters]\nenv_vars = "env.json"', "env.json": '\ufeff{"Show": {"NOTE": "from the file"}}'},
     {"NOTE": "from the file"}),
    ({"samconfig.toml": TOML + 'env_vars = ".env"', ".env": '# a comment\r\nexport STAGE=qa # another\r\nNOTE="a\\t${STAGE} #1\r\n${NOT_SET_ANYWHERE:-b}"\r\n'},
     {"STAGE": "qa", "NOTE": "a\tqa #1\nb"}),
    ({"samconfig.toml": TOML + 'env_vars = ".env"', ".env": "# a comment\rexport\t'STAGE'\u00a0=\u00a0qa\u00a0# another\rNOTE='a\rb'\u00a0\r"},
     {"STAGE": "qa", "NOTE": "a\nb"}),
]
# The files, the options, and a part of the error.
WRONG = [
    ({"samconfig.toml": TOML}, ["--config-env", "prod"], "no such environment; it has: default"),
    ({}, ["--config-env", "prod"], "has no samconfig.toml"),
    ({"samconfig.toml": OVERRIDES + '"Stage=qa\n'}, [], "samconfig.toml: error: line 3: a string has no closing quote"),
    ({"samconfig.toml": TOML + "region = eu-west-1\n"}, [], "line 3: expected a value; put text in quotes"),
    ({"samconfig.toml": OVERRIDES + "[" * 100}, [], "nested too deeply"),
    ({"samconfig.toml": OVERRIDES + '"qa"'}, [], '"qa" is not NAME=VALUE'),
    ({"samconfig.toml": OVERRIDES + '"file://none.yaml"'}, [], "none.yaml: error: No such file"),
    ({"samconfig.toml": OVERRIDES + '"file://a.yaml"', "a.yaml": "$include: file://a.yaml"}, [], "includes itself"),
    ({"samconfig.yaml": "default:\n  a: [\n"}, [], "samconfig.yaml:3: error: "),
    ({"vars": "A=1\nB\n"}, ["--env-vars", "vars"], "vars:2: error: expected NAME=VALUE"),
    ({"vars": "A=1\rB\r"}, ["--env-vars", "vars"], "vars:2: error: expected NAME=VALUE"),
    ({"vars": '{\n"Show": {"A": 1,}}'}, ["--env-vars", "vars"], "vars:2: error: invalid JSON"),
    ({"vars": "A\0=\0"}, ["--env-vars", "vars"], "save it as UTF-8"),
    ({}, ["--strict", "--parameter", "Stag=qa"], 'error: the template has no parameter "Stag"'),
]


def test_configuration():
    for files, wanted in READABLE:
        with Project({"template.yaml": TEMPLATE, "service/out/app.py": "", **files}, "--strict") as project:
            variables = json.loads(project.host.call("GET", "/2015-03-31/functions/Show/configuration")[2])["Environment"]["Variables"]
            assert variables == {"STAGE": "dev", "NOTE": "none", "STACK": "local", "WHERE": "us-east-1", **wanted}, (files, variables)
    for files, options, says in WRONG:
        project = Project({"template.yaml": TEMPLATE, **files})
        run = subprocess.run([os.path.join(BUILD, "lambdainvoked"), "--template", "template.yaml", "--dry-run", *options], cwd=project.folder.name,
                             capture_output=True, text=True, check=False)
        assert run.returncode == 1 and run.stderr.count(says) == 1, (files, run.stderr)


def test_the_server_points_to_a_template_that_it_does_not_run():
    project = Project({"template.yaml": TEMPLATE})
    with ServerProcess([os.path.join(BUILD, "lambdainvoked"), "--listen", "127.0.0.1:0"], cwd=project.folder.name) as server:
        server.wait_for_log("To run it: lambdainvoked --template template.yaml")


APP = """from common import words
calls = 0
def handler(event, context):
    global calls
    calls += 1
    if event.get("write"):
        with open("cache.json", "w") as file:
            file.write("{}")
        return calls
    return "%s " + words.NAME + open("mark.txt").read()
"""


def build(project, word):
    """A clean build that links to shared code, and even to itself."""
    project.save("service/out/app.py", APP % word)
    for name, target in ("common", "../../common"), ("mark.txt", "../../mark"), ("loop", "."):
        os.symlink(target, project.path("service/out/" + name))


def wait_for_result(project, wanted):
    while json.loads(project.host.invoke("Show")[2]) != wanted:
        project.wait("Show: code reloaded")


def finish_reloads(project, name):
    """Add a function. When the server has printed it, any pending reload has happened."""
    project.change("template.yaml", "Resources:", f"Resources:\n  {name}: {{Type: AWS::Serverless::Function, Properties: "
                   "{Runtime: python3.13, Handler: a.b, InlineCode: x}}")
    project.wait(name + ": python3.13")


def test_hot_reload(*options):
    project = Project({"template.yaml": TEMPLATE, "common/words.py": 'NAME = "world"', "mark": "."}, *options)
    build(project, "Hello")
    with project:
        wait_for_result(project, "Hello world.")
        project.save("common/words.py", 'NAME = "moon"')
        wait_for_result(project, "Hello moon.")
        shutil.rmtree(project.path("service"))
        project.wait("CodeUri service/out: No such file")
        build(project, "Goodbye")
        wait_for_result(project, "Goodbye moon.")
        project.save("other/words.py", 'NAME = "sun"')
        os.symlink("../../other", project.path("link"))
        os.rename(project.path("link"), project.path("service/out/common"))
        wait_for_result(project, "Goodbye sun.")
        project.save("other/words.py", 'NAME = "star"')
        wait_for_result(project, "Goodbye star.")

        finish_reloads(project, "Before")       # a cold start may have seen the last change before the server did
        first = json.loads(project.host.invoke("Show", '{"write": true}')[2])
        if any("read-only at /var/task" in line for line in project.seen):
            assert first["errorMessage"].startswith("[Errno 30]"), first
            return
        project.wait("cache.json changed while Show was running")
        finish_reloads(project, "After")
        assert json.loads(project.host.invoke("Show", '{"write": true}')[2]) == first + 1
        project.save("mark", "!")
        project.wait("Show: code reloaded")
        assert json.loads(project.host.invoke("Show", '{"write": true}')[2]) == 1


HTTP2 = """const {SQSClient, SendMessageCommand} = require('@aws-sdk/client-sqs'), {NodeHttp2Handler} = require('@smithy/node-http-handler');
const sqs = new SQSClient({requestHandler: new NodeHttp2Handler({disableConcurrentStreams: true})});      // as the Kinesis client has it
exports.handler = async event => (await sqs.send(new SendMessageCommand({QueueUrl: process.env.QUEUE + event.suffix, MessageBody: 'größe'}))
    .catch(error => ({MessageId: error.name}))).MessageId;
"""


def test_a_node_function_reaches_the_server_over_http2():
    template = """Transform: AWS::Serverless-2016-10-31
Resources:
  Jobs: {Type: AWS::SQS::Queue}
  Send:
    Type: AWS::Serverless::Function
    Metadata: {BuildMethod: nodejs22.x}
    Properties:
      Runtime: nodejs22.x
      CodeUri: app.js
      Handler: app.handler
      Timeout: 30
      MemorySize: 512
      Layers: ["arn:aws:lambda:us-east-1:111111111111:layer:other:2"]
      Environment: {Variables: {QUEUE: !Ref Jobs}}
"""
    with Project({"template.yaml": template, "app.js": HTTP2}) as project:
        project.find("(the layer .*:other:2 is not in this template)")
        sent = [json.loads(project.host.invoke("Send", {"suffix": ""})[2]) for _ in range(2)]
        assert [(m["MessageId"], m["Body"]) for m in project.host.messages("Jobs")] == [(one, "größe") for one in sent], sent
        assert json.loads(project.host.invoke("Send", {"suffix": "/a b"})[2]) == "QueueDoesNotExist"


def main():
    test_configuration()
    test_the_server_points_to_a_template_that_it_does_not_run()
    if subprocess.run(["python3", "-c", "import awslambdaric"], capture_output=True, check=False).returncode or not os.path.exists(NODE + "/aws-lambda-ric"):
        skip("a runtime client is missing, so no function was run: make all-deps")
    test_hot_reload()
    test_hot_reload("--no-mounts")
    test_a_node_function_reaches_the_server_over_http2()
    print(f"{len(READABLE)} configurations are read, {len(WRONG)} are refused, and hot reload follows links and clean builds")


main()
