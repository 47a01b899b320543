#!/bin/sh
# platform.sh - only lib/base/os* knows the operating system. Elsewhere in the core and in the API, template and SQLite libraries there is no
# system header, no call beyond ISO C and plain pthreads, and no #if on a system. The executor is for Linux, and may call what it likes.
#
# The calls are read from the objects of BUILD, so a function that is not listed here fails the test, whatever its name.
cd "$(dirname "$0")/../.." || exit 1
files=$(find lib -name '*.[ch]' | grep -vE '^lib/(base/os[._]|server/|cli/|storage/postgres/|connector/)'; ls lib/connector/access/*.[ch] lib/connector/mq/*.[ch])
portable=$(echo "$files" | grep -v '^lib/executor/')
bad=0
refuse() # advice; the findings are on standard input
{
    found=$(cat)
    [ -z "$found" ] || { printf '%s\n%s\n' "$found" "$1"; return 1; }
}

systems='linux|unix|_WIN(32|64)|__APPLE__|__MACH__|BSD|__wasi__|__wasm|__EMSCRIPTEN__|__MINGW|__CYGWIN__|_MSC_VER|__GLIBC|__sun|LII_OS_'
# shellcheck disable=SC2086  # a list
grep -nE "^[[:space:]]*#[[:space:]]*(if|elif).*($systems)" $files | refuse 'Move this #if into lib/base/os*.' || bad=1

headers='(assert|ctype|errno|float|inttypes|limits|math|pthread|setjmp|std[a-z]*|strings?|time|arm_neon|[ei]mmintrin|sqlite3|unzip|yaml)\.h|(lambdainvoke|cjson|nettle)/.*'
# shellcheck disable=SC2086  # a list
grep -nE '^[[:space:]]*#[[:space:]]*include <' $portable | grep -vE "<($headers)>" | refuse 'Include base/os.h instead of this header.' || bad=1

# os.h itself calls these in inline functions and macros, so the objects cannot tell who does.
inlined='clock_gettime|memmem|memrchr|stpcpy|strndup|strcasestr|explicit_bzero'
# shellcheck disable=SC2086  # a list
grep -nE "\b($inlined)\(" $portable | refuse 'Use lii_os_now_ns, lii_os_wall_ms, or the function of base/os.h that has lii_ before this name.' || bad=1

# The server's walker keeps away from its database. scratch.c only removes the server's own temporary folders.
grep -rnE '\b(readdir|scandir|nftw)\(' lib/server --include='*.c' | grep -vE '^lib/server/(common/walk|runtime/scratch)\.c:' |
    refuse 'Use walk_open of server/common/walk.c.' || bad=1

# ISO C, except for files, the environment and calendar time, which differ on Windows. Names with an underscore first are the compiler's.
iso='(m|c|re)alloc|free|mem(chr|cmp|cpy|move|set)|bcmp|str(n?cat|r?chr|n?cmp|n?casecmp|n?cpy|c?spn|dup|error|n?len|pbrk|str|to[dfl]|toll|toull?)'
iso="$iso|v?sn?printf|sscanf|qsort|bsearch|ato[fil]|atoll|l{0,2}abs|longjmp|setjmp|is[a-z]+|to(lower|upper)|(fabs|floor|ceil|l{0,2}round|trunc|fmod|pow|sqrt|log|log2|log10|exp|ldexp|frexp)f?"
threads='pthread_(mutex|mutexattr|rwlock)_[a-z]*|pthread_cond_(init|destroy|wait|signal|broadcast)|pthread_(self|equal|join|once)|sched_yield'
folder=${BUILD:-build}/obj
objects=$(echo "$portable" | sed -n 's|\.c$|.o|p' | while read -r object; do [ ! -f "$folder/$object" ] || echo "$object"; done)
[ -n "$objects" ] || { echo 'the library is not built'; exit 77; }
# shellcheck disable=SC2086  # a list
(cd "$folder" && nm -A --undefined-only $objects) | grep -vE " ($iso|$threads|$inlined|_.*|lii?_.*|cJSON_.*|yaml_.*|sqlite3_.*|nettle_.*|unz.*)\$" |
    refuse 'Call this through base/os.h.' || bad=1

[ $bad = 0 ] && echo "$(echo "$portable" | wc -l) files use the system only through base/os.h"
