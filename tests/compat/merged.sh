#!/bin/sh
# merged.sh - the six libraries of release 0.2 whose code is now in the core can still be linked, loaded by name and found by ldconfig.
[ -z "${SAN:-}" ] || { echo 'the libraries need the runtime of the sanitizers'; exit 77; }
cd "$(dirname "$0")/../.." || exit 1
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
cc=${CC:-cc}
fail() { echo "$@"; exit 1; }

# A copy with its links, as `make install` leaves it.
mkdir -p "$tmp/system/lib" "$tmp/system/etc" && cp -P "$BUILD"/liblambdainvoke*.so* "$tmp/system/lib" || exit 1
cat >"$tmp/load.c" <<'END'
#include <dlfcn.h>

int main(int argc, char **argv)
{
    void *library = argc == 3 ? dlopen(argv[1], RTLD_NOW) : 0;

    return !library || !dlsym(library, argv[2]);
}
END
$cc "$tmp/load.c" -o "$tmp/load" -ldl || exit 1
ldconfig=$(PATH=$PATH:/sbin:/usr/sbin command -v ldconfig) && "$ldconfig" --version >/dev/null 2>&1 || ldconfig=
[ -n "$ldconfig" ] || echo "skipped: glibc's ldconfig is missing"
[ -z "$ldconfig" ] || { "$ldconfig" -r "$tmp/system" -X /lib 2>/dev/null; "$ldconfig" -p -C "$tmp/system/etc/ld.so.cache" >"$tmp/found"; }

for pair in match:li_pattern_filter_ops services:li_services_kinds samples:li_event_sample sources:li_sources_kinds durable:li_durable_add \
    executor:li_process_end; do
    name=lambdainvoke-${pair%:*} symbol=${pair#*:}
    for file in "lib$name.so.0" "lib$name.so"; do
        "$tmp/load" "$tmp/system/lib/$file" "$symbol" || fail "dlopen of $file does not give $symbol"
    done
    [ -z "$ldconfig" ] || grep -q "lib$name.so.0 .*=> /lib/" "$tmp/found" || fail "ldconfig does not list lib$name.so.0"
    echo "void $symbol(void); void (*volatile used)(void) = $symbol; int main(void) { return !used; }" >"$tmp/use.c"
    $cc "$tmp/use.c" -o "$tmp/use" -L"$tmp/system/lib" -l"$name" && LD_LIBRARY_PATH=$tmp/system/lib "$tmp/use" || fail "-l$name does not link"
    $cc "$tmp/use.c" -o "$tmp/use" "$BUILD/lib$name.a" -pthread -lm && "$tmp/use" || fail "lib$name.a does not link"
    case $(PKG_CONFIG_PATH=$BUILD pkg-config --libs "$name") in *-llambdainvoke*) ;; *) fail "pkg-config does not give the core for $name" ;; esac
done
echo "six libraries by dlopen, -l, archive and pkg-config${ldconfig:+, and in the cache of ldconfig}"
