# A job queue opens on a disk that has no free byte: a small tmpfs (unshare and mount of util-linux).
[ -e "$BUILD/liblambdainvoke-sqlite.so" ] || { echo 'liblambdainvoke-sqlite is not built'; exit 77; }
[ -e "$BUILD/liblambdainvoke-postgres.so" ] || { echo 'liblambdainvoke-postgres is not built'; exit 77; }
[ -z "${SAN:-}" ] || { echo 'the library needs the runtime of the sanitizers'; exit 77; }
unshare -rm true 2>/dev/null || { echo 'a mount name space of our own is not allowed here'; exit 77; }
cd "$(dirname "$0")/.." || exit 1
exec unshare -rm "${PYTHON:-python3}" -m embedding.jobs_full_disk "$@"
