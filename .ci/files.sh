#!/bin/sh
# files.sh [COMMIT] - list the source files that the formatters and linters check; with COMMIT, only those that have changed since.
#
# These are the files that were written after commit f471a69, whether they are committed or not. A file that was only moved does
# not count (new_files.py). Status 77 means that the clone's history is too short to tell.
set -eu
cd "$(dirname "$0")/.."
release=f471a694e3d45164b3d184edbf7d8eb4e3af6b37
suffixes='.c .h .cc .hpp .py .pyi .js .mjs .ts .mts .go'

git cat-file -e "$release^{commit}" 2>/dev/null || {
    echo "skipped: the history must go back to $release to tell which files are new; run git fetch --unshallow" >&2
    exit 77
}
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
git ls-files --others --exclude-standard >"$tmp/untracked"
git diff --name-only --diff-filter=A HEAD >"$tmp/added"
# shellcheck disable=SC2086  # a list
python3 .ci/new_files.py $release $suffixes >"$tmp/committed"
git diff --name-only "${1:-$release}" -- >"$tmp/changed"

sort -u "$tmp/committed" "$tmp/added" | grep -xF -f "$tmp/changed" | cat - "$tmp/untracked" | while read -r file; do
    case " $suffixes " in *" .${file##*.} "*) ;; *) continue ;; esac
    case $file in tests/stored/0.1/*) continue ;; esac
    [ ! -f "$file" ] || echo "$file"
done
