#!/bin/sh
# format.sh [--check] - format the newer files that files.sh lists; with --check, fail if one is not formatted.
#
# C and C++ get clang-format, the Python package ruff, the Node.js package Prettier, and Go gofmt. needs.sh pins the versions of the
# first three, because each version formats a little differently.
set -eu
cd "$(dirname "$0")/.."
VENV=${VENV:-build/venv}
prettier=$VENV/prettier/node_modules/.bin/prettier

for tool in "$VENV/bin/clang-format" "$VENV/bin/ruff" "$prettier" gofmt; do
    command -v "$tool" >/dev/null || { echo "$tool is missing: make lint-deps" >&2; exit 1; }
done
files=$(sh .ci/files.sh) || exit
matching() { printf '%s\n' "$files" | grep -v '^tests/compat/[0-9]' | grep -E "$1" || :; } # a frozen folder never changes
c=$(matching '\.(c|h|cc|hpp)$')
python=$(matching '^examples/python/.*\.pyi?$')
node=$(matching '^examples/node/.*\.m?[jt]s$')
go=$(matching '\.go$')

unformatted() # prints the names of the files, and fails if a formatter does
{
    echo "$c" | xargs -P "$(nproc)" -n 50 "$VENV/bin/clang-format" --dry-run --ferror-limit=1 2>"$tmp" || return
    sed -n 's/:[0-9]*:[0-9]*: warning: .*//p' "$tmp"
    echo "$python" | xargs "$VENV/bin/ruff" format --no-cache --diff 2>"$tmp" | sed -n 's/^--- \(examples\/\)/\1/p'
    ! grep -q '^error' "$tmp" || return
    echo "$node" | xargs "$prettier" --list-different 2>"$tmp" || [ ! -s "$tmp" ] || return
    echo "$go" | xargs gofmt -l 2>"$tmp"
}

if [ "${1:-}" != --check ]; then
    echo "$c" | xargs -P "$(nproc)" -n 50 "$VENV/bin/clang-format" -i
    echo "$python" | xargs "$VENV/bin/ruff" format --no-cache --quiet
    echo "$node" | xargs "$prettier" --log-level warn --write
    echo "$go" | xargs gofmt -w
    exit
fi
tmp=$(mktemp)
trap 'rm -f "$tmp"' EXIT
found=$(unformatted) || { cat "$tmp"; exit 1; }
[ -z "$found" ] || { echo "$found" | sed 's/.*/FAILED: & is not formatted; run make format/'; exit 1; }
echo "$(echo "$c" "$python" "$node" "$go" | wc -w) files are formatted"
