# While the main loop waits, the server goes on serving clients and running functions
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m server.main_loop
