#!/bin/sh
# make.sh COMMIT RELEASE [BUILT] - freeze a release in tests/compat/RELEASE, once. It needs what `make all-deps` installs. BUILT is a
# checkout of the commit in which `make` has already run.
#
#   sh tests/compat/tools/make.sh 680b9a8 0.3
#
# Write layout.c, data/module.c and data/stored.py first; ../README.md describes them and the files that this script adds.
set -eu
commit=$1
cd "$(dirname "$0")/../../.."
to=$(pwd)/tests/compat/$2
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

built=${3:-$tmp/release}
if [ $# -lt 3 ]; then
    mkdir "$built"
    git archive "$commit" | tar -x -C "$built"
    make -C "$built" -j2 all
fi

rm -rf "$to/source" "$to/printed"
mkdir "$to/source" "$to/printed"
# Of the packages, only what users copy is frozen: the examples of the READMEs and guides, and the tests of the shops. The packages' own
# tests also cover behaviour that differs from AWS, which a later release may correct.
git archive "$commit" include lib/symbols.txt 'lib/*/symbols.txt' man/examples \
    README.md man/guide/testing-python.md man/guide/testing-node.md man/guide/ffi.md \
    examples/python/README.md examples/python/tests/app.py examples/python/shop ':!examples/python/shop/tests/test_server.py' \
    examples/node/README.md examples/node/tests/app.js examples/node/tests/types.ts examples/node/tests/shop \
    examples/node/tests/runners/cases.js examples/node/tests/runners/node.ts \
    examples/go/README.md examples/go/example | tar -x -C "$to/source"
for example in "$built"/build/examples/*; do
    [ -f "$example" ] && [ "$example" = "${example%.so}" ] || continue
    [ "${example##*/}" != host ] || continue # it serves until it is stopped
    git archive "$commit" "examples/${example##*/}" | tar -x -C "$to/source"
    "$example" >"$to/printed/${example##*/}.out"
done

headers=$to/source/include
grep -v layout.rows "$to/layout.c" | ${CC:-cc} -E -P -I"$headers" -x c - | awk -f tests/compat/tools/layout.awk >"$to/layout.rows"
${CC:-cc} -std=c11 -D_GNU_SOURCE -I"$headers" "$to/layout.c" -o "$tmp/layout"
"$tmp/layout" >"$to/layout.out"

${CC:-cc} -std=c11 -Wall -Wextra -Werror -I"$headers" -shared -fPIC "$to/data/module.c" -o "$tmp/module.so"
BUILD=$built/build python3 -B "$to/data/stored.py" write "$tmp/module.so"
