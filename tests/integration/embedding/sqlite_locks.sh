# The queue's file and an outbox keep SQLite's locks beside a second copy of SQLite, a stray close and a fork.
[ -e "$BUILD/liblambdainvoke-sqlite.so" ] || { echo 'liblambdainvoke-sqlite is not built'; exit 77; }
[ -z "${SAN:-}" ] || { echo 'the library needs the runtime of the sanitizers'; exit 77; }
[ -f "$(${CC:-cc} -print-file-name=libsqlite3.a)" ] || { echo 'libsqlite3.a is missing'; exit 77; }
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m embedding.sqlite_locks "$@"
