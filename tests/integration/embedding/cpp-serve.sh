# cpp-serve.sh - builds cpp-serve.cc, and judges each of its cases.
set -eu
${CXX:-c++} --version >/dev/null 2>&1 || { echo 'there is no C++ compiler'; exit 77; }
build=$(cd "$BUILD" && pwd)
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

${CXX:-c++} -std=c++17 -fsanitize="${SAN:-address}" -Wall -Wextra -Wshadow -Werror -pthread -Iinclude \
    "$(dirname "$0")/cpp-serve.cc" -o "$tmp/serve" -L"$build" -Wl,-rpath,"$build" -llambdainvoke

# expect CASE STATUS SORTED-OUTPUT [PART-OF-THE-STANDARD-ERROR]; without the last, that must be empty
expect() {
    status=0
    timeout -s KILL 120 "$tmp/serve" "$1" >"$tmp/out" 2>"$tmp/err" || status=$?
    cat "$tmp/out" "$tmp/err"
    [ "$status" = "$2" ] || { echo "$1: the exit status is $status instead of $2"; exit 1; }
    [ "$(sort "$tmp/out" | tr '\n' ,)" = "$3" ] || { echo "$1: the output should be $3"; exit 1; }
    if [ $# = 4 ]; then
        grep -qF "$4" "$tmp/err" || { echo "$1: the standard error lacks $4"; exit 1; }
    elif [ -s "$tmp/err" ]; then
        echo "$1: the standard error should be empty"
        exit 1
    fi
}

expect backlog 0 '100 done,destroyed,'
expect blocked 1 'from cout,from printf,' 'waited for the handlers of read (1 running)'
expect shutdown 0 '0 after 1,1 after 1,' 'dropped 1 unfinished event'
expect responder 0 '' 'closing for 5 seconds, and waits for the handlers of fetch (1 running)'
