"""What the server prints for a project: grouped warnings at the start, only the changes after a save, and a line for each invocation."""
import json
import os
import re
import subprocess

from project import Project, get
from serve import BUILD


def function(name, more="", runtime="python3.13", code="CodeUri: src"):
    return f"""  {name}:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: {runtime}
      {code}
""" + "".join(f"      {line}\n" for line in more.splitlines())


def files(*resources):
    return {"template.yaml": "Transform: AWS::Serverless-2016-10-31\nGlobals: {Function: {Handler: app.handler, Timeout: 30}}\nResources:\n"
                             + "".join(resources),
            "src/app.py": "def handler(event, context):\n    assert 'fail' not in str(event)\n    return {'statusCode': 200}\n"}


def lines_with(p, text):
    return [line for line in p.seen if text in line]


def reload(p, old, new):
    """What a save of the template prints. Each save also changes the output Last, which a summary ends with."""
    p.seen.clear()
    with open(p.template) as f:
        text = f.read()
    assert old in text, old
    p.save("template.yaml", text.replace(old, new).replace("Value: x", "Value: xx"))
    p.wait("^Last = ")
    return [re.sub(r"^\S+ warning: |http://[\d.:]+", "", line.strip()) for line in p.seen[:-1]]


PREFERENCE = "AutoPublishAlias: live\nDeploymentPreference: {Type: AllAtOnce}"
IN_S3 = "CodeUri: s3://bucket/code.zip"
LAST = "Outputs:\n  First: {Value: unchanged}\n  Last: {Value: x}\n"


def check_start():
    with Project(files(*(function(f"F{i}", PREFERENCE, "python3.7") for i in range(8)), function("Far", code=IN_S3), function("Farther", code=IN_S3),
                       function("Gem", runtime="ruby3.3"),
                       "  Box: {Type: AWS::Lambda::Function, Properties: {PackageType: Image, Role: 'arn:aws:iam::000000000000:role/r', "
                       "Code: {ImageUri: 'box:1'}}}\n")) as p:
        [grouped] = lines_with(p, "DeploymentPreference")
        assert re.search(r"template.yaml:10:7: warning: F0, F1, F2, F3, F4 and 3 more: DeploymentPreference is not", grouped), grouped
        assert len(lines_with(p, "has retired the runtime python3.7")) == 1, p.seen
        assert p.seen[-5].strip() == "These problems stop functions from running:", p.seen
        for pattern, line in zip(("Box: container images are not run.*--attach", "Far, Farther: The code of the function is in S3.*--code",
                                  "Gem: No command is configured for the runtime ruby3.3.*--runtime"), p.seen[-4:-1], strict=True):
            assert re.search(r"template.yaml:[\d:]+ warning: " + pattern, line), p.seen
        assert len(lines_with(p, "container images")) == 1, p.seen
        dry_run = subprocess.run([os.path.join(BUILD, "lambdainvoked"), "--dry-run", "--template", p.template], capture_output=True, text=True, check=True)
        assert "F0, F1, F2, F3, F4, F5, F6, F7: DeploymentPreference" in dry_run.stderr and "container images" in dry_run.stderr, dry_run.stderr


def check_kinds():
    """Both reading a template and deploying it have warnings that come last."""
    guarded = "Events:\n  A: {Type: Api, Properties: {Path: /a, Method: get, Auth: {Authorizer: AWS_IAM}}}"
    wrapped = "Layers: ['arn:aws:lambda:us-east-1:111111111111:layer:a:1']\nEnvironment: {Variables: {AWS_LAMBDA_EXEC_WRAPPER: /opt/a}}"
    with Project(files(function("Guarded", guarded), function("Wrapped", wrapped))) as p:
        assert p.seen[-4].strip() == "These problems stop functions from running:", p.seen
        assert "responds with 501" in p.seen[-3] and "Wrapped: the layer" in p.seen[-2], p.seen


def check_unused_parameters():
    with Project(files(function("Web"), "Parameters: {Vpc: {Type: String}, Zone: {Type: String}}\n")) as p:
        [grouped] = lines_with(p, "no Default")
        assert "warning: parameter Vpc, parameter Zone: it has no Default" in grouped, grouped


def check_reload():
    route = "Events:\n  A: {Type: Api, Properties: {Path: /a, Method: get}}\n"
    with Project(files(function("Web", "MemorySize: 128\n" + route), function("Old", PREFERENCE), function("Far", code=IN_S3), LAST),
                 "--code", "Nobody=.") as p:
        assert lines_with(p, "--code Nobody") and lines_with(p, "First = ")
        assert reload(p, "Resources:", "# moves every warning\nResources:") == []
        assert reload(p, "MemorySize: 128", "MemorySize: 256") == ["Web: python3.13 from src"]
        second = "B: {Type: Api, Properties: {Path: /b, Method: put}}"
        assert reload(p, "        A: ", f"        {second}\n        A: ") == ["Web: python3.13 from src", "PUT /b"]
        printed = reload(p, "Outputs:", function("New", PREFERENCE, code=IN_S3) + "Outputs:")
        assert [line.split()[0] for line in printed] == ["New:", "These", "New:", "New:", "curl"], printed
        assert reload(p, IN_S3, "CodeUri: ./src") == ["Far: python3.13 from ./src", "New: python3.13 from ./src"]
        assert "Far, New: The code of the function is in S3" in reload(p, "CodeUri: ./src", IN_S3)[1]


SOURCES = files("  Jobs: {Type: AWS::SQS::Queue}\n  Clicks: {Type: AWS::Kinesis::Stream, Properties: {Name: clicks, ShardCount: 1}}\n", function("Work", """\
FunctionUrlConfig: {AuthType: NONE}
Events:
  A: {Type: Api, Properties: {Path: /a, Method: get}}
  B: {Type: SQS, Properties: {Queue: !GetAtt Jobs.Arn}}
  C: {Type: Kinesis, Properties: {Stream: !GetAtt Clicks.Arn, StartingPosition: TRIM_HORIZON}}
  D: {Type: Schedule, Properties: {Name: nightly, Schedule: rate(1 day)}}"""))
INVOKE = "/2015-03-31/functions/Work/invocations"


def post(p, path, body, headers=None):
    status, _, text = p.host.call("POST", path, body if isinstance(body, str) else json.dumps(body), headers or {})
    assert status < 300, (status, text)


def invocation_lines(p):
    return [re.sub(r"\d+ ms", "N ms", line.strip().split(" info: ")[1]) for line in lines_with(p, "(Work, ")]


def check_invocations():
    """The lines do not depend on the history."""
    with Project(SOURCES, "--set", "history.bytes=0", clock="virtual") as p:
        assert get(p.find("GET (http.*/a)$"))[0] == 200
        assert get(p.find("^    (http.*)$"))[0] == 200
        post(p, INVOKE, {})
        post(p, "/_lambdainvoke/queues/Jobs/messages", {"MessageBody": "a"})
        p.wait("sqs Jobs")
        post(p, "/_lambdainvoke/streams/clicks/records?key=a", "a")
        post(p, "/_lambdainvoke/clock", {"advance_ms": 2000})
        p.wait("kinesis clicks")
        post(p, INVOKE, {"fail": 1}, {"X-Amz-Invocation-Type": "Event"})
        post(p, "/_lambdainvoke/clock", {"advance_ms": 86400000})
        p.wait("events nightly")
        assert invocation_lines(p) == ["GET /a 200 (Work, N ms)", "GET / 200 (Work, N ms)", "invoke success (Work, N ms)",
                                       "sqs Jobs success (Work, N ms, 1 record)", "kinesis clicks success (Work, N ms, 1 record)",
                                       "async invoke error (Work, N ms)", "async invoke error (Work, N ms, attempt 2)",
                                       "async invoke error (Work, N ms, attempt 3)", "events nightly success (Work, N ms)"], p.seen


def count_lines(n, *options):
    """Returns how many of n invocations have a line, and how many are said to be left out. They come in one burst and need no process, because
    the handler is in C."""
    every_minute = "Handler: c:fail\nEventInvokeConfig: {MaximumRetryAttempts: 0}\nEvents: {A: {Type: Schedule, Properties: {Schedule: rate(1 minute)}}}"
    with Project(files(function("Work", every_minute)), "--handlers", os.path.join(BUILD, "examples", "handlers.so"), *options, clock="virtual") as p:
        post(p, "/_lambdainvoke/clock", {"advance_ms": n * 60000 + 30000})
    p.next_match("^never$")
    return len(invocation_lines(p)), sum(int(n) for n in re.findall(r"left out the lines of (\d+) invocations, of which \1 failed", "".join(p.seen)))


def check_limit():
    printed, left_out = count_lines(300)
    assert printed + left_out == 300 and printed >= 50 and left_out > 0, (printed, left_out)
    assert count_lines(60, "--log-level", "warning") == (0, 0)


check_start()
check_kinds()
check_unused_parameters()
check_reload()
check_invocations()
check_limit()
print("the terminal shows what is new")
