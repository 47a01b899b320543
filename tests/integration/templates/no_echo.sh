# the values of NoEcho parameters are masked, and the files that hold them are private
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m templates.no_echo
