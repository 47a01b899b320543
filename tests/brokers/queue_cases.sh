#!/bin/sh
# queue_cases.sh [KIND...] - runs queue_cases.py in a network namespace. Run `make all all-deps broker-deps` first.
set -eu
cd "$(dirname "$0")/../.."
exec unshare -rn "${VENV:-build/venv}/bin/python3" -B tests/brokers/queue_cases.py "$@"
