# What the library promises about itself: it never ends the process and never prints; the project
# speaks of itself alone.
so=$BUILD/liblambdainvoke.so
if [ -f "$so" ] && [ -z "${SAN:-}${ASSERTIONS:-}" ]; then
    # REL-41: no call that ends or prints. The executor signals its child processes, and its workers exit. os_stderr.c prints only if
    # the application asks for it.
    objects=$(find lib -name '*.c' | grep -vE '^lib/(executor|api|template|storage|connector|server|cli)/|/os_stderr' | sed 's|c$|o|')
    bad=$(cd "$BUILD/obj" && nm --undefined-only $objects | awk '{ print $2 }' | sort -u |
        grep -xE 'abort|exit|_exit|_Exit|quick_exit|raise|kill|puts|putchar|printf|vprintf|fprintf|vfprintf|perror|fputs|fwrite|stdout|stderr|__assert_fail|__printf_chk|__fprintf_chk')
    [ -z "$bad" ] || { echo "the library calls: $bad"; exit 1; }
    # it links libc and, where it needs them, pthreads; nobody who compiles against it has to have more
    bad=$(readelf -d "$so" | sed -n 's/.*NEEDED.*\[\(.*\)\]/\1/p' | grep -vE '^(libc|libpthread|libm|ld-linux.*)\.')
    [ -z "$bad" ] || { echo "the library needs: $bad"; exit 1; }
    ! grep '^Requires' "$BUILD/lambdainvoke.pc" || { echo 'lambdainvoke.pc requires what the library does not'; exit 1; }
fi
lines=$(wc -l <examples/minimal/minimal.c)
[ "$lines" -lt 30 ] || { echo "minimal.c has $lines lines"; exit 1; }
bad=$(grep -rnE '/(home|root|work)/|shared/(spec|accept|data|DESIGN|STYLE)' --include='*.[ch]' --include='*.cc' --include='*.py' --include='*.sh' \
    --include='*.md' --include=Makefile --include='*.mk' . 2>/dev/null | grep -v '^./build' | grep -v 'tests/house/')
[ -z "$bad" ] || { echo "$bad"; exit 1; }
echo 'no exit, no print'
