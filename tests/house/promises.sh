# The core library never ends the process, never prints and needs only libc. No file names a path of a developer's machine.
bad=$(grep -rnE '/(home|root|work)/|shared/(spec|accept|data|DESIGN|STYLE)' --include='*.[ch]' --include='*.cc' --include='*.py' --include='*.sh' \
    --include='*.md' --include=Makefile --include='*.mk' . 2>/dev/null | grep -v '^./build' | grep -v 'tests/house/')
[ -z "$bad" ] || { echo "$bad"; exit 1; }

[ -z "${SAN:-}${ASSERTIONS:-}" ] || { echo 'with sanitizers or assertions, the library may print and abort'; exit 77; }
# REL-41: no call that ends or prints. The executor signals its child processes, and its workers exit. os_stderr.c prints only for
# a logger that the application has chosen, a consumer, the test kit or lii_loss_report.
objects=$(find lib -name '*.c' | grep -vE '^lib/(executor|api|template|storage|connector|server|cli)/|/os_stderr' | sed 's|c$|o|')
called=$(cd "$BUILD/obj" && nm -A --undefined-only $objects) || exit 1
# A signal that the library has caught may be passed on to its earlier action, and a second SIGTERM or SIGINT ends the process.
called=$(printf '%s\n' "$called" | grep -vE 'os_signal.o:.* (raise|_exit)$|os_handler_signals.o:.* raise$')
bad=$(printf '%s\n' "$called" | awk '{ print $NF }' | sort -u |
    grep -xE 'abort|exit|_exit|_Exit|quick_exit|raise|kill|puts|putchar|printf|vprintf|fprintf|vfprintf|perror|fputs|fwrite|stdout|stderr|__assert_fail|__printf_chk|__fprintf_chk')
[ -z "$bad" ] || { echo "the library calls: $bad"; exit 1; }
# An application that links the library needs nothing but libc and pthreads.
dynamic=$(readelf -d "$BUILD/liblambdainvoke.so") || exit 1
bad=$(printf '%s\n' "$dynamic" | sed -n 's/.*NEEDED.*\[\(.*\)\]/\1/p' | grep -vE '^(libc|libpthread|libm|ld-linux.*)\.')
[ -z "$bad" ] || { echo "the library needs: $bad"; exit 1; }
! grep '^Requires' "$BUILD/lambdainvoke.pc" || { echo 'lambdainvoke.pc requires what the library does not'; exit 1; }
echo 'no exit, no print'
