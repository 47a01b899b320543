# --keep-going, the list of what stops functions, and the same list from a dry run
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m develop.keep_going
