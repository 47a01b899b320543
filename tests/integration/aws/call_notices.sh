# an SDK call that is refused, cannot be forwarded or is for another region is logged once
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m aws.call_notices
