# shellcheck shell=sh
# What the server recipes beside this file have in common. They source it with
# their own arguments: start DIR, or stop DIR.
#
# A recipe defines start() and ends with `run_recipe "$@"`. start() calls:
#   need_deb PACKAGE...        install Debian packages, starting no service
#   need_jars NAME G:A:V...    set $jars to a folder with these and what they need
#   need_npm NAME VERSION      set $npm to a folder with node_modules
#   need_pip NAME VERSION      set $venv to a virtual environment
#   need_go NAME MODULE VER    set $gobin to a folder with the command
#   reserve_ports N            print N loopback ports, reserved until the stop
#   spawn COMMAND...           run it in the background, note its process id
#   wait_for SECONDS COMMAND   until COMMAND succeeds, or a spawned process dies
#   put_env NAME VALUE         add a line to DIR/env
# and again() starts what start() has made once more, on the same ports and data.
#
# Everything installed is pinned and kept in $LI_SERVERS_CACHE (by default below
# the user's cache folder); Debian packages go to the system and need root.

set -eu

cache=${LI_SERVERS_CACHE:-${XDG_CACHE_HOME:-${HOME:?}/.cache}/lambdainvoke/servers}

die() {
    echo "${0##*/}: $*" >&2
    exit 1
}

# --- installing -------------------------------------------------------------

# Run the rest of the arguments holding the cache's lock, so that two recipes
# started together install once. The lock ends with the subshell.
locked() {
    mkdir -p "$cache"
    (
        flock -w 900 9 || die "another install holds $cache/lock"
        "$@"
    ) 9>"$cache/lock"
}

need_deb() {
    missing=
    for package; do
        dpkg-query -W -f='${Status}' "$package" 2>/dev/null |
            grep -q 'ok installed' || missing="$missing $package"
    done
    [ -z "$missing" ] && return
    [ "$(id -u)" = 0 ] || die "as root: apt-get install$missing"
    locked install_debs "$missing"
}

# A server package would start its service, which may listen on every address.
# policy-rc.d is Debian's way to refuse that; lay one for the time of the call.
install_debs() {
    policy=/usr/sbin/policy-rc.d
    ours=
    if [ ! -e "$policy" ]; then
        ours=$policy
        printf '#!/bin/sh\nexit 101\n' >"$policy"
        chmod 755 "$policy"
    fi
    code=0
    # shellcheck disable=SC2086 # a list of names
    { apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y \
        --no-install-recommends -o DPkg::Lock::Timeout=600 $1; } \
        >"$cache/apt.log" 2>&1 || code=$?
    [ -z "$ours" ] || rm -f "$ours"
    [ "$code" = 0 ] || die "apt-get failed, see $cache/apt.log"
}

# Install into a folder beside the final one and rename it when all is there.
installed() {
    [ -d "$1" ] || locked install_into "$@"
}

install_into() {
    target=$1
    shift
    [ -d "$target" ] && return
    part=$target.part
    rm -rf "$part"
    mkdir -p "$part"
    "$@" >"$target.log" 2>&1 || die "install failed, see $target.log"
    mv "$part" "$target"
}

need_jars() {
    # The list is in the name, so that a recipe that was changed installs anew.
    jars=$cache/$1-$(echo "$*" | cksum | cut -d' ' -f1)
    shift
    installed "$jars" fetch_jars "$@"
}

fetch_jars() {
    {
        echo '<project><modelVersion>4.0.0</modelVersion>'
        echo '<groupId>x</groupId><artifactId>x</artifactId><version>1</version>'
        echo '<packaging>pom</packaging><dependencies>'
        for coordinate; do
            version=${coordinate##*:}
            name=${coordinate%:*}
            echo "<dependency><groupId>${name%%:*}</groupId>"
            echo "<artifactId>${name#*:}</artifactId>"
            echo "<version>$version</version></dependency>"
        done
        echo '</dependencies></project>'
    } >"$part/pom.xml"
    mvn -B -q -f "$part/pom.xml" dependency:copy-dependencies \
        -DincludeScope=runtime -DoutputDirectory="$part"
}

need_npm() {
    npm=$cache/$1-$2
    installed "$npm" fetch_npm "$1@$2"
}

fetch_npm() {
    npm install --prefix "$part" --no-audit --no-fund "$1"
}

need_pip() {
    venv=$cache/$1-$2
    [ -d "$venv" ] || locked fetch_pip "$venv" "$1==$2"
}

# A virtual environment holds its own path, so it cannot be renamed.
fetch_pip() {
    [ -d "$1" ] && return
    { python3 -m venv "$1" && "$1/bin/pip" install "$2"; } >"$1.log" 2>&1 || {
        rm -rf "$1"
        die "install failed, see $1.log"
    }
}

need_go() {
    gobin=$cache/$1-$3
    installed "$gobin" fetch_go "$2@$3"
}

fetch_go() {
    GOBIN=$part go install "$1"
}

# --- running ----------------------------------------------------------------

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
        all_alive || give_up "it ended while starting"
        [ "$(date +%s)" -lt "$end" ] || give_up "no answer in time"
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

# Ask each process to end, the last started first; after 30 seconds insist.
stop() {
    [ -f "$DIR/pid" ] || return 0
    for pid in $(tac "$DIR/pid" | tr '\n' ' '); do
        alive "$pid" || continue
        kill "$pid" 2>/dev/null || :
        tries=0
        while alive "$pid"; do
            tries=$((tries + 1))
            [ "$tries" -ne 300 ] || kill -9 "$pid" 2>/dev/null || :
            [ "$tries" -lt 400 ] || die "process $pid does not end"
            sleep 0.1
        done
    done
    rm -f "$DIR/pid" "$DIR/born"
}

run_recipe() {
    [ $# -eq 2 ] || die "usage: ${0##*/} start|stop|again DIR"
    case $1 in
    start)
        mkdir -p "$2"
        DIR=$(cd "$2" && pwd)
        [ ! -f "$DIR/pid" ] || ! all_alive || die "already running in $DIR"
        rm -f "$DIR/env" "$DIR/pid" "$DIR/born" "$DIR/log"
        release_ports
        start
        ;;
    stop)
        [ -d "$2" ] || die "no such folder: $2"
        DIR=$(cd "$2" && pwd)
        stop
        release_ports
        ;;
    again)
        DIR=$(cd "$2" && pwd)
        stop
        : >"$DIR/log"
        again
        ;;
    *) die "usage: ${0##*/} start|stop|again DIR" ;;
    esac
}
