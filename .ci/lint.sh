#!/bin/sh
# lint.sh [FILE...] - look for mistakes in code that is new: clang-tidy on C and C++, ruff on Python, mypy on Python packages and
# the scripts in lib.
#
# New is what was written after the commit below, and what is not committed yet; a file that was moved is not (new_files.py).
# Older files are not looked at unless they are named. `make all-deps` brings the tools; VENV has ruff and mypy. Exit 77: skipped.
#
# A file that passed clang-tidy is not checked again until it, a header that it includes, its flags or the checks change. The
# checksums are in LINT_CACHE (default: ~/.cache/lambdainvoke/lint), which all clones share.
# LINT_NODES limits the states that the static analyzer explores for each function (default: 225000). .ci/run lowers it to save time.
set -eu
cd "$(dirname "$0")/.."
since=f471a694e3d45164b3d184edbf7d8eb4e3af6b37
VENV=${VENV:-build/venv}

# What finds mistakes and is quiet on good code. Left out is what our own good code does not pass: adjacent parameters of one
# type, names that the linker asks for, bytes that end in no NUL, and numbers, which -Wconversion sees to.
checks="-*,bugprone-*,-bugprone-easily-swappable-parameters,-bugprone-reserved-identifier,-bugprone-not-null-terminated-result,\
-bugprone-narrowing-conversions,-bugprone-implicit-widening-of-multiplication-result,\
clang-analyzer-*,-clang-analyzer-security.insecureAPI.*,\
cert-con*,cert-err52-cpp,cert-exp42-c,cert-fio38-c,cert-flp*,cert-mem57-cpp,cert-oop57-cpp,cert-pos*,cert-sig30-c,cert-str34-c"
cache=${LINT_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/lambdainvoke/lint}

if [ "${1:-}" = --tidy ]; then # a file and its flags; the script calls itself like this, several at a time
    file=$2
    shift 2
    [ -z "${LINT_NODES:-}" ] || set -- "$@" -Xclang -analyzer-config -Xclang "max-nodes=$LINT_NODES"
    sum=$({ echo "$TIDY_VERSION $checks $*"; cat "$file"; clang -E -C "$@" "$file"; } 2>&1 | sed "s|$TIDY_TMP||g" | sha256sum | cut -c 1-64)
    [ -e "$cache/$sum" ] || clang-tidy --quiet --warnings-as-errors='*' --checks="$checks" "$file" -- "$@" 2>/dev/null || exit 1
    touch "$cache/$sum"
    exit
fi

for tool in clang-tidy "$VENV/bin/ruff" "$VENV/bin/mypy"; do
    command -v "$tool" >/dev/null || { echo "$tool is missing: make all-deps" >&2; exit 1; }
done
if [ $# = 0 ]; then
    git cat-file -e "$since^{commit}" 2>/dev/null || {
        echo "lint: skipped, this clone does not go back to $since and nobody can say what is new: git fetch --unshallow" >&2
        exit 77
    }
    new=$("$VENV/bin/python" .ci/new_files.py $since .c .h .cc .py)
    # Programs of a release are kept as they were, in tests/compat.
    # shellcheck disable=SC2046
    set -- $({ echo "$new"; git diff --name-only --diff-filter=A HEAD; git ls-files --others --exclude-standard; } |
        sort -u | grep -v '^tests/compat/[0-9.]*/source/' | grep -v '^tests/compat/0\.1/\|/layout\.c$')
fi

c='' python='' packages=''
for file in "$@"; do
    case $file in
        *.c | *.cc | *.h) c="$c $file" ;;
        *.py) python="$python $file" ;;
    esac
    case $file in tests/*) ;; */__init__.py) packages="$packages ${file%/__init__.py}" ;; lib/*.py) packages="$packages $file" ;; esac
done
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
mkdir -p "$cache"
find "$cache" -type f -mtime +30 -delete
TIDY_VERSION=$(clang-tidy --version | grep -i version) TIDY_TMP=$tmp
export TIDY_VERSION TIDY_TMP
count() { echo $#; }

flags() # sources …: each with the flags that make compiles it with, by clang
{
    # shellcheck disable=SC2046
    make -n V=1 CC=clang BUILD="$tmp" $(printf '%s\n' "$@" | sed "s|^|$tmp/obj/|; s|\.cc*\$|.o|") |
        sed -n 's/.* \(-D_GNU_SOURCE .*\) -c -o [^ ]* \([^ ]*\)$/\2 \1/p'
}

tidy() # files …: a command each
{
    plain=examples/minimal/minimal.c     # a header is read as part of a plain program
    flags $plain $(printf '%s\n' "$@" | grep -v '\.h$') > "$tmp/flags"
    make -s BUILD="$tmp" "$tmp/console.h" "$tmp/scripts.h"  # which files of lib/server include
    for file in "$@"; do
        case $file in *.h) like=$plain more="-x c -I tests $(for package in libpq mongoc2 libmongoc-1.0; do pkg-config --cflags $package 2>/dev/null || :; done | xargs)" ;; *) like=$file more= ;; esac
        case $file in examples/python/*.c)       # cffi compiles it after Python.h, with the single header
            like=$plain more="-iquote include/lambdainvoke -isystem $("$VENV/bin/python" -c 'import sysconfig; print(sysconfig.get_path("include"))') -include Python.h" ;;
        esac
        case $file in lib/*) more="$more -include .ci/lint.h" ;; esac
        echo "sh .ci/lint.sh --tidy $file $more $(sed -n "s|^$like ||p" "$tmp/flags" | head -n 1 | sed 's/ -MMD -MP//')"
    done
}

bad=0
# shellcheck disable=SC2086  # lists of names without spaces
{
    [ -z "$c" ] || tidy $c | xargs -d '\n' -n 1 -P "$(nproc)" sh -c || bad=1
    [ -z "$python" ] || "$VENV/bin/ruff" check --isolated --no-cache --quiet --select=E9,F,B,PLE $python || bad=1
    [ -z "$packages" ] || "$VENV/bin/mypy" --cache-dir="$tmp/mypy" $packages || bad=1
    [ -n "$packages" ] || packages_said='no Python package for mypy'
    echo "lint: $(count $c) files of C and C++, $(count $python) of Python, ${packages_said:-$(count $packages) Python packages and scripts}"
}
exit $bad
