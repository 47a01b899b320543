# The one source file: gcc and clang find nothing to say, and the programs of the manual print the same with it as with the library.
# It is a part of other projects, too: by CMake's FetchContent from this repository, and as a subproject of Meson from its archive.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
command -v python3 >/dev/null || { echo 'python3 is missing'; exit 77; }
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
repository=$PWD cc=${CC:-cc} left=
fail() { echo "$@"; exit 1; }

${MAKE:-make} -s MAKEFLAGS= BUILD="$BUILD" amalgamation >"$tmp/log" 2>&1 || { cat "$tmp/log"; exit 1; }
tar -C "$tmp" -xzf "$BUILD/lambdainvoke-single-$VERSION.tar.gz" || exit 1
cd "$tmp/lambdainvoke-single-$VERSION" || exit 1

# ---- both compilers; parts whose packages are missing are left out
sources=lambdainvoke.c libs= flags=
while read -r part packages; do
    # shellcheck disable=SC2086  # a list
    if [ -z "$packages" ] || pkg-config --exists $packages; then
        sources="$sources lambdainvoke-$part.c"
        [ -z "$packages" ] || libs="$libs $(pkg-config --libs $packages)" flags="$flags $(pkg-config --cflags $packages)"
    else
        left="$left $part"
    fi
done <<EOT
$(sed -n 's/^lambdainvoke_part(\([a-z0-9]*\) "[^"]*" "\([^"]*\)")/\1 \2/p' CMakeLists.txt | tr ';' ' ')
EOT
compilers=$cc
command -v clang >/dev/null && compilers="$compilers clang"
for source in $sources; do
    echo "$cc ${PACKAGE_OPTIMIZATION:--O2} -Wall -Wextra -Werror -DLII_HAVE_CODE=1 -DLII_HAVE_YAML=1 $flags -c $source"
    case $compilers in *' clang') echo "clang -fsyntax-only -Wall -Wextra -Werror -DLII_HAVE_CODE=1 -DLII_HAVE_YAML=1 $flags $source" ;; esac
done | xargs -d '\n' -n 1 -P 2 sh -c || fail 'a compiler does not take it as it is'

# ---- the programs of the manual
mkdir -p "$tmp/include/lambdainvoke"
for header in "$repository"/include/lambdainvoke/*.h; do
    [ "${header##*/}" = contract.h ] || echo "#include \"$PWD/lambdainvoke.h\"" >"$tmp/include/lambdainvoke/${header##*/}"
done
n=0
for program in "$repository"/man/examples/*.c; do
    name=$(basename "$program" .c)
    case " $left " in *" $name "*) continue ;; esac
    # shellcheck disable=SC2086  # lists
    $cc -std=c11 -D_POSIX_C_SOURCE=200809L -I"$tmp/include" -I. -I"$repository/include" "$program" ./*.o $libs -pthread -lm -o "$tmp/$name" 2>"$tmp/log" ||
        { head -n 30 "$tmp/log"; fail "$name does not compile"; }
    (cd "$repository" && timeout 60 "$tmp/$name") >"$tmp/$name.out" || fail "$name fails"
    diff "$repository/man/examples/$name.out" "$tmp/$name.out" || fail "$name prints something else"
    n=$((n + 1))
done

# ---- all of it inside one file of the program
printf '#include "lambdainvoke.c"\n#include "%s"\n' "$repository/examples/minimal/minimal.c" >"$tmp/app.c"
$cc -Wall -Wextra -Werror -DLI_API=static -I"$tmp/include" -I. "$tmp/app.c" -pthread -lm -o "$tmp/app" && "$tmp/app" >/dev/null || fail 'LI_API=static'
[ -z "$(nm "$tmp/app" | grep ' [TDB] li_')" ] || fail 'with LI_API=static functions are exported'

# ---- the C++ header
cat >"$tmp/app.cc" <<'EOT'
#define forever for (;;) // as Qt does
#include "lambdainvoke.hpp"

int main()
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    options.region = li_z("eu-west-1");
    lambdainvoke::engine driven(options), threaded(options, 2);
    options.clock = driven.clock();
    lambdainvoke::engine sharing(options);

    for (lambdainvoke::engine *engine : { &driven, &threaded, &sharing }) {
        engine->function("arn", [](std::string_view, lambdainvoke::context &c) { return '"' + std::string(li_invocation_get_invoked_arn(c.get())) + '"'; });
        if (engine->invoke("arn") != "\"arn:aws:lambda:eu-west-1:000000000000:function:arn\"")
            return 1;
    }
    sharing.advance(std::chrono::seconds(1));
    return li_clock_now_ns(driven.clock()) != LI_SECOND_NS || li_clock_is_virtual(threaded.clock());
}
EOT
${CXX:-c++} -std=c++17 -Wall -Wextra -Werror -I. "$tmp/app.cc" lambdainvoke.o -pthread -lm -o "$tmp/app" && "$tmp/app" || fail lambdainvoke.hpp

# ---- in projects of others
app() # folder: a program that matches a pattern
{
    mkdir -p "$1"
    cat >"$1/app.c" <<'EOT'
#include "lambdainvoke.h"
#include <stdio.h>

int main(void)
{
    li_pattern *pattern;
    int32_t matches = 0;

    if (li_pattern_new(NULL, "{\"kind\":[\"order\"]}", LI_Z, NULL, &pattern, NULL) == LI_OK)
        li_pattern_match(pattern, "{\"kind\":\"order\"}", LI_Z, &matches, NULL);
    li_pattern_free(pattern);
    printf("%s %d\n", li_version(), (int)matches);
    return 0;
}
EOT
}
said="$n programs of the manual"
if ! command -v cmake >/dev/null; then
    said="$said, no cmake"
elif [ "$(git -C "$repository" rev-parse --show-toplevel 2>/dev/null)" != "$(cd "$repository" && pwd -P)" ]; then
    said="$said, no repository for FetchContent"
else
    app "$tmp/fetch"
    cat >"$tmp/fetch/CMakeLists.txt" <<EOT
cmake_minimum_required(VERSION 3.18)
project(app C)
include(FetchContent)
FetchContent_Declare(lambdainvoke GIT_REPOSITORY file://$repository GIT_TAG $(git -C "$repository" rev-parse HEAD) SOURCE_SUBDIR examples/single-file)
FetchContent_MakeAvailable(lambdainvoke)
add_executable(app app.c)
target_link_libraries(app lambdainvoke::match)
EOT
    { env -u MAKEFLAGS cmake -S "$tmp/fetch" -B "$tmp/fetch/build" && env -u MAKEFLAGS cmake --build "$tmp/fetch/build" -j 2; } >"$tmp/log" 2>&1 || { cat "$tmp/log"; exit 1; }
    [ "$("$tmp/fetch/build/app")" = "$VERSION 1" ] || fail 'the program of FetchContent'
    said="$said, FetchContent"
fi
if ! command -v meson >/dev/null; then
    said="$said, no meson"
else
    app "$tmp/meson"
    printf '#include <lambdainvoke/%s>\n' lambdainvoke.hpp lambdainvoke.h sqlite.h >"$tmp/meson/headers.cc"
    mkdir "$tmp/meson/subprojects"
    cat >"$tmp/meson/subprojects/lambdainvoke.wrap" <<EOT
[wrap-file]
directory = lambdainvoke-single-$VERSION
source_url = file://$BUILD/lambdainvoke-single-$VERSION.tar.gz
source_filename = lambdainvoke-single-$VERSION.tar.gz
source_hash = $(sha256sum <"$BUILD/lambdainvoke-single-$VERSION.tar.gz" | cut -d ' ' -f 1)

[provide]
dependency_names = lambdainvoke, lambdainvoke-match
EOT
    cat >"$tmp/meson/meson.build" <<'EOT'
project('app', 'c', 'cpp', default_options: ['cpp_std=c++17'])
executable('app', 'app.c', 'headers.cc', dependencies: dependency('lambdainvoke-match'))
EOT
    { meson setup "$tmp/meson/build" "$tmp/meson" && ninja -C "$tmp/meson/build"; } >"$tmp/log" 2>&1 || { cat "$tmp/log"; exit 1; }
    [ "$("$tmp/meson/build/app")" = "$VERSION 1" ] || fail 'the program of Meson'
    said="$said, Meson"
fi
echo "$said"
