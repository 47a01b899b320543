"""Several --template options in one server. emulator.py tests the SSM parameters that come from an emulator."""
import json
import os
import re
import subprocess
import sys

from harness import reserve_port
from project import BUILD, Project, get
from serve import skip

APP = """import json, os

def handler(event, context):
    for record in event.get("Records", []):
        print("received", record["body"], "in", context.function_name)
    return {"statusCode": 200, "body": json.dumps({"code": "%s", **os.environ})}
"""
WORKER = """Transform: AWS::Serverless-2016-10-31
Globals:
  Function: {Runtime: python3.13, Handler: app.handler, CodeUri: src, Timeout: 25}
Resources:
  Jobs: {Type: AWS::SQS::Queue}
  Worker:
    Type: AWS::Serverless::Function
    Properties:
      Environment:
        Variables: {STACK: !Ref AWS::StackName, JOBS: !GetAtt Jobs.QueueName, API: !Ref ServerlessRestApi%s}
      Events:
        Get: {Type: Api, Properties: {Path: /hello, Method: get}}
        Job: {Type: SQS, Properties: {Queue: !GetAtt Jobs.Arn}}
        Daily: {Type: Schedule, Properties: {Schedule: rate(1 day)}}
"""
FRONT = WORKER % """, IMPORTED: !ImportValue jobs, STORED: !Ref Stored, SECOND: !Select [1, !Ref Zones], ABSENT: !Ref Absent,
          GIVEN: !Ref Given""" + """Parameters:
  Stored: {Type: "AWS::SSM::Parameter::Value<String>", Default: /shop/jobs, AllowedPattern: "/shop/.*"}
  Zones: {Type: "AWS::SSM::Parameter::Value<CommaDelimitedList>", Default: /shop/zones}
  Absent: {Type: "AWS::SSM::Parameter::Value<String>", Default: stage}
  Given: {Type: "AWS::SSM::Parameter::Value<String>"}
"""
BACK = WORKER % ", COLOUR: !Ref Colour" + """  JobsName: {Type: AWS::SSM::Parameter, Properties: {Name: /shop/jobs, Type: String, Value: !GetAtt Jobs.QueueName}}
  Zones: {Type: AWS::SSM::Parameter, Properties: {Name: /shop/zones, Type: StringList, Value: "north,south"}}
Parameters:
  Colour: {Type: String}
Outputs:
  Jobs: {Value: !GetAtt Jobs.QueueName, Export: {Name: jobs}}
"""
FILES = {
    "template.yaml": FRONT,
    "src/app.py": APP % "front",
    "back/template.yaml": BACK,
    "back/src/app.py": APP % "back",
    "back/samconfig.toml": 'version = 0.1\n[default.deploy.parameters]\nparameter_overrides = "Colour=green"\n',
}


def two_stacks() -> Project:
    """The first imports from the second, and both have the same logical IDs."""
    project = Project(FILES)
    project.more = "--template", project.path("back"), "--parameter", "Given=plain", "--data", project.path(".data")
    return project


def variables(project: Project, function: str, *names: str) -> list[str]:
    status, _, response = project.host.invoke(function)
    assert status == 200, (response, project.seen)
    body = json.loads(json.loads(response)["body"])
    return [body[name] for name in names]


def send(project: Project, queue: str, body: str) -> None:
    assert project.host.call("POST", f"/_lambdainvoke/queues/{queue}/messages", {"MessageBody": body})[0] == 200


def test_each_stack_has_its_own_resources(project: Project) -> None:
    names = "code", "STACK", "JOBS", "API"
    assert variables(project, "Worker", *names) == ["front", "local", "Jobs", "serverlessrestapi"]
    assert variables(project, "back-Worker", *names, "COLOUR") == ["back", "back", "back-Jobs", "back-serverlessrestapi", "green"]
    urls = re.findall(r"GET (http\S*/hello)$", "\n".join(project.seen), re.MULTILINE)
    assert sorted(json.loads(get(url)[1])["code"] for url in urls) == ["back", "front"], project.seen
    for queue, function in ("Jobs", "Worker"), ("back-Jobs", "back-Worker"):
        send(project, queue, queue)
        assert project.wait(rf"received {queue} in (\S+)") == function


def test_values_pass_between_stacks(project: Project) -> None:
    found = variables(project, "Worker", "IMPORTED", "STORED", "SECOND", "ABSENT", "GIVEN")
    assert found == ["back-Jobs", "back-Jobs", "south", "stage", "plain"], found


def test_a_later_stack_is_reloaded(project: Project) -> None:
    project.save("back/src/app.py", APP % "edited")
    project.wait("back-Worker: code reloaded")
    assert variables(project, "back-Worker", "code") == ["edited"]
    project.change("back/template.yaml", "north,south", "north,east")
    project.wait("^Worker: python")
    assert variables(project, "Worker", "SECOND") == ["east"]


def test_a_warning_is_printed_once(project: Project) -> None:
    project.change("template.yaml", "Globals:", "Unheard: 1\nGlobals:")
    project.wait('unknown template section "Unheard"')
    project.change("template.yaml", "Timeout: 25", "Timeout: 24")
    project.wait("^Worker: python")
    warnings = [line for line in project.seen if re.search(r"template.yaml:\S* warning", line)]
    assert len(warnings) == 3 and "parameter Absent is only available in AWS" in warnings[0], warnings


def test_a_broken_stack_causes_no_warnings_in_others(project: Project) -> None:
    before = len(project.seen)
    project.change("back/template.yaml", "Outputs:", "Outputs: [")
    project.wait("reload failed")
    assert not any("warning" in line for line in project.seen[before:]), project.seen[before:]
    project.change("template.yaml", "Unheard:", "Unseen:")
    project.change("back/template.yaml", "Outputs: [", "Outputs:")
    project.wait('unknown template section "Unseen"')


def test_the_messages_of_a_later_stack_are_stored(project: Project) -> None:
    project.change("back/template.yaml", "Jobs.Arn}", "Jobs.Arn, Enabled: false}")
    with project:
        send(project, "back-Jobs", "stored")
    project.change("back/template.yaml", "Enabled: false", "Enabled: true")
    with project:
        if not any("received stored in back-Worker" in line for line in project.seen):
            project.wait("received stored in back-Worker")


def test_conflicts_are_refused() -> None:
    named = "Resources:\n  %s: {Type: AWS::SQS::Queue, Properties: {QueueName: jobs}}\n"
    project = Project({"a.yaml": named % "One", "b.yaml": named % "Two"})
    for second, message in ("b.yaml", 'b.yaml:2: error: Two: a.yaml already has the name "jobs"'), ("c.yaml", "c.yaml"):
        run = subprocess.run([os.path.abspath(os.path.join(BUILD, "lambdainvoked")), "--dry-run", "--template", "a.yaml", "--template", second],
                             cwd=project.folder.name, capture_output=True, text=True, check=False)
        assert run.returncode == 1 and message in run.stderr, run


def test_a_template_does_not_run_the_build_of_its_neighbor() -> None:
    """Both have a function Worker, and `sam build` has last built b.yaml. A copy of the project keeps its build."""
    worker = ("Transform: AWS::Serverless-2016-10-31\nResources:\n  Worker:\n    Type: AWS::Serverless::Function\n    Metadata: {BuildMethod: makefile}\n"
              "    Properties: {Runtime: python3.13, Handler: app.handler, Timeout: 60, CodeUri: %s}\n")
    record = '[function_build_definitions.d7067b4a-8d60]\ncodeuri = "%s"\nfunctions = ["Worker"]\n\n[layer_build_definitions]\n'
    files = {"template.yaml": worker % "a", "b.yaml": worker % "b", "a/Makefile": "", "b/Makefile": "",
             ".aws-sam/build/template.yaml": worker % "Worker", ".aws-sam/build/Worker/app.py": "def handler(event, context):\n    return 'b'\n"}
    project, copy = Project(files), Project(files)
    project.more = ("--template", project.path("b.yaml"), "--set", "limits.init_ms=60000")
    copy.template, copy.more = copy.path("b.yaml"), ("--set", "limits.init_ms=60000")
    for each in project, copy:
        each.save(".aws-sam/build.toml", record % project.path("b"))
    with project:
        assert b"Worker is not built" in project.host.invoke("Worker")[2]
        assert project.host.invoke("b-Worker")[2] == b'"b"'
    with copy:
        assert copy.host.invoke("Worker")[2] == b'"b"'


def test_the_stages_of_cdk_are_named() -> None:
    stack = '{"Resources": {"Jobs": {"Type": "AWS::SQS::Queue"}}}'
    manifest = '{"artifacts": {"assembly-Dev": {"type": "cdk:cloud-assembly", "properties": {"directoryName": "assembly-Dev"}}}}'
    project = Project({"cdk.json": "{}", "cdk.out/manifest.json": manifest, "cdk.out/assembly-Dev/DevShop.template.json": stack})

    def dry_run(path: str) -> tuple[int, bool]:
        run = subprocess.run([os.path.abspath(os.path.join(BUILD, "lambdainvoked")), "--dry-run", "--template", path],
                             cwd=project.folder.name, capture_output=True, text=True, check=False)
        return run.returncode, run.stderr.count("cdk.out/assembly-Dev\n") == 1

    assert [dry_run(path) for path in (".", "cdk.out", "cdk.out/assembly-Dev")] == [(1, True), (1, True), (0, False)]
    project.save("cdk.out/Pipeline.template.json", stack)
    assert dry_run(".") == (0, True)


def test_the_last_line_says_that_the_start_has_failed() -> None:
    project = Project({"a.yaml": "Resources:\n  A: {Type: AWS::SQS::Queue, Properties: {QueueName: !Ref Missing}}\n",
                       "b.yaml": "Parameters: {Unused: {Type: String}}\nResources:\n  B: {Type: AWS::SQS::Queue}\n"})
    run = subprocess.run([os.path.abspath(os.path.join(BUILD, "lambdainvoked")), "--listen", "127.0.0.1:0", "--template", "a.yaml", "--template", "b.yaml"],
                         cwd=project.folder.name, capture_output=True, text=True, check=False)
    assert run.returncode == 1 and run.stderr.endswith("a template has errors, so the server did not start\n"), run


def test_a_repeated_template_runs_once() -> None:
    queue = "Resources:\n  %s: {Type: AWS::SQS::Queue}\n"
    project = Project({"template.yaml": queue % "One", "b.yaml": queue % "Two",
                       **{f"out/{name}.template.json": '{"Resources": {"%s": {"Type": "AWS::SQS::Queue"}}}' % name for name in "AB"}})

    def dry_run(*paths: str) -> subprocess.CompletedProcess[str]:
        options = [word for path in paths for word in ("--template", path)]
        return subprocess.run([os.path.abspath(os.path.join(BUILD, "lambdainvoked")), "--dry-run", *options],
                              cwd=project.folder.name, capture_output=True, text=True, check=False)

    for again in "template.yaml", "./template.yaml", ".", project.template:
        for paths, n_queues in ((again,), 1), ((again, "b.yaml"), 2), (("out", again, "./out"), 3):
            run = dry_run("template.yaml", *paths)
            assert run.returncode == 0 and run.stdout.count("CreateQueue") == n_queues and not run.stderr, run
    for stack in "out/A.template.json", "out/B.template.json":
        for run in dry_run(stack, "out"), dry_run("out", stack):
            assert run.returncode == 1 and stack + ": this template is given twice" in run.stderr, run


def test_a_template_and_its_built_copy_are_one_stack() -> None:
    """The one that is given last runs. The build of another template in that directory is a stack of its own."""
    queue = "Resources:\n  %s: {Type: AWS::SQS::Queue, Properties: {QueueName: %s}}\n"
    built = ".aws-sam/build/template.yaml"
    project = Project({"template.yaml": queue % ("Jobs", "source"), built: queue % ("Jobs", "built"), "b.yaml": queue % ("Jobs", "b")})

    def list_queues(*paths: str) -> list[str]:
        options = [word for path in paths for word in ("--template", path)]
        run = subprocess.run([os.path.abspath(os.path.join(BUILD, "lambdainvoked")), "--dry-run", *options],
                             cwd=project.folder.name, capture_output=True, text=True, check=True)
        return re.findall(r'"QueueName":"(.*?)"', run.stdout)

    assert list_queues(".", built) == ["built"]
    assert list_queues(built, "b.yaml", "template.yaml") == ["source", "b"]
    project.save(built, queue % ("Other", "other"))
    assert list_queues(".", built) == ["source", "other"]


def run_once(project: Project, *options: str) -> subprocess.CompletedProcess[str]:
    """Runs a server on a.yaml and b.yaml that is expected to exit by itself."""
    command = [os.path.abspath(os.path.join(BUILD, "lambdainvoked")), "--template", "a.yaml", "--template", "b.yaml", *options]
    return subprocess.run(command, cwd=project.folder.name, capture_output=True, text=True, check=False)


def test_two_stacks_cannot_export_one_name() -> None:
    stack = "Resources:\n  Jobs: {Type: AWS::SQS::Queue}\nOutputs:\n  Plain: {Value: x}\n  Url: {Value: !Ref Jobs, Export: {Name: %s}}\n"
    project = Project({"a.yaml": stack % "jobs", "b.yaml": stack % "jobs"})
    run = run_once(project, "--dry-run")
    assert run.returncode == 1 and 'b.yaml:5: error: Url: a.yaml already has the name "jobs"; rename one of the two exports' in run.stderr, run
    project.save("b.yaml", stack % "other")
    assert run_once(project, "--dry-run").returncode == 0


def test_two_stacks_cannot_name_one_parameter_or_secret() -> None:
    options = "--dry-run", "--emulator", f"http://127.0.0.1:{reserve_port()}"
    for kind, properties in ("SSM::Parameter", "Type: String, Value: x"), ("SecretsManager::Secret", "SecretString: x"):
        stack = f"Resources:\n  Setting: {{Type: AWS::{kind}, Properties: {{%s{properties}}}}}\n"
        project = Project({"a.yaml": stack % "", "b.yaml": stack % ""})
        assert run_once(project, *options).returncode == 0
        project = Project({"a.yaml": stack % "Name: one, ", "b.yaml": stack % "Name: one, "})
        run = run_once(project, *options)
        assert run.returncode == 1 and 'a.yaml already has the name "one"' in run.stderr, run


def test_messages_do_not_blame_the_first_template() -> None:
    queue = "Resources:\n  Jobs: {Type: AWS::SQS::Queue}\n"
    project = Project({"template.yaml": queue, "a.yaml": queue, "b.yaml": WORKER % ""})
    run = run_once(project, "--dry-run")
    assert re.search(r"b\.yaml:\d+: warning: Worker: .*--build", run.stderr, re.M), run
    project.more = "--template", project.path("a.yaml"), "--code", "Absent=."
    with project:
        assert "templates: warning: --code Absent" in project.process.read_log()
        project.save("a.yaml", "Resources: [")
        project.wait("^templates: reload failed")


def test_iot_rules_of_a_later_stack_have_valid_names() -> None:
    stack = """Transform: AWS::Serverless-2016-10-31
Resources:
  Worker:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.13
      Handler: index.handler
      InlineCode: pass
      Events: {Reading: {Type: IoTRule, Properties: {Sql: "SELECT * FROM 'a'"}}}
  Rule:
    Type: AWS::IoT::TopicRule
    Properties: {TopicRulePayload: {Sql: "SELECT * FROM 'b'", Actions: [{Lambda: {FunctionArn: !GetAtt Worker.Arn}}]}}
Outputs:
  Names: {Value: !Sub "${WorkerReading} ${Rule}"}
"""
    run = run_once(Project({"a.yaml": stack, "b.yaml": stack}), "--dry-run")
    assert run.returncode == 0 and '"b_WorkerReading b_Rule"' in run.stdout, run
    assert sorted(re.findall(r'"ruleName":"(.*?)"', run.stdout)) == ["Rule", "WorkerReading", "b_Rule", "b_WorkerReading"], run


def test_a_failed_deployment_does_not_blame_the_first_template() -> None:
    function = "Resources:\n  B:\n    Type: AWS::Lambda::Function\n    Properties: {Runtime: python3.13, Handler: a.b, Role: r, Code: absent}\n"
    project = Project({"a.yaml": "Resources:\n  A: {Type: AWS::SQS::Queue}\n", "b.yaml": function})
    run = run_once(project, "--listen", "127.0.0.1:0")
    assert run.returncode == 1 and run.stderr.endswith("a template has errors, so the server did not start\n"), run


def test_variables_for_a_later_stack_take_precedence() -> None:
    overrides = {"Worker": {"ONE": "all", "TWO": "all"}, "back-Worker": {"TWO": "back"}}
    project = Project({**FILES, "env.json": json.dumps(overrides)})
    project.more = "--template", project.path("back"), "--parameter", "Given=plain", "--env-vars", project.path("env.json")
    with project:
        assert variables(project, "Worker", "ONE", "TWO") == ["all", "all"]
        assert variables(project, "back-Worker", "ONE", "TWO") == ["all", "back"]


def test_a_later_stack_does_not_get_the_name_of_the_first() -> None:
    stack = 'Resources:\n  Jobs: {Type: AWS::SQS::Queue, Properties: {QueueName: !Sub "${AWS::StackName}-jobs"}}\n'
    run = run_once(Project({"a.yaml": stack, "b.yaml": stack}), "--dry-run", "--parameter", "AWS::StackName=b")
    assert run.returncode == 0 and re.findall(r'"QueueName":"(.*?)"', run.stdout) == ["b-jobs", "b2-jobs"], run


def main() -> None:
    if not os.path.exists(os.path.join(BUILD, "lambdainvoked")):
        skip("lambdainvoked is not built (libmicrohttpd is missing)")
    if subprocess.run([sys.executable, "-c", "import awslambdaric"], capture_output=True, check=False).returncode != 0:
        skip("awslambdaric is missing")
    test_conflicts_are_refused()
    test_the_stages_of_cdk_are_named()
    test_a_template_does_not_run_the_build_of_its_neighbor()
    test_the_last_line_says_that_the_start_has_failed()
    test_a_repeated_template_runs_once()
    test_a_template_and_its_built_copy_are_one_stack()
    test_two_stacks_cannot_export_one_name()
    test_two_stacks_cannot_name_one_parameter_or_secret()
    test_messages_do_not_blame_the_first_template()
    test_iot_rules_of_a_later_stack_have_valid_names()
    test_a_failed_deployment_does_not_blame_the_first_template()
    test_variables_for_a_later_stack_take_precedence()
    test_a_later_stack_does_not_get_the_name_of_the_first()
    project = two_stacks()
    with project:
        test_each_stack_has_its_own_resources(project)
        test_values_pass_between_stacks(project)
        test_a_later_stack_is_reloaded(project)
        test_a_warning_is_printed_once(project)
        test_a_broken_stack_causes_no_warnings_in_others(project)
    test_the_messages_of_a_later_stack_are_stored(project)
    print("several stacks run in one server, share their values, and are reloaded and stored")


if __name__ == "__main__":
    main()
