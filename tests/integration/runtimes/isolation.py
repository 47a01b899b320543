"""Tenant isolation and Managed Instances, with real runtime processes. Handlers and the test wait for each other through files."""
import base64
import concurrent.futures
import io
import json
import os
import re
import shutil
import sys
import tempfile
import urllib.error
import urllib.request
import zipfile

from harness import wait_until
from model import judged
from serve import serve, skip_part

os.environ["PATH"] = os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]
ROLE = "arn:aws:iam::000000000000:role/any"
INVALID, VALIDATION = "InvalidParameterValueException", "ValidationException"
PER_TENANT = {"TenantIsolationMode": "PER_TENANT"}
PUBLISHED = "$LATEST.PUBLISHED"

# "sandbox" names the execution environment: its Runtime API port, and the process that the server has started.
PYTHON = """import json, os, time
SEEN = set()
if os.environ.get("BROKEN"):
    raise ValueError("broken")
def handler(event, context):
    SEEN.add(context.tenant_id)
    most = os.environ.get("AWS_LAMBDA_MAX_CONCURRENCY")
    result = {"sandbox": f"{os.environ['AWS_LAMBDA_RUNTIME_API']} {os.getppid() if most else os.getpid()}", "tenant": context.tenant_id,
              "seen": len(SEEN), "most": most, "version": context.function_version, "type": os.environ["AWS_LAMBDA_INITIALIZATION_TYPE"],
              "word": os.environ.get("WORD"), "id": context.aws_request_id}
    if "arrive" in event:
        open(event["arrive"], "w").close()
    while "until" in event and not os.path.exists(event["until"]):
        time.sleep(0.01)
    if "exit" in event and most:
        os.kill(os.getppid(), 9)     # the runtime client, whose worker this is
        os._exit(3)
    print(json.dumps({"requestId": context.aws_request_id, "message": "mine"}), flush=True)
    if "report" in event:
        with open(event["report"] + ".part", "w") as file:
            json.dump(result, file)
        os.rename(event["report"] + ".part", event["report"])
    if "DurableExecutionArn" in event:
        return {"Status": "SUCCEEDED", "Result": json.dumps(result)}
    return {"statusCode": 200, "body": json.dumps(result)} if "httpMethod" in event else result
"""
NODE = """const fs = require('node:fs')
const seen = new Set()
if (process.env.BROKEN) throw new Error('broken')
exports.handler = async (event, context) => {
  const env = process.env
  seen.add(context.tenantId)
  const result = { sandbox: `${env.AWS_LAMBDA_RUNTIME_API} ${process.pid}`, tenant: context.tenantId ?? null, seen: seen.size,
    most: env.AWS_LAMBDA_MAX_CONCURRENCY ?? null, version: context.functionVersion, type: env.AWS_LAMBDA_INITIALIZATION_TYPE,
    word: env.WORD ?? null, id: context.awsRequestId }
  if (event.arrive) fs.writeFileSync(event.arrive, '')
  while (event.until && !fs.existsSync(event.until)) await new Promise(resolve => setTimeout(resolve, 10))
  if (event.exit) process.exit(3)
  console.log('mine')
  if (event.report) {
    fs.writeFileSync(event.report + '.part', JSON.stringify(result))
    fs.renameSync(event.report + '.part', event.report)
  }
  return result
}
"""
TEMPLATE = """Transform: AWS::Serverless-2016-10-31
Resources:
  Capacity:
    Type: AWS::Serverless::CapacityProvider
    Properties: {VpcConfig: {SubnetIds: [subnet-1]}}
  Shared:
    Type: AWS::Serverless::Function
    Properties:
      FunctionName: shared
      Runtime: python3.13
      Handler: index.handler
      CodeUri: code
      Timeout: 60
      Environment: {Variables: {WORD: %s}}
      %s
  Isolated:
    Type: AWS::Serverless::Function
    Properties:
      FunctionName: isolated
      Runtime: python3.13
      Handler: index.handler
      CodeUri: code
      Timeout: 60
      TenancyConfig: {TenantIsolationMode: PER_TENANT}
  Api:
    Type: AWS::ApiGateway::RestApi
    Properties: {Name: tenants}
  MayInvoke:
    Type: AWS::Lambda::Permission
    Properties: {FunctionName: !Ref Isolated, Action: lambda:InvokeFunction, Principal: apigateway.amazonaws.com}
  Get:
    Type: AWS::ApiGateway::Method
    Properties:
      RestApiId: !Ref Api
      ResourceId: !GetAtt Api.RootResourceId
      HttpMethod: GET
      AuthorizationType: NONE
      RequestParameters: {method.request.header.x-tenant-id: false}
      Integration:
        Type: AWS_PROXY
        IntegrationHttpMethod: POST
        Uri: !Sub arn:aws:apigateway:${AWS::Region}:lambda:path/2015-03-31/functions/${Isolated.Arn}/invocations
        RequestParameters: {integration.request.header.X-Amz-Tenant-Id: method.request.header.x-tenant-id}
"""
IN_TEMPLATE = "CapacityProviderConfig: {Arn: !GetAtt Capacity.Arn, PerExecutionEnvironmentMaxConcurrency: 2}"


def capacity(**more):
    return {"LambdaManagedInstancesCapacityProviderConfig": {"CapacityProviderArn": "arn:aws:lambda:us-east-1:000000000000:capacity-provider:c", **more}}


def package():
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        archive.writestr("index.py", PYTHON)
        archive.writestr("index.js", NODE)
    return out.getvalue()


def create(client, name, runtime, **more):
    return client.create_function(**{"FunctionName": name, "Role": ROLE, "Code": {"ZipFile": package()}, "Runtime": runtime, "Handler": "index.handler",
                                     "Timeout": 60, **more})


def call(client, name, event=None, **more):
    return json.load(client.invoke(FunctionName=name, Payload=json.dumps(event or {}), **more)["Payload"])


def refused(action, code, part):
    try:
        action()
    except Exception as error:
        got = error.response["Error"]
        assert got["Code"] == code and part in got["Message"], (got, code, part)
        return
    raise AssertionError(f"{code} was expected: {part}")


def read_report(path):
    wait_until(path, lambda: os.path.exists(path))
    with open(path, encoding="utf-8") as file:
        return json.load(file)


def touch(path):
    open(path, "w", encoding="utf-8").close()


def together(pool, client, name, prefix, n, **more):
    """Starts n invocations, and returns when all of them are in their handlers. They respond once the file PREFIX.go exists."""
    calls = [pool.submit(call, client, name, {"arrive": f"{prefix}.{i}", "until": prefix + ".go"}, **more) for i in range(n)]
    wait_until(f"{n} handlers to begin", lambda: all(os.path.exists(f"{prefix}.{i}") for i in range(n)))
    return calls


def tenants_never_share_a_process(client, runtime, folder):
    name = "tenants-" + runtime[:4]
    assert create(client, name, runtime, TenancyConfig=PER_TENANT)["TenancyConfig"] == PER_TENANT
    results = [call(client, name, TenantId=tenant) for tenant in ("blue", "a b:/=+-@._", "blue")]
    assert [r["tenant"] for r in results] == ["blue", "a b:/=+-@._", "blue"] and {r["seen"] for r in results} == {1}, results
    assert results[0]["sandbox"] == results[2]["sandbox"] != results[1]["sandbox"], results
    for i, tenant in enumerate(["a b:/=+-@._", "blue"]):
        client.invoke(FunctionName=name, InvocationType="Event", TenantId=tenant, Payload=json.dumps({"report": f"{folder}/event{i}"}))
        got = read_report(f"{folder}/event{i}")
        assert (got["tenant"], got["seen"]) == (tenant, 1), got
    pieces = client.invoke_with_response_stream(FunctionName=name, TenantId="blue", Payload="{}")["EventStream"]
    assert json.loads(b"".join(p["PayloadChunk"]["Payload"] for p in pieces if "PayloadChunk" in p))["tenant"] == "blue"


def invocations_share_a_process(pool, client, host, runtime, folder):
    name = "managed-" + runtime[:4]
    create(client, name, runtime, CapacityProviderConfig=capacity(PerExecutionEnvironmentMaxConcurrency=3), PublishTo="LATEST_PUBLISHED")
    calls = together(pool, client, name, folder + "/cold", 4)
    touch(folder + "/cold.go")
    results = [each.result() for each in calls]
    sandboxes = [r["sandbox"] for r in results]
    assert sorted(sandboxes.count(each) for each in set(sandboxes)) == [1, 3], results
    assert {(r["most"], r["version"], r["type"]) for r in results} == {("3", PUBLISHED, "lambda-managed-instances")}, results
    assert len({r["id"] for r in results}) == 4

    name = "pair-" + runtime[:4]
    create(client, name, runtime, CapacityProviderConfig=capacity(PerExecutionEnvironmentMaxConcurrency=2))
    other, = together(pool, client, name, folder + "/logs", 1)
    _, headers, body = host.invoke(name, X_Amz_Log_Type="Tail")
    mine = [json.loads(line) for line in base64.b64decode(headers["x-amz-log-result"]).splitlines() if b"mine" in line]
    assert [line["requestId"] for line in mine] == [json.loads(body)["id"]], mine
    assert call(client, name, {"exit": True})["errorType"] == other.result()["errorType"] == "Runtime.ExitError"
    assert call(client, name)["sandbox"] != json.loads(body)["sandbox"]

    client.update_function_configuration(FunctionName=name, Environment={"Variables": {"BROKEN": "1"}})
    for failed in pool.map(lambda _: call(client, name), range(2)):
        assert "broken" in failed["errorMessage"], failed


def a_timeout_does_not_stop_the_process(client, runtime, folder):
    name = "slow-" + runtime[:4]
    create(client, name, runtime, Timeout=3, CapacityProviderConfig=capacity(PerExecutionEnvironmentMaxConcurrency=3))
    assert call(client, name, {"until": folder + "/slow.go", "report": folder + "/slow"})["errorType"] == "Sandbox.Timedout"
    meanwhile = call(client, name)
    touch(folder + "/slow.go")
    assert read_report(folder + "/slow")["sandbox"] == meanwhile["sandbox"] == call(client, name)["sandbox"]


def hung_invocations_cause_a_new_process(client, runtime, folder):
    name = "hung-" + runtime[:4]
    create(client, name, runtime, Timeout=3, CapacityProviderConfig=capacity(PerExecutionEnvironmentMaxConcurrency=1))
    first = call(client, name)
    assert call(client, name, {"until": folder + "/never"})["errorType"] == "Sandbox.Timedout"
    assert call(client, name)["sandbox"] != first["sandbox"]


def durable_executions_keep_their_tenant(client):
    create(client, "durable", "python3.13", TenancyConfig=PER_TENANT, DurableConfig={"ExecutionTimeout": 600})
    a, b = (call(client, "durable:$LATEST", TenantId=tenant, DurableExecutionName=tenant) for tenant in "ab")
    assert (a["tenant"], b["tenant"]) == ("a", "b") and a["sandbox"] != b["sandbox"], (a, b)
    refused(lambda: call(client, "durable:$LATEST"), INVALID, "Add a valid tenant ID")
    refused(lambda: call(client, "durable:$LATEST", TenantId="b", DurableExecutionName="a"), "DurableExecutionAlreadyStartedException", "started")


def an_invocation_runs_again_for_its_tenant(client, host):
    def newest():
        return max(each["Id"] for each in json.loads(host.call("GET", "/_lambdainvoke/invocations")[2])["Invocations"])

    call(client, "tenants-pyth", TenantId="green")
    first = newest()
    assert host.call("POST", f"/_lambdainvoke/invocations/{first}/rerun")[0] == 200
    assert newest() > first and b"green" in host.call("GET", f"/_lambdainvoke/invocations/{newest()}")[2]


def the_api_checks_tenants(client):
    create(client, "isolated", "python3.13", TenancyConfig=PER_TENANT, Publish=True)
    create(client, "plain", "python3.13")
    for kind in ("RequestResponse", "Event"):
        refused(lambda kind=kind: client.invoke(FunctionName="isolated", InvocationType=kind), INVALID, "Add a valid tenant ID")
        refused(lambda kind=kind: client.invoke(FunctionName="plain", InvocationType=kind, TenantId="a"), INVALID, "Remove the tenant ID")
    refused(lambda: client.invoke(FunctionName="isolated", TenantId="a*"), VALIDATION, "at 'tenantId'")
    refused(lambda: client.create_function_url_config(FunctionName="isolated", AuthType="NONE"), INVALID, "tenant isolation")
    refused(lambda: client.put_provisioned_concurrency_config(FunctionName="isolated", Qualifier="1", ProvisionedConcurrentExecutions=1),
            INVALID, "tenant isolation")
    refused(lambda: client.create_event_source_mapping(FunctionName="isolated", EventSourceArn="arn:aws:sqs:us-east-1:000000000000:q"),
            INVALID, "tenant isolation")
    for more in ({"CapacityProviderConfig": capacity()}, {"SnapStart": {"ApplyOn": "PublishedVersions"}}):
        refused(lambda more=more: create(client, "both", "python3.13", TenancyConfig=PER_TENANT, **more), INVALID, "tenant isolation")
    assert client.update_function_configuration(FunctionName="isolated", Description="d")["TenancyConfig"] == PER_TENANT


def the_api_configures_managed_instances(client):
    made = create(client, "m", "nodejs22.x", CapacityProviderConfig=capacity())
    assert made["CapacityProviderConfig"] == capacity(PerExecutionEnvironmentMaxConcurrency=64, ExecutionEnvironmentMemoryGiBPerVCpu=2), made
    assert (made["MemorySize"], made["LoggingConfig"]["LogFormat"]) == (2048, "JSON"), made
    assert client.update_function_configuration(FunctionName="m", MemorySize=32768)["CapacityProviderConfig"] == made["CapacityProviderConfig"]
    refused(lambda: client.update_function_configuration(FunctionName="plain", MemorySize=10241), VALIDATION, "10240")
    refused(lambda: client.update_function_configuration(FunctionName="plain", CapacityProviderConfig=capacity()), INVALID, "Lambda Default")

    published = client.publish_version(FunctionName="m", PublishTo="LATEST_PUBLISHED")
    assert published["Version"] == PUBLISHED and published["FunctionArn"].endswith(":m:" + PUBLISHED), published
    assert client.publish_version(FunctionName="m")["Version"] == "1"
    assert client.update_function_code(FunctionName="m", ZipFile=package(), PublishTo="LATEST_PUBLISHED")["RevisionId"] != published["RevisionId"]
    pages = client.get_paginator("list_versions_by_function").paginate(FunctionName="m", PaginationConfig={"PageSize": 1})
    assert [v["Version"] for page in pages for v in page["Versions"]] == ["$LATEST", "1", PUBLISHED]
    pages = client.get_paginator("list_functions").paginate(FunctionVersion="ALL", PaginationConfig={"PageSize": 1})
    assert [f["Version"] for page in pages for f in page["Functions"] if f["FunctionName"] == "m"] == ["$LATEST", "1", PUBLISHED]
    assert client.create_alias(FunctionName="m", Name="live", FunctionVersion=PUBLISHED)["FunctionVersion"] == PUBLISHED
    refused(lambda: client.delete_function(FunctionName="m", Qualifier=PUBLISHED), "ResourceConflictException", "live")
    client.delete_alias(FunctionName="m", Name="live")
    client.delete_function(FunctionName="m", Qualifier=PUBLISHED)
    refused(lambda: client.get_function(FunctionName="m", Qualifier=PUBLISHED), "ResourceNotFoundException", PUBLISHED)


def get(url, **headers):
    try:
        with urllib.request.urlopen(urllib.request.Request(url, headers=headers), timeout=60) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def templates_and_stored_events(folder):
    def start(word, config):
        with open(folder + "/template.yaml", "w", encoding="utf-8") as file:
            file.write(TEMPLATE % (word, config))
        return serve("--template", folder + "/template.yaml", "--data", folder + "/data", "--api-listen", "127.0.0.1:0",
                     clock="real", handlers=False)

    os.mkdir(folder + "/code")
    with open(folder + "/code/index.py", "w", encoding="utf-8") as file:
        file.write(PYTHON)
    with start("one", IN_TEMPLATE) as host:
        client = judged(host)
        got = call(client, "shared")
        assert (got["most"], got["version"], got["word"]) == ("2", PUBLISHED, "one"), got
        assert not re.search(r"template\.yaml:\d+", host.read_log()), host.read_log()
        url = re.search(r"GET +(http://\S+)", host.read_log())[1]
        status, got = get(url, **{"x-tenant-id": "green"})
        assert (status, got["tenant"]) == (200, "green"), got
        status, got = get(url)
        assert status == 400 and "Add a valid tenant ID" in got["message"], got
        assert host.call("POST", "/_lambdainvoke/functions/isolated/pause")[0] < 300
        for tenant in "ab":
            client.invoke(FunctionName="isolated", InvocationType="Event", TenantId=tenant, Payload=json.dumps({"report": f"{folder}/stored-{tenant}"}))
    with start("two", IN_TEMPLATE) as host:
        client = judged(host)
        assert host.call("POST", "/_lambdainvoke/functions/isolated/resume")[0] < 300
        a, b = (read_report(f"{folder}/stored-{tenant}") for tenant in "ab")
        assert (a["tenant"], b["tenant"]) == ("a", "b") and a["sandbox"] != b["sandbox"], (a, b)
        got = call(client, "shared")
        assert (got["version"], got["word"]) == (PUBLISHED, "two"), got
    with start("three", "") as host:
        client = judged(host)
        got = call(client, "shared")
        assert (got["most"], got["version"], got["word"]) == (None, "$LATEST", "three"), got
        assert "CapacityProviderConfig" not in client.get_function_configuration(FunctionName="shared")


def main():
    runtimes = ["python3.13"]
    if shutil.which("node"):
        runtimes.append("nodejs22.x")
    else:
        skip_part("Node.js is not installed, so only Python is tested")
    with tempfile.TemporaryDirectory() as folder, concurrent.futures.ThreadPoolExecutor(16) as pool:
        with serve("--allow-code", clock="real", handlers=False) as host:
            client = judged(host)
            waiting = [pool.submit(test, client, runtime, tempfile.mkdtemp(dir=folder))
                       for test in (a_timeout_does_not_stop_the_process, hung_invocations_cause_a_new_process) for runtime in runtimes]
            for each in waiting:
                each.result()
            for runtime in runtimes:
                tenants_never_share_a_process(client, runtime, tempfile.mkdtemp(dir=folder))
                invocations_share_a_process(pool, client, host, runtime, tempfile.mkdtemp(dir=folder))
            an_invocation_runs_again_for_its_tenant(client, host)
            durable_executions_keep_their_tenant(client)
            the_api_checks_tenants(client)
            the_api_configures_managed_instances(client)
        templates_and_stored_events(folder)


main()
