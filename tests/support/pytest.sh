# pytest.sh - runs pytest for a script that has set $python and $tmp.

# Prints the output if a test fails, and otherwise a line for each skipped test, which tests/run.sh and CI notice. Sets $summary.
run_pytest() # folder, arguments of pytest...
{
    (cd "$1" && shift && "$python" -m pytest -q -rs -p no:cacheprovider "$@") >"$tmp/pytest.log" 2>&1 || {
        cat "$tmp/pytest.log"
        echo "pytest fails in $*"
        exit 1
    }
    sed -n 's/^SKIPPED \[[0-9]*\] /skipped: /p' "$tmp/pytest.log"
    summary=$(tail -n 1 "$tmp/pytest.log")
}
