#!/bin/sh
# make.sh COMMIT RELEASE [BUILT] - freeze a release in tests/compat/RELEASE, once. It needs what `make all-deps` installs. BUILT is a
# checkout of the commit in which `make` has already run.
#
#   sh tests/compat/tools/make.sh 31459ab 0.2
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
git archive "$commit" include lib/symbols.txt 'lib/*/symbols.txt' man/examples examples/python/tests examples/node/tests \
    examples/python/README.md examples/node/README.md tests/data/branches.json tests/data/emulator-order.json | tar -x -C "$to/source"
for example in "$built"/build/examples/*; do
    [ -f "$example" ] && [ "$example" = "${example%.so}" ] || continue
    git archive "$commit" "examples/${example##*/}" | tar -x -C "$to/source"
    "$example" >"$to/printed/${example##*/}.out"
done

# The server, without WebSocket APIs, so that it needs no more libraries than libmicrohttpd and cJSON.
mkdir "$tmp/server"
cp "$built"/examples/host/*.[ch] "$built/build/console.h" "$built/build/replay.h" "$tmp/server"
(cd "$tmp/server" && rm websocket.c websocket_back.c websocket_event.c websocket_link.c)
tar -C "$tmp" --owner=0 --group=0 -c server | gzip -9n >"$to/server.tar.gz"

headers=$to/source/include
grep -v layout.rows "$to/layout.c" | ${CC:-cc} -E -P -I"$headers" -x c - | awk -f tests/compat/tools/layout.awk >"$to/layout.rows"
${CC:-cc} -std=c11 -D_GNU_SOURCE -I"$headers" "$to/layout.c" -o "$tmp/layout"
"$tmp/layout" >"$to/layout.out"

${CC:-cc} -std=c11 -Wall -Wextra -Werror -I"$headers" -shared -fPIC "$to/data/module.c" -o "$tmp/module.so"
BUILD=$built/build python3 -B "$to/data/stored.py" write "$tmp/module.so"
