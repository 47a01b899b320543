# Debian's packages: lintian finds no errors, the library needs the C library alone, and a program is compiled with what they unpack.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
command -v dh chrpath lintian >/dev/null || { echo 'debhelper, chrpath or lintian is missing: make all-deps'; exit 77; }
for part in sqlite postgres aws kafka amqp activemq mongo api; do [ -e "$BUILD/liblambdainvoke-$part.so" ] || { echo "the part $part is left out"; exit 77; }; done
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
fail() { echo "$@"; exit 1; }

${MAKE:-make} -s MAKEFLAGS= BUILD="$BUILD" deb >"$tmp/log" 2>&1 || { cat "$tmp/log"; exit 1; }
lintian --allow-root --fail-on error "$BUILD"/*.deb >"$tmp/log" 2>&1 || { cat "$tmp/log"; fail 'lintian finds errors'; }
needs=$(dpkg-deb -f "$BUILD/liblambdainvoke0_$VERSION"_*.deb Depends)
case $needs in 'libc6 '*,* | [!l]*) fail "liblambdainvoke0 needs $needs" ;; esac
for package in "$BUILD"/*.deb; do dpkg-deb -x "$package" "$tmp/there" || exit 1; done
lib=$(dirname "$(find "$tmp/there" -name lambdainvoke.pc)")
export PKG_CONFIG_PATH="$lib" LD_LIBRARY_PATH="$lib/.."
# shellcheck disable=SC2046  # flags
${CC:-cc} examples/minimal/minimal.c -o "$tmp/app" $(pkg-config --cflags --libs lambdainvoke) && "$tmp/app" >/dev/null || fail 'a program does not compile and run'
[ "$("$tmp/there/usr/bin/lambdainvoke" --version 2>/dev/null)" ] || fail 'the command line does not run'
echo "$(ls "$BUILD"/*.deb | wc -l) packages; liblambdainvoke0 needs $needs"
