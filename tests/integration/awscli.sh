# the AWS CLI, unmodified, against lambdainvoked
. "$(dirname "$0")/../support/wait.sh"
set -u
root=$(cd "$(dirname "$0")/../.." && pwd)
case $BUILD in /*) ;; *) BUILD=$root/$BUILD ;; esac
aws=
for candidate in /usr/bin/aws $(command -v aws 2>/dev/null); do
    if version=$("$candidate" --version 2>&1); then aws=$candidate; break; fi
done
[ -n "$aws" ] || { echo 'the AWS CLI is missing: make all-deps'; exit 77; }
[ -x "$BUILD/lambdainvoked" ] || { echo 'lambdainvoked is not built (libmicrohttpd is missing)'; exit 77; }
tmp=$(mktemp -d)
printf '[default]\naws_access_key_id=x\naws_secret_access_key=y\n' >"$tmp/keys"
"$BUILD/lambdainvoked" --listen 127.0.0.1:0 --port-file "$tmp/port" --auth sigv4 --credentials "$tmp/keys" --handlers "$BUILD/examples/handlers.so" >"$tmp/log" 2>&1 &
host=$!
trap 'kill $host 2>/dev/null; wait $host 2>/dev/null; rm -rf "$tmp"' EXIT
wait_for_port_file "$tmp/port" "$host"
[ -s "$tmp/port" ] || { cat "$tmp/log"; exit 1; }
export AWS_ACCESS_KEY_ID=x AWS_SECRET_ACCESS_KEY=y AWS_DEFAULT_REGION=us-east-1 AWS_MAX_ATTEMPTS=1 AWS_PAGER=
url=http://$(cat "$tmp/port")
checks=0

fail() { echo "$1: $(cat "$tmp/out" "$tmp/err" 2>/dev/null)"; exit 1; }
lambda() { "$aws" lambda "$@" --endpoint-url "$url" >"$tmp/meta" 2>"$tmp/err"; }
expect() { checks=$((checks + 1)); grep -q -- "$1" "$2" || fail "no $1"; }

raw='--cli-binary-format raw-in-base64-out'
case $version in *aws-cli/1*) raw= ;; esac
# shellcheck disable=SC2086
{
    lambda invoke --function-name echo $raw --payload '{"a": 1.0}' --log-type Tail "$tmp/out" || fail invoke
    expect '^{"a": 1.0}$' "$tmp/out"
    expect '"StatusCode": 200' "$tmp/meta"
    expect '"ExecutedVersion": "\$LATEST"' "$tmp/meta"
    expect '"LogResult": "U1RBUlQ' "$tmp/meta"
    lambda invoke --function-name echo --invocation-type Event $raw --payload '{}' "$tmp/out" || fail event
    expect '"StatusCode": 202' "$tmp/meta"
    lambda invoke --function-name echo --invocation-type DryRun "$tmp/out" || fail dry-run
    expect '"StatusCode": 204' "$tmp/meta"
    lambda invoke --function-name fail $raw --payload '{"errorType":"Boom"}' "$tmp/out" || fail fail
    expect '"FunctionError": "Unhandled"' "$tmp/meta"
    expect '"errorType":"Boom"' "$tmp/out"
    lambda invoke --function-name nope "$tmp/out" && fail 'an unknown function was found'
    expect 'ResourceNotFoundException' "$tmp/err"
    lambda invoke --function-name echo $raw --payload '{' "$tmp/out" && fail 'broken JSON was accepted'
    expect 'InvalidRequestContentException' "$tmp/err"
    lambda put-function-event-invoke-config --function-name echo --maximum-retry-attempts 1 || fail config
    expect '"MaximumRetryAttempts": 1' "$tmp/meta"
    lambda list-functions || fail list
    expect '"FunctionName": "orders"' "$tmp/meta"
    AWS_SECRET_ACCESS_KEY=z lambda list-functions && fail 'a wrong key was accepted'
    expect 'InvalidSignatureException' "$tmp/err"
    AWS_ACCESS_KEY_ID=z lambda list-functions && fail 'an unknown key was accepted'
    expect 'UnrecognizedClientException' "$tmp/err"

    # a function from its zip to its end
    "${PYTHON:-python3}" -c "import sys, zipfile; zipfile.ZipFile(sys.argv[1], 'w').writestr('app.py', '1')" "$tmp/code.zip" || fail zip
    lambda create-function --function-name made --role arn:aws:iam::000000000000:role/r --runtime python3.13 --handler c:echo \
        --zip-file "fileb://$tmp/code.zip" --environment 'Variables={STAGE=one}' --tags team=a || fail create
    expect '"State": "Pending"' "$tmp/meta"
    lambda wait function-active --function-name made || fail wait
    lambda invoke --function-name made $raw --payload '{"made":true}' "$tmp/out" || fail 'invoke what was made'
    expect '^{"made":true}$' "$tmp/out"
    lambda update-function-configuration --function-name made --timeout 9 || fail update
    expect '"STAGE": "one"' "$tmp/meta"
    lambda wait function-updated --function-name made || fail wait
    lambda publish-version --function-name made || fail publish
    lambda update-function-code --function-name made --zip-file "fileb://$tmp/code.zip" || fail code
    lambda wait function-updated-v2 --function-name made || fail wait
    lambda update-function-configuration --function-name made --timeout 8 || fail update
    lambda publish-version --function-name made || fail publish
    lambda create-alias --function-name made --name live --function-version 1 --routing-config 'AdditionalVersionWeights={2=0.25}' || fail alias
    expect '"2": 0.25' "$tmp/meta"
    lambda create-function-url-config --function-name made --qualifier live --auth-type NONE || fail url
    function_url=$(sed -n 's/.*"FunctionUrl": "\(.*\)".*/\1/p' "$tmp/meta")
    curl -sS "${function_url}a%20b?c=d" >"$tmp/out" || fail curl
    expect '"rawPath":"/a%20b","rawQueryString":"c=d"' "$tmp/out"
    lambda list-tags --resource arn:aws:lambda:us-east-1:000000000000:function:made || fail tags
    expect '"team": "a"' "$tmp/meta"
    lambda delete-function --function-name made || fail delete
    lambda get-function --function-name made && fail 'what was deleted is there'
    expect 'ResourceNotFoundException' "$tmp/err"
}
echo "$checks checks with ${version%% *}"
