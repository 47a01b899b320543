# cpp-consume.sh - builds and runs cpp-consume.cc, which checks the consumers of lambdainvoke.hpp.
set -eu
here=$(dirname "$0")
build=$(cd "$BUILD" && pwd)
${CXX:-c++} --version >/dev/null 2>&1 || { echo 'there is no C++ compiler'; exit 77; }
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
${CXX:-c++} -std=c++17 -fno-rtti -Wall -Wextra -Wshadow -Werror -pthread -I"$here/../../../include" "$here/cpp-consume.cc" -o "$tmp/consume" \
    -L"$build" -Wl,-rpath,"$build" -llambdainvoke
"$tmp/consume" 2>"$tmp/log" || { cat "$tmp/log"; exit 1; }
grep -q 'out of stock' "$tmp/log" || { echo 'an engine without a logger did not warn about a failed record'; exit 1; }
