# The test of combinations, with the queue and the store of examples/lmdb.
[ -x "$BUILD/examples/lmdb" ] || { echo 'examples/lmdb is not built, because LMDB is missing: make test-deps'; exit 77; }
STORAGE=lmdb SEEDS=${SEEDS:-1..10} exec sh "$(dirname "$0")/combinations.sh"
