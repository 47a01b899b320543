# a protection that the server cannot check responds with 501, except with --admin
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m deploy.stand_ins
