# harness.py, which the other scripts use to wait, to reserve ports and to run servers (standard library of Python only)
cd "$(dirname "$0")" || exit 1
exec "${PYTHON:-python3}" harness_test.py
