"""The server warns of an AWS SDK that ignores AWS_ENDPOINT_URL, and of no other. No function is invoked, so no SDK runs."""
import os
import re
import shutil
import subprocess
import zipfile

from project import NODE, VENV, Project
from serve import skip

OLD_NODE = os.path.join(VENV, "node-sdks", "node_modules")
ESBUILD = os.path.join(NODE, ".bin", "esbuild")
CLIENT = "node_modules/@aws-sdk/client-s3/package.json"
POM = "META-INF/maven/software.amazon.awssdk/sdk-core/pom.properties"

# By logical ID: the runtime or None for a layer, the files, and the beginning of the warning or None.
CASES = {
    "OldPython": ("python3.12", {"botocore/__init__.py": "__version__ = '1.30.1'\n"}, "botocore 1.30.1 (botocore/__init__.py)"),
    "OlderPython": ("python3.12", {"botocore/__init__.py": '__version__ = "1.9.0"\n'}, "botocore 1.9.0 (botocore/__init__.py)"),
    "NewPython": ("python3.12", {"botocore/__init__.py": "__version__ = '1.31.0'\n"}, None),
    "PythonLayer": (None, {"python/lib/python3.12/site-packages/botocore/__init__.py": "__version__ = '1.13.50'\n"},
                    "botocore 1.13.50 (python/lib/python3.12/site-packages/botocore/__init__.py)"),
    "Required": ("nodejs22.x", {"lib/db.js": "const DynamoDB = require('aws-sdk/clients/dynamodb')\n"}, "aws-sdk 2 (lib/db.js)"),
    "Imported": ("nodejs22.x", {"app.mjs": 'import AWS from "aws-sdk"\n'}, "aws-sdk 2 (app.mjs)"),
    "Mentioned": ("nodejs22.x", {"app.js": "// const AWS = require('aws-sdk')\nrequire('@aws-sdk/client-s3'); require('aws-sdk-client-mock'); log('aws-sdk')\n",
                                 "app.test.js": "require('aws-sdk')\n", "node_modules/tool/index.js": "require('aws-sdk')\n"}, None),
    "OldClient": ("nodejs22.x", {CLIENT: '{"name": "@aws-sdk/client-s3", "version": "3.427.0"}'}, f"@aws-sdk/client-* 3.427.0 ({CLIENT})"),
    "NewClient": ("nodejs22.x", {CLIENT: '{"version":"3.1000.0"}', "node_modules/@aws-sdk/types/package.json": '{"version": "3.1.0"}'}, None),
    "BundledClient": ("nodejs22.x", {"app.js": 'var p={name:"@aws-sdk/client-s3",description:"AWS SDK S3 Client",version:"3.54.0"}'},
                      "@aws-sdk/client-* 3.54.0 (app.js)"),
    "OldJar": ("java21", {"lib/sdk-core-2.20.162.jar": ""}, "sdk-core 2.20.162 (sdk-core-2.20.162.jar)"),
    "NewJar": ("java21", {"lib/sdk-core-2.28.1.jar": "", "lib/aws-lambda-java-core-1.2.3.jar": ""}, None),
    "JavaLayer": (None, {"java/lib/com.amazonaws.aws-java-sdk-core-1.12.1.jar": ""}, "aws-java-sdk-core 1.12.1 (com.amazonaws.aws-java-sdk-core-1.12.1.jar)"),
}


def resource(name, runtime, path):
    if not runtime:
        return f"  {name}: {{Type: 'AWS::Serverless::LayerVersion', Properties: {{ContentUri: {path}}}}}\n"
    return f"  {name}: {{Type: 'AWS::Serverless::Function', Properties: {{Runtime: {runtime}, Handler: app.handler, CodeUri: {path}}}}}\n"


def build_go(p, name, module, version):
    """A real binary, in which an empty local module stands for that version of the SDK."""
    p.save(f"go/{name}/sdk/go.mod", f"module {module}\n")
    p.save(f"go/{name}/sdk/sdk.go", "package sdk\n")
    p.save(f"go/{name}/go.mod", f"module app\ngo 1.18\nrequire {module} {version}\nreplace {module} => ./sdk\n")
    p.save(f"go/{name}/main.go", f'package main\nimport _ "{module}"\nfunc main() {{}}\n')
    subprocess.run(["go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", p.path(f"{name}/bootstrap")], cwd=p.path(f"go/{name}"), check=True,
                   env={**os.environ, "GOPROXY": "off", "GOFLAGS": ""})
    return resource(name, "provided.al2023", name)


def warnings_of(p):
    found = [re.search(r"warning: (\w+): (.*) ignores AWS_ENDPOINT_URL, so its calls go to real AWS. Upgrade to .*\d", line) for line in p.seen]
    return sorted(each.groups() for each in found if each)


def main():
    if not shutil.which("go") or not os.path.exists(ESBUILD) or not os.path.isdir(os.path.join(OLD_NODE, "aws-sdk")):
        skip("go, esbuild or aws-sdk is missing: make all-deps")
    p = Project({f"{name}/{file}": text for name, (_, files, _) in CASES.items() for file, text in files.items()})
    template = "Transform: AWS::Serverless-2016-10-31\nResources:\n" + "".join(resource(name, case[0], name) for name, case in CASES.items())
    expected = [(name, case[2]) for name, case in CASES.items() if case[2]]

    template += resource("SameFolder", "python3.12", "OldPython")
    template += "  Inline: {Type: 'AWS::Serverless::Function', Properties: {Runtime: nodejs22.x, Handler: index.handler, InlineCode: 'require(\"aws-sdk\")'}}\n"
    template += "  Plain: {Type: 'AWS::Lambda::Function', Properties: {Runtime: nodejs22.x, Handler: index.handler, Role: 'arn:aws:iam::000000000000:role/r',\n"
    template += "                                                    Code: {ZipFile: 'require(\"aws-sdk\")'}}}\n"
    expected += [("Inline", "aws-sdk 2 (inline code)"), ("Plain", "aws-sdk 2 (inline code)")]

    subprocess.run([ESBUILD, os.path.join(OLD_NODE, "aws-sdk/clients/sqs.js"), "--bundle", "--minify", "--platform=node", "--log-level=error",
                    "--outfile=" + p.path("Bundle/app.js")], check=True)
    template += resource("Bundle", "nodejs22.x", "Bundle")
    expected.append(("Bundle", "aws-sdk 2.1693.0 (app.js)"))

    with zipfile.ZipFile(p.path("shaded.jar"), "w", zipfile.ZIP_DEFLATED) as jar:
        jar.writestr(POM, "artifactId=sdk-core\ngroupId=software.amazon.awssdk\nversion=2.28.0\n")
    template += resource("Shaded", "java21", "shaded.jar")
    expected.append(("Shaded", f"sdk-core 2.28.0 ({POM})"))

    config = "github.com/aws/aws-sdk-go-v2/config"
    template += build_go(p, "GoOne", "github.com/aws/aws-sdk-go", "v1.55.5") + build_go(p, "OldGo", config, "v1.9.0") + build_go(p, "NewGo", config, "v1.21.0")
    expected += [("GoOne", "github.com/aws/aws-sdk-go v1.55.5 (bootstrap)"), ("OldGo", config + " v1.9.0 (bootstrap)")]

    # Each folder gives the same result as a zip file.
    runtimes = {**{name: case[0] for name, case in CASES.items()}, "Bundle": "nodejs22.x", "GoOne": "provided.al2023", "NewGo": "provided.al2023"}
    for name, runtime in runtimes.items():
        shutil.make_archive(p.path(name), "zip", p.path(name))
        template += resource(name + "Zip", runtime, name + ".zip")
    expected += [(name + "Zip", text) for name, text in expected if name in runtimes]

    p.save("template.yaml", template)
    with p:
        assert warnings_of(p) == sorted(expected), p.seen
        p.save("template.yaml", template + resource("Added", "python3.12", "NewPython"))
        p.wait("^Added: python3.12")
        p.change("NewPython/botocore/__init__.py", "1.31.0", "1.29.0")
        p.wait("NewPython: code reloaded")
        assert warnings_of(p) == sorted(expected + [("NewPython", "botocore 1.29.0 (botocore/__init__.py)")]), p.seen
    print("each old SDK is reported once")


main()
