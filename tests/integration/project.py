"""lambdainvoked --template for who works on a project: files are saved, and the next request has the new answer. What the host prints is waited for."""
import json
import os
import re
import subprocess
import sys
import tempfile
import urllib.request
import urllib.error

from harness import ServerProcess, read_lines, wait_until
from serve import BUILD, Host, skip, skip_part

VENV = os.environ.get("VENV", "")
NODE = os.path.join(VENV, "node", "node_modules")
os.environ["PATH"] = os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]
os.environ["NODE_PATH"] = NODE


class Project:
    """A folder with files, and a host that runs its template."""

    def __init__(self, files, *more, clock="real"):
        self.folder = tempfile.TemporaryDirectory()
        self.more, self.clock, self.host, self.seen = more, clock, None, []
        self.template = self.path("template.yaml")
        self.launcher = []       # a command that starts the server
        for name, text in files.items():
            self.save(name, text)

    def path(self, name):
        return os.path.join(self.folder.name, name)

    def save(self, name, text):
        """As an editor does it: a new file takes the old one's place."""
        os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
        with open(self.path(name) + "~", "w") as f:
            f.write(text)
        os.rename(self.path(name) + "~", self.path(name))

    def change(self, name, old, new):
        with open(self.path(name)) as f:
            text = f.read()
        assert old in text, (old, text)
        self.save(name, text.replace(old, new))

    def __enter__(self):
        self.seen = []
        self.process = ServerProcess(
            [*self.launcher, os.path.join(BUILD, "lambdainvoked"), "--listen", "127.0.0.1:0", "--port-file", self.path(".port"),
             "--api-listen", "127.0.0.1:0", "--admin", "--clock", self.clock, "--template", self.template, *self.more], name="lambdainvoked")
        port = self.process.wait_until_ready(lambda: self.next_match(r"listens on https?://127.0.0.1:(\d+)"))[1]
        self.host = Host(int(port), self.process)
        self.process.wait_until_ready(lambda: self.next_match("Hot reload is on"))
        return self

    def next_match(self, pattern):
        """Move the log's new lines to `seen`, up to the first one that matches."""
        for line in self.process.new_lines():
            self.seen.append(line)
            if found := re.search(pattern, line):
                return found
        return None

    def wait(self, pattern):
        """The next line that matches: its first group, or all of it."""
        found = wait_until(f"a log line that matches {pattern!r}", lambda: self.next_match(pattern), interval_s=0.005, server=self.process)
        return found.group(1) if found.groups() else found.string

    def find(self, pattern):
        """In what was printed until now."""
        found = [m.group(1) for m in (re.search(pattern, line) for line in self.seen) if m]
        assert found, f"no {pattern!r} in\n" + "\n".join(self.seen)
        return found[-1]

    def __exit__(self, *error):
        self.process.stop_and_check()


def get(url):
    try:
        with urllib.request.urlopen(url, timeout=60) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


# ---- as `sam init` writes them

TEMPLATE = """AWSTemplateFormatVersion: '2010-09-09'
Transform: AWS::Serverless-2016-10-31
Globals:
  Function:
    Timeout: 30
Resources:
  HelloWorldFunction:
    Type: AWS::Serverless::Function
    Properties:
      CodeUri: %s/
      Handler: app.%s
      Runtime: %s
      Architectures:
        - x86_64
      Events:
        HelloWorld:
          Type: Api
          Properties:
            Path: /hello
            Method: get
Outputs:
  HelloWorldApi:
    Description: API Gateway endpoint URL for Prod stage for Hello World function
    Value: !Sub "https://${ServerlessRestApi}.execute-api.${AWS::Region}.amazonaws.com/Prod/hello/"
  HelloWorldFunction:
    Value: !GetAtt HelloWorldFunction.Arn
  HelloWorldFunctionIamRole:
    Value: !GetAtt HelloWorldFunctionRole.Arn
"""

PYTHON = {
    "template.yaml": TEMPLATE % ("hello_world", "lambda_handler", "python3.13"),
    "hello_world/__init__.py": "",
    "hello_world/requirements.txt": "requests\n",
    "hello_world/app.py": """import json

def lambda_handler(event, context):
    return {"statusCode": 200, "body": json.dumps({"message": "hello world"})}
""",
}
NODEJS = {
    "template.yaml": TEMPLATE % ("hello-world", "lambdaHandler", "nodejs20.x"),
    "hello-world/package.json": '{"name":"hello_world","version":"1.0.0","main":"app.js","dependencies":{"colours":"^1.0.0"}}',
    "hello-world/app.mjs": """export const lambdaHandler = async (event, context) => {
  return { statusCode: 200, body: JSON.stringify({ message: 'hello world' }) }
}
""",
}


def hello(p):
    status, body = get(p.find("GET (http.*/hello)$"))
    assert status == 200, (status, body, p.seen)
    return json.loads(body)["message"]


def live_of_a_python_project():
    with Project(PYTHON) as p:
        assert hello(p) == "hello world"
        assert p.find("^HelloWorldApi = (.*)") == p.find("GET (http.*/hello)$") + "/", p.seen
        p.change("hello_world/app.py", "hello world", "hello there")
        p.wait("HelloWorldFunction: code reloaded")
        assert hello(p) == "hello there"
        # what `sam build` leaves: a copy, with the packages of requirements.txt
        p.change("hello_world/app.py", "import json\n", "import json, colours\n")
        p.wait("HelloWorldFunction: code reloaded")
        assert get(p.find("GET (http.*/hello)$"))[0] == 502
        p.save(".aws-sam/build/HelloWorldFunction/app.py", "an old copy")
        p.save(".aws-sam/build/HelloWorldFunction/colours.py", "RED = 'red'\n")
        p.save(".aws-sam/build/template.yaml", PYTHON["template.yaml"].replace("hello_world/", "HelloWorldFunction"))
        p.wait("^HelloWorldFunction: python3.13 from hello_world/$")
        p.change("hello_world/app.py", '"hello there"', 'f"hello {colours.RED}"')
        p.wait("HelloWorldFunction: code reloaded")
        assert hello(p) == "hello red"


def live_of_a_node_project():
    with Project(NODEJS) as p:
        assert hello(p) == "hello world"
        p.change("hello-world/app.mjs", "hello world", "hello there")
        p.wait("HelloWorldFunction: code reloaded")
        assert hello(p) == "hello there"
        p.save(".aws-sam/build/HelloWorldFunction/node_modules/colours/index.js", "exports.red = 'red'\n")
        p.save(".aws-sam/build/template.yaml", NODEJS["template.yaml"].replace("hello-world/", "HelloWorldFunction"))
        p.wait("^HelloWorldFunction: nodejs20.x from hello-world/$")
        p.change("hello-world/app.mjs", "export", "import colours from 'colours'\nexport")
        p.wait("HelloWorldFunction: code reloaded")
        p.change("hello-world/app.mjs", "'hello there'", "'hello ' + colours.red")
        p.wait("HelloWorldFunction: code reloaded")
        assert hello(p) == "hello red"


# ---- each source once, and what a change leaves alone

NOTES = """import json, os
def handler(event, context):
    with open(os.environ["NOTES"], "a") as f:
        f.write(json.dumps([context.function_name, os.getpid(), event]) + "\\n")
    if isinstance(event, dict) and event.get("fail") and not os.path.exists(os.environ["NOTES"] + ".well"):
        raise ValueError("not yet")
    return {"statusCode": 200, "body": json.dumps({n: os.environ.get(n) for n in ("TABLE", "QUEUE", "TOPIC", "EXTRA", "AWS_SAM_LOCAL", "AWS_ENDPOINT_URL")})}
"""

SHOP = """Transform: AWS::Serverless-2016-10-31
Parameters: { Extra: { Type: String } }
Resources:
  Table: { Type: 'AWS::DynamoDB::Table', Properties: { TableName: Orders } }
  Topic: { Type: 'AWS::SNS::Topic' }
  Dead: { Type: 'AWS::SQS::Queue' }
  Work: { Type: 'AWS::SQS::Queue', Properties: { RedrivePolicy: { deadLetterTargetArn: !GetAtt Dead.Arn, maxReceiveCount: 2 } } }
  Box: { Type: 'AWS::S3::Bucket' }
  Shop:
    Type: AWS::Serverless::Function
    Properties:
      CodeUri: shop
      Handler: app.handler
      Runtime: python3.13
      Timeout: 30
      FunctionUrlConfig: { AuthType: NONE }
      Environment: { Variables: { TABLE: !Ref Table, QUEUE: !Ref Work, TOPIC: !Ref Topic, EXTRA: !Ref Extra } }
      Events:
        Get: { Type: Api, Properties: { Path: '/orders/{id}', Method: get } }
        Work: { Type: SQS, Properties: { Queue: !GetAtt Work.Arn } }
        Daily: { Type: Schedule, Properties: { Schedule: rate(1 day) } }
        Put: { Type: S3, Properties: { Bucket: !Ref Box, Events: 's3:ObjectCreated:*' } }
"""


def notes(p, function=None):
    if not os.path.exists(p.path("notes")):
        return []
    all_notes = [json.loads(line) for line in read_lines(p.path("notes"))]
    return [n for n in all_notes if n[0] == function or not function]


def project_with_notes(template, *more):
    p = Project({"template.yaml": template, "shop/app.py": NOTES}, *more, clock="virtual")
    p.save("samconfig.toml", 'version = 0.1\n[default.deploy.parameters]\nparameter_overrides = "Extra=\\"from samconfig\\""\n')
    p.save("vars.json", json.dumps({"Parameters": {"NOTES": p.path("notes")}}))
    p.more += ("--env-vars", p.path("vars.json"))
    return p


def each_source_once():
    with project_with_notes(SHOP) as p:
        status, body = get(p.find("GET (http.*)/{id}$") + "/7")
        port = p.host.port
        assert (status, json.loads(body)) == (200, {
            "TABLE": "Orders", "QUEUE": f"http://127.0.0.1:{port}/000000000000/Work", "TOPIC": "arn:aws:sns:us-east-1:000000000000:Topic",
            "EXTRA": "from samconfig", "AWS_SAM_LOCAL": "true", "AWS_ENDPOINT_URL": p.host.url}), (status, body)
        assert get(p.find("(http.*/_aws/lambda-url/.*)"))[0] == 200
        status, _, answer = p.host.call("POST", "/_lambdainvoke/occur/s3", {"bucket": "box", "key": "a.txt"})
        assert status == 200, answer
        p.host.call("POST", "/_lambdainvoke/queues/Work/messages", {"MessageBody": "one"})
        p.host.advance(1000)
        p.host.advance(86400000)
        events = [n[2] for n in notes(p)]
        shapes = [("pathParameters", "7"), ("routeKey", "$default"), ("Records", "aws:s3"), ("Records", "aws:sqs"), ("detail-type", "Scheduled Event")]
        assert len(events) == len(shapes), events
        for member, has in shapes:
            assert sum(member in e and has in json.dumps(e[member]) for e in events) == 1, (member, has, events)


KEPT = """Transform: AWS::Serverless-2016-10-31
Globals: { Function: { Handler: app.handler, Runtime: python3.13, Timeout: 30, CodeUri: shop } }
Resources:
  Work: { Type: 'AWS::SQS::Queue' }
  Keep: { Type: 'AWS::Serverless::Function', Properties: { Events: { Work: { Type: SQS, Properties: { Queue: !GetAtt Work.Arn, Enabled: false } } } } }
  Lose: { Type: 'AWS::Serverless::Function' }
"""


def a_template_that_changes(p):
    """100 messages wait and 3 events are between retries while it gets a function more, loses one, and is broken for a while."""
    for i in range(100):
        assert p.host.call("POST", "/_lambdainvoke/queues/Work/messages", {"MessageBody": str(i)})[0] == 200
    for i in range(3):
        assert p.host.invoke("Keep", {"fail": i + 1}, X_Amz_Invocation_Type="Event")[0] == 202
    p.host.advance(1000)
    before = {n[1] for n in notes(p, "Keep")}
    assert len(notes(p, "Keep")) == 3, notes(p)
    p.save("template.yaml", KEPT + "  More: { Type: 'AWS::Serverless::Function' }\n")
    p.wait("^More: python3.13 from shop")
    assert p.host.invoke("More")[0] == 200
    p.save("template.yaml", KEPT + "  More: [\n")
    p.wait("template.yaml: reload failed; the previous version keeps running")
    assert p.host.invoke("More")[0] == 200 and p.host.invoke("Lose")[0] == 200
    p.save("template.yaml", KEPT.replace("  Lose: { Type: 'AWS::Serverless::Function' }\n", ""))
    p.wait("Lose: deleted, because it was removed from the template")
    assert p.host.invoke("Lose")[0] == 404 and p.host.invoke("Keep")[0] == 200
    assert {n[1] for n in notes(p, "Keep")} == before, "a process of it has started anew"
    p.save("notes.well", "")
    p.host.advance(600000)
    fails = [n[2]["fail"] for n in notes(p, "Keep") if "fail" in n[2]]
    assert sorted(fails) == [1, 1, 2, 2, 3, 3], fails
    p.change("template.yaml", ", Enabled: false", "")
    p.wait("^Keep: python3.13 from shop")
    p.host.advance(60000)
    bodies = [int(r["body"]) for n in notes(p, "Keep") for r in n[2].get("Records", [])]
    assert sorted(bodies) == list(range(100)), sorted(bodies)


def a_life_after_a_restart():
    """With --data a start is a change like any other: what the template still has goes on, what it has lost goes."""
    with tempfile.TemporaryDirectory() as data:
        template = KEPT + "      AutoPublishAlias: live\n      FunctionUrlConfig: { AuthType: NONE }\n"
        template = template.replace("  Lose: { Type: 'AWS::Serverless::Function' }\n", "  Lose:\n    Type: AWS::Serverless::Function\n    Properties:\n")
        with project_with_notes(template, "--data", data) as p:
            for i in range(10):
                assert p.host.call("POST", "/_lambdainvoke/queues/Work/messages", {"MessageBody": str(i)})[0] == 200
            assert p.host.invoke("Keep", {"fail": 1}, X_Amz_Invocation_Type="Event")[0] == 202
            p.host.advance(1000)
            url = p.find("/_aws/(lambda-url/.*)")
        with p:
            assert p.find("/_aws/(lambda-url/.*)") == url
            assert get(f"{p.host.url}/_aws/{url}")[0] == 200
            p.save("notes.well", "")
            p.host.advance(600000)
            assert len([n for n in notes(p, "Keep") if "fail" in n[2]]) == 2, notes(p)
            triggers = json.loads(p.host.call("GET", "/_lambdainvoke/triggers")[2])["Triggers"]
            assert len(triggers) == 1, triggers
        p.save("template.yaml", KEPT.replace("  Lose: { Type: 'AWS::Serverless::Function' }\n", "").replace(", Enabled: false", ""))
        with p:
            assert p.host.invoke("Lose")[0] == 404
            p.host.advance(60000)
            bodies = [int(r["body"]) for n in notes(p, "Keep") for r in n[2].get("Records", [])]
            assert sorted(bodies) == list(range(10)), bodies


FAR = """Transform: AWS::Serverless-2016-10-31
Globals: { Function: { Handler: app.handler, Runtime: python3.13, CodeUri: shop } }
Resources:
  Near: { Type: 'AWS::Kinesis::Stream' }
  Far:
    Type: AWS::Serverless::Function
    Properties:
      Events:
        Near: { Type: Kinesis, Properties: { Stream: !GetAtt Near.Arn, StartingPosition: TRIM_HORIZON } }
        Topic: { Type: MSK, Properties: { Stream: 'arn:aws:kafka:us-east-1:123456789012:cluster/c/1', Topics: [t], StartingPosition: LATEST } }
"""


def a_source_that_is_elsewhere():
    """It is a warning once, and a file that has nothing to do with its function is no new code of it. A stream has a line to try it with."""
    with project_with_notes(FAR) as p:
        assert p.find("event source .*/Near: curl -d hello '(http.*)'$") == f"{p.host.url}/_lambdainvoke/streams/Near/records?key=a"
        p.save("other/readme.txt", "nothing of the function")
        assert p.host.invoke("Far")[0] == 200
        p.change("shop/app.py", "import", "# new\nimport")
        p.wait("Far: code reloaded")
        p.save("shop/more.py", "")
        p.wait("Far: code reloaded")
        assert sum("code reloaded" in line for line in p.seen) == 2, p.seen
        assert sum("No endpoint is configured for" in line for line in p.seen) == 1, p.seen


def main():
    if not os.path.exists(os.path.join(BUILD, "lambdainvoked")):
        skip("lambdainvoked is not built (libmicrohttpd is missing)")
    if subprocess.run([sys.executable, "-c", "import awslambdaric"], capture_output=True, check=False).returncode != 0:
        skip("awslambdaric is missing")
    live_of_a_python_project()
    if os.path.isdir(os.path.join(NODE, "aws-lambda-ric")):
        live_of_a_node_project()
    else:
        skip_part("Node.js is not tested, because aws-lambda-ric is missing: make all-deps")
    each_source_once()
    with project_with_notes(KEPT) as p:
        a_template_that_changes(p)
    a_life_after_a_restart()
    a_source_that_is_elsewhere()
    print("projects are started, saved and built, and a change leaves alone what it does not change")


if __name__ == "__main__":
    main()
