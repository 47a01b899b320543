# cli-durable.sh - lambdainvoke durable: an execution of a year's length listed, shown, answered, stopped, exported, replayed
. "$(dirname "$0")/../../support/wait.sh"
set -u
root=$(cd "$(dirname "$0")/../../.." && pwd)
[ -x "$BUILD/lambdainvoked" ] || { echo 'lambdainvoked is not built (libmicrohttpd is missing)'; exit 77; }
case ${LEFT_OUT:-} in *libcurl*) echo 'lambdainvoke is built without libcurl'; exit 77 ;; esac
tmp=$(mktemp -d)
${CC:-cc} -shared -fPIC -I "$root/include" -o "$tmp/orders.so" "$root/tests/integration/durable/orders_of_today.c" || exit 1
"$BUILD/lambdainvoked" --listen 127.0.0.1:0 --port-file "$tmp/port" --handlers "$tmp/orders.so" --admin --allow-code --clock virtual >"$tmp/log" 2>&1 &
host=$!
trap 'kill $host 2>/dev/null; wait $host 2>/dev/null; rm -rf "$tmp"' EXIT
wait_for_port_file "$tmp/port" "$host"
[ -s "$tmp/port" ] || { cat "$tmp/log"; exit 1; }
export LAMBDAINVOKE_ENDPOINT=http://$(cat "$tmp/port")
cli=$BUILD/lambdainvoke
checks=0

has() # what, text, command …: it succeeds, and prints the text
{
    what=$1 wanted=$2
    shift 2
    "$@" >"$tmp/out" 2>&1 || { echo "$what: status $?, $(cat "$tmp/out")"; exit 1; }
    [ -z "$wanted" ] || grep -qF -- "$wanted" "$tmp/out" || { echo "$what: no \"$wanted\" in: $(cat "$tmp/out")"; exit 1; }
    checks=$((checks + 1))
}
fails() # what, status, text on stderr, command …
{
    what=$1 wanted=$2 text=$3
    shift 3
    "$@" >"$tmp/out" 2>"$tmp/err"
    status=$?
    [ $status = "$wanted" ] && grep -qF -- "$text" "$tmp/err" || { echo "$what: status $status, $(cat "$tmp/err")"; exit 1; }
    checks=$((checks + 1))
}
is_shown() { "$cli" durable show "$arn" >"$tmp/out" 2>&1 && grep -qF -- "$1" "$tmp/out"; }
until_shown() # text
{
    wait_until is_shown "$1"
    has "until $1" "$1" "$cli" durable show "$arn"
}
newest() { "$cli" durable list "$1" | head -n 1 | cut -f 3; }

has start '' "$cli" invoke order --qualifier '$LATEST' --type Event --payload '{"order":17}'
arn=$(newest order)
until_shown 'cool-off           wait     -......................... till 2026-01-15 00:00:00'
has list "RUNNING	2026-01-01 00:00:00	$arn" "$cli" durable list
has listed "$arn" "$cli" durable list 'order:$LATEST'
fails nobody 1 'Function not found' "$cli" durable list nobody
has child '  box              step     #' "$cli" durable show "$arn"
[ "$(sed -n '/^pack/{n;n;n;s/ .*//p;}' "$tmp/out")" = cool-off ] || { echo "what is in a child is not below it: $(cat "$tmp/out")"; exit 1; }
"$cli" durable export "$arn" >"$tmp/sleeps.json" || exit 1
has replay '' "$cli" durable replay "$tmp/sleeps.json" order
has pause '' "$cli" durable pause "$arn"
has paused 'paused since 2026-01-01 00:00:0' "$cli" durable show "$arn"
has still 'till 2026-01-15 00:00:00' "$cli" durable show "$arn"
"$cli" durable export "$arn" >"$tmp/paused.json" || exit 1
has replay-paused '' "$cli" durable replay "$tmp/paused.json" order
fails twice 1 'Only a RUNNING execution' "$cli" durable pause "$arn"
has resume '' "$cli" durable resume "$arn"
fails renamed 1 'event 2: StepStarted "charge" expected, got "bill"' "$cli" durable replay "$tmp/sleeps.json" order-new
"${PYTHON:-python3}" - "$LAMBDAINVOKE_ENDPOINT" <<'END' || exit 1
import sys, urllib.request
urllib.request.urlopen(sys.argv[1] + "/_lambdainvoke/clock", b'{"advance_ms": 1209601000}').read()
END
until_shown 'till 2026-01-20 00:00:0'
has which ' signed' "$cli" durable show "$arn"
callback=$("$cli" durable show "$arn" | awk '$1 == "callback" { print $2 }')
has heartbeat '' "$cli" durable answer "$callback" --heartbeat
has answer '' "$cli" durable answer "$callback" --payload '"Ada"'
fails again 1 'already completed' "$cli" durable answer "$callback" --error late
until_shown '  SUCCEEDED'
"$cli" durable export "$arn" >"$tmp/whole.json" || exit 1
has replay-whole '' sh -c '"$0" durable replay - order < "$1"' "$cli" "$tmp/whole.json"

# a history is saved in many ways; what is none says so
"${PYTHON:-python3}" - "$tmp" <<'END' || exit 1
import json, sys
def save(name, text, encoding="utf-8"):
    with open(f"{sys.argv[1]}/saved-{name}", "wb") as file:
        file.write(text.encode(encoding))
with open(sys.argv[1] + "/whole.json", encoding="utf-8") as file:
    history = json.load(file)
text, events = json.dumps(history, indent=4).replace("\n", "\r\n"), history["Events"]
save("utf-16", text, "utf-16")
save("unmarked", text, "utf-16-le")
save("latin-1", text.replace("charge", "ch\u00e4rge"), "latin-1")
save("mark", text, "utf-8-sig")
save("events", json.dumps(events, indent=4))
first, rest = {"Events": events[:5], "NextMarker": "6"}, {"Events": events[5:]}
save("pages", json.dumps(first, indent=4) + "\n" + json.dumps(rest, indent=4) + "\n")
save("array", json.dumps([first, {**rest, "NextToken": None}]))
save("first", json.dumps(first))
save("cut", text[:len(text) // 2])
save("yaml", "Events:\n- EventId: 1\n")
END
for file in utf-16 mark events pages array; do
    has $file '' "$cli" durable replay "$tmp/saved-$file" order
    fails $file-renamed 1 'event 2: StepStarted "charge" expected, got "bill"' "$cli" durable replay "$tmp/saved-$file" order-new
done
for file in unmarked latin-1; do
    fails $file 1 "saved-$file: the text is not UTF-8" "$cli" durable replay "$tmp/saved-$file" order
done
fails first 1 'the history goes on after event 5' "$cli" durable replay "$tmp/saved-first" order
fails cut 1 'saved-cut is truncated' "$cli" durable replay "$tmp/saved-cut" order
fails yaml 1 'saved-yaml is not JSON: save the history with --output json' "$cli" durable replay "$tmp/saved-yaml" order
fails empty 1 'standard input is empty' sh -c '"$0" durable replay - order </dev/null' "$cli"
fails second 1 'standard input: not JSON at byte 17 (line 2, column 3)' sh -c 'printf "{\"Events\": []}\n{ 1}" | "$0" durable replay - order' "$cli"
fails no-history 1 'is not an execution history' sh -c 'echo "{}" | "$0" durable replay - order' "$cli"
fails nobody 1 'Function not found' "$cli" durable replay "$tmp/whole.json" nobody

# what failed, in words that cannot steer a terminal
fails broke 1 'the function failed' "$cli" invoke broke --qualifier '$LATEST'
arn=$(newest broke)
has failed 'charge             step     x                          failed Card.Declined' "$cli" durable show "$arn"
has message 'Card.Declined: no ?[31mmoney?[0m <b>left</b>' "$cli" durable show "$arn"

# columns stay columns whatever the names are, also where nobody has set a language; and a long message is read without its history
has names '' "$cli" invoke names --qualifier '$LATEST' --type Event
arn=$(newest names)
until_shown 'charge failed and will be retried:'
LC_ALL=C "$cli" durable show "$arn" | "${PYTHON:-python3}" -c '
import sys, unicodedata
lines = sys.stdin.buffer.read().decode().split("\n")
wide = lambda text: sum((c not in "\u0E35\u0E48") * (1 + (unicodedata.east_asian_width(c) in "WF")) for c in text)
steps = [line for line in lines if " step  " in line]
wrong = [line for line in steps if wide(line.partition("step")[0]) != 19]
assert len(steps) == 8 and not wrong, wrong
assert "\u202E" not in "".join(lines) and "a name that is t.. step" in "".join(steps) and "parallel-branc..17 step" in "".join(steps), lines
assert lines[-4:] == ["com.example.shop.payment.CardDeclinedByTheBank: The card was declined by the",
                      "bank after three attempts; ask for another one", "    at com.example.Charge.run(Charge.java:17)", ""], lines
' || exit 1
checks=$((checks + 1))

# a program that ends at once: what is wrong is said while the execution still runs
"${PYTHON:-python3}" - "$LAMBDAINVOKE_ENDPOINT" <<'END' || exit 1
import base64, io, json, sys, urllib.request, zipfile
code = io.BytesIO()
with zipfile.ZipFile(code, "w") as z:
    program = zipfile.ZipInfo("bootstrap")
    program.external_attr = 0o755 << 16
    z.writestr(program, "#!/bin/sh\nexit 3\n")
urllib.request.urlopen(sys.argv[1] + "/2015-03-31/functions", json.dumps({
    "FunctionName": "ends", "Runtime": "provided.al2023", "Handler": "x", "Role": "arn:aws:iam::000000000000:role/r",
    "Code": {"ZipFile": base64.b64encode(code.getvalue()).decode()}, "DurableConfig": {"ExecutionTimeout": 600}}).encode()).read()
END
has ends '' "$cli" invoke ends --qualifier '$LATEST' --type Event
arn=$(newest ends)
until_shown 'the last invocation failed and will be retried:'
has status 'Runtime.ExitError: Error: Runtime exited with error: exit status 3' "$cli" durable show "$arn"
fails process 1 'only the built-in Python and Node.js runtimes' "$cli" durable replay "$tmp/whole.json" ends

arn=$("$cli" invoke order --qualifier '$LATEST' --type Event)
[ "$arn" = "$(newest order)" ] || { echo "an event of a durable function prints \"$arn\""; exit 1; }
until_shown 'cool-off'
has stop '' "$cli" durable stop "$arn" --error 'not "today"'
has stopped 'Error: not "today"' "$cli" durable show "$arn"
has left 'left open' "$cli" durable show "$arn"
for arn in $("$cli" durable list | cut -f 3); do "$cli" durable show "$arn"; done | awk 'length > 80' | grep . && { echo 'that is over 80 columns'; exit 1; }
fails unknown 1 'does not exist' "$cli" durable show "$arn-"
fails no-arn 1 'order is not an execution ARN; run `lambdainvoke durable list` to see the ARNs' "$cli" durable show order
has unquoted "$(echo "$arn" | sed 's/.*\///')" "$cli" durable show "$(echo "$arn" | sed 's/\$LATEST//')"   # as a shell makes it of an ARN without quotes
fails nothing 2 'unexpected empty argument after: answer' "$cli" durable answer ''
fails unqualified 1 "Add --qualifier '\$LATEST', a version or an alias." "$cli" invoke order
fails usage 2 'show ARN' "$cli" durable show
fails whose 2 '--payload and --heartbeat apply only to `answer`' "$cli" durable stop x --payload 1
fails both 2 'one of' "$cli" durable answer x --payload 1 --heartbeat
echo "$checks checks"
