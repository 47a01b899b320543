# without --allow-code, no client chooses what a template's function runs, also not through a previous run or another server
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m deploy.sealed_functions
