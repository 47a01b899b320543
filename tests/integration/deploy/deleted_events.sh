# events wait for a function that a template has dropped or that cannot run, in memory, SQLite and PostgreSQL
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m deploy.deleted_events
