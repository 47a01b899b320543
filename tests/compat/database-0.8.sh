# Today's job queue opens the PostgreSQL database of release 0.8, finishes the work that waits in it, and prunes its wiring.
release=0.8
. "$(dirname "$0")/tools/release.sh"
[ -e "$BUILD/liblambdainvoke-postgres.so" ] || { echo 'liblambdainvoke-postgres is not built (libpq is missing)'; exit 77; }
compile linked jobs "$frozen/data/jobs.cc" || exit 1
"${PYTHON:-python3}" "$frozen/data/stored.py" database "$cache/linked/jobs"
