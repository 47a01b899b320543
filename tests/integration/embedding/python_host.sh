# examples/jobs/lijobs.py behind Flask and gunicorn, on SQLite and PostgreSQL, through a kill and a rolling deployment.
[ -e "$BUILD/liblambdainvoke-sqlite.so" ] || { echo 'liblambdainvoke-sqlite is not built'; exit 77; }
[ -e "$BUILD/liblambdainvoke-postgres.so" ] || { echo 'liblambdainvoke-postgres is not built'; exit 77; }
[ -z "${SAN:-}" ] || { echo 'the library needs the runtime of the sanitizers'; exit 77; }
[ -x "$VENV/bin/gunicorn" ] && [ -d "$VENV/libraries/psycopg" ] || { echo 'gunicorn or psycopg is missing: make all-deps'; exit 77; }
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m embedding.python_host "$@"
