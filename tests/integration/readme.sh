# the commands that README.md begins with, as they stand there, on another port
set -u
root=$(cd "$(dirname "$0")/../.." && pwd)
case $BUILD in /*) ;; *) BUILD=$root/$BUILD ;; esac
[ -x "$BUILD/lambdainvoked" ] || { echo 'lambdainvoked is not built (libmicrohttpd is missing)'; exit 77; }
[ -z "${VENV:-}" ] || PATH=$(cd "$root" && cd "$VENV" && pwd)/bin:$PATH
command -v aws >/dev/null || { echo 'the AWS CLI is missing: make all-deps'; exit 77; }
python3 -c 'import awslambdaric' 2>/dev/null || { echo 'awslambdaric is missing: make all-deps'; exit 77; }
tmp=$(mktemp -d)
"$BUILD/lambdainvoked" --listen 127.0.0.1:0 --port-file "$tmp/port" --admin --allow-code >"$tmp/log" 2>&1 &
host=$!
trap 'kill $host 2>/dev/null; wait $host 2>/dev/null; rm -rf "$tmp"' EXIT
i=0
while [ ! -s "$tmp/port" ] && [ $i -lt 200 ]; do i=$((i + 1)); sleep 0.05; done
sed -n '/^```sh$/,/^```$/p' "$root/README.md" | sed "/^\`\`\`/d; s/127\.0\.0\.1:9001/$(cat "$tmp/port")/" >"$tmp/commands"
grep -q create-function "$tmp/commands" || { echo 'README.md has no such commands'; exit 1; }
(cd "$tmp" && AWS_PAGER='' sh -eu commands) >"$tmp/said" 2>"$tmp/err" || { cat "$tmp/said" "$tmp/err" "$tmp/log"; exit 1; }
for answer in '"Hello Ada"' '"Goodbye Ada"'; do
    grep -q "$answer" "$tmp/said" || { echo "nobody said $answer"; cat "$tmp/said" "$tmp/log"; exit 1; }
done
echo 'a Python function is made, called and changed'
