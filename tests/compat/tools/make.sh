#!/bin/sh
# make.sh COMMIT RELEASE [BUILT] - freeze a release in tests/compat/RELEASE, once. It needs what `make all-deps` installs. BUILT is a
# checkout of the commit in which `make` has already run.
#
#   sh tests/compat/tools/make.sh ff5cdfe 0.8
#
# Write layout.c, data/jobs.cc and data/stored.py first; ../README.md describes them and the files that this script adds.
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

rm -rf "$to/source.tar.gz" "$to/printed"
mkdir "$tmp/source" "$to/printed"
sh tests/compat/tools/source.sh "$2" "$tmp/earlier"
# Of the packages, only the guides are frozen. packages.sh takes their own tests from the history.
# Each frozen guide is run, so name only those that show calls which are new in the release.
guides='changing-a-program consume embedding-cpp job-queue testing-c testing-cpp'
# shellcheck disable=SC2046,SC2086  # these are several words
git archive "$commit" README.md include lib/symbols.txt 'lib/*/symbols.txt' man/examples examples/bootstrap $(printf 'man/guide/%s.md ' $guides) | tar -x -C "$tmp/source"
for example in "$built"/build/examples/*; do
    [ -f "$example" ] && [ "$example" = "${example%.so}" ] || continue
    [ "${example##*/}" != host ] || continue # it serves until it is stopped
    [ "${example##*/}" != consumer ] || continue # it needs a broker
    [ "${example##*/}" != bootstrap ] || continue # it needs Lambda's Runtime API
    [ "${example##*/}" != lmdb ] || continue # it needs arguments
    ! diff -r "$built/examples/${example##*/}" "$tmp/earlier/examples/${example##*/}" >/dev/null 2>&1 || continue
    git archive "$commit" "examples/${example##*/}" | tar -x -C "$tmp/source"
    "$example" >"$to/printed/${example##*/}.out"
done

(cd "$tmp/source" && find . -type f -exec cmp -s {} "$tmp/earlier/{}" ';' -delete && find . -type d -empty -delete)
tar -C "$tmp/source" --sort=name --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX --mtime=@0 -cf - . | gzip -9n >"$to/source.tar.gz"

headers=$built/include
rm -f "$to/layout.rows"
cat tests/compat/*/layout.rows >"$tmp/earlier.rows"
grep -v layout.rows "$to/layout.c" | ${CC:-cc} -E -P -I"$headers" -x c - | awk -f tests/compat/tools/layout.awk |
    grep -vxF -f "$tmp/earlier.rows" >"$to/layout.rows"
${CC:-cc} -std=c11 -D_GNU_SOURCE -I"$headers" "$to/layout.c" -o "$tmp/layout"
"$tmp/layout" >"$to/layout.out"

${CXX:-c++} -std=c++17 -Wall -Wextra -Werror -I"$headers" "$to/data/jobs.cc" -o "$tmp/jobs" -L"$built/build" -Wl,-rpath,"$built/build" \
    -llambdainvoke-sqlite -llambdainvoke-postgres -llambdainvoke -pthread
BUILD=$built/build python3 -B "$to/data/stored.py" write "$tmp/jobs"
