# steps.sh - how .ci/run and .ci/nightly run their steps. A step that fails, or takes more than 40 minutes, ends the run.
logs=$(mktemp -d)
background=
began=$(date +%s)
trap 'for pid in $background; do kill "$pid" 2>/dev/null || :; done; rm -rf "$logs"' EXIT

ended() # name, status
{
    [ "$2" = 0 ] || { echo "== FAILED: $1 (status $2)"; exit 1; }
    echo "== $1: done after $(($(date +%s) - began)) s of the run"
}

step() # name, command...
{
    name=$1
    shift
    echo "== $name: $*"
    { status=0; timeout --foreground 2400 "$@" 2>&1 || status=$?; echo $status >"$logs/status"; } | tee "$logs/$name"
    ended "$name" "$(cat "$logs/status")"
}

beside() # name, command...: starts a step in the background; wait_for_the_rest prints its output
{
    name=$1
    shift
    timeout 2400 "$@" >"$logs/$name" 2>&1 &
    background="$background $!"
    echo "$name" >"$logs/$!.name"
}

wait_for_the_rest()
{
    for pid in $background; do
        name=$(cat "$logs/$pid.name") status=0
        wait "$pid" || status=$?
        cat "$logs/$name"
        ended "$name" $status
    done
    background=
}

totals_of() # name
{
    grep '^[0-9]* passed, [0-9]* failed' "$logs/$1" | tail -n 1
}
