# a data file that is saved during an invocation is reloaded, if the function's code is read-only
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m develop.saved_data
