"""The built-in runtime clients echo Lambda-Runtime-Invocation-Id. The first attempt of each event hangs until its retry has begun, and then ends with
"late". On a slow machine the retry may time out too, so the test only asserts that the destination does not get the late result."""
import json
import os
import shutil
import tempfile
import venv

from harness import wait_until
from project import Project
from serve import skip_part

PYTHON = """import os, time
def handler(event, context):
    first, retry = event["folder"] + "/first", event["folder"] + "/retry"
    if os.path.exists(first):
        open(retry, "w").close()
        time.sleep(0.5)
        return "retry"
    open(first, "w").close()
    while not os.path.exists(retry):
        time.sleep(0.01)
    if event["fails"]:
        raise ValueError("late")
    return "late"
"""
NODE = """const fs = require('node:fs')
const { setTimeout } = require('node:timers/promises')
exports.handler = async ({ folder, fails }) => {
  if (fs.existsSync(folder + '/first')) {
    fs.writeFileSync(folder + '/retry', '')
    return setTimeout(500, 'retry')
  }
  fs.writeFileSync(folder + '/first', '')
  while (!fs.existsSync(folder + '/retry')) await setTimeout(10)
  if (fails) throw new Error('late')
  return 'late'
}
exports.stream = awslambda.streamifyResponse(async (event, stream) => { stream.end(JSON.stringify(await exports.handler(event))) })
"""
FUNCTION = """
  %s:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: %s
      Handler: index.%s
      CodeUri: code
      Timeout: 2
      CapacityProviderConfig: {Arn: "arn:aws:lambda:us-east-1:000000000000:capacity-provider:c", PerExecutionEnvironmentMaxConcurrency: 4}
      EventInvokeConfig:
        MaximumRetryAttempts: 1
        DestinationConfig: {OnSuccess: {Type: SQS, Destination: !GetAtt Done.Arn}, OnFailure: {Type: SQS, Destination: !GetAtt Done.Arn}}
"""


def start_without_clients_of_aws(files: dict[str, str], folder: str) -> Project:
    venv.create(folder + "/venv", symlinks=True)
    path = [each for each in os.environ["PATH"].split(os.pathsep) if not os.path.exists(os.path.join(each, "aws-lambda-ric"))]
    p = Project(files, "--set", "async.backoff_ms=1")
    p.launcher = ["env", "NODE_PATH=", "PATH=" + os.pathsep.join([folder + "/venv/bin", *path])]
    return p


def main() -> None:
    functions = [("Python", "python3.13", "handler")]
    if shutil.which("node"):
        functions += [("Node", "nodejs22.x", "handler"), ("Stream", "nodejs22.x", "stream")]
    else:
        skip_part("Node.js is not installed, so only Python is tested")
    template = "Transform: AWS::Serverless-2016-10-31\nResources:\n  Done: {Type: AWS::SQS::Queue}" + "".join(FUNCTION % each for each in functions)
    files = {"template.yaml": template, "code/index.py": PYTHON, "code/index.js": NODE}
    with tempfile.TemporaryDirectory() as folder, start_without_clients_of_aws(files, folder) as p:
        for name, _, _ in functions:
            for fails in (False, True):
                event = {"folder": tempfile.mkdtemp(dir=folder), "fails": fails}
                assert p.host.invoke(name, event, X_Amz_Invocation_Type="Event")[0] == 202
        wait_until("a record of each event", lambda: len(p.host.messages("Done")) == 2 * len(functions))
        for message in p.host.messages("Done"):
            record = json.loads(message["Body"])
            assert '"late"' not in json.dumps(record["responsePayload"]), record


main()
