# release.sh - the checks that apply to every frozen release. A script sets `release`, sources this file, calls the checks that it
# wants, and ends with `report`.
#
# The programs of the release are built twice. "rebuilt" ones have today's headers and are linked with today's libraries. "linked"
# ones stand for the binaries that people have: they have the release's headers, and are linked with empty libraries that have the
# release's sonames and symbol versions. Both run with today's libraries, and stay in $BUILD until a header or this script changes.
# A script that compiles files which are not frozen names them in `own_sources`.
cd "$(dirname "$0")/../.." || exit 1
frozen=$(pwd)/tests/compat/$release
cache=$BUILD/tests/compat/$(basename "$0" .sh)
tmp=$(mktemp -d) || exit 1
server=
trap '[ -z "$server" ] || kill "$server" 2>/dev/null; rm -rf "$tmp"' EXIT
source=$tmp/source
sh tests/compat/tools/source.sh "$release" "$source" || exit 1
ln -s "$source/man" "$tmp/man" # a program of the manual reads a file that is beside its source
export LD_LIBRARY_PATH="$BUILD" LD_BIND_NOW=1 PYTHONDONTWRITEBYTECODE=1

note() # ok, bad or left-out, and what
{
    echo "$*" >>"$tmp/notes"
}

report()
{
    ! grep '^bad' "$tmp/notes" || exit 1
    sed -n 's/^left-out \(.*\)/skipped: \1, because a package or tool is missing/p' "$tmp/notes"
    echo "$(grep -c '^ok' "$tmp/notes") checks of $release pass${SAN:+; the others need libraries without sanitizers}"
}

renew() # folder, files...: empties the folder if the files or the compilers are not those that it was built with
{
    folder=$1
    shift
    sum=$({ echo "${CC:-} ${CXX:-} ${LEFT_OUT:-}"; cat "$0" tests/compat/tools/release.sh ${own_sources:-} "$@"; } | cksum)
    [ "$(cat "$folder/sum" 2>/dev/null)" = "$sum" ] || { rm -rf "$folder" && mkdir -p "$folder" && echo "$sum" >"$folder/sum"; }
}
renew "$cache/rebuilt" include/lambdainvoke/*.h* include/lambdainvoke/*/*.h $(find lib -name symbols.txt)
renew "$cache/linked"

# ---- the release's libraries, without code

library_of() # symbols.txt
{
    sed -n '1s/.*lib\(lambdainvoke[a-z-]*\).*/\1/p' "$1"
}

lists="$(find "$source"/lib/*/ -name symbols.txt | sort) $source/lib/symbols.txt"
libraries=
for list in $lists; do
    name=$(library_of "$list")
    [ -e "$BUILD/lib$name.so" ] || continue
    libraries="$libraries -l$name"
    [ ! -e "$cache/linked/lib$name.so" ] || continue
    awk '/^li_.* [0-9]/ { of[$2] = of[$2] " " $1 ";" } END { for (v in of) print "li_" v " { global:" of[v] " };" }' "$list" >"$tmp/map"
    awk '/^li_.* [0-9]/ { print "void " $1 "(void) {}" }' "$list" |
        ${CC:-cc} -x c - -shared -fPIC -Wl,-soname,"lib$name.so.0" -Wl,--version-script,"$tmp/map" -o "$cache/linked/lib$name.so" || exit 1
done
for package in check libmicrohttpd libcjson; do libraries="$libraries $(pkg-config --libs $package 2>/dev/null)"; done

# ---- building and running

can_build() # sources...
{
    case "$*" in *.cc*) command -v "${CXX:-c++}" >/dev/null || return 1 ;; esac
    for header in $(sed -n 's/^#include <\(.*\)\.h>.*/\1/p' "$@" | sort -u); do
        case $header in
            check) pkg-config --exists check ;;
            microhttpd) pkg-config --exists libmicrohttpd ;;
            cjson/cJSON) pkg-config --exists libcjson ;;
            lambdainvoke/*) case ${LEFT_OUT:-} in *"liblambdainvoke-${header#*/}~"*) false ;; esac ;;
        esac || return 1
    done
}

# Only what is wrong for every compiler is an error, because these sources never change and each new compiler warns of more.
compile() # rebuilt or linked, name, sources and flags...
{
    made=$cache/$1/$2 headers=$source/include from=$cache/linked
    [ "$1" = linked ] || headers=include from=$BUILD
    shift 2
    [ ! -e "$made" ] || return 0
    command="${CC:-cc} -std=c11 -Werror=implicit-function-declaration -Werror=incompatible-pointer-types -Werror=int-conversion"
    case " $*" in *.cc*) command="${CXX:-c++} -std=c++17" ;; esac
    # shellcheck disable=SC2046,SC2086  # these are several words
    $command ${SAN:+-fsanitize=$SAN} -D_GNU_SOURCE -I"$headers" $more_cflags "$@" -o "$made" -Wl,--as-needed -L"$from" $libraries -pthread -ldl -lm
}
more_cflags=$(for package in check libcjson; do pkg-config --cflags $package 2>/dev/null; done)

prints() # cat, or sort where lines come in any order; the file with the right output; program and arguments...
{
    order=$1 wanted=$2
    shift 2
    out=$(mktemp "$tmp/out.XXXXXX")
    (cd "$tmp" && timeout 60 "$@") >"$out" && $order "$wanted" >"$out.wanted" && $order "$out" | diff "$out.wanted" -
}

program() # rebuilt or linked, name, cat or sort, the file with the right output, sources...
{
    way=$1 name=$2 order=$3 wanted=$4
    shift 4
    if ! can_build "$@"; then note "left-out $name"
    elif compile "$way" "$name" "$@" && prints "$order" "$wanted" "$cache/$way/$name"; then note "ok $name"
    else note "bad $name ($way)"; fi
}

# ---- the checks

# The manual's programs and the examples print what they printed.
programs() # rebuilt or linked
{
    for name in $(tar -tzf "$frozen/source.tar.gz" | grep '^\./man/examples/[^/]*\.c$'); do # an earlier release checks the others
        file=$source/${name#./}
        program "$1" "$(basename "$file" .c)" cat "${file%.c}.out" "$file"
    done
    for file in "$frozen"/printed/*.out; do
        [ -e "$file" ] || continue # the release changed no example
        example=$(basename "$file" .out)
        # shellcheck disable=SC2046  # no name of a source has a space
        program "$1" "example-$example" sort "$file" $(find "$source/examples/$example" -name '*.c' -o -name '*.cc')
    done
}

# Structs and constants are what they were, whether a program uses them or not.
layout()
{
    if compile rebuilt layout "$frozen/layout.c" && prints cat "$frozen/layout.out" "$cache/rebuilt/layout"; then note 'ok layout'
    else note 'bad layout'; fi
}

# Today's server, or the one in this folder, opens the data folders. A script calls has_server first.
folders() # the folder of a server
{
    if BUILD=$1 "${PYTHON:-python3}" "$frozen/data/stored.py" folder "$cache/linked/module.so"; then note 'ok folders'
    else note "bad $1/lambdainvoked with the data folders"; fi
}

has_server()
{
    case ${LEFT_OUT:-} in *lambdainvoked~* | *-sqlite~* | *code~over*) note 'left-out the servers'; return 1 ;; esac
    command -v curl >/dev/null && command -v "${PYTHON:-python3}" >/dev/null || { note 'left-out the servers'; return 1; }
    compile linked module.so "$frozen/data/module.c" -shared -fPIC || { note 'bad module.c does not compile'; return 1; }
}

# For each library, the loader resolves a program that was linked with every one of its symbols.
symbols()
{
    for list in $lists; do
        name=$(library_of "$list")
        [ -e "$BUILD/lib$name.so" ] || { note "left-out lib$name"; continue; }
        awk '/^li_.* [0-9]/ { print "void " $1 "(void);"; all = all $1 ", " }
            END { print "void (*volatile all[])(void) = { " all "};\nint main(void) { return !all[0]; }" }' "$list" >"$tmp/all.c"
        if compile linked "all-$name" "$tmp/all.c" && "$cache/linked/all-$name" &&
            readelf -V "$cache/linked/all-$name" | grep -A 1 "File: lib$name.so.0 " | grep -q 'Name: li_0\.'; then note "ok lib$name"
        else note "bad lib$name.so.0 lacks a symbol or a symbol version"; fi
    done
}
