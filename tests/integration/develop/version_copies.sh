# a published version runs from a copy of its code and its layers, so an alias can be rolled back, also after a restart
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m develop.version_copies
