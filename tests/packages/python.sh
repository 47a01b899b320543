# The Python package: its wheel, which jobs.mk has built from its source archive and installed, passes the tests on a machine without a
# compiler, and fits each Python from 3.11 on.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
python=${PYTHON:-python3}
"$python" -c 'import abi3audit, build, cffi, freezegun, greenlet, mangum, moto, pytest, pytest_cov, setuptools, time_machine, xdist' 2>/dev/null ||
    { echo 'a Python package for the tests is missing: make all-deps'; exit 77; }
for name in aioboto3 http-clients libraries; do [ -d "$VENV/$name" ] || { echo "$VENV/$name is missing: make all-deps"; exit 77; }; done
. tests/support/pytest.sh
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
dist=$BUILD/guides/python-dist site=$BUILD/guides/python
export PYTHONDONTWRITEBYTECODE=1 PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore
fail() { echo "$@"; exit 1; }
quiet() { "$@" >"$tmp/log" 2>&1 || { tail -n 40 "$tmp/log"; fail "failed: $*"; }; }

# This Python finds what pytest and its tests start, and no compiler.
mkdir "$tmp/bin"
ln -s "$(command -v pkg-config)" "$tmp/bin"
printf '#!/bin/sh\nPATH="%s" CC=false exec "%s" "$@"\n' "$tmp/bin" "$python" >"$tmp/no-compiler"
chmod +x "$tmp/no-compiler"

"$tmp/no-compiler" -m pip wheel -q --no-cache-dir --no-build-isolation --no-deps -w "$tmp/none" "$dist"/*.tar.gz >"$tmp/log" 2>&1 && fail 'it is built without a compiler'
grep -q 'there is no compiler' "$tmp/log" || { cat "$tmp/log"; fail 'without a compiler it does not say so'; }
wheel=$(echo "$dist"/*.whl)
case $wheel in *-cp311-abi3-*) ;; *) fail "${wheel##*/} is for one Python alone" ;; esac
quiet "$python" -m abi3audit --strict "$wheel"

export PYTHONPATH="$site"
sed -n '/^```python$/,/^```$/{//!p}' examples/python/README.md >"$tmp/test_readme.py"
python=$tmp/no-compiler
run_pytest examples/python/tests . "$tmp/test_readme.py"
python=${PYTHON:-python3}
said="$summary; $(($(stat -c %s "$wheel") / 1000)) KB"

# Coverage must see the handlers, although each cold start imports them again.
export COVERAGE_FILE="$tmp/coverage"
run_pytest examples/python/tests -n 2 --cov=project --cov-fail-under=100 test_application.py
(cd examples/python/tests && quiet "$python" -m mypy --strict --cache-dir="$tmp/mypy" test_application.py) || exit 1

PYTHONPATH=$site:$VENV/aioboto3
run_pytest . tests/packages/test_aioboto3.py
PYTHONPATH=$site:$VENV/http-clients
run_pytest . tests/packages/test_http_clients.py
PYTHONPATH=$site:$VENV/libraries
run_pytest . tests/packages/test_processes.py tests/packages/test_databases.py

unset PYTHONPATH
like_aws=$("$python" tests/packages/like_aws/check.py python "$site" 2>&1) || { status=$?; echo "$like_aws"; exit $status; }
echo "$said; $like_aws"
