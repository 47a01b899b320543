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
matching() { printf '%s\n' "$files" | grep -E "$1" || :; }
c=$(matching '\.(c|h|cc|hpp)$')
python=$(matching '^examples/python/.*\.pyi?$')
node=$(matching '^examples/node/.*\.m?[jt]s$')
go=$(matching '\.go$')

if [ "${1:-}" != --check ]; then
    echo "$c" | xargs -P "$(nproc)" -n 50 "$VENV/bin/clang-format" -i
    echo "$python" | xargs "$VENV/bin/ruff" format --no-cache --quiet
    echo "$node" | xargs "$prettier" --log-level warn --write
    echo "$go" | xargs gofmt -w
    exit
fi

status=0
check() # the formatter's name, files, a command that fails if one of the files is not formatted
{
    name=$1 list=$2
    shift 2
    said=$(echo "$list" | xargs -P "$(nproc)" -n 50 "$@" 2>&1) && return
    echo "$said"
    for file in $list; do
        case $said in *"$file"*) echo "FAILED: $file" ;; esac
    done
    echo "FAILED: $name; run make format"
    status=1
}
check clang-format "$c" "$VENV/bin/clang-format" --dry-run --Werror --ferror-limit=1
check ruff "$python" "$VENV/bin/ruff" format --no-cache --check --output-format=concise
check Prettier "$node" "$prettier" --list-different
# shellcheck disable=SC2016  # the inner shell expands it
check gofmt "$go" sh -c 'names=$(gofmt -l "$@") && echo "$names" && [ -z "$names" ]' gofmt
[ $status = 0 ] || exit 1
echo "$(echo "$c" "$python" "$node" "$go" | wc -w) files are formatted"
