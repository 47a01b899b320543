"""ministack's CloudFormation creates the resources that functions refer to and that lambdainvoked does not implement."""
import json
import os
import re
import subprocess
import urllib.request

from aws.whole_ministack import SERVICES, WholeMinistack, client
from harness import wait_until
from project import Project
from serve import BUILD

HEAD = """Transform: AWS::Serverless-2016-10-31
Globals:
  Function: {Runtime: python3.13, CodeUri: src, Handler: app.handler, Timeout: 100}
Resources:
"""
TEMPLATE = HEAD + """  Pool:
    Type: AWS::Cognito::UserPool
    Properties: {UserPoolName: people, LambdaConfig: {PreSignUp: !GetAtt Confirm.Arn}}
  Client:
    Type: AWS::Cognito::UserPoolClient
    Properties: {UserPoolId: !Ref Pool, ClientName: web, GenerateSecret: false, ExplicitAuthFlows: [ALLOW_USER_PASSWORD_AUTH]}
  Key: {Type: AWS::KMS::Key}
  Alias: {Type: AWS::KMS::Alias, Properties: {AliasName: alias/app, TargetKeyId: !Ref Key}}
  Unused: {Type: AWS::KMS::Key}
  Alarm: {Type: AWS::CloudWatch::Alarm, Properties: {AlarmDescription: !Ref Key}}
  App: {Type: AWS::AppConfig::Application, Properties: {Name: shop}}
  Stage: {Type: AWS::AppConfig::Environment, Properties: {ApplicationId: !Ref App, Name: dev}}
  Profile: {Type: AWS::AppConfig::ConfigurationProfile, Properties: {ApplicationId: !Ref App, Name: flags, LocationUri: hosted}}
  Version:
    Type: AWS::AppConfig::HostedConfigurationVersion
    Properties: {ApplicationId: !Ref App, ConfigurationProfileId: !Ref Profile, ContentType: text/plain, Content: "a & <b>"}
  Strategy:
    Type: AWS::AppConfig::DeploymentStrategy
    Properties: {Name: now, DeploymentDurationInMinutes: 0, GrowthFactor: 100, ReplicateTo: NONE}
  Deployment:
    Type: AWS::AppConfig::Deployment
    Properties:
      {ApplicationId: !Ref App, EnvironmentId: !Ref Stage, ConfigurationProfileId: !Ref Profile, ConfigurationVersion: !Ref Version,
       DeploymentStrategyId: !Ref Strategy}
  Confirm: {Type: AWS::Serverless::Function}
  MayConfirm:
    Type: AWS::Lambda::Permission
    Properties: {FunctionName: !Ref Confirm, Action: "lambda:InvokeFunction", Principal: cognito-idp.amazonaws.com, SourceArn: !GetAtt Pool.Arn}
  Claims:
    Type: AWS::Serverless::Function
    Properties:
      Events:
        Token: {Type: Cognito, Properties: {UserPool: !Ref Pool, Trigger: [PreTokenGeneration, PostConfirmation]}}
  Http:
    Type: AWS::Serverless::HttpApi
    Properties:
      Auth:
        DefaultAuthorizer: Jwt
        Authorizers:
          Jwt:
            IdentitySource: $request.header.Authorization
            JwtConfiguration: {issuer: !GetAtt Pool.ProviderURL, audience: [!Ref Client]}
  Rest:
    Type: AWS::Serverless::Api
    Properties:
      StageName: v1
      Auth: {DefaultAuthorizer: Users, Authorizers: {Users: {UserPoolArn: !GetAtt Pool.Arn}}}
  Join:
    Type: AWS::Serverless::Function
    Properties:
      Policies:
        - Statement:
            - {Effect: Allow, Action: "cognito-idp:ListUsers", Resource: !GetAtt Pool.Arn}
            - {Effect: Allow, Action: "kms:Encrypt", Resource: !GetAtt Key.Arn}
      Environment:
        Variables:
          APP_POOL: !Ref Pool
          APP_CLIENT: !Ref Client
          APP_CLIENT_NAME: !GetAtt Client.Name
          APP_ONLY_IN_AWS: !GetAtt Client.Nothing
          APP_KEY: !GetAtt Key.Arn
          APP_CONFIG: !Sub "${App}/${Stage}/${Profile}"
      Events:
        Http: {Type: HttpApi, Properties: {ApiId: !Ref Http, Path: /http, Method: get}}
        Rest: {Type: Api, Properties: {RestApiId: !Ref Rest, Path: /rest, Method: get}}
"""
APP = """import os
def handler(event, context):
    if event.get("triggerSource", "").startswith("PreSignUp"):
        event["response"]["autoConfirmUser"] = True
        return event
    if "triggerSource" in event:
        event["response"] = {"claimsOverrideDetails": {"claimsToAddOrOverride": {"team": "blue"}}}
        return event
    if "requestContext" in event:
        authorizer = event["requestContext"]["authorizer"]
        return {"statusCode": 200, "body": authorizer.get("jwt", authorizer)["claims"]["team"]}
    if "call" in event:
        import boto3
        boto3.client("kms").encrypt(KeyId=os.environ["APP_KEY"], Plaintext=b"secret")
        return [user["Username"] for user in boto3.client("cognito-idp").list_users(UserPoolId=os.environ["APP_POOL"])["Users"]]
    return {name[4:]: value for name, value in os.environ.items() if name.startswith("APP_")}
"""
JOIN = """  Join: {Type: AWS::Serverless::Function, Properties: {Environment: {Variables: {%s}}}}
"""
SMALL = HEAD + "  Pool: {Type: AWS::Cognito::UserPool}\n" + JOIN % "APP_POOL: !Ref Pool"
INVENTED = "us-east-1_Pool"


def project_of(template, *options, **files):
    return Project({"template.yaml": template, "src/app.py": APP, **files}, *options)


def variables(p, name="Join"):
    found = client(p.host.url, "lambda").get_function_configuration(FunctionName=name)["Environment"]["Variables"]
    return {key[4:]: value for key, value in found.items()}


def call_services(p):
    return json.load(client(p.host.url, "lambda").invoke(FunctionName="Join", Payload='{"call": 1}')["Payload"])


def stacks(emulator):
    """The logical IDs in the names of the emulator's stacks."""
    return sorted(stack["StackName"].split("-")[1] for stack in emulator.client("cloudformation").describe_stacks()["Stacks"])


def users(emulator, pool):
    return [user["Username"] for user in emulator.client("cognito-idp").list_users(UserPoolId=pool)["Users"]]


def configuration(p):
    app, stage, profile = variables(p)["CONFIG"].split("/")
    data = client(p.host.url, "appconfigdata")
    session = data.start_configuration_session(ApplicationIdentifier=app, EnvironmentIdentifier=stage, ConfigurationProfileIdentifier=profile)
    return data.get_latest_configuration(ConfigurationToken=session["InitialConfigurationToken"])["Configuration"].read()


def sign_up_and_in(p, name):
    """Both triggers take part: the user needs no confirmation, and the token has a claim of ours."""
    idp, app = client(p.host.url, "cognito-idp"), variables(p)["CLIENT"]
    assert idp.sign_up(ClientId=app, Username=name, Password="Example-12345")["UserConfirmed"]
    result = idp.initiate_auth(ClientId=app, AuthFlow="USER_PASSWORD_AUTH", AuthParameters={"USERNAME": name, "PASSWORD": "Example-12345"})
    for path in "http", "rest":
        headers = {"Authorization": result["AuthenticationResult"]["IdToken"]}
        with urllib.request.urlopen(urllib.request.Request(p.find(f"GET (http.*/{path})"), headers=headers), timeout=120) as response:
            assert response.read() == b"blue"


def warnings_of_missing(p):
    return [line for line in p.seen if "not created (" in line]


def test_an_application(emulator):
    project = project_of(TEMPLATE, "--emulator", emulator.url, "--permissions", "enforce")
    subprocess.run([os.path.join(BUILD, "lambdainvoked"), "--template", project.template, "--emulator", emulator.url, "--dry-run"],
                   capture_output=True, check=True)
    assert stacks(emulator) == []
    with project as p:
        first = variables(p)
        assert not warnings_of_missing(p) and not any("would fail on AWS" in line for line in p.seen), p.seen
        assert stacks(emulator) == ["Alias", "App", "Client", "Deployment", "Key", "Pool", "Profile", "Stage", "Strategy", "Version"]
        assert (first["CLIENT_NAME"], first["ONLY_IN_AWS"]) == ("web", "Client.Nothing"), first
        assert p.find(r"the value of (\S+) is only available in AWS") == "Client.Nothing"
        assert p.find(r"Pool: the emulator does not invoke the trigger (\w+)") == "PostConfirmation"
        assert emulator.client("kms").describe_key(KeyId="alias/app")["KeyMetadata"]["Arn"] == first["KEY"]
        assert configuration(p) == b"a & <b>"
        sign_up_and_in(p, "ada")
        assert call_services(p) == ["ada"]

        p.save("template.yaml", TEMPLATE.replace("a & <b>", "second").replace("UserPoolName: people", "UserPoolName: staff"))
        assert sorted(p.wait("Deployed to the emulator's CloudFormation: (.*)").split(", ")) == ["Deployment", "Pool", "Version"]
        assert variables(p) == first and configuration(p) == b"second"
        assert emulator.client("cognito-idp").describe_user_pool(UserPoolId=first["POOL"])["UserPool"]["Name"] == "staff"

        p.save("template.yaml", TEMPLATE.replace("UserPoolName: people", "UserPoolName: refused").replace("CodeUri: src", "CodeUri: absent"))
        p.wait("reload failed")
        assert emulator.client("cognito-idp").describe_user_pool(UserPoolId=first["POOL"])["UserPool"]["Name"] == "staff"

        p.save("template.yaml", TEMPLATE.replace("UserPoolName: people", "UsernameAttributes: [email]"))
        assert "UsernameAttributes" in p.wait(r"Pool keeps its previous definition in the emulator (.*) delete the stack lambdainvoked-Pool-")
        assert variables(p) == first
    project.save("template.yaml", TEMPLATE)
    project.more += ("--data", project.path(".data"))
    with project as p:
        assert variables(p) == first and users(emulator, first["POOL"]) == ["ada"]
    with project as p:
        assert variables(p) == first and users(emulator, first["POOL"]) == ["ada"]
        emulator.stop()
        emulator.start()
        p.wait("now has the template's resources")
        assert variables(p)["POOL"] != first["POOL"]
        sign_up_and_in(p, "grace")
        assert call_services(p) == ["grace"]


def test_references_through_nested_stacks_and_exports(emulator):
    inner = "Resources:\n  Key: {Type: AWS::KMS::Key}\nOutputs:\n  Key: {Value: !Ref Key}\n"
    auth = """Resources:
  Pool: {Type: AWS::Cognito::UserPool}
  Spare: {Type: AWS::Cognito::UserPool}
Outputs:
  Pool: {Value: !Ref Pool, Export: {Name: pool}}
  Spare: {Value: !Ref Spare, Export: {Name: spare}}
"""
    template = HEAD + """  Inner: {Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: inner.yaml}}
  Pool: {Type: AWS::Cognito::UserPool}
  Client: {Type: AWS::Cognito::UserPoolClient, Properties: {UserPoolId: !ImportValue pool}}
""" + JOIN % "APP_KEY: !GetAtt Inner.Outputs.Key, APP_POOL: !ImportValue pool, APP_CLIENT: !Ref Client, APP_OWN: !Ref Pool"
    project = project_of(template, **{"inner.yaml": inner, "auth/template.yaml": auth})
    project.more = ("--emulator", emulator.url, "--template", project.path("auth/template.yaml"))
    with project as p:
        found = variables(p)
        assert emulator.client("kms").describe_key(KeyId=found["KEY"])
        assert emulator.client("cognito-idp").describe_user_pool_client(UserPoolId=found["POOL"], ClientId=found["CLIENT"])
        assert found["OWN"] != found["POOL"] and users(emulator, found["OWN"]) == []
        assert "Spare" not in stacks(emulator)


def test_one_resource_fails_alone(emulator):
    template = HEAD + """  Pool: {Type: AWS::Cognito::UserPool}
  Directory: {Type: AWS::DirectoryService::SimpleAD}
  Client: {Type: AWS::Cognito::UserPoolClient, Properties: {UserPoolId: absent}}
  Unused: {Type: AWS::Cognito::Unheard, Properties: {UserPoolId: !Ref Pool}}
""" + JOIN % "APP_POOL: !Ref Pool, APP_DIRECTORY: !Ref Directory, APP_CLIENT: !Ref Client"
    with project_of(template, "--emulator", emulator.url) as p:
        directory, client, unused = warnings_of_missing(p)
        for part in "Directory is not", "Unrecognized resource types", "Join", "--env-vars":
            assert part in directory, directory
        for part in "Client is not", "UserPoolClient create failed", "Join", "--env-vars":
            assert part in client, client
        assert "Unused is not" in unused and "Join" not in unused, unused
        assert variables(p)["DIRECTORY"] == "Directory" and users(emulator, variables(p)["POOL"]) == []
        p.change("template.yaml", "absent", "!Ref Pool")
        wait_until("the client's ID", lambda: variables(p)["CLIENT"] != "Client")
        assert emulator.client("cognito-idp").describe_user_pool_client(UserPoolId=variables(p)["POOL"], ClientId=variables(p)["CLIENT"])


def test_a_stored_id_of_a_missing_resource_has_a_warning(emulator):
    template = SMALL + """  Hidden: {Type: AWS::Cognito::UserPool}
  Real: {Type: AWS::SSM::Parameter, Properties: {Type: String, Value: !Ref Pool, Description: !Ref Hidden}}
  Invented: {Type: AWS::SSM::Parameter, Properties: {Type: String, Value: !Ref Hidden}}
  Secret: {Type: AWS::SecretsManager::Secret, Properties: {SecretString: !ImportValue key}}
"""
    keys = "Resources:\n  Key: {Type: AWS::KMS::Key}\nOutputs:\n  Key: {Value: !Ref Key, Export: {Name: key}}\n"
    project = project_of(template, **{"keys.yaml": keys})
    project.more = ("--emulator", emulator.url, "--template", project.path("keys.yaml"), "--strict")
    with project as p:
        found = re.findall(r"template.yaml:(\d+): warning: (.*): its value refers to (\w+)", "\n".join(p.seen))
        assert found == [("9", "Invented", "Hidden"), ("10", "Secret", "Key")], p.seen
        p.change("template.yaml", "APP_POOL: !Ref Pool", "APP_POOL: !Ref Hidden")
        p.wait("Real: its value refers to Pool")
        ssm = emulator.client("ssm")
        wait_until("the new pool's ID", lambda: ssm.get_parameter(Name="Invented")["Parameter"]["Value"] == variables(p)["POOL"])
        assert users(emulator, variables(p)["POOL"]) == []


def test_a_short_table_name(emulator):
    template = HEAD + "  Db: {Type: AWS::Serverless::SimpleTable}\n  Log: {Type: AWS::Serverless::SimpleTable}\n" + JOIN % "APP_DB: !Ref Db"
    with project_of(template, "--emulator", emulator.url, "--keep-going") as p:
        assert variables(p) == {"DB": "Db-table"} and emulator.client("dynamodb").list_tables()["TableNames"] == ["Db-table", "Log"]
    for options in ["--emulator", emulator.url], ["--keep-going"]:
        with project_of(template, *options) as p:
            assert variables(p) == {"DB": "Db"}


def expect_invented_id(reason, *options):
    with project_of(SMALL, *options) as p:
        [warning] = warnings_of_missing(p)
        assert "Pool is not created" in warning and reason in warning and "Join" in warning, warning
        assert variables(p) == {"POOL": INVENTED}


def test_options_that_create_nothing(emulator):
    before = stacks(emulator)
    expect_invented_id("`lambdainvoke dev`, run ministack and pass --emulator URL", "--strict")
    expect_invented_id("the same endpoint", "--emulator", emulator.url, "--endpoint", f"cognito-idp={emulator.url}/other")
    like_aws = f"http://cloudformation.amazonaws.com:x@127.0.0.1:{emulator.port}"  # if the guard fails, the request stays here
    expect_invented_id("real AWS", "--emulator", emulator.url, "--endpoint", f"cloudformation={like_aws}", "--create-in-aws")
    project = project_of(SMALL, **{"env.json": '{"Join": {"APP_POOL": "mine"}}'})
    project.more = ("--emulator", emulator.url, "--env-vars", project.path("env.json"))
    with project as p:
        assert variables(p) == {"POOL": "mine"} and not warnings_of_missing(p)
    assert stacks(emulator) == before


def test_an_emulator_that_starts_late_or_lacks_cloudformation(emulator):
    emulator.stop()
    with project_of(SMALL, "--emulator", emulator.url) as p:
        assert variables(p) == {"POOL": INVENTED}
        emulator.start()
        p.wait("now has the template's resources")
        assert users(emulator, variables(p)["POOL"]) == []
    emulator.stop()
    emulator.enabled = "s3,sqs"
    emulator.start()
    expect_invented_id("cloudformation", "--emulator", emulator.url)


def main():
    emulator = WholeMinistack(SERVICES + ",dynamodb,secretsmanager")
    try:
        for test in (test_an_application, test_references_through_nested_stacks_and_exports, test_one_resource_fails_alone,
                     test_a_stored_id_of_a_missing_resource_has_a_warning, test_a_short_table_name,
                     test_options_that_create_nothing, test_an_emulator_that_starts_late_or_lacks_cloudformation):
            test(emulator)
    finally:
        emulator.end()
    print("the emulator creates the resources that functions refer to")


main()
