# example_consumer.sh - runs examples/consumer on librdkafka's mock cluster.
[ -x "$BUILD/examples/consumer" ] || { echo 'examples/consumer is not built: make all-deps'; exit 77; }
CONSUMER=$(cd "$BUILD" && pwd)/examples/consumer
export CONSUMER
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m embedding.example_consumer
