# sample_shapes.sh - samples beside those of other projects, member by member (TRG-37, TRG-219). Theirs are not ours to ship.
theirs=${SAMPLE_EVENTS:-}
[ -n "$theirs" ] || { echo 'SAMPLE_EVENTS is not set; see "Outside data" in tests/README.md'; exit 77; }
[ -d "$theirs" ] || { echo "SAMPLE_EVENTS must name a folder, but is $theirs"; exit 1; }
command -v "${PYTHON:-python3}" >/dev/null || { echo 'python3 is missing'; exit 77; }
. tests/integration/events_made
PYTHONDONTWRITEBYTECODE=1 "${PYTHON:-python3}" tests/integration/sample_shapes.py "$made" "$theirs"
