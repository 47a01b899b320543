"""A table of projects that cannot start, with the text that says why and its line; the host ends with status 1. Then what happens to a running one."""
import os
import resource
import subprocess
import sys
import tempfile

from project import PYTHON, Project, get
from serve import BUILD, skip, skip_part

F = """Transform: AWS::Serverless-2016-10-31
Resources:
  F:
    Type: AWS::Serverless::Function
    Properties:
      Handler: app.handler
      Runtime: python3.13
"""
INCLUDE = F + "      Environment:\n        Fn::Transform: {Name: AWS::Include, Parameters: {Location: %s}}\n"

VALUE = F + "      Description: %s\n  Q: {Type: 'AWS::SQS::Queue'}\n"
API = "{Type: Api, Properties: {Path: /a, Method: %s}}"
PARAMETER = VALUE % "!Ref P" + "Parameters: {P: {Type: %s}}\n"
ANCHORS = "".join(f"a{i}: &a{i} [{', '.join([f'*a{i - 1}' if i else 'x'] * 9)}]\n" for i in range(12)) + "Resources: {F: {Type: T, Properties: {A: *a11}}}\n"

# what the template is, other files, and what is said
WRONG = [
    ("", {}, "template.yaml:1:1: error: the template is empty"),
    ("Resources:\n\tF: 1\n", {}, "template.yaml:2:1: error: this line is indented with a tab, but YAML allows only spaces"),
    ("Resources: {}\n---\nResources: {}\n", {}, "template.yaml:2:1: error: found a second YAML document"),
    ("[" * 500000, {}, "template.yaml:1:201: error: lists and maps are nested more than 200 levels"),
    ("Resources: !Ghost x\n".encode("utf-16"), {}, "template.yaml:1:12: error: !Ghost is not a CloudFormation"),
    (b"\x7fELF\x02\x01\x01\x00\x00\x00", {}, "template.yaml:1:1: error: invalid YAML: "),
    ("a: &a [*a]\nResources: {}\n", {}, "template.yaml:1:8: error: the alias *a is used inside its own anchor"),
    (F + "      Description: !Secret x\n", {}, "template.yaml:8:20: error: !Secret is not a CloudFormation"),
    (ANCHORS, {}, "template.yaml: error: the expanded template is larger than the limit of 256 MB"),
    (b"\xef\xbb\xbfResources:\r\n  F: {Type: T}\r\n  G: 1\r\n", {}, "template.yaml:3:6: error: G: a resource must be a map"),
    (VALUE % "!Ref Nobody", {}, 'template.yaml:8:20: error: F: the parameter or resource "Nobody"'),
    (VALUE % "!GetAtt Q.Size", {}, 'template.yaml:8:20: error: F: Q is an AWS::SQS::Queue, and has no attribute "Size"'),
    (VALUE % "!Select [2, [a, b]]", {}, "template.yaml:8:20: error: F: Fn::Select: index 2 is out of range for a list of 2"),
    (VALUE % "!FindInMap [M, a, b]" + "Mappings: {M: {c: {b: 1}}}\n", {}, 'template.yaml:8:20: error: F: mapping M has no key "a"'),
    (VALUE % "!If [C, a, b]" + "Conditions: {C: !Not [!Condition D], D: !Not [!Condition C]}\n", {},
     "template.yaml:10:17: error: condition D: the condition depends on itself"),
    (F + "  A: {Type: 'AWS::SNS::Topic', Properties: {X: !Ref B}}\n  B: {Type: 'AWS::SNS::Topic', Properties: {X: !Ref A}}\n", {},
     "template.yaml:8:6: error: A: circular dependency: A → B → A"),
    (PARAMETER % "String", {}, "template.yaml:10:17: error: parameter P: it has no Default and no value; pass --parameter P=VALUE"),
    (PARAMETER % "String, Default: A, AllowedPattern: '[a-z]+'", {}, 'template.yaml:10:41: error: parameter P: "A" does not match the AllowedPattern [a-z]+'),
    (PARAMETER % "String, Default: c, AllowedValues: [a, b]", {}, 'template.yaml:10:41: error: parameter P: "c" is not one of the AllowedValues'),
    (PARAMETER % "Number, Default: 9, MaxValue: 5", {}, "template.yaml:10:41: error: parameter P: 9 is outside the allowed range (MinValue: none, MaxValue: 5)"),
    (PARAMETER % ("String, Default: " + "a" * 60 + "c, AllowedPattern: '(a*)*b'"), {}, "template.yaml:10:41: error: parameter P: "),
    (F + f"      Events: {{A: {API % 'get'}, B: {API % 'GET'}}}\n", {}, "template.yaml:8:72: error: F: event B: another event already uses the route GET /a"),
    (F + "      Events: {A: null}\n", {}, "template.yaml:8:19: error: F: event A: an event must be a map with Type and Properties"),
    ("Resources:\n  F: {Type: T, Properties: [1]}\n", {}, "template.yaml:2:28: error: F: Properties must be a map"),
    ("Resources:\n  F: null\n", {}, "template.yaml:2:6: error: F: a resource must be a map with Type and Properties"),
    ("Resources:\n" + "".join(f"  T{i}: {{Type: 'AWS::SNS::Topic', Properties: {{X: !Ref T{i + 1}}}}}\n" for i in range(10000)), {},
     'template.yaml:10001:52: error: T9999: the parameter or resource "T10000"'),
    (F + "      CodeUri: app.txt\n", {"app.txt": "a = 1\n"}, "template.yaml:3: error: F: CreateFunction: CodeUri app.txt must be a directory or a zip file; give the directory"),
    (F + "      CodeUri: none/\n", {}, "template.yaml:3: error: F: CreateFunction: CodeUri none/: No such file or directory"),
    (F + "      CodeUri: code.zip\n", {"code.zip": "no zip"}, "template.yaml:3: error: F: CreateFunction: CodeUri code.zip must be a directory or a zip file"),
    (F + "      CodeUri: loop\n", {"loop": ("loop",)}, "template.yaml:3: error: F: CreateFunction: CodeUri loop: Too many levels of symbolic links"),
    (F + "      Timeout: 9999\n", {}, "template.yaml:3: error: F: CreateFunction: "),
    (F + "      FunctionName: a b\n", {}, 'template.yaml:8:21: error: F: a function name must have 1 to 64 letters, digits, "-" or "_", but is "a b"'),
    (F + "      FunctionName: " + "a" * 65 + "\n", {}, "template.yaml:8:21: error: F: a function name must have 1 to 64"),
    (F + "  G:\n    Type: AWS::Serverless::Function\n    Properties: {Handler: a.b, Runtime: python3.13, FunctionName: F}\n", {},
     'template.yaml:9:5: error: G: F already has the function name "F"'),
    (F + "      Events: {S: {Type: Schedule, Properties: {Schedule: rate(0 minutes)}}}\n", {}, "template.yaml:8: error: F: AddTrigger: "),
    (F + "      Events: {Q: {Type: SQS, Properties: {Queue: !GetAtt Q.Arn, BatchSize: 99999}}}\n  Q: {Type: 'AWS::SQS::Queue'}\n", {},
     "template.yaml:8:77: error: F: event Q: Value '99999' at 'batchSize' "),
    (INCLUDE % "../x.yaml", {}, "template.yaml:9:24: error: F: ../x.yaml cannot be included: "),
    (INCLUDE % "a.yaml", {"a.yaml": "Fn::Transform: {Name: AWS::Include, Parameters: {Location: b.yaml}}\n",
                          "b.yaml": "Fn::Transform: {Name: AWS::Include, Parameters: {Location: a.yaml}}\n"},
     "template.yaml:9:24: error: F: a.yaml:1:16: b.yaml:1:16: this file includes itself: a.yaml → b.yaml → a.yaml"),
]


def limit():
    resource.setrlimit(resource.RLIMIT_AS, (2 << 30, 2 << 30))


def start_wrong(template, files, says):
    with tempfile.TemporaryDirectory() as folder:
        for name, text in {"template.yaml": template, **files}.items():
            path = os.path.join(folder, name)
            if isinstance(text, tuple):
                os.symlink(text[0], path)
            else:
                with open(path, "wb") as f:
                    f.write(text if isinstance(text, bytes) else text.encode())
        ended = subprocess.run([os.path.join(BUILD, "lambdainvoked"), "--listen", "127.0.0.1:0", "--api-listen", "127.0.0.1:0", "--template",
                                os.path.join(folder, "template.yaml")], capture_output=True, text=True, timeout=20, check=False,
                               preexec_fn=None if os.environ.get("SAN") else limit)
        said = ended.stderr.replace(folder + "/", "")
        shown = template[:300] if isinstance(template, str) else template[:50]
        assert ended.returncode == 1, (ended.returncode, shown, said)
        assert any(line.startswith(says) for line in said.splitlines()), f"{shown}\n{says!r} is not in\n{said}"


def a_running_project():
    """Whatever happens to its files, the last state that was right goes on."""
    with Project(PYTHON) as p:
        url = p.find("GET (http.*/hello)$")
        assert get(url)[0] == 200
        os.rename(p.path("template.yaml"), p.path("gone"))
        p.wait("template.yaml: reload failed; the previous version keeps running")
        assert get(url)[0] == 200
        os.rename(p.path("gone"), p.path("template.yaml"))
        with open(p.path("template.yaml"), encoding="utf-8") as f:
            text = f.read()
        with open(p.path("template.yaml"), "w", encoding="utf-8") as f:         # an editor that writes in place, and takes its time
            f.write(text[:len(text) // 2])
            f.flush()
            assert get(url)[0] == 200
            f.write(text[len(text) // 2:])
        os.rename(p.path("hello_world"), p.path("elsewhere"))
        p.save("template.yaml", text + "  Name: {Value: x}\n")
        p.wait("template.yaml: reload failed; the previous version keeps running")
        os.rename(p.path("elsewhere"), p.path("hello_world"))
        for i in range(1000):
            p.save("hello_world/app.py", PYTHON["hello_world/app.py"].replace("hello world", f"save {i}"))
        while "save 999" not in get(url)[1]:
            p.wait("HelloWorldFunction: code reloaded|^HelloWorldFunction: ")
        assert sum("code reloaded" in line for line in p.seen) < 100, "each save was a change of its own"


def main():
    if not os.path.exists(os.path.join(BUILD, "lambdainvoked")):
        skip("lambdainvoked is not built (libmicrohttpd is missing)")
    for row in WRONG:
        start_wrong(*row)
    if subprocess.run([sys.executable, "-c", "import awslambdaric"], capture_output=True, check=False).returncode == 0:
        a_running_project()
    else:
        skip_part("a running project is not tested, because awslambdaric is missing: make all-deps")
    print(f"{len(WRONG)} projects that are wrong, and one that goes on")


if __name__ == "__main__":
    main()
