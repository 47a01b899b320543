"""lambdainvoked by HTTPS, with a certificate that this test makes (INV-512)."""
import json
import os
import shutil
import socket
import subprocess
import tempfile

from certificates import make, make_expired, run
from serve import BUILD, serve, skip, skip_part

STREAM = "/2021-10-31/functions/stream/url"
ECHO = "/2015-03-31/functions/echo/invocations"


def wrong_starts(folder, cert, key):
    """What does not do is named: the option, the file, and what is wrong with it."""
    program = os.path.join(BUILD, "lambdainvoked")
    _, other = make(folder, "other")
    rubbish = os.path.join(folder, "rubbish")
    with open(rubbish, "w", encoding="utf-8") as out:
        out.write("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
    for arguments, status, text in (
            (["--tls-cert", cert], 2, "--tls-cert FILE and --tls-key FILE must be used together"),
            (["--tls-key", key], 2, "--tls-cert FILE and --tls-key FILE must be used together"),
            (["--tls-cert", folder + "/none", "--tls-key", key], 1, f"--tls-cert {folder}/none: No such file or directory"),
            (["--tls-cert", cert, "--tls-key", folder], 1, f"--tls-key {folder}: Is a directory"),
            (["--tls-cert", "/dev/null", "--tls-key", key], 1, "--tls-cert /dev/null: the file is empty"),
            (["--tls-cert", rubbish, "--tls-key", key], 1, f"--tls-cert {rubbish}: the file contains no PEM certificate"),
            (["--tls-cert", cert, "--tls-key", cert], 1, f"--tls-key {cert}: the file contains no unencrypted PEM private key"),
            (["--tls-cert", cert, "--tls-key", other], 1, f"--tls-key {other}: the private key does not match the certificate"),
            (["--tls-cert", make_expired(folder, key), "--tls-key", key], 1, "old.crt: the certificate has expired")):
        ended = run(program, "--listen", "127.0.0.1:0", *arguments)
        assert ended.returncode == status and text in ended.stderr.decode(), (arguments, ended)


def by_curl(host, cert):
    url = f"https://127.0.0.1:{host.port}"

    def curl(*arguments, data=None):
        done = run("curl", "-sS", "--max-time", "20", "--cacert", cert, *arguments, input=data)
        assert done.returncode == 0, (arguments, done)
        return done.stdout

    assert curl("-d", '{"a":1}', url + ECHO) == b'{"a":1}'
    large = b'"' + b"x" * 5000000 + b'"'
    assert curl("--data-binary", "@-", url + ECHO, data=large) == large
    made = json.loads(curl("-d", '{"AuthType":"NONE"}', url + "/2021-10-31/functions/echo/url"))["FunctionUrl"]
    assert made.startswith(url + "/"), made
    for version, suite in (("1.3", "TLS_"), ("1.2", "ECDHE-ECDSA-")):
        headers = json.loads(curl("--tls-max", version, "-H", "x-amzn-tls-version: none", "-H", "x-forwarded-proto: gopher", made))["headers"]
        assert (headers["x-amzn-tls-version"], headers["x-forwarded-proto"]) == ("TLSv" + version, "https"), headers
        assert headers["x-amzn-tls-cipher-suite"].startswith(suite) and "WITH" not in headers["x-amzn-tls-cipher-suite"], headers
    streamed = json.loads(curl("-d", '{"AuthType":"NONE","InvokeMode":"RESPONSE_STREAM"}', url + STREAM))["FunctionUrl"]
    event = json.dumps({"pieces": ["one", 60000, "two"], "type": "text/plain"})
    with subprocess.Popen(["curl", "-sSN", "--max-time", "20", "--cacert", cert, "-H", "Content-Type: application/json", "-d", event, streamed],
                          stdout=subprocess.PIPE) as client:
        assert client.stdout.read(3) == b"one"                   # while the handler sleeps
        client.kill()
    assert run("curl", "-sS", url + ECHO).returncode == 60       # who does not know the certificate
    status, headers, body = host.call("POST", ECHO, "{}")
    assert status == 400 and headers["connection"] == "close" and b"Use an https://" in body, (status, body)
    assert curl("-d", "7", url + ECHO) == b"7"


def slow_greeting(cert, key):
    """REL-76: who does not greet in --head-time is cut, and who does is served meanwhile; also by the thread that serves runtimes."""
    for handlers in True, False:
        with serve("--tls-cert", cert, "--tls-key", key, "--head-time", "1", clock="real", handlers=handlers) as host:
            greets_slowly(host, cert)


def greets_slowly(host, cert):
    with socket.create_connection(("127.0.0.1", host.port), timeout=20) as client:
        client.sendall(b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03")
        answer = run("curl", "-sS", "--cacert", cert, "-d", "7", f"https://127.0.0.1:{host.port}{ECHO}").stdout
        assert answer == b"7" or b"Function not found" in answer, answer
        try:
            assert client.recv(10) == b""
        except ConnectionResetError:
            pass


def by_aws_cli(host, cert, folder):
    aws = shutil.which("aws")
    if not aws or run(aws, "--version").returncode != 0:
        skip_part("the AWS CLI is missing: make all-deps")
        return "without the AWS CLI"
    env = {**os.environ, "AWS_ACCESS_KEY_ID": "x", "AWS_SECRET_ACCESS_KEY": "y", "AWS_DEFAULT_REGION": "us-east-1", "AWS_MAX_ATTEMPTS": "1"}
    out = os.path.join(folder, "out")
    done = run(aws, "lambda", "invoke", "--endpoint-url", f"https://127.0.0.1:{host.port}", "--ca-bundle", cert, "--function-name", "echo",
               "--payload", "e30=" if b"aws-cli/2" in run(aws, "--version").stdout else "{}", out, env=env)
    with open(out, "rb") as file:
        assert done.returncode == 0 and file.read() == b"{}", done
    return "and by the AWS CLI"


with tempfile.TemporaryDirectory() as home:
    pair = make(home, "own")
    refused = run(os.path.join(BUILD, "lambdainvoked"), "--listen", "127.0.0.1:0", "--tls-cert", pair[0], "--tls-key", home + "/none").stderr.decode()
    if "was built without" in refused:
        skip(refused.strip())
    wrong_starts(home, *pair)
    slow_greeting(*pair)
    for clock in ("real", "virtual-auto"):                       # the daemon's own thread, and the host's one loop
        with serve("--tls-cert", pair[0], "--tls-key", pair[1], clock=clock) as served:
            by_curl(served, pair[0])
            how = by_aws_cli(served, pair[0], home)
    print("curl " + how)
