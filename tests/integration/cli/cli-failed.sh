# cli-failed.sh - lambdainvoke failed lists, retries and discards the failed events in a server's file, and refuses what it cannot do.
. "$(dirname "$0")/../../support/wait.sh"
set -u
[ -x "$BUILD/lambdainvoked" ] && [ -e "$BUILD/liblambdainvoke-sqlite.so" ] || { echo 'lambdainvoked with SQLite is not built'; exit 77; }
case ${LEFT_OUT:-} in *libcurl*) echo 'lambdainvoke is built without libcurl'; exit 77 ;; esac
tmp=$(mktemp -d)
db=$tmp/data/lambdainvoke.db
cli=$BUILD/lambdainvoke
start_server() # more options
{
    rm -f "$tmp/port"
    "$BUILD/lambdainvoked" --listen 127.0.0.1:0 --port-file "$tmp/port" --handlers "$BUILD/examples/handlers.so" --data "$tmp/data" \
        --set failed.events=10 --set async.retries=0 "$@" >"$tmp/log" 2>&1 &
    server=$!
}
mkdir "$tmp/data"
: >"$db-control" # the server starts, although this file keeps it from creating its control socket
start_server
trap 'kill $server 2>/dev/null; wait $server 2>/dev/null; rm -rf "$tmp"' EXIT
wait_for_port_file "$tmp/port" "$server"

expect() # status, text, arguments of the command
{
    wanted=$1 text=$2
    shift 2
    "$cli" failed "$@" >"$tmp/out" 2>&1
    status=$?
    [ $status = "$wanted" ] && grep -qF -- "$text" "$tmp/out" || { echo "failed $*: status $status, $(cat "$tmp/out")"; exit 1; }
}
lists() { [ "$("$cli" failed list "$db" 2>/dev/null | wc -l)" = "$1" ]; }

for n in 1 2 3 4; do
    "$cli" invoke fail --type Event --payload $n --endpoint "http://$(cat "$tmp/port")" >/dev/null || exit 1
done
wait_until lists 4
first=$("$cli" failed list "$db" | sed -n 1p | cut -f 1)
second=$("$cli" failed list "$db" | sed -n 2p | cut -f 1)
expect 1 'only that process can retry or discard' discard "$db" "$first"
grep -q 'cannot reach this server: .*is not a socket' "$tmp/log" || { echo "no warning: $(cat "$tmp/log")"; exit 1; }
kill $server
wait $server

expect 2 'either request IDs or --all' retry "$db"
expect 2 'expected a request ID' discard "$db" "$first" 7
expect 1 'No such file' retry "$tmp/typo.db" --all
[ ! -e "$tmp/typo.db" ] || { echo 'a missing file was created'; exit 1; }
expect 0 "$first discarded" discard "$db" "$first"
expect 1 "event $first is not among the failed events" retry "$db" "$first" "$second"
grep -qF "$second queued again as" "$tmp/out" || { echo 'an unknown ID kept the next one from being retried'; exit 1; }
lists 2 || exit 1
expect 0 'No failed events of the function typo' list "$db" --function typo
expect 0 'No failed events of the function typo' retry "$db" --all --function typo
: >"$tmp/empty.db"
expect 0 'No failed events' retry "$tmp/empty.db" --all
expect 1 'must not be empty' discard "$db" --all --function ''
expect 0 'queued again as' retry "$db" --all --function fail
expect 0 'No failed events' list "$db"
expect 0 'No failed events' discard "$db" --all
"$cli" queue check "$db" | grep -F ': 3 events' >/dev/null || { echo 'the retried events are not in the queue'; exit 1; }

# A running server is reached through its control socket, also after a hot reload.
write_template() { echo "Resources: {$1: {Type: 'AWS::SQS::Queue', Properties: {QueueName: $1}}}" >"$tmp/template.yaml"; }
rm "$db-control"
write_template First
start_server --template "$tmp/template.yaml"
wait_for_port_file "$tmp/port" "$server"
wait_until lists 3 || exit 1
expect 0 'queued again as' retry "$db" --all
wait_until lists 3 || exit 1
write_template Second
wait_until grep -q 'First was removed' "$tmp/log" || { cat "$tmp/log"; exit 1; }
"$cli" jobs "$db" list --state failed --function fail >"$tmp/out" 2>&1 || { cat "$tmp/out"; exit 1; }
expect 0 'discarded' discard "$db" --all
wait_until lists 0 || exit 1
kill $server
wait $server
[ ! -e "$db-control" ] || { echo 'the control socket is left behind'; exit 1; }
echo 'failed events are listed, retried and discarded'
