# shellcheck shell=sh
# The functions that the server scripts in this folder share. Each script is run as
# `NAME.sh start|halt|again|stop|kill DIR`. `halt` stops the server but keeps its ports
# reserved, and `again` restarts it. `kill` is `stop` with SIGKILL.
#
# A script defines start() and again(), and ends with `run_recipe "$@"`. again()
# starts the server with the ports and data that start() has prepared. They call:
#   need COMMAND|PATH...       exit with status 77 unless these are installed
#   reserve_ports N            print N loopback ports, reserved until the stop
#   spawn COMMAND...           run it in the background, note its process id
#   wait_for SECONDS COMMAND   until COMMAND succeeds, or a spawned process dies
#   put_env NAME VALUE         add a line to DIR/env
#
# `make broker-deps` installs the servers into $VENV (default: build/venv).

set -eu

root=$(cd "$(dirname "$0")/../.." && pwd)
VENV=${VENV:-build/venv}
case $VENV in /*) ;; *) VENV=$root/$VENV ;; esac
stop_signal=TERM

die() {
    echo "${0##*/}: $*" >&2
    exit 1
}

need() {
    for name; do
        case $name in
        /*) [ ! -e "$name" ] || continue ;;
        *) ! command -v "$name" >/dev/null || continue ;;
        esac
        echo "${name#"$root"/} is missing; run make broker-deps" >&2
        exit 77
    done
}

reserve_ports() {
    python3 -B "$(dirname "$0")/hold_ports.py" "$1" "$DIR/ports"
}

release_ports() {
    rm -f "$DIR/ports"
}

listening() {
    perl -MIO::Socket::INET -e 'exit !IO::Socket::INET->new(Timeout => 1,
        PeerAddr => "127.0.0.1", PeerPort => $ARGV[0])' "$1"
}

# /proc/PID/stat without the name, which may hold blanks: state is the first
# field, the start time the twentieth.
stat_of() {
    sed 's/.*) //' "/proc/$1/stat" 2>/dev/null
}

# `exec` so that the id is the command's own; it refuses a shell function.
spawn() {
    (exec "$@") </dev/null >>"$DIR/log" 2>&1 &
    echo $! >>"$DIR/pid"
    echo "$! $(stat_of $! | cut -d' ' -f20)" >>"$DIR/born"
}

# True while the process that we started under this id lives: a zombie does
# not, and neither does a later process that was given the same id.
alive() {
    now=$(stat_of "$1")
    case $now in
    '' | Z*) return 1 ;;
    esac
    grep -qx "$1 $(echo "$now" | cut -d' ' -f20)" "$DIR/born"
}

all_alive() {
    while read -r pid; do
        alive "$pid" || return 1
    done <"$DIR/pid"
}

wait_for() {
    end=$(($(date +%s) + $1))
    shift
    until "$@" >/dev/null 2>&1; do
        all_alive || give_up "the server exited while starting"
        [ "$(date +%s)" -lt "$end" ] || give_up "the server did not become ready in time"
        sleep 0.1
    done
}

give_up() {
    tail -n 20 "$DIR/log" >&2
    stop
    release_ports
    die "$1; see $DIR/log"
}

put_env() {
    printf "%s='%s'\n" "$1" "$2" >>"$DIR/env"
}

# Send SIGTERM to each process, the last started first, and SIGKILL after five
# minutes. The emulators lose their data if they are killed, and on a busy machine
# kinesis-mock takes more than two minutes to save it.
stop() {
    [ -f "$DIR/pid" ] || return 0
    for pid in $(tac "$DIR/pid" | tr '\n' ' '); do
        alive "$pid" || continue
        kill -s "$stop_signal" "$pid" 2>/dev/null || :
        tries=0
        while alive "$pid"; do
            tries=$((tries + 1))
            [ "$tries" -ne 3000 ] || kill -9 "$pid" 2>/dev/null || :
            [ "$tries" -lt 3100 ] || die "process $pid does not end"
            sleep 0.1
        done
    done
    rm -f "$DIR/pid" "$DIR/born"
}

run_recipe() {
    [ $# -eq 2 ] || die "usage: ${0##*/} start|halt|again|stop|kill DIR"
    case $1 in
    start)
        mkdir -p "$2"
        DIR=$(cd "$2" && pwd)
        [ ! -f "$DIR/pid" ] || ! all_alive || die "already running in $DIR"
        rm -f "$DIR/env" "$DIR/pid" "$DIR/born" "$DIR/log"
        release_ports
        start
        ;;
    stop | kill)
        [ "$1" = stop ] || stop_signal=KILL
        [ -d "$2" ] || die "no such folder: $2"
        DIR=$(cd "$2" && pwd)
        stop
        release_ports
        ;;
    halt)
        DIR=$(cd "$2" && pwd)
        stop
        ;;
    again)
        DIR=$(cd "$2" && pwd)
        stop
        : >"$DIR/log"
        again
        ;;
    *) die "usage: ${0##*/} start|halt|again|stop|kill DIR" ;;
    esac
}
