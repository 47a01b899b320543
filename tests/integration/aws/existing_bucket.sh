# the Serverless Framework's event for an existing bucket becomes a trigger
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m aws.existing_bucket
