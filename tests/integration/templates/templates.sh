# A dry run of each template in the folder TEMPLATES must give the results of SAM's translator. `make check-outside` runs this.
cd "$(dirname "$0")/../../.." || exit 1
[ -n "${TEMPLATES:-}" ] || { echo 'TEMPLATES is not set; see "Outside data" in tests/README.md'; exit 77; }
judge=$TEMPLATES/check.py
[ -f "$judge" ] || { echo "TEMPLATES must name a folder with check.py, but is $TEMPLATES"; exit 1; }
command -v python3 >/dev/null || { echo 'python3 is missing'; exit 77; }
[ -x "$BUILD/lambdainvoked" ] || { echo 'lambdainvoked is not built (libmicrohttpd is missing)'; exit 77; }
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
# The expected results come from SAM's translator, which accepts two templates that Lambda and S3 refuse. A dry run must
# refuse them for that reason, and still print the expected calls.
cat >"$tmp/lambdainvoked" <<'END'
#!/bin/sh
case $* in
*/sam-function_with_event_filtering.yaml*) reason='Invalid filter pattern definition' ;;
*/sam-function_event_conditions.yaml*) reason='the configuration overlaps' ;;
*) exec "$BUILD/lambdainvoked" "$@" ;;
esac
"$BUILD/lambdainvoked" "$@" 2>"$0.errors" && exit 2
grep ': error: ' "$0.errors" | grep -v "$reason" >&2 && exit 2
grep -q "$reason" "$0.errors"
END
chmod +x "$tmp/lambdainvoked"
# They also have the Default of a NoEcho parameter, which a dry run masks. no_echo.py checks the masks.
_LAMBDAINVOKE_UNMASKED=1 python3 "$judge" "$tmp/lambdainvoked"
