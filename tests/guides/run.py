"""run.py PAGE [released] - does what a Markdown page says, as its reader would, and compares the output. tests/README.md describes the
notation. With `released`, the page comes from released.tar.gz, which has the last release's pages, and is run with today's product.

The page runs in an empty folder, with an installed copy of the project on its paths. It has a network namespace of its own, so it can
use the ports that readers use, and it reaches nothing but loopback.
"""

import contextlib
import os
import re
import shlex
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "integration"))
from harness import WaitError, wait_until
from launcher_cache import link_launcher_cache  # noqa: E402

BUILD = Path(os.environ["BUILD"]).resolve()
VENV = Path(os.environ["VENV"]).resolve()
PREFIX = BUILD / "guides/prefix"
PAGE = sys.argv[1]
IS_RELEASED = sys.argv[2:] == ["released"]
# This only ends a command that hangs. Beside other tests, OpenTofu needs minutes to verify and start its provider.
COMMAND_TIMEOUT_S = 600
# A `needs:` must not match this. It would skip its page when the product is broken.
PRODUCT = re.compile(r"lambdainvoke|\$\{?(BUILD|CHECKOUT|PAGE)\b")


def skip(reason):
    print(reason)
    sys.exit(77)


def find_needs(text):
    """The `needs:` comments of a page."""
    return re.findall(r"^<!-- needs: .*? -->$", text, re.S | re.M)


def read_page():
    """The text to follow."""
    if IS_RELEASED:
        with tarfile.open(Path(__file__).with_name("released.tar.gz")) as archive:
            return archive.extractfile(PAGE).read().decode()
    text = Path(PAGE).read_text()
    for need in filter(PRODUCT.search, find_needs(text)):
        sys.exit(f"{PAGE}: {need} names the product, so a broken product would skip the page; name only the tools that it needs")
    return text


def environment(home):
    tools = [PREFIX / "bin", VENV / "bin", VENV / "node/node_modules/.bin", *sorted(VENV.glob("*/bin"))]
    tools = [path for path in tools if path.is_dir()]
    return {
        "PATH": os.pathsep.join([*map(str, tools[:3]), os.environ["PATH"], *map(str, tools[3:])]),
        "MONGOC_DISABLE_SHM": "1",  # or the file of a killed process makes the next one with its ID print a warning
        "HOME": str(home), "LANG": "C.UTF-8", "TZ": "UTC", "VENV": str(VENV), "BUILD": str(BUILD), "AWS_PAGER": "", "AWS_EC2_METADATA_DISABLED": "true",
        "SAM_CLI_TELEMETRY": "0", "CHECKPOINT_DISABLE": "1", "PYTHONDONTWRITEBYTECODE": "1",
        "PKG_CONFIG_PATH": str(PREFIX / "lib/pkgconfig"), "LD_LIBRARY_PATH": str(PREFIX / "lib"), "MANPATH": f"{PREFIX}/share/man:",
        "PYTHONPATH": str(BUILD / "guides/python"), "NODE_PATH": str(VENV / "node/node_modules"),
        # The upgrade step for the tests that expect a time of day.
        **({"LAMBDAINVOKE_START": "2026-01-01T00:00:00Z"} if IS_RELEASED and Path(PAGE).stem in ("testing-go", "triggers-and-mappings-c") else {}),
        "PAGE": os.path.abspath(PAGE),  # a frozen page uses today's checkout
        # Compilers keep their toolchains and caches in the real home folder.
        **{name: os.environ.get(name, str(Path.home() / folder))
           for name, folder in (("RUSTUP_HOME", ".rustup"), ("GOPATH", "go"), ("GOCACHE", ".cache/go-build"))},
        **{name: value for name, value in os.environ.items() if name in ("GOMODCACHE", "JAVA_HOME")},
        **{name: value for name, value in os.environ.items() if name.startswith("CCACHE_")},
    }


def pattern(lines):
    """In expected output, ... stands for any text, and a line of only ... for any number of lines."""
    if IS_RELEASED:  # a later release may have more faults than a frozen page has counted
        lines = [re.sub(r"\d+(?= scenarios ran)|(?<=scenario \d of )\d+", "...", line) for line in lines]
    parts = [r"(?:.*\n)*?" if line.strip() == "..." else ".*".join(map(re.escape, line.rstrip().split("..."))) + r"[ \t\r]*\n" for line in lines]
    return "".join(parts)


def ends_line(text):
    return text if not text or text.endswith("\n") else text + "\n"


class Terminal:
    """One shell for the whole page, so that variables and the current folder carry over."""

    def __init__(self, top):
        self.top, self.log = top, top / "background.log"
        self.log.touch()
        (top / "home").mkdir()
        link_launcher_cache(top / "home/.cache")
        self.shell = subprocess.Popen(["bash", "--norc"], stdin=subprocess.PIPE, text=True, cwd=top / "home", env=environment(top / "home"))

    def run(self, command):
        """The output and exit status of a command. That of a command which ends in & goes to the log."""
        out, status = self.top / "out", self.top / "status"
        status.unlink(missing_ok=True)
        target = f">>{self.log}" if command.endswith("&") else f">{out}"
        out.write_text("")
        self.shell.stdin.write(f"eval {shlex.quote(command)} {target} 2>&1 </dev/null; echo $? >{status}.new; mv {status}.new {status}\n")
        self.shell.stdin.flush()
        with contextlib.suppress(WaitError):
            wait_until(command, lambda: status.exists() or self.shell.poll() is not None, timeout_s=COMMAND_TIMEOUT_S, interval_s=0.01)
        if not status.exists():
            self.fail(command, "it did not end", out.read_text(errors="replace"))
        output = out.read_text(errors="replace")
        return ends_line(output), int(status.read_text())

    def fail(self, what, wanted, got):
        sys.exit(f"$ {what}\n---- expected\n{wanted}\n---- got\n{got}---- background commands printed\n{self.log.read_text(errors='replace')[-4000:]}")

    def expect_log(self, what, lines, start=0):
        wanted = re.compile("^" + pattern(lines), re.M)
        try:
            wait_until(what, lambda: wanted.search(self.log.read_text(errors="replace"), start))
        except WaitError:
            self.fail(what, "\n".join(lines), "")

    def command(self, command, lines, options):
        start = len(self.log.read_text(errors="replace"))
        result = []

        def is_right():
            result[:] = self.run(command)
            return (result[1] == 0 or "fails" in options) and (command.endswith("&") or re.fullmatch(pattern(lines), result[0]))

        def fail():
            self.fail(command, "\n".join(lines), f"{result[0]}(exit status {result[1]})\n")

        if "poll" in options:
            try:
                wait_until(command, is_right, interval_s=0.3)
            except WaitError:
                fail()
        elif not is_right():
            fail()
        if command.endswith("&"):
            for group in [[line] for line in lines] if "unordered" in options else [lines]:
                self.expect_log(command, group, start)


def commands(lines):
    """The commands of a console block, each with its expected output. A command goes on after a backslash."""
    found = []
    for line in lines:
        if found and not found[-1][1] and found[-1][0].endswith("\\"):
            found[-1][0] += "\n" + line
        elif line.startswith("$ "):
            found.append([line[2:], []])
        else:
            found[-1][1].append(line)
    return found


def follow(text, terminal):
    n_commands = 0
    for m in re.finditer(r"^```(\S*)([^\n]*)\n(.*?)^```$|^<!-- (needs|run): (.*?) -->$", text, re.S | re.M):
        if m[4]:
            output, status = terminal.run(m[5])
            if status != 0 and m[4] == "needs":
                skip(f"this fails: {m[5]}; make all-deps installs what it needs")
            if status != 0:
                terminal.fail(m[5], "exit status 0", output)
            continue
        options = dict(word.partition("=")[::2] for word in m[2].split())
        if "file" in options:
            path = Path(terminal.run("pwd")[0].strip(), options["file"])
            path.parent.mkdir(parents=True, exist_ok=True)
            with path.open("a" if "append" in options else "w") as file:
                file.write(m[3])
        elif "log" in options:
            terminal.expect_log("the log", m[3].splitlines())
        elif m[1] == "console":
            for command, lines in commands(m[3].splitlines()):
                terminal.command(command, lines, options)
                n_commands += 1
    return n_commands


def main():
    text = read_page()
    if os.environ.get("SAN"):
        skip("guides run without sanitizers")
    if os.environ.get("GUIDE_IS_ISOLATED") is None:
        # When the first process of the PID namespace ends, the kernel ends every server that the page has started.
        unshare = ["unshare", *([] if os.geteuid() == 0 else ["--map-current-user", "--keep-caps"]), "--net", "--pid", "--mount-proc", "--kill-child"]
        if not shutil.which("ip") or subprocess.run([*unshare, "true"], stderr=subprocess.DEVNULL, check=False).returncode != 0:
            skip("guides need ip(8) and a system that allows network namespaces")
        inside = ["sh", "-c", 'ip link set lo up && "$@"; exit $?', "sh", sys.executable, *sys.argv]
        with tempfile.TemporaryDirectory() as top:
            sys.exit(subprocess.run([*unshare, *inside], env={**os.environ, "GUIDE_IS_ISOLATED": top}, check=False).returncode)
    top = Path(os.environ["GUIDE_IS_ISOLATED"])
    top.chmod(0o755)
    n_commands = follow(text, Terminal(top))
    if n_commands == 0:
        sys.exit("the page has no command to run")
    print(f"{n_commands} commands")


if __name__ == "__main__":
    main()
