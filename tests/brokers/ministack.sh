# shellcheck shell=sh
# What sqs.sh and dynamodb.sh have in common: ministack, which keeps what it has when it is ended and begins again.
# They source it, set $services and $place, and end with `run_recipe "$@"`.
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/lib.sh"

program=$VENV/ministack/bin/ministack

again() {
    # shellcheck disable=SC1091
    . "$DIR/env"
    # Unless told, it listens on every address, opens ports for other services
    # and removes containers that it takes for its own.
    spawn env BIND_HOST=127.0.0.1 GATEWAY_PORT="${MINISTACK##*:}" SERVICES="${services:?}" PERSIST_STATE=1 STATE_DIR="$DIR/state" \
        IOT_MTLS_ENABLED=0 SFTP_ENABLED=0 DOCKER_HOST="unix://$DIR/none" TMPDIR="$DIR" "${program%/*}/python3" "${begin:-$program}"
    wait_for 60 curl -sf "$MINISTACK/_ministack/ready"
}

start() {
    need curl "$program"
    mkdir -p "$DIR/state"
    put_env MINISTACK "http://127.0.0.1:$(reserve_ports 1)"
    # shellcheck disable=SC1091
    . "$DIR/env"
    put_env "${place:?}" "$MINISTACK"
    again
}
