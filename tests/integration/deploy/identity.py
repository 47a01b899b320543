"""Stored data keeps its stack name, region and account, in a --data directory and in PostgreSQL.

LAMBDAINVOKED_02 and LAMBDAINVOKED_03 name the servers of releases 0.2 and 0.3, which then write the old data. Without them, today's server
writes it, and the stored identity is removed afterwards."""
import contextlib
import hashlib
import itertools
import json
import os
import pathlib
import subprocess
import tempfile

from database import database
from harness import TIMEOUT_S, ServerProcess, read_port_file, wait_until
from project import Project
from serve import BUILD, Host

SERVER = os.path.join(BUILD, "lambdainvoked")
RELEASES = {"0.2": os.environ.get("LAMBDAINVOKED_02"), "0.3": os.environ.get("LAMBDAINVOKED_03")}
FUNCTIONS = "/2015-03-31/functions"
TEMPLATE = """
Transform: AWS::Serverless-2016-10-31
Resources:
  Orders:
    Type: AWS::SQS::Queue
    Properties:
      QueueName: !Sub ${AWS::StackName}-orders
  Ship:
    Type: AWS::Serverless::Function
    Properties:
      FunctionName: !Sub ${AWS::StackName}-ship
      Runtime: python3.13
      Handler: app.handler
      CodeUri: src
      Environment:
        Variables:
          REPLICA: !Sub arn:aws:lambda:sa-east-1:555555555555:function:${AWS::StackName}-ship
      Events:
        Orders:
          Type: SQS
          Properties:
            Queue: !GetAtt Orders.Arn
"""
HANDLER = """
import os
def handler(event, context):
    item = event["Records"][0]["body"] if "Records" in event else event["item"]
    if os.path.exists(FOLDER + "/hold"):
        os.kill(os.getpid(), 19)  # SIGSTOP: the event is unfinished when the server is killed
    open(FOLDER + "/got-" + item, "w").close()
"""
schemas = itertools.count()


def samconfig(stack_name, region):
    return f'version = 0.1\n[default.deploy.parameters]\nstack_name = "{stack_name}"\nregion = "{region}"\n'


class Site:
    """A project with its storage: a data directory, or a schema of the database `db`."""

    def __init__(self, top, db):
        self.folder, self.db, self.schema = pathlib.Path(tempfile.mkdtemp(dir=top)), db, f"s{next(schemas)}"
        (self.folder / "src").mkdir()
        (self.folder / "src/app.py").write_text(f"FOLDER = {str(self.folder)!r}" + HANDLER)
        (self.folder / "template.yaml").write_text(TEMPLATE)
        self.data = self.folder / "data"
        self.storage = ["--queue", db.uri(f"?schema={self.schema}&ttl=1000")] if db else ["--data", str(self.data)]
        self.template = ["--template", str(self.folder / "template.yaml"), "--api-listen", "127.0.0.1:0"]

    def configure(self, stack_name, region):
        (self.folder / "samconfig.toml").write_text(samconfig(stack_name, region))

    def command(self, program, options):
        return [program, "--listen", "127.0.0.1:0", "--port-file", str(self.folder / "port"), *self.storage, *self.template, *options]

    @contextlib.contextmanager
    def run(self, *options, program=SERVER):
        (self.folder / "port").unlink(missing_ok=True)
        process = ServerProcess(self.command(program, options))
        try:
            yield Host(process.wait_until_ready(lambda: read_port_file(str(self.folder / "port"))), process)
        finally:
            process.stop()

    @contextlib.contextmanager
    def run_release(self, release, *options):
        if RELEASES[release]:
            with self.run(*options, program=RELEASES[release]) as host:
                yield host
            return
        config, hidden = self.folder / "samconfig.toml", self.folder / "hidden"
        if release == "0.2" and config.exists():
            config.rename(hidden)
        with self.run(*options) as host:
            yield host
        if hidden.exists():
            hidden.rename(config)
        if self.db:
            self.db.ask(f"DELETE FROM {self.schema}.setting WHERE tab = 'identity'")
        else:
            (self.data / "identity.json").unlink()

    def snapshot(self):
        if self.db:
            return self.db.ask(f"SELECT m::text, s::text FROM {self.schema}.meta m, {self.schema}.setting s ORDER BY 2")
        return {path: hashlib.sha256(path.read_bytes()).digest() for path in self.data.rglob("*") if path.is_file()}

    def expect_refusal(self, options, words):
        before = self.snapshot()
        done = subprocess.run(self.command(SERVER, options), check=False, capture_output=True, text=True, timeout=TIMEOUT_S)
        assert done.returncode == 1 and words in done.stderr and "Remove the option" in done.stderr, (options, done.stderr)
        assert self.snapshot() == before, options

    def wait_for(self, item):
        wait_until(f"the delivery of {item}", (self.folder / f"got-{item}").exists)


def list_arns(host):
    return [each["FunctionArn"] for each in json.loads(host.call("GET", FUNCTIONS)[2])["Functions"]]


def send_message(host, account, queue, body):
    status, _, reply = host.call("POST", "/", {"QueueUrl": f"{host.url}/{account}/{queue}", "MessageBody": body},
                                 {"X-Amz-Target": "AmazonSQS.SendMessage", "Content-Type": "application/x-amz-json-1.0",
                                  "Authorization": "AWS4-HMAC-SHA256 Credential=any/20260101/us-east-1/sqs/aws4_request"})
    assert status == 200, reply


def check_upgrade(site, release, stack_name, region):
    site.configure("shop", "eu-west-1")
    with site.run_release(release) as host:
        assert host.call("PUT", f"/2017-10-31/functions/{stack_name}-ship/concurrency", {"ReservedConcurrentExecutions": 5})[0] == 200
        (site.folder / "hold").touch()
        assert host.invoke(f"{stack_name}-ship", {"item": "event"}, X_Amz_Invocation_Type="Event")[0] == 202
        host.process.kill()
    (site.folder / "hold").unlink()
    site.expect_refusal(["--parameter", "AWS::StackName=other"], f"has the stack name {stack_name},")
    site.expect_refusal(["--region", "ap-south-1"], f"has the region {region},")
    site.expect_refusal(["--account", "111122223333", "--dry-run"], "has the account 000000000000,")
    if release == "0.3":
        site.configure("edited", "us-west-2")
    for item in "first", "second":  # the second start finds the stored identity
        with site.run() as host:
            assert list_arns(host) == [f"arn:aws:lambda:{region}:000000000000:function:{stack_name}-ship"]
            assert b"5" in host.call("GET", f"/2019-09-30/functions/{stack_name}-ship/concurrency")[2]
            send_message(host, "000000000000", f"{stack_name}-orders", item)
            site.wait_for(item)
            site.wait_for("event")
            assert f"pass --parameter AWS::StackName={stack_name}." in host.read_log() and f"pass --region {region}." in host.read_log()


def check_options_of_old_release(site):
    """The data decides, even if the options that created it are gone, and the template is valid only in its own region."""
    mappings = "Mappings: {Sizes: {us-gov-west-1: {Memory: 256}}}\n"
    (site.folder / "template.yaml").write_text(
        mappings + TEMPLATE.replace("      CodeUri", "      MemorySize: !FindInMap [Sizes, !Ref 'AWS::Region', Memory]\n      CodeUri"))
    with site.run_release("0.2", "--region", "us-gov-west-1", "--account", "111122223333", "--parameter", "AWS::StackName=my-shop"):
        pass
    with site.run() as host:
        assert [arn.split(":", 3)[3] for arn in list_arns(host)] == ["us-gov-west-1:111122223333:function:my-shop-ship"]


def check_new_data(site):
    """Nothing in this data contains the values, so only the stored identity has them."""
    (site.folder / "template.yaml").write_text("Resources: {Topic: {Type: 'AWS::SNS::Topic', Properties: {TopicName: news}}}")
    site.configure("shop", "eu-west-1")
    with site.run("--account", "111122223333") as host:
        assert "samconfig" not in host.read_log()
    template, site.template = site.template, []
    with site.run():
        pass
    site.expect_refusal(["--region", "us-east-1"], "has the region eu-west-1,")
    site.template = template
    (site.folder / "template.yaml").write_text(TEMPLATE)
    site.configure("edited", "us-west-2")
    with site.run("--region", "eu-west-1", "--parameter", "AWS::StackName=shop") as host:
        assert list_arns(host) == ["arn:aws:lambda:eu-west-1:111122223333:function:shop-ship"]
        assert "samconfig" not in host.read_log()


def check_hot_reload():
    with Project({"template.yaml": TEMPLATE, "src/app.py": "", "samconfig.toml": samconfig("shop", "eu-west-1")}) as project:
        project.save("samconfig.toml", samconfig("edited", "us-west-2"))
        project.wait("hot reload cannot change the stack name; restart the server to use edited")
        project.change("template.yaml", "      CodeUri", "      Description: saved\n      CodeUri")
        wait_until("the reload", lambda: b"saved" in project.host.call("GET", FUNCTIONS)[2])
        assert list_arns(project.host) == ["arn:aws:lambda:eu-west-1:000000000000:function:shop-ship"]
        assert project.process.read_log().count("cannot change the stack name") == 1


def check_storage(top, db):
    check_upgrade(Site(top, db), "0.2", "local", "us-east-1")
    check_upgrade(Site(top, db), "0.3", "shop", "eu-west-1")
    check_options_of_old_release(Site(top, db))
    check_new_data(Site(top, db))


def main():
    check_hot_reload()
    with tempfile.TemporaryDirectory() as top:
        check_storage(top, None)
        with database("-c", "fsync=off") as db:
            check_storage(top, db)
    print("old data was written by", ", ".join(f"release {name}" if path else f"a stand-in for {name}" for name, path in RELEASES.items()))


if __name__ == "__main__":
    main()
