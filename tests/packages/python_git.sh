# pip installs the Python package from a git URL.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
python=${PYTHON:-python3}
"$python" -c 'import cffi, greenlet, pytest, setuptools, time_machine' 2>/dev/null || { echo 'a Python package for the tests is missing: make all-deps'; exit 77; }
[ "$(git rev-parse --show-toplevel 2>/dev/null)" = "$(pwd -P)" ] || { echo 'this is not a git repository'; exit 77; }
. tests/support/pytest.sh
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
export PYTHONDONTWRITEBYTECODE=1 PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore

CFLAGS=-O0 "$python" -m pip install -q --no-cache-dir --no-build-isolation --no-deps --target "$tmp/site" "git+file://$PWD#subdirectory=examples/python" || exit 1
export PYTHONPATH="$tmp/site"
run_pytest examples/python/tests test_orders.py
echo "$summary"
