"""From the import of the package to the end of the process, nothing has the developer's AWS identity. Each case is a process of a
developer with invented keys. A proxy of the test stands for AWS, so no request leaves the machine even if isolation fails."""

import os
import subprocess
import sys
import textwrap
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

KEY = "AKIA" + "INVENTED" * 2
WORK_KEY = "AKIA" + "WORKWORK" * 2
IN_VARIABLES = {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": "invented"}
IDENTITIES = pytest.mark.parametrize(
    "variables, key", [(IN_VARIABLES, KEY), ({"AWS_PROFILE": "work"}, WORK_KEY)], ids=["variables", "profile"]
)
HELPERS = """
import os, subprocess, sys

def key():
    import boto3
    return boto3.Session().get_credentials().access_key

def client(service="ssm"):
    import boto3, botocore.config
    return boto3.client(service, config=botocore.config.Config(retries={"total_max_attempts": 1}))

def call(ssm=None):
    try:
        return (ssm or client()).get_parameter(Name="a")["Parameter"]["Value"]
    except Exception as error:
        return "refused" if "LAMBDAINVOKE_USE_AWS=1" in str(error) else repr(error)

def handler(event, context):
    return call()

CHILD = [sys.executable, "-c", "from helpers import *; print(key(), call())"]
"""


class Aws(BaseHTTPRequestHandler):
    """It responds with the key that has signed the request."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        key = self.headers["Authorization"].partition("Credential=")[2].partition("/")[0]
        self.server.requests.append(key)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'{"Parameter": {"Value": "%s"}}' % key.encode())

    def do_CONNECT(self):
        self.server.requests.append(self.path)
        self.send_error(403)


@pytest.fixture
def aws():
    with ThreadingHTTPServer(("127.0.0.1", 0), Aws) as server:
        server.requests, server.url = [], f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def run(save, aws):
    """run(arguments of Python, variables) returns the words of the output. The empty endpoint keeps this process from adding its own."""
    profiles = (
        f"[{name}]\naws_access_key_id={key}\naws_secret_access_key=x\n"
        for name, key in [("default", KEY), ("work", WORK_KEY)]
    )
    home = save({"helpers.py": HELPERS, ".aws/credentials": "".join(profiles)})
    env = {name: value for name, value in os.environ.items() if not name.upper().startswith(("AWS_", "NO_PROXY"))}
    env |= {
        "HOME": str(home),
        "USERPROFILE": str(home),
        "AWS_SHARED_CREDENTIALS_FILE": str(home / ".aws/credentials"),
        "AWS_DEFAULT_REGION": "us-east-1",
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_ENDPOINT_URL": "",
        "http_proxy": aws.url,
        "https_proxy": aws.url,
        "no_proxy": "127.0.0.1",
    }

    def run(*arguments, **variables):
        command = [sys.executable, *arguments]
        done = subprocess.run(command, cwd=home, env=env | variables, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        run.stderr = done.stderr
        return done.stdout.split()

    return run


def program(text):
    return "-u", "-c", "from helpers import *\n" + textwrap.dedent(text)


@IDENTITIES
def test_nothing_has_the_key_or_reaches_aws(run, aws, variables, key):
    text = """
        import lambdainvoke, atexit, threading
        show = lambda *_: print(key(), call())
        atexit.register(show)
        show()
        with lambdainvoke.Engine() as engine:
            engine.function("f", lambda *_: subprocess.call(CHILD)).invoke()
        threading.Timer(0, show).start()
    """
    assert run(*program(text), **variables) == ["testing", "refused"] * 4
    assert aws.requests == [] and "no engine is open" in run.stderr


def test_a_client_from_before_the_import_has_lost_its_key(run, aws):
    text = """
        ssm, s3 = client(), client("s3")
        import lambdainvoke
        print(call(ssm), "testing" in s3.generate_presigned_url("get_object", {"Bucket": "files", "Key": "a"}))
    """
    assert run(*program(text)) == ["refused", "True"] and aws.requests == []


@pytest.mark.skipif(sys.platform == "win32", reason="it uses printenv")
def test_each_way_to_start_a_child_gives_it_our_endpoint(run):
    text = """
        import lambdainvoke
        os.environ["AWS_ENDPOINT_URL"] = "http://127.0.0.1:1"
        del os.environ["AWS_ENDPOINT_URL"]
        show = ["/usr/bin/printenv", "AWS_ENDPOINT_URL"]
        print(os.environ["LAMBDAINVOKE_OWN_ENDPOINT"])
        os.system(" ".join(show))
        for options in {}, {"env": dict(os.environ)}, {"env": {}}, {"close_fds": False}:
            subprocess.run(show, **options)
    """
    urls = run(*program(text))
    assert urls == urls[:1] * 6


def test_a_child_reads_the_reason_in_each_protocol_and_does_not_retry(run, save):
    child = """
        import boto3, botocore.exceptions
        for service, operation, members in [
            ("sts", "get_caller_identity", {}),
            ("lambda", "list_functions", {}),
            ("ec2", "describe_vpcs", {}),
            ("s3", "put_object", {"Bucket": "files", "Key": "a", "Body": bytes(5_000_000)}),
            ("firehose", "put_record", {"DeliveryStreamName": "a", "Record": {"Data": bytes(900_000)}}),
        ]:
            try:
                getattr(boto3.client(service), operation)(**members)
            except botocore.exceptions.ClientError as error:
                print("LAMBDAINVOKE_USE_AWS" in str(error), error.response["ResponseMetadata"]["RetryAttempts"])
    """
    save({"child.py": child})
    text = "import lambdainvoke; subprocess.run([sys.executable, 'child.py'])"
    assert run(*program(text), AWS_USE_FIPS_ENDPOINT="true") == ["True", "0"] * 5


def test_a_child_that_imports_the_package_does_not_take_our_endpoint_for_an_emulator(run, save):
    child = """
        import boto3, lambdainvoke
        with lambdainvoke.Engine() as engine:
            print(boto3.client("lambda").invoke(FunctionName=engine.function("f", lambda *_: 7).name)["Payload"].read())
    """
    save({"child.py": child})
    assert run(*program("import lambdainvoke; subprocess.run([sys.executable, 'child.py'])")) == ["b'7'"]


def test_an_emulator_keeps_its_endpoint_and_its_key(run, aws):
    text = "import lambdainvoke; print(call()); subprocess.run(CHILD)"
    keys = {"AWS_ACCESS_KEY_ID": "minio", "AWS_SECRET_ACCESS_KEY": "secret"}
    assert run(*program(text), AWS_ENDPOINT_URL=aws.url, **keys) == ["minio"] * 3


def test_a_key_that_the_test_sets_has_no_token_but_a_handler_has_one(run, save):
    save({"token_of.py": "import os; handler = lambda event, context: os.environ.get('AWS_SESSION_TOKEN')"})
    text = """
        import boto3, lambdainvoke
        with lambdainvoke.Engine() as engine:
            print(engine.function("f", "token_of.handler", code=".").invoke())
        os.environ.update(AWS_ACCESS_KEY_ID="minio", AWS_SECRET_ACCESS_KEY="minio")
        print(boto3.Session().get_credentials().token)
    """
    assert run(*program(text), AWS_SESSION_TOKEN="invented", **IN_VARIABLES) == ["testing", "None"]


@pytest.mark.skipif(sys.platform == "win32", reason="it uses printenv")
def test_a_child_finds_no_profile_after_the_variables_were_cleared(run):
    text = """
        import lambdainvoke
        os.environ.clear()
        os.system("/usr/bin/printenv AWS_SHARED_CREDENTIALS_FILE")
        subprocess.run(["/usr/bin/printenv", "AWS_CONFIG_FILE"])
    """
    assert run(*program(text)) == [os.devnull] * 2


def test_the_test_can_name_a_default_endpoint_after_the_import(run, aws):
    text = f"""
        del os.environ["AWS_ENDPOINT_URL"]
        import lambdainvoke
        os.environ.setdefault("AWS_ENDPOINT_URL", "{aws.url}")
        print(call())
    """
    assert run(*program(text)) == ["testing"]


AT_AWS = {"AWS_ENDPOINT_URL_SSM": "http://ssm.us-east-1.amazonaws.com"}  # without TLS, the proxy can answer


@IDENTITIES
def test_use_network_gives_the_identity_until_its_engine_closes(run, aws, variables, key):
    text = """
        import lambdainvoke, boto3
        early = client()
        with lambdainvoke.Engine() as engine:
            engine.use_network()
            late = boto3.Session().get_credentials()
            print(call(early), call(), late.access_key, engine.function("f", lambda *_: key()).invoke())
            subprocess.run(CHILD)
        print(call(early), late.access_key, os.environ["AWS_ACCESS_KEY_ID"], os.environ.get("AWS_PROFILE"))
    """
    assert run(*program(text), **variables, **AT_AWS) == [key] * 6 + ["refused", "testing", "testing", "None"]
    assert aws.requests == [key] * 3


def test_the_variable_turns_isolation_off(run):
    text = """
        import lambdainvoke
        with lambdainvoke.Engine() as engine:
            print(call(), engine.function("f", "helpers.handler", code=".").invoke())
    """
    assert run(*program(text), LAMBDAINVOKE_USE_AWS="1", **IN_VARIABLES, **AT_AWS) == [KEY, KEY]


@pytest.mark.parametrize("value, n_reports", [("0", 0), ("true", 1)])
def test_another_value_leaves_isolation_on(run, value, n_reports):
    text = "import lambdainvoke; lambdainvoke.Engine().close(); print(os.environ['AWS_ACCESS_KEY_ID'])"
    assert run("-X", "dev", *program(text), LAMBDAINVOKE_USE_AWS=value) == ["testing"]
    assert run.stderr.count("LAMBDAINVOKE_USE_AWS must be 1") == n_reports == len(run.stderr.splitlines())


def test_a_deployed_handler_that_imports_side_effect_keeps_its_role(run):
    text = """
        from lambdainvoke import Engine, side_effect
        print(key())
        Engine().close()
        print(key())
    """
    assert run(*program(text), AWS_LAMBDA_RUNTIME_API="127.0.0.1:1", **IN_VARIABLES) == [KEY, "testing"]


# ---- pytest

PYTEST = ("-m", "pytest", "-q", "-p", "no:cacheprovider")
EXPECT = "import os\nassert os.environ['AWS_ACCESS_KEY_ID'] == {!r}\n"
PASSES = "def test_it(): pass\n"


@pytest.mark.parametrize("first", ["conftest.py", "deep/conftest.py", "deep/test_a.py"])
def test_pytest_isolates_before_the_first_file_that_names_the_fixture(run, save, first):
    save({first: EXPECT.format("testing") + "def test_it(lambda_engine): pass", "deep/test_b.py": PASSES})
    run(*PYTEST, **IN_VARIABLES)


def test_a_run_that_does_not_name_the_package_is_not_affected(run, save):
    other = EXPECT.format(KEY) + "import sys\ndef test_it(): assert 'lambda' + 'invoke' not in sys.modules"
    save({"conftest.py": "", "test_a.py": "def test_it(lambda_engine): pass", "test_other.py": other})
    run(*PYTEST, "test_other.py", **IN_VARIABLES)


@pytest.mark.parametrize("options", [(), ("-n", "1")], ids=["alone", "xdist"])
def test_only_the_test_that_asks_has_the_identity(run, save, options):
    if options:
        pytest.importorskip("xdist")
    tests = f"""
        import os

        def test_asks(monkeypatch, lambda_engine):
            lambda_engine.use_network()
            assert os.environ["AWS_ACCESS_KEY_ID"] == "{KEY}"
            monkeypatch.setenv("AWS_ACCESS_KEY_ID", "other")

        def test_does_not():
            assert os.environ["AWS_ACCESS_KEY_ID"] == "testing"
    """
    save({"conftest.py": "import lambdainvoke", "test_a.py": tests})
    run(*PYTEST, *options, **IN_VARIABLES)
