# a durable function in Go: what AWS's SDK for durable executions sends and reads, by aws-sdk-go-v2
command -v go >/dev/null || { echo 'go is missing: make all-deps'; exit 77; }
[ -f "$GODIR/sdk/go.sum" ] || { echo 'aws-sdk-go-v2 is not there: make all-deps'; exit 77; }
mkdir -p "$GODIR/sdk/durable"
cp tests/integration/durable/durable_go.go "$GODIR/sdk/durable/main.go" || exit 1
# With CGO_ENABLED=0, Go could not use the SDK that `make all-deps` has compiled.
( cd "$GODIR/sdk" && GOFLAGS=-mod=mod GOPROXY=off go build -o durable/bootstrap ./durable ) || exit 1
cd tests/integration && exec "${PYTHON:-python3}" -m durable.durable_go
