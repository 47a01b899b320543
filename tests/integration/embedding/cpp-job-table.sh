# cpp-job-table.sh - builds and runs cpp-job-table.cc.
set -eu
${CXX:-c++} --version >/dev/null 2>&1 || { echo 'there is no C++ compiler'; exit 77; }
[ -e "$BUILD/liblambdainvoke-sqlite.so" ] || { echo 'liblambdainvoke-sqlite is not built'; exit 77; }
build=$(cd "$BUILD" && pwd)
guide=$PWD/man/guide/job-queue.md
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

${CXX:-c++} -std=c++17 -fsanitize="${SAN:-address}" -Wall -Wextra -Wshadow -Werror -pthread -Iinclude \
    "$(dirname "$0")/cpp-job-table.cc" -o "$tmp/table" -L"$build" -Wl,-rpath,"$build" -llambdainvoke-sqlite -llambdainvoke
cd "$tmp"
timeout 300 ./table "$guide"
