# The one source file: gcc and clang find nothing to say, and the programs of the manual print the same with it as with the library.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
command -v python3 >/dev/null || { echo 'python3 is missing'; exit 77; }
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
repository=$PWD cc=${CC:-cc} left=
fail() { echo "$@"; exit 1; }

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
[ -z "$left" ] || echo "skipped: the packages of these optional libraries are missing:$left"
compilers=$cc
command -v clang >/dev/null && compilers="$compilers clang" || echo 'skipped: clang is missing: make all-deps'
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

echo "$n programs of the manual"
