#!/bin/sh
# run.sh LIBRARY PROGRAM... - run benches one after the other, print their rows, and write them into README.md beside this file;
# at the end, which rows fall short and which programs failed. The last row is the size of the shared library, stripped.
#
# README.md has a place for the rows of each program, from <!-- NAME --> to <!-- end -->. With BENCH_ROUNDS set they are only
# printed: that is a quick look.
page=$(dirname "$0")/README.md
dir=$(mktemp -d) || exit 1
trap 'rm -rf "$dir"' EXIT INT TERM
library=$1
shift
model=$(sed -n 's/^model name[^:]*: *//p' /proc/cpuinfo 2>/dev/null | head -n 1)
head='| row | what | against | ours | ratio | target | |
| --- | --- | --- | --- | --- | --- | --- |'

report() # NAME: print $dir/rows, and put them into their place
{
    tee -a "$dir/all" < "$dir/rows"
    [ -z "${BENCH_ROUNDS:-}" ] || return 0
    grep -qxF "<!-- $1 -->" "$page" || { echo "bench/README.md has no place for $1" >&2; return 0; }
    printf '\nMeasured on %s: %s, %s cores.\n\n%s\n' "$(date +%F)" "${model:-$(uname -m)}" "$(nproc)" "$head" |
        cat - "$dir/rows" > "$dir/place"
    awk -v name="$1" -v place="$dir/place" '
        $0 == "<!-- end -->" { if (inside) print ""; inside = 0 }
        !inside
        $0 == "<!-- " name " -->" { inside = 1; while ((getline line < place) > 0) print line }' "$page" > "$dir/page" &&
        cat "$dir/page" > "$page"
}

echo "$head"
failed=
: > "$dir/all"
for program in "$@"; do
    "$program" > "$dir/out" || { cat "$dir/out"; failed="$failed ${program##*/}"; continue; }
    sed 's/^/| /; s/$/ |/' "$dir/out" > "$dir/rows"
    report "${program##*/}"
done
if strip -o "$dir/library" "$library"; then
    echo "| | stripped core library | - | $(($(wc -c < "$dir/library") / 1024)) KB | - | - | - |" > "$dir/rows"
    report size
fi
awk -F' *[|] *' '
    { for (i = 1; i < 8; i++) $i = $(i + 1); what = $1 " " $2 }
    $7 == "short" { short = short "\n  " what " (" $5 ", target " $6 ")"; n++ }
    $7 == "absent" { absent = absent "\n  " what ": " $3 }
    $7 == "ok" { ok++ }
    END { printf "\n%d rows ok, %d short%s%s\n", ok, n, (n ? ":" short : ""), (absent ? "\nnot measured:" absent : "") }' "$dir/all"
[ -z "$failed" ] || { echo "failed:$failed" >&2; exit 1; }
