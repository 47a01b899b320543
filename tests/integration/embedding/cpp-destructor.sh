# cpp-destructor.sh - builds cpp-destructor.cc, and runs it in memory, on SQLite, and on PostgreSQL if that is installed.
set -eu
${CXX:-c++} --version >/dev/null 2>&1 || { echo 'there is no C++ compiler'; exit 77; }
[ -e "$BUILD/liblambdainvoke-sqlite.so" ] || { echo 'liblambdainvoke-sqlite is not built'; exit 77; }
build=$(cd "$BUILD" && pwd)
here=$(cd "$(dirname "$0")" && pwd)
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
postgres=
[ ! -e "$build/liblambdainvoke-postgres.so" ] || postgres='-DWITH_POSTGRES -llambdainvoke-postgres'

${CXX:-c++} -std=c++17 -fsanitize="${SAN:-address}" -Wall -Wextra -Wshadow -Werror -pthread -Iinclude \
    "$here/cpp-destructor.cc" -o "$tmp/destructor" -L"$build" -Wl,-rpath,"$build" $postgres -llambdainvoke-sqlite -llambdainvoke
for location in memory sqlite; do
    mkdir "$tmp/$location"
    (cd "$tmp/$location" && timeout 300 ../destructor $location)
done
[ -n "$postgres" ] || exit 0
cd "$here/.."
BUILD=$build "${PYTHON:-python3}" -c '
import subprocess, sys
from database import database
with database() as server:
    subprocess.run(["./destructor", server.uri()], cwd=sys.argv[1], check=True, timeout=300)
' "$tmp" || [ $? = 77 ]
