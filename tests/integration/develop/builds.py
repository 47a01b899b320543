"""Saving is enough: --build, --code, layers that run from their source, warnings about old builds, and --poll.

Shell commands stand in for compilers. To show that a file starts no build, a test saves a source afterwards and counts the builds."""
import concurrent.futures
import json
import os
import shutil
import signal
import subprocess
import sys
from typing import Any

from harness import read_lines, wait_until
from project import Project, get
from serve import BUILD, skip, skip_part

READ = "def handler(event, context):\n    return open('built').read()\n"
# It fails for a source that contains "wrong", and waits while the file .gate exists.
COMPILE = """echo "$1" >> .runs
text=$(cat $1/main.go)
while [ -e .gate ]; do touch .waiting; sleep 0.01; done
case $text in *wrong*) echo "main.go:1: syntax error"; exit 3 ;; esac
mkdir -p $1/out && printf %s "$text" > $1/out/part.o && cp $1/out/part.o $1/built
"""


def function(code: str, runtime: str = "python3.13", metadata: Any = None, **more: Any) -> dict[str, Any]:
    properties = {"Runtime": runtime, "Handler": "app.handler", "CodeUri": code, "Timeout": 60, "MemorySize": 512, **more}
    return {"Type": "AWS::Serverless::Function", "Properties": properties, "Metadata": metadata or {}}


def template(**resources: Any) -> str:
    return json.dumps({"Transform": "AWS::Serverless-2016-10-31", "Resources": resources})


def project(files: dict[str, str], *options: str) -> Project:
    """The server runs in the project's folder."""
    p = Project(files, "--set", "limits.init_ms=60000", *options)
    p.launcher = ["env", "-C", p.folder.name]
    return p


def result(p: Project, name: str) -> Any:
    return json.loads(p.host.invoke(name)[2])


def wait_for_result(p: Project, name: str, expected: Any) -> None:
    wait_until(f"{name} to return {expected!r}", lambda: result(p, name) == expected, server=p.process)


def make_old(p: Project, *names: str) -> None:
    for name in names:
        os.utime(p.path(name), (1e9, 1e9))


def compiled_project(*options: str) -> Project:
    files = {"template.yaml": template(A=function("a"), B=function("b")), "compile": COMPILE, "shared/util.go": "",
             "a/app.py": READ, "a/main.go": "a1", "b/app.py": READ, "b/main.go": "b1", "pom.xml": "", "target/old": ""}
    p = project(files, *options)
    make_old(p, *files)
    return p


def runs(p: Project) -> str:
    return "".join(read_lines(p.path(".runs")))


def test_a_save_runs_the_commands_that_it_concerns(*options: str) -> None:
    p = compiled_project("--build", "A=sh compile a", "--build", "B=sh compile b", *options)
    has_git = shutil.which("git") is not None
    if has_git:
        subprocess.run(["git", "init", "-q", p.folder.name], check=True)
        p.save(".gitignore", "ignored.go\n")
    with p:
        assert (result(p, "A"), result(p, "B"), runs(p)) == ("a1", "b1", "ab")
        for name in ["target/new.go", ".hidden/x.go", "server.log", "node_modules/x.js"] + ["ignored.go"] * has_git:
            p.save(name, "")
        p.save("a/main.go", "a2")
        p.wait("A: code reloaded")
        assert (result(p, "A"), runs(p)) == ("a2", "aba"), (runs(p), p.seen)
        p.save("shared/util.go", "changed")
        p.wait("B: code reloaded")
        assert runs(p) == "abaab", runs(p)


def test_a_failed_build_keeps_the_old_code(command: str) -> None:
    with compiled_project("--build", command) as p:
        assert result(p, "A") == "a1"
        p.save("a/main.go", "wrong")
        p.wait("^main.go:1: syntax error$")
        p.wait("build failed with exit status 3")
        assert result(p, "A") == "a1"
        p.save("a/main.go", "a2")
        p.wait("built in")
        assert not any("reloaded" in line and "failed" not in line for line in p.seen), p.seen
        p.wait("A: code reloaded")
        assert result(p, "A") == "a2"


def test_a_build_has_the_name_of_its_function() -> None:
    with project({"template.yaml": template(A=function("a", FunctionName="shop-a")), "a/app.py": READ}, "--build", "A=true") as p:
        assert p.find("^(.*): built in") == "shop-a"


def test_a_save_during_a_build_starts_another() -> None:
    with compiled_project("--build", "A=sh compile a") as p:
        p.save(".gate", "")
        p.save("a/main.go", "a2")
        wait_until("the build to read its source", lambda: os.path.exists(p.path(".waiting")))
        p.save("a/main.go", "a3")
        os.remove(p.path(".gate"))
        p.wait("A: code reloaded")
        assert (result(p, "A"), runs(p)) == ("a3", "aaa"), runs(p)


def test_requests_wait_for_a_build(clock: str) -> None:
    p = compiled_project("--build", "A=sh compile a")
    p.clock = clock
    with p, concurrent.futures.ThreadPoolExecutor() as threads:
        assert result(p, "A") == "a1"
        p.save(".gate", "")
        p.save("a/main.go", "a2")
        wait_until("the build to read its source", lambda: os.path.exists(p.path(".waiting")))
        waiting = [threads.submit(result, p, "A") for _ in range(3)]
        assert p.host.call("GET", "/2015-03-31/functions")[0] == 200
        concurrent.futures.wait(waiting, timeout=0.2)  # a request that does not wait gets the old result meanwhile
        os.remove(p.path(".gate"))
        assert [each.result() for each in waiting] == ["a2"] * 3


def test_a_save_during_the_first_build_is_not_lost() -> None:
    with compiled_project("--build", "A=sh compile a; [ -e .saved ] || { sleep 0.05; touch .saved; printf a2 > a/main.go; }") as p:
        wait_for_result(p, "A", "a2")


def test_a_generated_source_does_not_build_for_ever() -> None:
    with compiled_project("--build", "sh compile a; date +%N > shared/generated.go") as p:
        p.find("(generated.go changes during every build)")
        n_runs = len(runs(p))
        p.save("a/main.go", "a3")
        p.wait("A: code reloaded")
        assert (result(p, "A"), len(runs(p))) == ("a3", n_runs + 1), runs(p)


def test_output_that_git_ignores_is_not_reported() -> None:
    p = compiled_project("--build", "sh compile a; date +%N > shared/output.js")
    subprocess.run(["git", "init", "-q", p.folder.name], check=True)
    p.save(".gitignore", "output.js\n")
    with p:
        for text in "a2", "a3", "a4", "a5":
            p.save("a/main.go", text)
            p.wait("A: code reloaded")
        assert runs(p) == "aaaaa" and "output.js changes" not in p.process.read_log(), p.seen


def test_git_is_asked_once_about_many_files() -> None:
    """The files appear while the server is stopped, so it sees them together."""
    p = compiled_project("--build", "A=sh compile a", "--build", "B=sh compile b")
    subprocess.run(["git", "init", "-q", p.folder.name], check=True)
    p.save(".gitignore", "*.gen\n")
    p.save(".bin/git", f'#!/bin/sh\necho >> .asked\nexec {shutil.which("git")} "$@"\n')
    os.chmod(p.path(".bin/git"), 0o755)
    p.launcher += [f"PATH={p.path('.bin')}:{os.environ['PATH']}"]
    with p:
        os.kill(p.process.pid, signal.SIGSTOP)
        for n in range(200):
            p.save(f"b/\u00e9 {n}.gen", "")
            if n == 100:
                p.save("a/main.go", "a2")
        os.kill(p.process.pid, signal.SIGCONT)
        wait_for_result(p, "A", "a2")
        assert runs(p) == "aba", runs(p)
        assert len(read_lines(p.path(".asked"))) < 10


def test_a_temporary_source_starts_no_build() -> None:
    """Vite, Rollup and tsup compile their configuration to a file with a random name, and delete it."""
    with compiled_project("--build", "sh compile a; exec 3> config.$$.mjs; rm config.$$.mjs") as p:
        assert result(p, "A") == "a1"
        p.save("a/main.go", "a2")
        p.wait("A: code reloaded")
        assert (result(p, "A"), runs(p)) == ("a2", "aa"), runs(p)


def test_sources_with_new_names_do_not_build_for_ever() -> None:
    with compiled_project("--build", "sh compile a; mktemp shared/chunk.XXXXXXXX.js") as p:
        p.find("(builds in a row)")
        p.save("a/main.go", "a2")
        wait_for_result(p, "A", "a2")
        p.save("a/main.go", "a3")
        wait_for_result(p, "A", "a3")


def test_the_first_build_may_write_the_template_and_the_code(*options: str) -> None:
    files = {"template.yaml": template(Old=function("out")), "source": template(New=function("out")), "app.py": READ}
    with project(files, "--build", "mkdir -p out; cp app.py out; printf new > out/built; cp source template.yaml", *options) as p:
        assert result(p, "New") == "new"
        assert p.host.invoke("Old")[0] == 404


def test_the_first_build_may_create_the_template(path: str, output: str) -> None:
    """Each command runs once, and one with an ID only when the template is there."""
    source = json.dumps({"Resources": {"New": function("../a")}, "Transform": "AWS::Serverless-2016-10-31"})
    synth = f"STAGE=dev sh -c 'echo s >> .runs; mkdir -p {os.path.dirname(output)}; cp source {output}'"
    files = {"cdk.json": json.dumps({"output": "synthesized"} if "synthesized" in output else {}), "source": source, "compile": COMPILE,
             "a/app.py": READ, "a/main.go": "a1"}
    p = project(files, "--build", "New=sh compile a", "--build", synth)
    make_old(p, *files)
    p.template = path
    with p:
        assert (result(p, "New"), runs(p)) == ("a1", "sa")
        p.save("a/main.go", "a2")
        wait_for_result(p, "New", "a2")


def test_a_failed_build_without_a_template_stops_the_server() -> None:
    p = project({"cdk.json": "{}"})
    for command, first_line, last_line in ("echo no app; false", "no app\n", "--build has failed"), ("true", "", "no template found"):
        done = subprocess.run([os.path.abspath(os.path.join(BUILD, "lambdainvoked")), "--template", ".", "--build", command],
                              cwd=p.folder.name, capture_output=True, text=True, check=False)
        assert done.returncode == 1 and done.stderr.startswith(first_line) and last_line in done.stderr.splitlines()[-1], done


def test_java_runs_from_the_newest_package(project_file: str, package: str) -> None:
    """An earlier `sam build` does not hide it. Its size tells the packages apart."""
    folder = os.path.dirname(package)
    pack = f"mkdir -p {folder}; {sys.executable} -m zipfile -c {package} Main.java; cp {folder}/old.jar {folder}/app-sources.jar"
    built = template(A=function("A", "java17"))
    files = {"template.yaml": template(A=function(".", "java17"), B=function(".", "java17")), project_file: "", "Main.java": "",
             f"{folder}/old.jar": "PK", ".aws-sam/build/template.yaml": built, ".aws-sam/build/A/Main.class": ""}
    p = project(files, "--build", pack)
    make_old(p, *files, ".aws-sam/build/A")

    def runs_the_package() -> bool:
        sizes = [json.loads(get(f"{p.host.url}/2015-03-31/functions/{name}/configuration")[1])["CodeSize"] for name in "AB"]
        return sizes == [os.path.getsize(p.path(package))] * 2

    with p:
        assert runs_the_package(), p.seen
        p.save("Main.java", "class Main {}")
        p.wait("B: code reloaded")
        assert runs_the_package(), p.seen


def test_wrong_options_are_refused() -> None:
    for options, message in [(["--build", "make"], "--build needs --template"), (["--poll", "100"], "--poll needs --template"),
                             (["--template", ".", "--build", "A="], "--build must be COMMAND or ID=COMMAND"),
                             (["--template", ".", "--poll", "1"], "--poll must be between 10 and 60000")]:
        done = subprocess.run([os.path.join(BUILD, "lambdainvoked"), *options], capture_output=True, text=True, check=False)
        assert done.returncode == 2 and message in done.stderr, done
    with compiled_project("--build", "Typo=true") as p:
        p.find('(the template has no resource "Typo")')


def test_options_take_the_id_without_the_hash_of_cdk() -> None:
    """An exact ID takes precedence, and an ambiguous one names nothing."""
    names = ["Hello4A628BD4", "Exact", "Exact4A628BD4", "Twin4A628BD4", "Twin00000000"]
    handler = "def handler(event, context):\n    return %r\n"
    files = {"template.yaml": template(**{name: function("asset") for name in names}), "asset/app.py": handler % "asset", "src/app.py": handler % "src"}
    with project(files, "--code", "Hello=src", "--code", "Exact=src", "--code", "Twin=src", "--build", "Hello=true") as p:
        assert [result(p, name) for name in names] == ["src", "src", "asset", "asset", "asset"]
        p.find("(Hello4A628BD4: built)")
        assert p.find('--code (.*): the template has no resource') == "Twin=src"


def test_code_takes_precedence_over_a_build() -> None:
    esbuild = {"BuildMethod": "esbuild", "BuildProperties": {"EntryPoints": ["app.ts"]}}
    files = {"template.yaml": template(Built=function("src", "nodejs22.x", esbuild), Unbuilt=function("src", "nodejs22.x", esbuild)),
             ".aws-sam/build/template.yaml": template(Built=function("Built", "nodejs22.x")), "src/app.ts": "",
             ".aws-sam/build/Built/app.js": "exports.handler = async () => 'build'", "dist/app.js": "exports.handler = async () => 'dist'"}
    with project(files, "--code", "Built=dist", "--code", "Unbuilt=dist") as p:
        assert (result(p, "Built"), result(p, "Unbuilt")) == ("dist", "dist")


def test_layers_run_from_their_source(*options: str) -> None:
    def layer(folder: str, method: str) -> dict[str, Any]:
        return {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": folder}, "Metadata": {"BuildMethod": method}}

    files = {"template.yaml": template(Words=layer("words", "python3.13"), Ready=layer("ready", "python3.13"), Node=layer("node", "nodejs22.x"),
                                       Py=function("src", Layers=[{"Ref": "Words"}, {"Ref": "Ready"}]),
                                       Js=function("src", "nodejs22.x", Layers=[{"Ref": "Node"}])),
             "words/words.py": "WORD = 'hello'", "ready/python/ready.py": "", "node/node_modules/word/index.js": "module.exports = 'node'",
             "src/app.py": "import ready, words\ndef handler(event, context):\n    return words.WORD\n",
             "src/app.js": "exports.handler = async () => require('word')"}
    with project(files, *options) as p:
        assert (result(p, "Py"), result(p, "Js")) == ("hello", "node")
        p.save(".aws-sam/build/Words/python/words.py", "WORD = 'an old copy'")
        p.save(".aws-sam/build/Words/python/dependency.py", "WORD = 'installed'")
        p.save(".aws-sam/build/template.yaml", template(Words=layer("Words", "python3.13")))
        p.wait("^Py: python3.13 from")
        assert result(p, "Py") == "hello"
        p.save("words/words.py", "from dependency import WORD")
        wait_for_result(p, "Py", "installed")


def test_an_old_build_is_reported_once() -> None:
    go = {"BuildMethod": "go1.x"}
    resources = {"Sam": function("sam", "provided.al2023", go), "InPlace": function("go", "provided.al2023"),
                 "Classes": function("java/target/classes", "java21"), "Fresh": function("fresh/target/classes", "java21")}
    files = {"template.yaml": template(**resources), ".aws-sam/build/template.yaml": template(Sam=function("Sam", "provided.al2023")),
             ".aws-sam/build/Sam/bootstrap": "", "sam/main.go": "", "go/bootstrap": "\x7fELF", "go/main.go": "",
             **{f"{folder}/{name}": "" for folder in ("java", "fresh") for name in ("pom.xml", "src/A.java", "target/classes/A.class")}}
    p = project(files)
    make_old(p, *files)
    for name in "sam/main.go", "go/main.go", "java/src/A.java":
        p.save(name, "newer")
    with p:
        assert sorted(p.wait(r"(\w+) runs old code") for _ in range(3)) == ["Classes", "InPlace", "Sam"]
        p.find("(Sam runs old code: .*/sam/main.go is newer than its build. Run `sam build`)")
        p.save("sam/main.go", "still newer")
        p.save("fresh/src/A.java", "newer")
        assert p.wait(r"(\w+) runs old code") == "Fresh"
    assert p.process.read_log().count("runs old code") == 4, p.process.read_log()


def test_an_old_cdk_output_is_reported(output: str) -> None:
    files = {f"{output}/S.template.json": template(F=function("asset.1")), f"{output}/asset.1/app.py": "", f"{output}/cdk.out": "",
             "cdk.json": json.dumps({"output": output}), "lib/stack.ts": ""}
    p = project(files)
    p.template = p.path(".")
    make_old(p, f"{output}/S.template.json", f"{output}/asset.1/app.py")
    with p:
        p.wait("F runs old code: .*/lib/stack.ts is newer than its build. Run `cdk synth`")


def test_polling_notices_what_sends_no_event() -> None:
    """A write through a hard link in another folder sends no event to the code's folder."""
    listing = "import glob\nSEEN = ' '.join(open(name).read() for name in sorted(glob.glob('**/*.txt', recursive=True)))\n" \
              "def handler(event, context):\n    return SEEN\n"
    p = project({"template.yaml": template(F=function("src")), "src/app.py": listing, "src/a.txt": "one"}, "--poll", "20")
    os.link(p.path("src/a.txt"), p.path("link"))
    with p:
        assert result(p, "F") == "one"
        with open(p.path("link"), "a") as file:
            file.write("!")
        wait_for_result(p, "F", "one!")
        p.save("src/new/b.txt", "two")
        wait_for_result(p, "F", "one! two")
        p.save("src/new/c.txt", "three")
        wait_for_result(p, "F", "one! two three")
        os.remove(p.path("src/a.txt"))
        wait_for_result(p, "F", "two three")
        p.save("template.yaml", template(G=function("src")))
        wait_for_result(p, "G", "two three")


def test_polling_ignores_the_output_of_the_server() -> None:
    """A change of errors.txt would also run B's command."""
    p = compiled_project("--build", "A=sh compile a", "--build", "B=sh compile b", "--poll", "20")
    p.launcher += ["sh", "-c", 'exec "$@" 2> errors.txt', "sh"]
    with p:
        p.save("a/main.go", "wrong")
        wait_until("the failure", lambda: any("build failed" in line for line in read_lines(p.path("errors.txt"))), server=p.process)
        p.save("a/main.go", "a2")
        p.wait("A: code reloaded")
        assert runs(p) == "abaa", runs(p)


def main() -> None:
    if not os.path.exists(os.path.join(BUILD, "lambdainvoked")):
        skip("lambdainvoked is not built (libmicrohttpd is missing)")
    test_a_save_runs_the_commands_that_it_concerns()
    test_a_save_runs_the_commands_that_it_concerns("--poll", "20")
    test_a_failed_build_keeps_the_old_code("A=sh compile a")
    test_a_failed_build_keeps_the_old_code("LC_ALL=C sh compile a")
    test_a_build_has_the_name_of_its_function()
    test_a_save_during_a_build_starts_another()
    test_requests_wait_for_a_build("real")
    test_requests_wait_for_a_build("virtual")
    test_a_save_during_the_first_build_is_not_lost()
    test_a_generated_source_does_not_build_for_ever()
    if shutil.which("git"):
        test_output_that_git_ignores_is_not_reported()
        test_git_is_asked_once_about_many_files()
    else:
        skip_part(".gitignore is not tested, because git is missing")
    test_a_temporary_source_starts_no_build()
    test_sources_with_new_names_do_not_build_for_ever()
    test_the_first_build_may_write_the_template_and_the_code()
    test_the_first_build_may_write_the_template_and_the_code("--data", "data")
    test_the_first_build_may_create_the_template(".", "cdk.out/App.template.json")
    test_the_first_build_may_create_the_template(".", "synthesized/App.template.json")
    test_the_first_build_may_create_the_template(".serverless", ".serverless/cloudformation-template-update-stack.json")
    test_the_first_build_may_create_the_template("out/sam.json", "out/sam.json")
    test_a_failed_build_without_a_template_stops_the_server()
    test_java_runs_from_the_newest_package("pom.xml", "target/app-1.0.jar")
    test_java_runs_from_the_newest_package("build.gradle", "build/distributions/app.zip")
    test_wrong_options_are_refused()
    test_options_take_the_id_without_the_hash_of_cdk()
    test_an_old_build_is_reported_once()
    test_an_old_cdk_output_is_reported("cdk.out")
    test_an_old_cdk_output_is_reported("build/assembly")
    test_polling_notices_what_sends_no_event()
    test_polling_ignores_the_output_of_the_server()
    if not shutil.which("node"):
        skip("node is missing, so --code and layers were not tested")
    test_code_takes_precedence_over_a_build()
    test_layers_run_from_their_source()
    test_layers_run_from_their_source("--no-mounts")


if __name__ == "__main__":
    main()
