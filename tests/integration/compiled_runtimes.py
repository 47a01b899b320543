"""A function in Java by --runtime, and one in Rust as a bootstrap: made over the API, called, and failing as told. AWS's clients are unmodified."""
import base64
import io
import json
import os
import sys
import zipfile

from serve import serve, skip

FOLDER = os.path.join(os.environ.get("VENV", ""), "runtimes")


def packed(path):
    code = io.BytesIO()
    with zipfile.ZipFile(code, "w") as file:
        file.write(path, os.path.basename(path))     # with its execute bit
    return base64.b64encode(code.getvalue()).decode()


def test_inv_401_inv_403_a_compiled_function_answers_fails_and_answers_again(host, runtime, handler, program, error_type):
    made = {"FunctionName": "f", "Runtime": runtime, "Handler": handler, "Role": "arn:aws:iam::000000000000:role/r", "MemorySize": 512, "Timeout": 30,
            "Code": {"ZipFile": packed(program)}}
    assert host.call("POST", "/2015-03-31/functions", made)[0] == 201
    event = {"order": 17, "names": ["Ada", "\u00e9"]}
    for _ in range(2):
        status, headers, body = host.invoke("f", json.dumps(event))
        assert (status, headers.get("x-amz-function-error"), json.loads(body)) == (200, None, event), body
        status, headers, body = host.invoke("f", '"fail"')
        assert headers["x-amz-function-error"] == "Unhandled" and error_type in json.loads(body)["errorType"], body
        assert json.loads(body)["errorMessage"] == "as told", body
    assert host.call("DELETE", "/2015-03-31/functions/f")[0] == 204


def main():
    java, rust = os.path.join(FOLDER, "java"), os.path.join(FOLDER, "rust", "bootstrap")
    if not os.path.exists(java + "/Echo.class") and not os.path.exists(rust):
        skip("functions in Java and Rust are not built: make all-deps, where there are javac and mvn, or cargo")
    command = f'exec java -XX:TieredStopAtLevel=1 -cp "$LAMBDA_TASK_ROOT:{java}/lib/*" com.amazonaws.services.lambda.runtime.api.client.AWSLambda "$_HANDLER"'
    with serve("--allow-code", "--runtime", f"java*={command}", clock="real") as host:
        if os.path.exists(java + "/Echo.class"):
            test_inv_401_inv_403_a_compiled_function_answers_fails_and_answers_again(host, "java21", "Echo::handleRequest", java + "/Echo.class", "IllegalStateException")
        if os.path.exists(rust):
            test_inv_401_inv_403_a_compiled_function_answers_fails_and_answers_again(host, "provided.al2023", "bootstrap", rust, "")


if __name__ == "__main__":
    sys.exit(main())
