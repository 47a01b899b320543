# example_isolated.sh - runs examples/isolated on SQLite. tests/drill/isolated.py runs it on PostgreSQL, under load.
[ -x "$BUILD/examples/isolated" ] || { echo 'examples/isolated is not built: make all-deps'; exit 77; }
ISOLATED=$(cd "$BUILD" && pwd)/examples/isolated
export ISOLATED
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m embedding.example_isolated
