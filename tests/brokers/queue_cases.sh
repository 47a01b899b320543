#!/bin/sh
# queue_cases.sh [KIND...] - runs queue_cases.py in a network namespace. Run `make all all-deps broker-deps` first.
set -eu
cd "$(dirname "$0")/../.."
build=$(cd "${BUILD:-build}" && pwd)
export QUEUE_CONSUMER="$build/queue_consumer"
"${CC:-cc}" -Iinclude tests/brokers/queue_consumer.c -o "$QUEUE_CONSUMER" -L"$build" -Wl,-rpath,"$build" \
    -llambdainvoke-amqp -llambdainvoke-aws -llambdainvoke
exec unshare -rn "${VENV:-build/venv}/bin/python3" -B tests/brokers/queue_cases.py "$@"
