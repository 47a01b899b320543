#!/bin/sh
# run.sh FOLDER KIND/NAME COMMAND... - run one test job for tests/jobs.mk, print its result and time, and leave its counts in FOLDER.
# run.sh FOLDER N                    - print the totals of the N jobs that have left their counts in FOLDER, and fail if one failed.
#
# A command passes with status 0, is skipped with 77 (its last line says why) and fails with any other. A job of the kind "suite" is a
# Check suite, and each of its tests is counted. A job that leaves out a part prints "skipped: REASON", and each such line is counted too.
# The first form succeeds even when the test fails, so that make runs the other jobs.
set -u
cd "$(dirname "$0")/.." || exit 1
results=$1

if [ $# = 2 ]; then
    cat "$results"/*.result | awk -v jobs="$2" '
        $1 == "counts" { jobs--; passed += $2; failed += $3; next }
        $1 == "skipped:" { skipped++ }
        { print }
        END {
            if (jobs != 0) { print "FAILED: " jobs " jobs left no result"; failed++ }
            printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped
            exit failed > 0
        }'
    exit
fi

name=$2
shift 2
file=$results/$(echo "$name" | tr / -)
log=$file.log

# Scripts change folders, so the paths that they get are absolute.
case $BUILD in /*) ;; *) BUILD=$(pwd)/$BUILD ;; esac
case $VENV in /*) ;; *) VENV=$(pwd)/$VENV ;; esac
case $GODIR in /*) ;; *) GODIR=$(pwd)/$GODIR ;; esac
PYTHON=$(command -v python3)
[ -x "$VENV/bin/python" ] && PYTHON=$VENV/bin/python
export BUILD VENV GODIR PYTHON
# A script that calls make is not a part of the make that runs it.
unset MAKEFLAGS MFLAGS MAKELEVEL T EXCEPT
# Reading these certificates would double the start time of Node.js 20. Only the long jobs need them, to install their tools.
case $name in long/*) ;; *) unset NODE_EXTRA_CA_CERTS ;; esac

# Each test of a suite is a fork, which copies AddressSanitizer's quarantine. With 16 MB the suites take a seventh of the time.
# The other options print a stack trace when UBSan traps.
export ASAN_OPTIONS="${ASAN_OPTIONS:-quarantine_size_mb=16:handle_sigill=1:handle_sigtrap=1}"
# A test that takes seconds can take a minute under a sanitizer on a slow disk.
export CK_DEFAULT_TIMEOUT="${CK_DEFAULT_TIMEOUT:-$([ -n "${SAN:-}" ] && echo 240 || echo 60)}"
# Jobs share the processors, so a test may take several times as long as it does alone. The timeouts only have to catch a hang.
export CK_TIMEOUT_MULTIPLIER="${CK_TIMEOUT_MULTIPLIER:-3}"
# A background command of a shell ignores SIGINT, and would pass that on to servers that the tests stop with SIGINT.
! env --default-signal=INT,QUIT true 2>/dev/null || set -- env --default-signal=INT,QUIT "$@"

now() { cut -d ' ' -f 1 /proc/uptime; }
began=$(now)
"$@" >"$log" 2>&1 </dev/null
status=$?
times >"$file.times"
took=$(awk -F '[ms ]+' -v began="$began" -v now="$(now)" 'NR == 2 { printf "%.1f s, %.1f s CPU", now - began, 60 * ($1 + $3) + $2 + $4 }' "$file.times")

passed=0 failed=0 said=$(tail -n 1 "$log")
[ $status = 77 ] || sed -n "s,^skipped: \($name: \|${name##*/}: \)\?,skipped: $name: ,p" "$log" | tee "$file.result"
case $name in suite/* | */suite/*)
    read -r checks failures errors <<EOF
$(sed -n 's/.*Checks: \([0-9]*\), Failures: \([0-9]*\), Errors: \([0-9]*\).*/\1 \2 \3/p' "$log" | tail -n 1)
EOF
    failed=$((${failures:-0} + ${errors:-1}))
    passed=$((${checks:-1} - failed))
    said="$passed tests" ;;
*)
    [ $status != 0 ] || passed=1 ;;
esac

if [ $status = 0 ] && [ $failed = 0 ]; then
    printf '%s\n' "ok: $name ($took)${said:+ - $said}"
elif [ $status = 77 ]; then
    printf '%s\n' "skipped: $name: ${said#skipped: }" | tee -a "$file.result"
else
    [ $failed != 0 ] || failed=1
    echo "FAILED: $name ($took, status $status)" | tee -a "$file.result" >>"$log"
    cat "$log"
fi
echo "counts $passed $failed" >>"$file.result"
