# steps.sh - how .ci/run, .ci/nightly and .ci/precommit run their steps.
#
# A step fails if its command fails, or takes more than STEP_SECONDS (default: 2400). The run goes on, and `finish` lists all failures.
# A command that exits with status 77 was skipped. tests/house/ci.sh tests this file.
logs=$(mktemp -d)
foreground=
background=
began=$(date +%s)
limit=${STEP_SECONDS:-2400}
trap 'for pid in $foreground $background; do kill "$pid" 2>/dev/null || :; done; rm -rf "$logs"' EXIT
trap 'exit 130' INT TERM

ended() # name, status
{
    case $2 in
        0) outcome=done ;;
        77) outcome=skipped ;;
        124) outcome="FAILED (stopped after $limit s)" ;;
        *) outcome="FAILED (status $2)" ;;
    esac
    echo "== $1: $outcome, after $(($(date +%s) - began)) s of the run"
    case $outcome in done | skipped) return ;; esac
    echo "$1: $outcome" >>"$logs/failures"
    grep -aqE '^[0-9]+ passed, [1-9][0-9]* failed' "$logs/$1.log" || echo '0 passed, 1 failed, 0 skipped' >"$logs/$1.failed.log"
    failures_in "$logs/$1.log" | sed 's/^/    /' >>"$logs/failures"
}

# Failed jobs and tests, and the messages of compilers and linters. If a log has none of these, its last lines.
failures_in() # log
{
    grep -aE '^FAILED: |^[^ ]+:[0-9]+:([0-9]+:)? ?(error|[A-Z]+[0-9]+ )|^[^ ]+:[0-9]+:[FE]:' "$1" >"$logs/found" || tail -n 5 "$1" >"$logs/found"
    awk '!seen[$0]++ && ++n <= 50 { print substr($0, 1, 200) } END { if (n > 50) print "and " n - 50 " more" }' "$logs/found"
}

# The output goes to a file and not to a pipe, which a process that the step has left behind would keep open.
step() # name, command...
{
    name=$1
    shift
    echo "== $name: $*"
    : >"$logs/$name.log"
    timeout -k 30 "$limit" "$@" >>"$logs/$name.log" 2>&1 </dev/null &
    foreground=$!
    tail -f -n +1 -s 0.1 --pid=$foreground "$logs/$name.log" &
    status=0
    wait $foreground || status=$?
    foreground=
    wait $!
    ended "$name" $status
}

beside() # name, command...: starts a step in the background; wait_for_the_rest prints its output
{
    name=$1
    shift
    timeout -k 30 "$limit" "$@" >"$logs/$name.log" 2>&1 </dev/null &
    background="$background $!"
    echo "$name" >"$logs/$!.name"
}

wait_for_the_rest()
{
    for pid in $background; do
        name=$(cat "$logs/$pid.name")
        status=0
        wait "$pid" || status=$?
        cat "$logs/$name.log"
        ended "$name" $status
    done
    background=
}

# Ends the run with the list of all failures, and the totals of all steps that printed some. A failed step that reported no
# failed test counts as one. Fails if a step failed.
finish()
{
    wait_for_the_rest
    if [ -e "$logs/failures" ]; then
        echo '== These steps failed:'
        cat "$logs/failures"
    else
        echo '== No step failed.'
    fi
    for log in "$logs"/*.log; do
        grep -aE '^[0-9]+ passed, [0-9]+ failed, [0-9]+ skipped$' "$log" | tail -n 1
    done | awk '{ passed += $1; failed += $3; skipped += $5 } END { if (NR) printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped }'
    [ ! -e "$logs/failures" ]
}
