#!/bin/sh
# run.sh LIBRARY PROGRAM... - runs the benchmarks one after the other, prints their rows, and writes them into results.md and README.md.
# It ends with a list of the missed targets and failed programs. The last row is the size of the stripped shared library.
#
# In results.md, the rows of a program are between <!-- NAME --> and <!-- end -->. With BENCH_ROUNDS set, they are only printed.
here=$(dirname "$0")
page=$here/results.md
dir=$(mktemp -d) || exit 1
trap 'rm -rf "$dir"' EXIT INT TERM
library=$1
shift
model=$(sed -n 's/^model name[^:]*: *//p' /proc/cpuinfo 2>/dev/null | head -n 1)
head='| row | measurement | baseline | liblambdainvoke | ratio | target | |
| --- | --- | --- | --- | --- | --- | --- |'

replace() # NAME PAGE: replace that section of the page with $dir/place
{
    awk -v name="$1" -v place="$dir/place" '
        $0 == "<!-- end -->" { if (inside) print ""; inside = 0 }
        !inside
        $0 == "<!-- " name " -->" { inside = 1; while ((getline line < place) > 0) print line }' "$2" > "$dir/page" &&
        cat "$dir/page" > "$2"
}

report() # NAME: print $dir/rows, and write them into the page
{
    tee -a "$dir/all" < "$dir/rows"
    [ -z "${BENCH_ROUNDS:-}" ] || return 0
    grep -qxF "<!-- $1 -->" "$page" || { echo "$page has no section <!-- $1 -->" >&2; return 0; }
    printf '\nMeasured on %s: %s, %s cores.\n\n%s\n' "$(date +%F)" "${model:-$(uname -m)}" "$(nproc)" "$head" |
        cat - "$dir/rows" > "$dir/place"
    replace "$1" "$page"
}

summarize() # write the rows that summary.tsv names into README.md
{
    awk -f "$here/summary.awk" "$here/summary.tsv" "$page" > "$dir/place" && replace summary "$here/README.md"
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
[ -n "${BENCH_ROUNDS:-}" ] || summarize || failed="$failed summary"
awk -F' *[|] *' '
    { for (i = 1; i < 8; i++) $i = $(i + 1); what = $1 " " $2 }
    $7 == "short" { short = short "\n  " what " (" $5 ", target " $6 ")"; n++ }
    $7 == "absent" { absent = absent "\n  " what ": " $3 }
    $7 == "ok" { ok++ }
    END { printf "\n%d rows ok, %d short%s%s\n", ok, n, (n ? ":" short : ""), (absent ? "\nnot measured:" absent : "") }' "$dir/all"
[ -z "$failed" ] || { echo "failed:$failed" >&2; exit 1; }
