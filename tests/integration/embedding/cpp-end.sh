# cpp-end.sh - runs cpp-end.cc under AddressSanitizer and under ThreadSanitizer. The libraries have the flags of the
# jobs sanitized/* and tsan/* in jobs.mk, so that a run with those jobs builds them only once.
set -eu
${CXX:-c++} --version >/dev/null 2>&1 || { echo 'there is no C++ compiler'; exit 77; }
[ -e "$BUILD/liblambdainvoke-sqlite.so" ] || { echo 'liblambdainvoke-sqlite is not built'; exit 77; }
[ -z "${SAN:-}" ] || { echo 'this test chooses its own sanitizers'; exit 77; }
top=${BUILD%/assertions}
top=${top#"$PWD"/} # make knows the targets inside the project by their relative paths
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

# run SANITIZERS CFLAGS
run() {
    built=$top/san-$(echo "$1" | tr , -)
    libraries="$built/liblambdainvoke-sqlite.a $built/liblambdainvoke.a"
    MAKEFLAGS='' ${MAKE:-make} -s -j2 BUILD="$top" ASSERTIONS= SAN="$1" CFLAGS="$2" $libraries
    ${CXX:-c++} -std=c++17 -g1 -Wall -Wextra -Wshadow -Werror -pthread -fsanitize="$1" -fno-sanitize-recover=all -Iinclude \
        "$(dirname "$0")/cpp-end.cc" -o "$tmp/end" $libraries $(pkg-config --libs sqlite3)
    mkdir "$tmp/$1"
    (cd "$tmp/$1" && timeout 300 ../end)
}

run address,undefined '-O0 -g1 -fsanitize-undefined-trap-on-error'
run thread '-O0 -g1'
