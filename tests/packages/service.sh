# Builds examples/service outside the checkout, against an installed library. Then runs its test, its program through a kill and a
# restart, and its bootstrap in the server.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
command -v cmake >/dev/null && pkg-config --exists gtest libcurl sqlite3 || { echo 'CMake, GoogleTest, libcurl or SQLite is missing: make all-deps'; exit 77; }
set -eu
. tests/support/wait.sh
prefix=$(cd "$BUILD/guides/prefix" && pwd -P)
export PATH="$prefix/bin:$PATH" LD_LIBRARY_PATH="$prefix/lib"
unset MAKEFLAGS CFLAGS CXXFLAGS
tmp=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || { kill "$pid"; wait "$pid"; } || :; rm -rf "$tmp"' EXIT
cp -R examples/service examples/bootstrap "$tmp"
cd "$tmp/service"
fail() { cat log; echo "$@"; exit 1; }

{ cmake -B build -DCMAKE_PREFIX_PATH="$prefix" -DCMAKE_CXX_FLAGS='-Wall -Wextra -Werror' && cmake --build build; } >log 2>&1 || fail 'the build has failed'
build/test_shop >log 2>&1 && grep -qF '[  PASSED  ] 4 tests' log || fail 'the test has failed'
cmake -B alone -DCMAKE_PREFIX_PATH="$prefix" -DONLY_BOOTSTRAP=ON -DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON >log 2>&1 || fail 'the bootstrap needs GoogleTest'

# ---- production
start_shop()
{
    build/shop >log 2>&1 <input &
    pid=$!
    exec 3>input
}
mkfifo input
start_shop
echo 'ann@example.com lamp' >&3
wait_until grep -q 'cannot write outgoing/' log || fail 'the first mail must fail'
kill -KILL "$pid"
wait "$pid" 2>/dev/null || :
exec 3>&-

mkdir outgoing
start_shop
echo 'bob@example.com book' >&3
wait_until grep -rq ann@ outgoing && wait_until grep -rq bob@ outgoing || fail 'a mail is missing after the restart'
exec 3>&-
wait "$pid" || fail 'the shop has not stopped cleanly'
pid=
[ "$(cat outgoing/* | grep -vc staff@)" = 2 ] || fail 'a mail was sent twice'
! grep -q removed log || fail 'the start of an unchanged program has removed wiring'

# ---- the bootstrap
lambdainvoked --listen 127.0.0.1:0 --port-file "$tmp/port" --template template.yaml >log 2>&1 &
pid=$!
wait_for_port_file "$tmp/port" "$pid" || fail 'the server has not started'
response=$(lambdainvoke invoke Accept --endpoint "http://$(cat "$tmp/port")" --payload '{"Records":[
    {"eventSource":"aws:sqs","messageId":"good","body":"ann@example.com lamp"},
    {"eventSource":"aws:sqs","messageId":"bad","body":"lamp"}]}') || fail 'the invocation has failed'
[ "$response" = '{"batchItemFailures":[{"itemIdentifier":"bad"}]}' ] || fail "a wrong response: $response"
wait_until grep -q 'accepted ann@example.com lamp' log || fail "the handler's log is missing"
echo 'one service in its test, through a restart on SQLite, and as a bootstrap'
