# check.sh RELEASE folder|database - builds the reader of a release's data with today's headers, and runs it on the release's SQLite files
# or on its PostgreSQL dump. tests/jobs.mk calls it for the jobs stored/RELEASE and stored/database-RELEASE.
release=$1
storage=$2
cd "$(dirname "$0")/../.." || exit 1
data=$(pwd)/tests/stored/$release
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
export LD_LIBRARY_PATH="$BUILD"

skip()
{
    echo "$*"
    exit 77
}

need_library() # the name of an optional library
{
    [ -e "$BUILD/liblambdainvoke-$1.so" ] || skip "liblambdainvoke-$1 is not built"
}

need_command()
{
    command -v "$1" >/dev/null || skip "$1 is missing"
}

need_server()
{
    case ${LEFT_OUT:-} in *lambdainvoked~* | *code~over*) skip 'lambdainvoked is not built, or cannot take code' ;; esac
    need_command curl
}

build() # the compiler with its flags, a source in $data, flags for the linker...: creates $tmp/reader
{
    compiler="$1 ${SAN:+-fsanitize=$SAN} -pthread"
    source=$2
    shift 2
    $compiler -D_GNU_SOURCE -Wall -Wextra -Iinclude -c "$data/$source" -o "$tmp/reader.o" || exit 1
    $compiler "$tmp/reader.o" -o "$tmp/reader" -L"$BUILD" "$@" -llambdainvoke || exit 1
}

need_library sqlite
[ "$storage" = folder ] || need_library postgres
if [ -e "$data/check.sh" ]; then
    . "$data/check.sh"
    exit
fi

need_command "${PYTHON:-python3}"
! grep -q '^from serve import' "$data/stored.py" || need_server
if [ -e "$data/module.c" ]; then
    build "${CC:-cc} -std=c11 -fPIC" module.c -shared
else
    need_library postgres
    need_command "${CXX:-c++}"
    build "${CXX:-c++} -std=c++17" jobs.cc -llambdainvoke-sqlite -llambdainvoke-postgres
fi
"${PYTHON:-python3}" -B "$data/stored.py" "$storage" "$tmp/reader"
