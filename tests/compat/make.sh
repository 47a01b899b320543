#!/bin/sh
# make.sh - makes what a folder here keeps of a release, once, from the commit of that release in this repository's history.
# It needs what `make all-deps` installs:
#
#   sh tests/compat/make.sh f471a69 0.1
#
# source/   headers, lists of symbols, the manual's programs, and the examples that need no private header: as they stood
# printed/  what these examples print
# layout.rows, layout.out  the public structs and constants: what layout.c is made of, and tells with the headers of then
# data/     written.tar.gz: folders that write.c left with the library of then, one "stopped" in order and one "killed" in the
#           middle of a handler; FOLDER.out: what read.c with that library tells of each
# What is not named here is written by hand before.
set -eu
commit=$1
cd "$(dirname "$0")/../.."
to=$(pwd)/tests/compat/$2
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

git archive "$commit" | tar -x -C "$tmp"
make -C "$tmp" -j2 all
rm -rf "$to/source" "$to/printed"
mkdir "$to/source" "$to/printed"
git archive "$commit" include lib/symbols.txt 'lib/*/symbols.txt' man/examples examples ':(exclude)examples/cli' |
    tar -x -C "$to/source"
for example in "$tmp"/build/examples/*; do
    [ -f "$example" ] && [ "$example" = "${example%.so}" ] || continue
    "$example" > "$to/printed/${example##*/}.out"
done

for program in write read; do
    ${CC:-cc} -std=c11 -D_GNU_SOURCE -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror -I"$tmp/include" "$to/data/$program.c" \
        -o "$tmp/$program" -L"$tmp/build" -Wl,-rpath,"$tmp/build" -llambdainvoke-services -llambdainvoke-sqlite -llambdainvoke
done
headers=$to/source/include
grep -v layout.rows "$to/layout.c" | ${CC:-cc} -E -P -I"$headers" -x c - | awk -f tests/compat/layout.awk > "$to/layout.rows"
${CC:-cc} -std=c11 -D_GNU_SOURCE -I"$headers" "$to/layout.c" -o "$tmp/layout"
"$tmp/layout" > "$to/layout.out"

cd "$tmp"
./write stopped
./write killed dies
tar -c stopped killed | gzip -9n > "$to/data/written.tar.gz"
for folder in stopped killed; do ./read $folder > "$to/data/$folder.out"; done
