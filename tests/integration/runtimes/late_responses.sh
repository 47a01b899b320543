# on Managed Instances, the late response, error or stream of an attempt that has timed out is not taken for that of its retry
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m runtimes.late_responses
