"""Hosts that share a database: what goes wrong at their start and while they run, and what they do for each other."""
import contextlib
import json
import os
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from certificates import make, make_expired
from database import database
from harness import TIMEOUT_S, read_lines, wait_until
from serve import BUILD, serve, skip, skip_part

PROGRAM = os.path.join(BUILD, "lambdainvoked")
TIMESTAMP = "%Y-%m-%dT%H:%M:%SZ"


def check(what, is_so, seen=""):
    if not is_so:
        raise AssertionError(f"{what}: {seen}")


def host(server, more="", **options):
    return serve("--queue", server.uri("?ttl=1000" + more), clock="real", **options)


def metric(on, name):
    _, _, text = on.call("GET", "/_lambdainvoke/metrics")
    return next(int(float(line.split()[1])) for line in text.decode().split("\n") if line.startswith("lambdainvoke_" + name + " "))


def accept(on, name="echo", body="{}", **headers):
    return on.invoke(name, body, X_Amz_Invocation_Type="Event", **headers)


@contextlib.contextmanager
def silent():
    """A server that accepts and says nothing. A client must give up after one connection."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener.getsockname()[1]
        listener.setblocking(False)
        listener.accept()[0].close()
        check("a silent server is not tried again", not select.select([listener], [], [], 0)[0])


def wrong_starts(server):
    """Each exits by itself, with a status and a text that says what is wrong, without a secret."""
    server.ask("CREATE ROLE locked LOGIN PASSWORD 'right'")
    server.ask("CREATE ROLE poor LOGIN")
    server.ask("CREATE ROLE reader LOGIN")
    server.ask("ALTER ROLE reader SET default_transaction_read_only = on")
    server.ask("CREATE ROLE few LOGIN CONNECTION LIMIT 0")
    server.ask("CREATE SCHEMA foreign_one; CREATE TABLE foreign_one.meta (a int)")
    server.ask("CREATE SCHEMA newer; CREATE TABLE newer.meta (application text, version int); INSERT INTO newer.meta VALUES ('lambdainvoke', 99)")
    schema = subprocess.run([os.path.join(BUILD, "lambdainvoke"), "queue", "schema", "cut"], check=True, capture_output=True, text=True).stdout
    server.ask(schema)
    server.ask("ALTER TABLE cut.event DROP COLUMN failures")
    server.ask("CREATE SCHEMA taken; CREATE TABLE taken.meta (application text, version int); INSERT INTO taken.meta VALUES ('another', 1)")
    with open(os.path.join(server.data, "pg_hba.conf"), "r+") as f:
        rules = f.read()
        f.seek(0)
        f.write("host all locked 127.0.0.1/32 scram-sha-256\n" + rules)
    server.ask("SELECT pg_reload_conf()")
    at = f"127.0.0.1:{server.port}/postgres"
    with silent() as mute:
        rows = [
            ("no server", "postgresql://test@127.0.0.1:1/postgres", "refused"),
            ("a name that does not resolve", "postgresql://test@nowhere.invalid/postgres", "nowhere.invalid"),
            ("a wrong password", f"postgresql://locked:HIDDEN@{at}", "password"),
            ("no password", f"postgresql://locked@{at}", "password"),
            ("a server that says nothing", f"postgresql://test@127.0.0.1:{mute}/postgres?connect_timeout=2", "timeout"),
            ("no database of that name", f"postgresql://test@127.0.0.1:{server.port}/none", "does not exist"),
            ("no TLS there", f"postgresql://test@{at}?sslmode=require", "SSL"),
            ("a server that only reads", f"postgresql://reader@{at}", "read-only"),
            ("too few connections", f"postgresql://few@{at}", "too many connections"),
            ("no right to make tables", f"postgresql://poor@{at}", "lambdainvoke queue schema"),
            ("tables that are not ours", f"postgresql://test@{at}?schema=foreign_one", "not belong to lambdainvoke"),
            ("tables of another program", f"postgresql://test@{at}?schema=taken", "not belong to lambdainvoke"),
            ("tables without a column", f"postgresql://test@{at}?schema=cut", "failures"),
            ("tables of a newer version", f"postgresql://test@{at}?schema=newer", "99"),
            ("an unknown option", f"postgresql://test@{at}?shema=x", "shema"),
            ("a schema's name", f"postgresql://test@{at}?schema=a%22b", "a-z"),
            ("no URI", "postgresql://test:HIDDEN@[::1/x", "postgresql://[USER@]HOST"),
        ]
        for what, uri, text in rows:
            done = subprocess.run([PROGRAM, "--listen", "127.0.0.1:0", "--queue", uri], check=False, capture_output=True, text=True, timeout=TIMEOUT_S)
            check(what + ": status", done.returncode == 1, done)
            check(what + ": text", text in done.stderr, done.stderr)
            check(what + ": no secret", "HIDDEN" not in done.stderr + done.stdout, done.stderr)
    return len(rows)


def wrong_certificates(server):
    """Who asks for a certificate that can be trusted gets no other."""
    if not shutil.which("openssl") or server.ask("SELECT count(*) FROM pg_settings WHERE name = 'ssl_library' AND setting <> ''") != "1":
        skip_part("certificates are not tested, because openssl is missing or PostgreSQL has no TLS")
        return 0
    with tempfile.TemporaryDirectory() as folder:
        good, key = make(folder, "good")
        other, _ = make(folder, "other")
        old = make_expired(folder, key)
        for what, cert, root in (("foreign", good, other), ("expired", old, old), ("", good, good)):
            for source, name in ((cert, "server.crt"), (key, "server.key")):
                kept = os.path.join(server.data, name)
                shutil.copyfile(source, kept)
                os.chmod(kept, 0o600)
                if server.user:
                    os.chown(kept, server.user.pw_uid, server.user.pw_gid)
            server.stop()
            server.start("-c", "fsync=off", "-c", "ssl=on")
            more = f"&schema=tls&sslmode=verify-ca&sslrootcert={root}"
            if what:
                done = subprocess.run([PROGRAM, "--listen", "127.0.0.1:0", "--queue", server.uri("?ttl=1000" + more)], check=False,
                                      capture_output=True, text=True, timeout=TIMEOUT_S)
                check(what, done.returncode == 1 and "certificate verify failed" in done.stderr, done.stderr)
            else:
                with host(server, more) as one:
                    check("by a good one", accept(one)[0] == 202)
    server.stop()
    server.start("-c", "fsync=off")
    return 2


def sizes(server):
    """A payload of the limit is kept and runs, one byte more is refused."""
    with host(server, "&schema=sizes") as one:
        limit = 1048576
        check("the limit", accept(one, body='"' + "x" * (limit - 2) + '"')[0] == 202)
        status, _, text = accept(one, body='"' + "x" * (limit - 1) + '"')
        check("one over", status == 413, (status, text))
        check("every byte of a text", accept(one, body=json.dumps("".join(map(chr, range(1, 300))), ensure_ascii=False).encode())[0] == 202)
        for name in ("a'b", 'a"b', "a%00b", "x" * 2000):
            status, _, text = accept(one, name=urllib.parse.quote(name, safe="%"))
            check("no such name: " + name[:20], 400 <= status < 500, (status, text))
        wait_until("both ran", lambda: metric(one, "events_succeeded_total") == 2)


def one_name(server):
    with host(server, "&name=one") as first:
        done = subprocess.run([PROGRAM, "--listen", "127.0.0.1:0", "--queue", server.uri("?name=one&ttl=1000")], check=False, capture_output=True,
                              text=True, timeout=TIMEOUT_S)
        check("the second of a name is refused", done.returncode == 1 and "running server already has the name" in done.stderr, done.stderr)
        check("the first goes on", accept(first)[0] == 202)


@contextlib.contextmanager
def locked(server, table):
    """Another session holds an exclusive lock on a table."""
    command = [os.path.join(server.programs, "psql"), "-qAtX", "-d", server.uri()]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as psql:
        print(f"BEGIN; LOCK TABLE {table}; SELECT 'locked';", file=psql.stdin, flush=True)
        check("the lock", psql.stdout.readline() == "locked\n")
        yield


def wrong_days(server):
    """While it runs: every request gets a response, and nothing that was accepted is lost."""
    with host(server, "&schema=days") as one:
        accepted = 0

        def put(what, allowed):
            status, _, text = accept(one)
            check(what, status in allowed, (status, text))
            return status == 202

        accepted += put("before", [202])
        server.ask("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'lambdainvoke'")
        accepted += put("after an administrator ended all sessions", [202])
        with ThreadPoolExecutor(1) as thread:
            with locked(server, "days.event"):
                request = thread.submit(put, "while our table is locked", [202])
                wait_until("the server to wait for the lock", lambda: request.done() or server.ask(
                    "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND application_name = 'lambdainvoke'") != "0")
                check("no response before the commit", not request.done())
            accepted += request.result()
        server.stop()
        server.start()
        accepted += put("after a restart of the server", [202])
        server.ask("ALTER ROLE test SET statement_timeout = 1")
        server.ask("SET statement_timeout = 0; SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'lambdainvoke'",
                   may_fail=True)
        accepted += put("with a statement_timeout of 1 ms", [202, 500, 503])
        reset = "SET statement_timeout = 0; ALTER ROLE test RESET statement_timeout; SELECT 'reset'"  # the timeout may cancel its SET
        wait_until("the timeout to be reset", lambda: server.ask(reset, may_fail=True) == "reset")
        server.ask("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'lambdainvoke'", may_fail=True)
        accepted += wait_until("it accepts again", lambda: put("after it", [202, 500]))
        wait_until("all have run", lambda: metric(one, "events_succeeded_total") >= accepted)
        wait_until("none is left", lambda: server.ask("SELECT count(*) FROM days.event") == "0")
        # a row that somebody changed
        one.call("POST", "/_lambdainvoke/functions/echo/pause")
        check("paused", accept(one)[0] == 202)
        server.ask("UPDATE days.event SET payload = 'x'")
        one.call("POST", "/_lambdainvoke/functions/echo/resume")
        wait_until("it is set aside", lambda: server.ask("SELECT count(*) FROM days.aside") == "1")
        check("and counted", metric(one, "events_dropped_total") == 1)


def told(server):
    """Any host tells of all of them."""
    with host(server, "&schema=told&name=one") as one:
        with host(server, "&schema=told&name=two") as two:
            check("it runs", accept(two, "sleep", '{"ms":3000}')[0] == 202)

            def hosts():
                status, _, text = one.call("GET", "/_lambdainvoke/cluster")
                check("the cluster", status == 200, text)
                return {h["Name"]: h for h in json.loads(text)["Hosts"]}
            wait_until("who runs it", lambda: [h["State"] for h in hosts().values() if h["Running"] == {"sleep": 1}] == ["alive"])
            two.process.send_signal(signal.SIGTERM)
            wait_until("who leaves", lambda: hosts()["two"]["State"] in ("leaving", "gone"))
            two.process.wait(TIMEOUT_S)
        wait_until("who is gone", lambda: hosts()["two"]["State"] == "gone")
        check("commits", metric(one, "database_commits_total") > 0)


def take_over(server):
    """What a host had accepted, others run when it is killed, also functions that they were never asked for."""
    with host(server, "&schema=over") as living:
        with host(server, "&schema=over") as victim:
            check("it waits", accept(victim, "sleep", '{"ms":3000}')[0] == 202)
            wait_until("it runs there", lambda: server.ask("SELECT count(*) FROM over.event WHERE lease <> 0") == "1")
            victim.process.kill()
        wait_until("another has it", lambda: metric(living, "async_event_attempts_total") == 1)


def common(server):
    """What is set on one host holds on the others, whose counters go on."""
    config = "/2019-09-25/functions/echo/event-invoke-config"
    with host(server, "&schema=common") as one, host(server, "&schema=common") as two:
        check("it runs", accept(two)[0] == 202)
        wait_until("it ran", lambda: metric(one, "events_succeeded_total") + metric(two, "events_succeeded_total") == 1)
        names = ["async_events_received_total", "events_succeeded_total", "database_commits_total"]
        before = [metric(two, name) for name in names]
        check("set on one", one.call("PUT", config, {"MaximumRetryAttempts": 0})[0] == 200)
        wait_until("known to the other", lambda: b'"MaximumRetryAttempts":0' in two.call("GET", config)[2])
        after = [metric(two, name) for name in names]
        check("its counters go on", before[0] == 1 and all(map(int.__le__, before, after)), (before, after))


def operated(server):
    """Three hosts are one to whoever works with them: one lists an event, and another cancels it."""
    with contextlib.ExitStack() as living:
        _, two, three = [living.enter_context(host(server, "&schema=operated")) for _ in range(3)]
        event = server.ask("SELECT operated.submit('echo', '{}', '1 hour')")
        wait_until("another lists it", lambda: event in two.call("GET", "/_lambdainvoke/events")[2].decode())
        wait_until("a third cancels it", lambda: three.call("DELETE", f"/_lambdainvoke/events/{event}")[0] // 100 == 2)
        wait_until("it is gone", lambda: server.ask("SELECT count(*) FROM operated.event") == "0")


def add_schedule(name, creator, others):
    """It fires in a few seconds. It repeats, so a machine that is too slow for that firing only has to wait for the next one."""
    start = time.strftime(TIMESTAMP, time.gmtime(time.time() + 4))
    status, _, text = creator.call("POST", "/_lambdainvoke/triggers", {
        "Id": name, "Kind": "schedule", "FunctionName": "sink", "Options": {"expression": "rate(1 minute)", "start": start}})
    check("a schedule", status in (200, 201), text)
    wait_until("the others to have it", lambda: all(f'"{name}"'.encode() in h.call("GET", "/_lambdainvoke/triggers")[2] for h in others))


def check_next_firing(server, ledger, name):
    """The first firing of a schedule that is due after this call runs exactly once."""
    now = time.strftime(TIMESTAMP, time.gmtime())

    def firings():
        events = [json.loads(line) for line in read_lines(ledger)]
        return [event["time"] for event in events if event["resources"][0].endswith("/" + name) and event["time"] > now]

    due = wait_until(f"the schedule {name} to fire", firings, timeout_s=60 + TIMEOUT_S)[0]
    time.sleep(2)                        # the other hosts get the chance to fire it again
    wait_until("the queue to be empty", lambda: server.ask("SELECT count(*) FROM scheduled.event") == "0")
    check(f"{name} fires once", firings().count(due) == 1, firings())


def scheduled(server):
    """A schedule fires once for three hosts, also when the host that created it is dead."""
    options = ("--queue", server.uri("?ttl=1000&schema=scheduled"), "--handlers", os.path.join(BUILD, "tests", "sink.so"))
    with tempfile.NamedTemporaryFile() as ledger, mock.patch.dict(os.environ, SINK=ledger.name), contextlib.ExitStack() as living:
        one, *others = [living.enter_context(serve(*options, clock="real")) for _ in range(3)]
        add_schedule("first", one, others)
        check_next_firing(server, ledger.name, "first")
        add_schedule("second", one, others)
        one.process.stop(signal.SIGKILL)
        check_next_firing(server, ledger.name, "second")


def mixed(server):
    """A function waits on a host that lacks it, which says so, and runs on one that has it."""
    module = ["--handlers", os.path.join(BUILD, "tests", "sink.so")]

    def waits(one, known):
        server.ask("SELECT mixed.submit('sink', '{}')")
        wait_until("it is said", lambda: "sink: this process has no handler for the function;" in one.read_log())
        check("it waits" + known, server.ask("SELECT count(*) FROM mixed.event") == "1")

    with host(server, "&schema=mixed") as one:
        waits(one, "")
        with serve("--queue", server.uri("?ttl=1000&schema=mixed"), *module, clock="real") as two:
            wait_until("it runs there", lambda: metric(two, "events_succeeded_total") == 1)
    with host(server, "&schema=mixed") as one:           # which has read of it in the settings
        waits(one, ", known from the settings")
        with serve("--queue", server.uri("?ttl=1000&schema=mixed"), *module, clock="real") as two:
            wait_until("it runs there", lambda: metric(two, "events_succeeded_total") == 1)
        check("none was dropped", metric(one, "events_dropped_total") == 0)


def safety(server):
    """What may lose events is said at the start; who keeps the tables from being cleaned is named."""
    server.ask("ALTER SYSTEM SET fsync = off")
    server.ask("SELECT pg_reload_conf()")
    wait_until("it is set", lambda: server.ask("SHOW fsync") == "off")
    with host(server, "&schema=safety") as one:
        for text in ("fsync=off", "no synchronous standby"):
            check(text, text in one.read_log(), one.read_log())
        with subprocess.Popen([os.path.join(server.programs, "psql"), "-qX", "-d", server.uri("?application_name=report"), "-c",
                               "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1; SELECT pg_sleep(60)"], stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as report:
            def oldest():
                return json.loads(one.call("GET", "/_lambdainvoke/cluster")[2])["OldestSnapshot"] or {}
            wait_until("who holds it", lambda: oldest().get("Application") == "report")
            server.ask(f"SELECT pg_terminate_backend({oldest()['Pid']})")
            report.wait()
    server.ask("ALTER ROLE test SET synchronous_commit = off")
    with host(server, "&schema=safety") as one:
        check("synchronous_commit", "synchronous_commit=off" in one.read_log(), one.read_log())
    server.ask("ALTER ROLE test RESET synchronous_commit")


def interrupted(server):
    """A session is ended by an administrator while it waits for the standby: its commit may be there, and is there once."""
    with host(server, "&schema=cut_off") as one:
        check("before", accept(one)[0] == 202)
        wait_until("it ran", lambda: metric(one, "events_succeeded_total") == 1)
        wait_until("its end is written, or that would wait in place of the next", lambda: server.ask("SELECT count(*) FROM cut_off.event") == "0")
        server.ask("ALTER SYSTEM SET synchronous_standby_names = 'nobody'")
        server.ask("SELECT pg_reload_conf()")
        wait_until("the database has reloaded", lambda: server.ask("SHOW synchronous_standby_names") == "nobody")
        seen = []
        client = threading.Thread(target=lambda: seen.append(accept(one)))
        client.start()
        wait_until("it waits for the standby", lambda: server.ask(
            "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query LIKE '%event (lane%'") != "0")
        server.ask("ALTER SYSTEM RESET synchronous_standby_names")
        server.ask("SELECT pg_reload_conf()")
        client.join()
        check("accepted", seen[0][0] == 202, seen)
        wait_until("once", lambda: metric(one, "events_succeeded_total") == 2)
        wait_until("none is left", lambda: server.ask("SELECT count(*) FROM cut_off.event") == "0")


def submitted(server, n=100):
    """There is an event if and only if its transaction was committed."""
    with host(server, "&schema=sent") as one:
        server.ask(f"DO $$ BEGIN FOR i IN 1..{2 * n} LOOP PERFORM sent.submit('echo', '{{}}'); IF i % 2 = 0 THEN COMMIT; ELSE ROLLBACK; END IF; "
                   "END LOOP; END $$")
        wait_until("each that was committed runs", lambda: metric(one, "events_succeeded_total") >= n, timeout_s=300)
        wait_until("none is left", lambda: server.ask("SELECT count(*) FROM sent.event") == "0")
        check("the others do not", metric(one, "events_succeeded_total") == n)


def moved(server, n=1000):
    """A queue goes from a file to a database and back, as it was; to import it twice does nothing."""
    tool = os.path.join(BUILD, "lambdainvoke")

    def run(*arguments):
        return subprocess.run([tool, "queue", *arguments], capture_output=True, text=True, check=True, timeout=600).stdout

    with tempfile.TemporaryDirectory() as folder:
        first, lines = os.path.join(folder, "a.db"), os.path.join(folder, "lines")
        with open(lines, "w") as f:
            f.writelines(json.dumps({"event": {
                    "requestId": f"11111111-1111-4111-8111-{i:012}", "function": "later:v1" if i % 3 else "later", "acceptedMs": 1766000000000 + i,
                    "dueMs": 1766000000000 + 2 * i, "starts": i % 3, "functionFailures": i % 2, "payload": json.dumps({"n": i}),
                    **({"outcome": 2, "record": "{}"} if i % 100 == 0 else {})}}) + "\n" for i in range(n))
            f.write('{"setting":{"table":"x","keyBase64":"/wA=","value":"{}"}}\n')
        run("import", first, lines)
        before = run("export", first)
        check("all of it", before.count("\n") == n + 1, before[:500])
        with open(lines, "w") as f:
            f.write(before)
        run("import", server.uri("?schema=moved"), lines)
        check("as before in the database", run("export", server.uri("?schema=moved")) == before)
        check("twice is once", f"0 events and 0 settings imported, {n + 1} already existed" in run("import", server.uri("?schema=moved"), lines))
        run("import", os.path.join(folder, "b.db"), lines)
        check("and back", run("export", os.path.join(folder, "b.db")) == before)


if not os.path.exists(os.path.join(BUILD, "liblambdainvoke-postgres.so")):
    skip("liblambdainvoke-postgres is not built (libpq is missing)")
with database("-c", "fsync=off") as db:
    wanted = sys.argv[1:]
    if wanted == ["long"]:
        interrupted(db)                  # it waits for the server's own pace
        submitted(db, 10000)
        moved(db, 100000)
        sys.exit(print("10000 transactions committed and 10000 rolled back; 100000 events moved there and back"))
    for part in (wrong_starts, wrong_certificates, sizes, one_name, wrong_days, take_over, common, operated, scheduled, mixed, safety, submitted,
                 moved, told):
        if not wanted or part.__name__ in wanted:
            start = time.monotonic()
            part(db)
            if wanted:
                print(part.__name__, round(time.monotonic() - start, 1), "s")
print("a host's start, its days and its death; events of transactions; moved there and back")
