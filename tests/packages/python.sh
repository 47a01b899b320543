# The Python package: its wheel, made from its source archive, has what the tests ask for on a machine without a compiler, and fits
# each Python from 3.11 on. pip installs the same from a git URL.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
python=${PYTHON:-python3}
"$python" -c 'import build, cffi, freezegun, greenlet, mangum, moto, pytest, pytest_cov, setuptools, time_machine, xdist' 2>/dev/null || { echo 'a Python package for the tests is missing: make all-deps'; exit 77; }
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
repository=$PWD
export PYTHONDONTWRITEBYTECODE=1 PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore
fail() { echo "$@"; exit 1; }
quiet() { "$@" >"$tmp/log" 2>&1 || { tail -n 40 "$tmp/log"; fail "failed: $*"; }; }
no_compiler() { PATH=$tmp/bin CC=false "$@"; }   # PATH has what pytest and its tests start, and no more
mkdir "$tmp/bin"
ln -s "$(command -v pkg-config)" "$tmp/bin"

quiet "${MAKE:-make}" -s MAKEFLAGS= BUILD="$BUILD" python-source
quiet "$python" -m build --no-isolation --sdist -o "$tmp" "$BUILD/python"
no_compiler "$python" -m pip wheel -q --no-build-isolation --no-deps -w "$tmp/none" "$tmp"/lambdainvoke-*.tar.gz >"$tmp/log" 2>&1 && fail 'it is built without a compiler'
grep -q 'there is no compiler' "$tmp/log" || { cat "$tmp/log"; fail 'without a compiler it does not say so'; }
CFLAGS="$CFLAGS ${PACKAGE_OPTIMIZATION:-}" quiet "$python" -m pip wheel -q --no-build-isolation --no-deps -w "$tmp" "$tmp"/lambdainvoke-*.tar.gz
wheel=$(echo "$tmp"/lambdainvoke-*.whl)
case $wheel in *-cp311-abi3-*) ;; *) fail "${wheel##*/} is for one Python alone" ;; esac
size=$(stat -c %s "$wheel")
if "$python" -c 'import abi3audit' 2>/dev/null; then quiet "$python" -m abi3audit --strict "$wheel"; fi

quiet no_compiler "$python" -m pip install -q --no-deps --target "$tmp/site" "$wheel"
run_tests() # the folder of a package: its tests and the examples of its README pass with the installed wheel
{
    sed -n '/^```python$/,/^```$/{//!p}' "$1/README.md" >"$tmp/test_readme.py"
    (cd "$1/tests" && PYTHONPATH=$tmp/site no_compiler "$python" -m pytest -q -p no:cacheprovider . "$tmp/test_readme.py") >"$tmp/tests" 2>&1 ||
        { cat "$tmp/tests"; fail "the tests in $1 fail"; }
}
run_tests examples/python
said="$(tail -n 1 "$tmp/tests"); $((size / 1000)) KB"
# Coverage must see the handlers, although each cold start imports them again.
(cd examples/python/tests && PYTHONPATH=$tmp/site COVERAGE_FILE=$tmp/coverage quiet "$python" -m pytest -q -p no:cacheprovider -n 2 --cov=project --cov-fail-under=100 \
    test_application.py) || exit 1
(cd examples/python/tests && PYTHONPATH=$tmp/site quiet "$python" -m mypy --strict --cache-dir="$tmp/mypy" test_application.py) || exit 1
for name in aioboto3 http-clients libraries; do [ -d "$VENV/$name" ] || { echo "$VENV/$name is missing: make all-deps"; exit 77; }; done
PYTHONPATH=$tmp/site:$VENV/aioboto3 quiet "$python" -m pytest -q -p no:cacheprovider tests/packages/test_aioboto3.py
PYTHONPATH=$tmp/site:$VENV/http-clients quiet "$python" -m pytest -q -p no:cacheprovider tests/packages/test_http_clients.py
PYTHONPATH=$tmp/site:$VENV/libraries quiet "$python" -m pytest -q -p no:cacheprovider -n 2 tests/packages/test_processes.py \
    tests/packages/test_databases.py
for release in 0.2 0.3; do
    sh tests/compat/tools/source.sh $release "$tmp/$release" || exit 1
    run_tests "$tmp/$release/examples/python"
    said="$said; of release $release: $(tail -n 1 "$tmp/tests")"
done
like_aws=$("$python" tests/packages/like_aws/check.py python "$tmp/site" 2>&1) || { status=$?; echo "$like_aws"; exit $status; }
said="$said; $like_aws"

if [ "$(git rev-parse --show-toplevel 2>/dev/null)" = "$(pwd -P)" ]; then
    CFLAGS=-O0 quiet env -u MAKEFLAGS "$python" -m pip install -q --no-build-isolation --no-deps --target "$tmp/git" "git+file://$repository#subdirectory=examples/python"
    (cd examples/python/tests && PYTHONPATH=$tmp/git quiet "$python" -m pytest -q -p no:cacheprovider test_orders.py) || exit 1
    said="$said; from a git URL, too"
fi
echo "$said"
