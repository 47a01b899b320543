# The programs, symbols, data folders and server of release 0.2 work with today's libraries. database.sh has its PostgreSQL dump, and
# tests/packages runs the tests of its Python and Node packages.
release=0.2
. "$(dirname "$0")/tools/release.sh"

folders() # the folder of a server
{
    if BUILD=$1 "${PYTHON:-python3}" "$frozen/data/stored.py" folder "$cache/linked/module.so"; then note 'ok folders'
    else note "bad $1/lambdainvoked with the data folders"; fi
}

# Today's server opens the data folders, and so does the server of 0.2 with today's libraries.
servers()
{
    case ${LEFT_OUT:-} in *lambdainvoked~* | *-sqlite~* | *code~over*) note 'left-out the servers'; return ;; esac
    command -v curl >/dev/null && command -v "${PYTHON:-python3}" >/dev/null || { note 'left-out the servers'; return; }
    compile linked module.so "$frozen/data/module.c" -shared -fPIC || { note 'bad module.c does not compile'; return; }
    folders "$BUILD"
    [ -z "${SAN:-}" ] || return 0
    gzip -dc "$frozen/server.tar.gz" | tar -x -C "$tmp" && compile linked lambdainvoked "$tmp"/server/*.c '-DHOST_PARTS="sqlite",' ||
        { note 'bad the server of 0.2 does not compile'; return; }
    folders "$cache/linked"
}

servers
[ -n "${SAN:-}" ] || { layout; symbols; programs rebuilt; programs linked; }
report
