#!/bin/sh
# lint.sh [FILE...] - look for mistakes: clang-tidy on C and C++, ruff on Python, and mypy on the Python package and the scripts in lib
# and .ci. The Node.js package gets ESLint and tsc. plain_c.py checks the C of the library, the examples and the guides.
#
# Without arguments, this checks the newer files that files.sh lists, the README and the guides. With `--since COMMIT`, it leaves out the
# C and C++ files that have not changed and do not themselves include a header whose code has changed. `make lint-deps` installs the
# tools. Status 77 means that the check was skipped. To see the findings in a header, name the header itself.
#
# A file that passed clang-tidy is not checked again until it, its preprocessed text, its flags or the checks change. The
# checksums are in LINT_CACHE (default: ~/.cache/lambdainvoke/lint), which all clones share. LINT_CACHE=off disables the cache,
# which is faster than filling an empty one.
# LINT_NODES limits the states that the static analyzer explores for each function (default: 225000). CI lowers it to save time.
set -eu
cd "$(dirname "$0")/.."
VENV=${VENV:-build/venv}
node_tools=$VENV/eslint/node_modules

# What finds mistakes and is quiet on good code. Left out is what our own good code does not pass: adjacent parameters of one
# type, names that the linker asks for, bytes that end in no NUL, and numbers, which -Wconversion sees to.
checks="-*,bugprone-*,-bugprone-easily-swappable-parameters,-bugprone-reserved-identifier,-bugprone-not-null-terminated-result,\
-bugprone-narrowing-conversions,-bugprone-implicit-widening-of-multiplication-result,\
clang-analyzer-*,-clang-analyzer-security.insecureAPI.*,\
cert-con*,cert-err52-cpp,cert-exp42-c,cert-fio38-c,cert-flp*,cert-mem57-cpp,cert-oop57-cpp,cert-pos*,cert-sig30-c,cert-str34-c"
cache=${LINT_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/lambdainvoke/lint}

run_clang_tidy() # arguments: the compiler flags for $file
{
    clang-tidy --quiet --warnings-as-errors='*' --checks="$checks" "$file" -- "$@" 2>/dev/null || exit 1
}

if [ "${1:-}" = --tidy ]; then # a file and its flags; the script calls itself like this, several at a time
    file=$2
    shift 2
    [ -z "${LINT_NODES:-}" ] || set -- "$@" -Xclang -analyzer-config -Xclang "max-nodes=$LINT_NODES"
    if [ "$cache" = off ]; then
        run_clang_tidy "$@"
        exit
    fi
    sum=$({ echo "$TIDY_VERSION $checks $*"; cat "$file"; clang -E -C "$@" "$file"; } 2>&1 | sed "s|$TIDY_TMP||g" | sha256sum | cut -c 1-64)
    [ -e "$cache/$sum" ] || run_clang_tidy "$@"
    touch "$cache/$sum"
    exit
fi

for tool in clang-tidy "$VENV/bin/ruff" "$VENV/bin/mypy" "$node_tools/.bin/eslint" "$node_tools/.bin/tsc"; do
    command -v "$tool" >/dev/null || { echo "$tool is missing: make lint-deps" >&2; exit 1; }
done

code_of_header() # from the standard input, without comments and layout
{
    ${CC:-cc} -fpreprocessed -dD -E -P -w -x c - | tr -s ' \n' ' '
}

# A header counts as changed if the compiler cannot remove its comments, which only gcc does.
headers_with_new_code() # a commit, the changed files
{
    for header in $(echo "$2" | grep -E '\.(h|hpp)$'); do
        [ -f "$header" ] || continue
        before=$(git show "$1:$header" 2>/dev/null | code_of_header 2>/dev/null)
        [ -n "$before" ] && [ "$before" = "$(code_of_header <"$header")" ] || echo "$header"
    done
}

# An include is matched by the header's name and, if it has one, its last folder. Includes are not followed, because every file reaches
# types.h, which changes with each release.
concerned_files() # a commit, files...
{
    since=$1
    shift
    changed=$(git diff --name-only "$since" -- && git ls-files --others --exclude-standard) || return
    includes=$(headers_with_new_code "$since" "$changed" | sed -E 's,^(.*/)?([^/]*)/([^/]*)$,^#include [<"]((.*/)?(\2|[.][.])/)?\3[>"],')
    printf '%s\n' "$@" | grep -vE '\.(c|cc|h)$' || :
    printf '%s\n' "$@" | grep -xF "$changed" || :
    [ -z "$includes" ] || grep -lE "$includes" "$@" || :
}

if [ $# = 0 ] || [ "$1" = --since ]; then
    files=$(sh .ci/files.sh) || exit
    # shellcheck disable=SC2086  # a list of names without spaces
    [ $# = 0 ] || { files=$(concerned_files "$2" $files) && files=$(echo "$files" | sort -u); } || exit
    # shellcheck disable=SC2086  # a list of names without spaces
    set -- $files README.md man/guide/*.md
fi

c='' plain='' python='' packages='' javascript=''
for file in "$@"; do
    [ -f "$file" ] || { echo "$file is not a file; give its path from the project's top folder" >&2; exit 2; }
    case $file in
        tests/packages/isolation/*.cc) [ ! -d "$VENV/aws-sdk-cpp" ] || c="$c $file" ;; # only `make all-deps` has that SDK
        *.c | *.cc | *.h) c="$c $file" ;;
        *.py) python="$python $file" ;;
        examples/node/*.js | examples/node/*.mjs) javascript="$javascript $file" ;;
    esac
    case $file in
        tests/* | bench/* | .ci/*.h) ;;
        *.c | *.h | *.md) plain="$plain $file" ;;
        examples/python/src/lambdainvoke/*.py) packages="$packages examples/python/src/lambdainvoke" ;;
        lib/launcher/*.py) packages="$packages lib/launcher/lambdainvoke_dev" ;;
        lib/*.py | .ci/*.py | man/*.py | examples/jobs/*.py) packages="$packages $file" ;;
    esac
done
# shellcheck disable=SC2086  # a list
packages=$(printf '%s\n' $packages | sort -u)
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
if [ "$cache" != off ]; then
    mkdir -p "$cache"
    find "$cache" -type f -mtime +30 -delete
fi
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
    sample=examples/minimal/minimal.c     # a header is read as part of a plain program
    flags $sample $(printf '%s\n' "$@" | grep -v '\.h$') > "$tmp/flags"
    make -s BUILD="$tmp" "$tmp/console.h" "$tmp/scripts.h" "$tmp/jobs_page.h"  # which files of lib/server and lib/cli include
    for file in "$@"; do
        case $file in *.h) like=$sample more="-x c -I tests $(for package in libpq mongoc2 libmongoc-1.0; do pkg-config --cflags $package 2>/dev/null || :; done | xargs)" ;; *) like=$file more= ;; esac
        case $file in examples/python/*.c)       # cffi compiles it after Python.h, with the single header
            like=$sample more="-iquote include/lambdainvoke -isystem $("$VENV/bin/python" -c 'import sysconfig; print(sysconfig.get_path("include"))') -include Python.h -include lambdainvoke/api.h" ;;
        esac
        case $file in tests/packages/isolation/*.cc) more="-isystem $VENV/aws-sdk-cpp/include" ;; esac
        case $file in lib/*) more="$more -include .ci/lint.h" ;; esac
        echo "sh .ci/lint.sh --tidy $file $more $(sed -n "s|^$like ||p" "$tmp/flags" | head -n 1 | sed 's/ -MMD -MP//')"
    done
}

check_types() # of the Node.js package
{
    "$node_tools/.bin/tsc" --project examples/node --typeRoots "$(cd "$node_tools" && pwd)/@types"
}

bad=0
# shellcheck disable=SC2086  # lists of names without spaces
{
    [ -z "$plain" ] || "$VENV/bin/python" .ci/plain_c.py $plain || bad=1
    [ -z "$c" ] || tidy $c | xargs -d '\n' -n 1 -P "$(nproc)" sh -c || bad=1
    [ -z "$python" ] || "$VENV/bin/ruff" check --output-format=concise --isolated --no-cache --quiet --select=E9,F,B,PLE $python || bad=1
    [ -z "$packages" ] || MYPYPATH=lib/packaging "$VENV/bin/mypy" --cache-dir="$tmp/mypy" $packages || bad=1
    [ -z "$javascript" ] || "$node_tools/.bin/eslint" --config .ci/eslint.config.js $javascript || bad=1
    [ -z "$javascript" ] || check_types || bad=1
    [ -n "$packages" ] || packages_said='no Python package for mypy'
    echo "lint: $(count $c) files of C and C++, $(count $python) of Python, $(count $javascript) of JavaScript, ${packages_said:-$(count $packages) Python packages and scripts}"
}
exit $bad
