"""Freezing of idle execution environments, and the warning about work that a Node.js handler leaves unfinished.

No test measures time. A frozen process is awaited by its state in /proc, and one that must keep running by the progress that it makes."""
import concurrent.futures
import contextlib
import http.client
import json
import os
import shutil
import signal
import tempfile
import venv

from runtimes.environment import EVAL, new_project, refs, run, template, variables
from runtimes.extensions import EXTENSION, extended, notes, shutdown_reasons, telemetry
from harness import reserve_port, wait_until
from runtimes.runtime_cases import MACHINE, server_log
from serve import skip

NODE = {"Runtime": "nodejs22.x"}
NODE_EVAL = "exports.handler = async code => await eval(`(async () => { ${code} })()`)\n"
PID = "r = os.getpid()"
WITH_CHILD = "import subprocess; r = [os.getpid(), subprocess.Popen(['sleep', '600']).pid]"
TICK = """import threading
def tick():
    while True:
        with open(os.environ['NOTES'] + '.ticks', 'a') as file:
            file.write('.')
        time.sleep(0.005)
threading.Thread(target=tick, daemon=True).start()
"""
NODE_TICK = "setInterval(() => require('fs').appendFileSync(process.env.NOTES + '.ticks', '.'), 5);"
ON_SIGTERM = """import signal
def stop(*_):
    open(os.environ['NOTES'] + '.sigterm', 'w').close()
    os._exit(0)
signal.signal(signal.SIGTERM, stop)
"""
# /never gets no response. The server's sockets stay open, like those of a database client.
NODE_WITH_SERVICE = """const http = require('http'), net = require('net'), { once } = require('events')
const service = http.createServer((request, response) => request.url === '/never' || response.end('ok'))
service.keepAliveTimeout = 0
const listening = once(service.listen(0, '127.0.0.1'), 'listening')
const url = path => `http://127.0.0.1:${service.address().port}${path}`
const agent = new http.Agent({ keepAlive: true })
const sleep = ms => new Promise(resolve => setTimeout(resolve, ms))
setInterval(() => {}, 1000)
exports.handler = async code => { await listening; await eval(`(async () => { ${code} })()`); return 'ran' }
"""


def state(pid):
    """A stopped process has the state T. One that has exited has Z, whether or not it was reaped."""
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
            return file.read().rpartition(") ")[2][0]
    except (FileNotFoundError, ProcessLookupError):
        return "Z"


def wait_for_state(wanted, *pids):
    wait_until(lambda: f"the state {wanted}, and not {[state(pid) for pid in pids]}", lambda: all(state(pid) == wanted for pid in pids))


def ticks(p, name="notes"):
    path = p.path(name + ".ticks")
    return os.path.getsize(path) if os.path.exists(path) else 0


def wait_for_ticks(p, name="notes"):
    wanted = ticks(p, name) + 20
    wait_until(f"the background work of {name} to go on", lambda: ticks(p, name) >= wanted)


def project(functions, *options):
    """Each function has its own NOTES, and those of Layered are the ones that extensions.py reads."""
    files = {"src/app.py": EVAL, "src/app.js": NODE_EVAL, "src/service.js": NODE_WITH_SERVICE, "layer/extensions/observer": EXTENSION, "notes": ""}
    p = new_project(files, *options, executable=["layer/extensions/observer"])
    functions = {name: {**properties, **variables(NOTES=p.path("notes" if name == "Layered" else name),
                                                  **properties.get("Environment", {}).get("Variables", {}))}
                 for name, properties in functions.items()}
    p.save("template.yaml", template(functions, ["layer"]))
    return p


def test_all_processes_are_frozen_until_the_next_invocation(options):
    with project({"Layered": {"Layers": refs("layer")}, "Node": NODE}, *options) as p:
        runtime, child = run(p, "Layered", WITH_CHILD)
        extension = notes(p, "started")[0]["pid"]
        for _ in range(3):
            wait_for_state("T", runtime, child, extension)
            assert run(p, "Layered", f"r = [os.getpid(), open('/proc/{child}/stat').read().split()[2] != 'T']") == [runtime, True]
        wait_for_state("T", extension)
        assert len(notes(p, "event")) == 4

        node = run(p, "Node", """const fs = require('fs'), go = process.env.NOTES + '.go'
            globalThis.late = new Promise(resolve => setInterval(() => fs.existsSync(go) && resolve(fs.unlinkSync(go)), 1))
            return process.pid""")
        wait_for_state("T", node)
        p.save("Node.go", "")
        assert state(node) == "T" and os.path.exists(p.path("Node.go"))
        assert run(p, "Node", "await late; return process.pid") == node


def test_back_to_back_invocations_end_in_a_freeze():
    """They take the path with the timer, unless the machine is too busy for short pauses."""
    with project({"One": {}, "Two": {}}) as p, concurrent.futures.ThreadPoolExecutor() as threads:
        def burst(name):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", p.host.port)) as connection:
                for _ in range(100):
                    connection.request("POST", f"/2015-03-31/functions/{name}/invocations", json.dumps(PID).encode())
                    pid = json.load(connection.getresponse())
            return pid

        for _ in range(3):
            wait_for_state("T", *threads.map(burst, ["One", "Two"]))


def test_an_extension_that_still_works_delays_the_freeze():
    with extended("linger") as p:
        runtime = run(p, "F", TICK + PID)
        wait_for_ticks(p)
        p.save("notes.go", "")
        wait_for_state("T", runtime, notes(p, "started")[0]["pid"])


def test_telemetry_arrives_while_the_runtime_is_frozen():
    with extended("subscribe refuse") as p:
        runtime = run(p, "F", "print('last words');" + PID)
        wait_for_state("T", runtime)
        p.save("notes.accept", "")
        wait_until("the report", lambda: telemetry(p, "platform.report"))
        assert "last words\n" in telemetry(p, "function") and state(runtime) == "T"
        p.wait("last words")


def test_a_frozen_environment_is_thawed_for_its_shutdown(options):
    """A loaded machine can miss the deadlines of a shutdown, so each case may take several environments."""
    def is_told(p, end, reason):
        runtime = run(p, "Layered", ON_SIGTERM + PID)
        extension = notes(p, "started")[-1]["pid"]
        wait_for_state("T", runtime, extension)
        n_before = len(shutdown_reasons(p))
        end(p, runtime)
        wait_for_state("Z", runtime, extension)
        has_handler_run = os.path.exists(p.path("notes.sigterm"))
        if has_handler_run:
            os.unlink(p.path("notes.sigterm"))
        return shutdown_reasons(p)[n_before:] == [reason] and has_handler_run == (reason == "spindown")

    def reload(p, _):
        p.change("src/app.py", "import ", "import  ")
        p.wait("Layered: code reloaded")

    def evict(p, _):
        assert run(p, "Other", "r = 1") == 1

    def kill(_, runtime):
        os.kill(runtime, signal.SIGKILL)

    def is_told_when_the_server_stops():
        with project(functions, *options) as p:
            return is_told(p, lambda p, _: p.process.stop_and_check(), "spindown")

    functions = {"Layered": {"Layers": refs("layer")}, "Other": {}}
    with project(functions, "--programs", "1", *options) as p:
        for end, reason in (reload, "spindown"), (kill, "failure"), (evict, "spindown"):
            wait_until(f"an orderly shutdown after {end.__name__}", lambda end=end, reason=reason: is_told(p, end, reason))
    wait_until("an orderly shutdown when the server stops", is_told_when_the_server_stops)


def test_a_killed_server_leaves_no_frozen_process(options):
    with project({"Layered": {"Layers": refs("layer")}}, *options) as p:
        pids = [*run(p, "Layered", WITH_CHILD), notes(p, "started")[0]["pid"]]
        wait_for_state("T", *pids)
        pids += [os.getpgid(pid) for pid in pids]        # bubblewrap
        p.process.stop(signal.SIGKILL)
        wait_for_state("Z", *pids)


def test_environments_that_are_not_frozen():
    managed = {"MemorySize": 2048, "CapacityProviderConfig": {
        "Arn": "arn:aws:lambda:us-east-1:000000000000:capacity-provider:any", "PerExecutionEnvironmentMaxConcurrency": 1}}
    cases = {"Managed": (managed, TICK),
             "Debugpy": (variables(DEBUGPY_PORT="5678"), TICK),
             "Inspect": ({**NODE, **variables(NODE_OPTIONS="--inspect-port=0")}, NODE_TICK),
             "Opens": (NODE, NODE_TICK + "require('inspector').open(0)")}
    with project({name: properties for name, (properties, _) in cases.items()}) as p:
        for name, (_, code) in cases.items():
            assert run(p, name, code) is None
            wait_for_ticks(p, name)
    with project({"Node": NODE}, "--lenient") as p:
        assert run(p, "Node", NODE_TICK) is None
        wait_for_ticks(p, "Node")
        assert not warned_functions(p)


def warned_functions(p):
    return [line.partition(": the handler returned while")[0].split()[-1] for line in server_log(p)
            if "the handler returned while" in line and "--lenient" in line]


def test_unfinished_work_is_reported_once_for_each_function():
    unfinished = {"Timer": "setTimeout(() => {}, 600000)", "Fetch": "fetch(url('/never'))", "Http": "http.get(url('/never'))"}
    finished = ["await sleep(1)",
                "clearTimeout(setTimeout(() => {}, 600000)); setTimeout(() => {}, 600000).unref()",
                "await (await fetch(url('/'))).text()",
                "await fetch(url('/'))",
                "await once((await once(http.get(url('/'), { agent }), 'response'))[0].resume(), 'end')",
                "await once(net.connect(service.address().port, '127.0.0.1'), 'connect')",
                "const request = http.get(url('/never')); await once(service, 'request'); await once(request.destroy(), 'error')",
                "await once(http.get('http://127.0.0.1:%d'), 'error')" % reserve_port(),
                "const stop = new AbortController(); service.once('request', () => stop.abort());"
                "await fetch(url('/never'), { signal: stop.signal }).catch(() => {})"]
    with project({name: {**NODE, "Handler": "service.handler"} for name in [*unfinished, "Tidy"]}) as p:
        # The warning follows the response, so it has been printed when the next invocation of that process has ended.
        for name, code in unfinished.items():
            assert [run(p, name, each) for each in (code, code, "")] == ["ran"] * 3
        for code in [*finished, *finished, ""]:
            assert run(p, "Tidy", code) == "ran", code
        warned = warned_functions(p)
        assert warned == list(unfinished), warned


def main():
    if not shutil.which("node"):
        skip("node is not installed")
    with tempfile.TemporaryDirectory() as folder:
        venv.create(folder, symlinks=True)
        os.environ.update(PATH=f"{folder}/bin:{MACHINE}", NODE_PATH="")
        for options in (), ("--no-mounts",):
            test_all_processes_are_frozen_until_the_next_invocation(options)
            test_a_frozen_environment_is_thawed_for_its_shutdown(options)
            test_a_killed_server_leaves_no_frozen_process(options)
        test_back_to_back_invocations_end_in_a_freeze()
        test_an_extension_that_still_works_delays_the_freeze()
        test_telemetry_arrives_while_the_runtime_is_frozen()
        test_environments_that_are_not_frozen()
        test_unfinished_work_is_reported_once_for_each_function()


if __name__ == "__main__":
    main()
