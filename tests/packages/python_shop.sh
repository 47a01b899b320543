# The tests of examples/python/shop pass with the Python package that the guides use. One of them also runs the shop on lambdainvoked.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
[ -n "${HOST:-}" ] || { echo 'lambdainvoked is not built (libmicrohttpd is missing)'; exit 77; }
python=${PYTHON:-python3}
"$python" -c 'import importlib.util, sys; sys.exit(not all(map(importlib.util.find_spec, sys.argv[1:])))' \
    build cffi setuptools pytest greenlet time_machine moto flask_cors awslambdaric aws_durable_execution_sdk_python ||
    { echo 'pytest, moto, awslambdaric or the durable execution SDK is missing: make all-deps'; exit 77; }
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$BUILD/guides/python"
PATH=$BUILD:$(dirname "$(command -v "$python")"):$PATH
. tests/support/pytest.sh
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
run_pytest examples/python/shop tests
echo "$summary"
