#!/bin/sh
# Amazon Kinesis Data Streams: kinesis-mock, which saves its streams when it is stopped, after it has waited 30 seconds for
# idle connections. The interval of its periodic saves is long, because each save takes seconds and empties the file first.
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/lib.sh"

program=$VENV/node/node_modules/kinesis-local

again() {
    # shellcheck disable=SC1091
    . "$DIR/env"
    spawn env KINESIS_MOCK_PLAIN_PORT="${KINESIS_ENDPOINT##*:}" KINESIS_MOCK_TLS_PORT="$TLS_PORT" \
        KINESIS_MOCK_CERT_PATH="$program/server.json" CREATE_STREAM_DURATION=20ms \
        SHOULD_PERSIST_DATA=true PERSIST_PATH="$DIR/state" PERSIST_INTERVAL=1h \
        node -r "$DIR/loopback.js" "$program/main.js"
    wait_for 60 curl -sf "$KINESIS_ENDPOINT/healthcheck"
}

start() {
    need node curl "$program/main.js"
    # shellcheck disable=SC2046 # two numbers
    set -- $(reserve_ports 2)
    mkdir -p "$DIR/state"
    # It has no setting for the address and would listen on every one.
    cat >"$DIR/loopback.js" <<-'END'
	const { Server } = require('net');
	const listen = Server.prototype.listen;
	Server.prototype.listen = function (to, ...rest) {
	    const port = typeof to === 'object' ? to.port : to;
	    const done = rest.filter((x) => typeof x === 'function');
	    return listen.call(this, { port, host: '127.0.0.1' }, ...done);
	};
	END
    put_env KINESIS_ENDPOINT "http://127.0.0.1:$1"
    put_env TLS_PORT "$2"
    again
}

run_recipe "$@"
