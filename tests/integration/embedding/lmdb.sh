# The queue and the store of examples/lmdb pass the contracts and the checks of lmdb.c, and its program keeps jobs between runs.
# SEEDS=1..100 chooses the seeds of the rule "model".
[ -x "$BUILD/examples/lmdb" ] || { echo 'examples/lmdb is not built, because LMDB is missing: make test-deps'; exit 77; }
set -eu
build=$(cd "$BUILD" && pwd)
cd "$(dirname "$0")/../../.."
# The checks commit thousands of times, and cannot tell whether a sync reaches a disk.
tmp=$(mktemp -d)
data=$(mktemp -d -p /dev/shm 2>/dev/null || mktemp -d)
trap 'rm -rf "$tmp" "$data"' EXIT
objects=$build/obj/examples/lmdb
seeds=${SEEDS:-1..13}
# shellcheck disable=SC2046,SC2086  # lists of flags
${CC:-cc} -D_GNU_SOURCE -Wall -Wextra -Werror ${SAN:+-fsanitize=$SAN} -pthread -Iinclude -o "$tmp/check" \
    tests/integration/embedding/lmdb.c "$objects/db.o" "$objects/queue.o" "$objects/store.o" \
    -L"$build" -Wl,-rpath,"$build" -llambdainvoke $(pkg-config --libs lmdb)
(cd "$data" && "$tmp/check" "${seeds%..*}" "${seeds#*..}")

expect() # the output, the arguments of the example
{
    wanted=$1
    shift
    got=$("$build/examples/lmdb" "$tmp/jobs" "$@" 2>&1) || :
    [ "$got" = "$wanted" ] || { echo "lmdb $* printed '$got', but must print '$wanted'"; exit 1; }
}
mkdir "$tmp/jobs"
expect '' send 1
expect '' send '{"to":"ada"}'
expect 'job 1
job {"to":"ada"}' work
expect '' work
flock "$tmp/jobs/queue" "$build/examples/lmdb" "$tmp/jobs" work 2>&1 | grep 'another engine is using this folder'
