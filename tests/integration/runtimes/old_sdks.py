"""The server warns of a Go or Java SDK that ignores AWS_ENDPOINT_URL, and of no other. No function is invoked, so no SDK runs."""
import os
import re
import shutil
import subprocess
import zipfile

from harness import reserve_port
from project import Project
from serve import skip

POM = "META-INF/maven/software.amazon.awssdk/sdk-core/pom.properties"

# By logical ID: the runtime or None for a layer, the files, and the beginning of the warning or None.
CASES = {
    "Redirected": ("nodejs22.x", {"app.js": "require('aws-sdk')\n"}, None),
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
    if not shutil.which("go"):
        skip("go is missing: make all-deps")
    p = Project({f"{name}/{file}": text for name, (_, files, _) in CASES.items() for file, text in files.items()})
    template = "Transform: AWS::Serverless-2016-10-31\nResources:\n" + "".join(resource(name, case[0], name) for name, case in CASES.items())
    expected = [(name, case[2]) for name, case in CASES.items() if case[2]]

    template += resource("SameFolder", "java21", "OldJar")

    with zipfile.ZipFile(p.path("shaded.jar"), "w", zipfile.ZIP_DEFLATED) as jar:
        jar.writestr(POM, "artifactId=sdk-core\ngroupId=software.amazon.awssdk\nversion=2.28.0\n")
    template += resource("Shaded", "java21", "shaded.jar")
    expected.append(("Shaded", f"sdk-core 2.28.0 ({POM})"))

    config = "github.com/aws/aws-sdk-go-v2/config"
    template += build_go(p, "GoOne", "github.com/aws/aws-sdk-go", "v1.55.5") + build_go(p, "OldGo", config, "v1.9.0") + build_go(p, "NewGo", config, "v1.21.0")
    expected += [("GoOne", "github.com/aws/aws-sdk-go v1.55.5 (bootstrap)"), ("OldGo", config + " v1.9.0 (bootstrap)")]

    # Each folder gives the same result as a zip file.
    runtimes = {**{name: case[0] for name, case in CASES.items()}, "GoOne": "provided.al2023", "NewGo": "provided.al2023"}
    for name, runtime in runtimes.items():
        shutil.make_archive(p.path(name), "zip", p.path(name))
        template += resource(name + "Zip", runtime, name + ".zip")
    expected += [(name + "Zip", text) for name, text in expected if name in runtimes]

    p.save("template.yaml", template)
    with p:
        assert warnings_of(p) == sorted(expected), p.seen
        p.save("template.yaml", template + resource("Added", "java21", "NewJar"))
        p.wait("^Added: java21")
        assert warnings_of(p) == sorted(expected), p.seen
        assert "calls your AWS account" not in p.host.read_log()

    inline = "Transform: AWS::Serverless-2016-10-31\nResources:\n" + resource("Inline", "nodejs22.x", "x").replace("CodeUri", "InlineCode")
    with Project({"template.yaml": inline}, "--aws-credentials", "--emulator", f"http://127.0.0.1:{reserve_port()}") as p:
        assert "calls your AWS account" in p.host.read_log()
    print("each old SDK is reported once")


main()
