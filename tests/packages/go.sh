# The Go module in examples/go and its example, against an installed copy of the library, without a network.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
command -v go >/dev/null || { echo 'go is missing: make all-deps'; exit 77; }
prefix=$(cd "$BUILD/guides/prefix" && pwd -P) || exit 1
export GOPROXY=off GOFLAGS=-buildvcs=false PKG_CONFIG_PATH="$prefix/lib/pkgconfig" LD_LIBRARY_PATH="$prefix/lib"
tmp=$(mktemp -d) || exit 1
moto=
trap '[ -z "$moto" ] || kill "$moto"; rm -rf "$tmp"' EXIT
unset EMULATOR
if [ -x "$VENV/bin/moto_server" ]; then
    "$VENV/bin/moto_server" -H 127.0.0.1 -p 0 >"$tmp/moto.log" 2>&1 &
    moto=$!
    until EMULATOR=$(grep -so 'http://127.0.0.1:[0-9]*' "$tmp/moto.log"); do
        kill -0 "$moto" || { echo "moto's server did not start: $(cat "$tmp/moto.log")"; exit 1; }
        sleep 0.1
    done
    export EMULATOR
else
    echo 'skipped: the tests with an emulator need moto: make all-deps'
fi
cd examples/go || exit 1
for module in . example; do
    (cd $module && go list -deps -test >/dev/null 2>&1) || { echo "the Go modules for examples/go/$module are missing: make all-deps"; exit 77; }
done
[ -z "$(gofmt -l .)" ] || { echo 'gofmt would change:' "$(gofmt -l .)"; exit 1; }
# Compiling the standard library for the race detector is slow, so that is left to the runs that optimize the packages.
[ "${PACKAGE_OPTIMIZATION:-}" = -O0 ] && race= || race=-race
go test $race -count=1 ./... || exit 1
(cd example && go test -count=1) || exit 1
echo "the module${race:+ with -race}, and the example with the AWS SDK${EMULATOR:+ and moto}"
