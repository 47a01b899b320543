# bare_workers.sh - the example workers for Node.js and Go pass a cancel on, and a deployment costs a long job no attempt.
# Their copies here have a grace period of one second, and a handler that runs until it is cancelled.
set -eu
. tests/support/wait.sh
[ -z "${SAN:-}" ] || { echo 'Node.js and Go cannot load a library with sanitizers'; exit 77; }
command -v go >/dev/null && command -v sqlite3 >/dev/null && [ -d "$VENV/koffi/node_modules/koffi" ] ||
    { echo 'Go, sqlite3 or koffi is missing: make all-deps'; exit 77; }
top=$PWD built=$(cd "$BUILD" && pwd) tmp=$(mktemp -d) worker=
trap '[ -z "$worker" ] || kill -9 $worker; rm -rf "$tmp"' EXIT
export NODE_PATH="$(cd "$VENV" && pwd)/koffi/node_modules" LD_LIBRARY_PATH="$built"
cd "$tmp"

sed -e 's/GRACE_MS = 8000/GRACE_MS = 1000/; s/ship({ order })/ship({ order }, signal)/' \
    -e '/ships order/a await require("node:timers/promises").setTimeout(90000, 0, { signal }).catch(() => console.log("told"))' \
    "$top/examples/jobs/worker.js" >worker.js
sed -e '/#cgo/d; s/8 \* time.Second/time.Second/; s/ship(_ context/ship(ctx context/' \
    -e '/ships order/a select { case <-ctx.Done(): fmt.Println("told"); case <-time.After(90 * time.Second): }' \
    "$top/examples/jobs/worker.go" >worker.go
CGO_CPPFLAGS="-I$top/include" CGO_LDFLAGS="-L$built -llambdainvoke-sqlite -llambdainvoke" GOPROXY=off go build -buildvcs=false worker.go

await_line() # text
{
    wait_until grep -q "$1" out || { cat out; exit 1; }
}

# Three crashes would fail the job for good. The first three workers are killed during their grace period.
for command in 'node worker.js' ./worker; do
    rm -f shop.db*
    sqlite3 shop.db 'PRAGMA journal_mode = WAL' >/dev/null
    for deployment in 1 2 3 4 5; do
        : >out
        $command shop.db >>out 2>&1 &
        worker=$!
        await_line ready
        [ $deployment != 1 ] ||
            sqlite3 -cmd '.timeout 30000' shop.db "INSERT INTO lambdainvoke_outbox (function, payload) VALUES ('ship', '{\"order\":1}')"
        await_line 'ships order 1'
        if [ $deployment = 5 ]; then
            id=$("$built/lambdainvoke" jobs shop.db.jobs list --state running | grep -oE '[0-9a-f-]{36}')
            "$built/lambdainvoke" jobs shop.db.jobs cancel "$id" >/dev/null
            await_line told
        fi
        kill $worker
        await_line stopping
        if [ $deployment -le 3 ]; then
            kill -9 $worker || :
            wait $worker || :
        else
            wait $worker
        fi
        worker=
    done
done
echo 'both workers kept a job through four deployments, and passed its cancel on'
