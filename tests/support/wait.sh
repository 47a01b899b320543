# wait.sh - how shell scripts wait for a condition, as wait_until of integration/harness.py does for Python.

# Repeats a command until it succeeds. The limit of two minutes only catches a hang.
wait_until() # command...
{
    wait_deadline=$(($(date +%s) + 120))
    until "$@"; do
        [ "$(date +%s)" -lt $wait_deadline ] || { echo "timed out waiting for: $*" >&2; return 1; }
        sleep 0.05
    done
}

# Waits until a server has written its --port-file. Fails if the server exits instead.
wait_for_port_file() # file, pid
{
    wait_until has_port_or_exited "$1" "$2" && [ -s "$1" ]
}

has_port_or_exited() # file, pid
{
    [ -s "$1" ] || ! kill -0 "$2" 2>/dev/null
}
