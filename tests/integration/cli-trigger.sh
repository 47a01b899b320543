# cli-trigger.sh - lambdainvoke invoke and trigger, and the front doors, against lambdainvoked
. "$(dirname "$0")/../support/wait.sh"
set -u
[ -x "$BUILD/lambdainvoked" ] || { echo 'lambdainvoked is not built (libmicrohttpd is missing)'; exit 77; }
case ${LEFT_OUT:-} in *libcurl*) echo 'lambdainvoke is built without libcurl'; exit 77 ;; esac
tmp=$(mktemp -d)
"$BUILD/lambdainvoked" --listen 127.0.0.1:0 --port-file "$tmp/port" --handlers "$BUILD/examples/handlers.so" --admin >"$tmp/log" 2>&1 &
host=$!
trap 'kill $host 2>/dev/null; wait $host 2>/dev/null; rm -rf "$tmp"' EXIT
wait_for_port_file "$tmp/port" "$host"
[ -s "$tmp/port" ] || { cat "$tmp/log"; exit 1; }
export LAMBDAINVOKE_ENDPOINT=http://$(cat "$tmp/port")
cli=$BUILD/lambdainvoke
checks=0

is() # what, wanted, command …
{
    what=$1 wanted=$2
    shift 2
    got=$("$@" 2>"$tmp/err")
    status=$?
    checks=$((checks + 1))
    [ "$got" = "$wanted" ] || { echo "$what: got \"$got\" (status $status, $(cat "$tmp/err")), not \"$wanted\""; exit 1; }
}

fails() # what, status, text on stderr, command …
{
    what=$1 wanted=$2 text=$3
    shift 3
    "$@" >"$tmp/out" 2>"$tmp/err"
    status=$?
    checks=$((checks + 1))
    [ $status = "$wanted" ] || { echo "$what: status $status, not $wanted"; exit 1; }
    grep -q -- "$text" "$tmp/err" || { echo "$what: $(cat "$tmp/err")"; exit 1; }
}

is invoke '{"a": 1.0}' "$cli" invoke echo --payload '{"a": 1.0}'
echo '{"b":2}' > "$tmp/payload"
is file '{"b":2}' "$cli" invoke echo --payload-file "$tmp/payload"
# as people save JSON: with a byte-order mark, or in UTF-16
mark=$(printf '\357\273\277')
printf '%s{"b":2}\r\n' "$mark" > "$tmp/payload"
is marked-file '{"b":2}' sh -c '"$0" invoke echo --payload-file "$1" | tr -d "\r"' "$cli" "$tmp/payload"
is marked-input '{"b":2}' sh -c '"$0" invoke echo --payload-file - < "$1" | tr -d "\r"' "$cli" "$tmp/payload"
is marked-word '{"b":2}' "$cli" invoke echo --payload "$mark"'{"b":2}'
{ printf '\377\376'; printf '{"b":"\303\251"}' | iconv -f UTF-8 -t UTF-16LE; } > "$tmp/payload"
is utf-16 "$(printf '{"b":"\303\251"}')" "$cli" invoke echo --payload-file "$tmp/payload"
is marked-options '  "isValid": true,' sh -c '"$0" trigger preview custom echo --options "$1" | grep isValid' "$cli" "$mark"'{"source":"s"}'
is upper-scheme '{}' "$cli" invoke echo --endpoint "HTTP://${LAMBDAINVOKE_ENDPOINT#http://}/"
fails endpoint-blank 1 'white space at byte' "$cli" invoke echo --endpoint "$LAMBDAINVOKE_ENDPOINT "
fails endpoint-port 1 'the port must be between 1 and 65535' "$cli" invoke echo --endpoint http://127.0.0.1:port
is event '' "$cli" invoke echo --type Event
fails function-error 1 'the function failed (Unhandled)' "$cli" invoke fail --payload '{"errorType":"Boom"}'
fails missing 1 'the server returned status 404: Function not found' "$cli" invoke nowhere
fails usage 2 'missing function name' "$cli" invoke
fails no-host 1 'is lambdainvoked running there' "$cli" invoke echo --endpoint http://127.0.0.1:1

is add one "$cli" trigger add custom echo --id one --options '{"source":"s"}'
is list "one	custom	ENABLED		echo	s	{\"source\":\"s\"}" "$cli" trigger list
is occur '{
  "Matched": 1
}' "$cli" trigger occur custom '{"source":"s","detail":{}}'
is list-result "one	custom	ENABLED	accepted	echo	s	{\"source\":\"s\"}" "$cli" trigger list
is disable '' "$cli" trigger disable one
is occur-disabled '{
  "Matched": 0
}' "$cli" trigger occur custom '{"source":"s","detail":{}}'
fails kind 1 '"nope"; see lambdainvoke-triggers(7)' "$cli" trigger add nope echo
fails options 2 'not JSON at byte 1 ' "$cli" trigger add custom echo --options '{'
fails options-comma 2 'byte 14 (line 1, column 15): JSON does not allow a trailing comma' "$cli" trigger add custom echo --options '{"source":"s",}'
fails options-latin 2 'not UTF-8 at byte 14' "$cli" trigger add custom echo --options "$(printf '{"source":"caf\351"}')"
fails options-list 2 'must be a JSON object' "$cli" trigger add custom echo --options '[]'
# signs that URLs use are a part of what was typed
fails remove-query 1 'no trigger has the ID "one?x"' "$cli" trigger remove 'one?x'
fails disable-part 1 'no trigger has the ID "one#x"' "$cli" trigger disable 'one#x'
fails kinds-query 1 'kind "s3?x"' "$cli" trigger kinds 's3?x'
is list-other '' "$cli" trigger list --function 'echo&x=1'
is remove '' "$cli" trigger remove one
# TRG-1: putting one again is no conflict, and another rate counts
is put clock "$cli" trigger put schedule echo --id clock --options '{"expression":"rate(2 minutes)"}'
is put-again clock "$cli" trigger put schedule echo --id clock --options '{"expression":"rate(2 minutes)"}'
is put-other clock "$cli" trigger put schedule echo --id clock --options '{"expression":"rate(3 minutes)"}' --disabled
is list-put 'clock	schedule	DISABLED		echo	arn:aws:events:us-east-1:000000000000:rule/clock	{"expression":"rate(3 minutes)"}' "$cli" trigger list
fails put-nameless 2 'put requires --id' "$cli" trigger put schedule echo
fails put-nowhere 1 'function not found' "$cli" trigger put schedule nowhere --id other
is remove-put '' "$cli" trigger remove clock
fails remove-again 1 'no trigger' "$cli" trigger remove one
env -u LAMBDAINVOKE_ENDPOINT "$cli" trigger kinds alb >"$tmp/kinds" || exit 1
"$cli" trigger kinds alb --endpoint "$LAMBDAINVOKE_ENDPOINT" | cmp -s - "$tmp/kinds" || { echo 'the host has another form of alb'; exit 1; }
grep -q '"kind": "alb"' "$tmp/kinds" || { cat "$tmp/kinds"; exit 1; }

# the command of a preview, run by a shell, makes the trigger that the form makes (TRG-195)
PATH=$BUILD:$PATH
same() # kind, options
{
    command=$("$cli" trigger preview "$1" echo --options "$2" --form | sed -n 's/^  "command": "\(.*\)",*$/\1/p' | sed 's/\\"/"/g; s/\\\\/\\/g')
    case $command in "lambdainvoke trigger add $1 "*) ;; *) echo "preview of $1: $command"; exit 1 ;; esac
    formed=$("$cli" trigger add "$1" echo --options "$2" --form)
    "$cli" trigger list | grep "^$formed	" | cut -f 2- >"$tmp/formed"
    "$cli" trigger remove "$formed"
    made=$(eval "$command") || { echo "$command fails"; exit 1; }
    "$cli" trigger list | grep "^$made	" | cut -f 2- >"$tmp/made"
    cmp -s "$tmp/formed" "$tmp/made" && [ -s "$tmp/made" ] || { echo "$1: $(cat "$tmp/formed" "$tmp/made")"; exit 1; }
    "$cli" trigger remove "$made"
    checks=$((checks + 1))
}
same s3 '{"bucket":"photos","prefix":"it'"'"'s $HOME","events":["s3:ObjectCreated:*"],"recursiveAck":true,"qualifier":"$LATEST"}'
same sns '{"topic":"arn:aws:sns:us-east-1:000000000000:t","filterPolicy":{"a":["\\"]},"enabled":false}'
same scheduler '{"name":"nightly","expression":"cron(0 2 * * ? *)","timezone":"Europe/Berlin"}'
same events '{"ruleName":"r","pattern":{"source":["my.app"]}}'
"$cli" trigger preview events echo --options '{"ruleName":"r","pattern":{"detail":{"state":["open"]}}}' --sample '{"detail":{"state":"paid"}}' >"$tmp/got"
grep -q '"key": "detail.state"' "$tmp/got" || { echo "preview: $(cat "$tmp/got")"; exit 1; }
"$cli" trigger preview scheduler echo --options '{"name":"n","expression":"cron(0 2 * * ? *)","timezone":"Asia/Tokyo"}' >"$tmp/got"
[ "$(grep -c '"local": ".*T02:00:00+09:00"' "$tmp/got") $(grep -c '"utc": ".*T17:00:00Z"' "$tmp/got")" = '10 10' ] || { echo "preview: $(cat "$tmp/got")"; exit 1; }
checks=$((checks + 2))

# what `event` prints occurs
occurs() # kind, options, service, event
{
    is "add $1" mine "$cli" trigger add "$1" echo --id mine --options "$2"
    is "$3 $4" '{
  "Matched": 1
}' "$cli" trigger occur "$1" "$("$cli" event "$3" "$4")"
    is "remove $1" '' "$cli" trigger remove mine
}
occurs s3 '{"bucket":"example-bucket","events":["s3:ObjectCreated:*"]}' s3 put
occurs events '{"ruleName":"mine","pattern":{"source":["aws.s3"]}}' eventbridge s3-object-created
occurs sns '{"topic":"arn:aws:sns:us-east-1:123456789012:ExampleTopic"}' sns notification

# a route of an HTTP API, by path and by name
is route api "$cli" trigger add apigw-http echo --id api --options '{"apiId":"shop","routeKey":"GET /hello/{name}"}'
if command -v curl >/dev/null; then
    curl -s "$LAMBDAINVOKE_ENDPOINT/_aws/execute-api/shop/\$default/hello/ada?x=1" >"$tmp/got"
    grep -q '"pathParameters":{"name":"ada"}' "$tmp/got" || { echo "by path: $(cat "$tmp/got")"; exit 1; }
    curl -s -H 'Host: shop.execute-api.localhost' "$LAMBDAINVOKE_ENDPOINT/hello/bob" >"$tmp/got"
    grep -q '"pathParameters":{"name":"bob"}' "$tmp/got" || { echo "by name: $(cat "$tmp/got")"; exit 1; }
    is not-found '{"message":"Not Found"}' curl -s "$LAMBDAINVOKE_ENDPOINT/_aws/execute-api/shop/\$default/bye"
    checks=$((checks + 2))
else
    echo 'skipped: routes are not tested, because curl is missing'
fi
echo "$checks checks"
