# cpp-wiring.sh - builds and runs cpp-wiring.cc, which checks the handlers, triggers, mappings and test kit of the C++ wrapper.
set -eu
here=$(dirname "$0")
build=$(cd "$BUILD" && pwd)
${CXX:-c++} --version >/dev/null 2>&1 || { echo 'there is no C++ compiler'; exit 77; }
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
${CXX:-c++} -std=c++17 -fno-rtti -fsanitize="${SAN:-address}" -Wall -Wextra -Wpedantic -Wshadow -Werror -pthread -I"$here/../../../include" \
    "$here/cpp-wiring.cc" -o "$tmp/wiring" -L"$build" -Wl,-rpath,"$build" -llambdainvoke-template -llambdainvoke-api -llambdainvoke
cd "$here/../../../examples/test-kit"
"$tmp/wiring"
