# The programs, symbols, data folders and server of release 0.2 work with today's libraries. database-0.2.sh has its PostgreSQL dump, and
# tests/packages runs the tests of its Python and Node packages.
release=0.2
. "$(dirname "$0")/tools/release.sh"

# Today's server opens the data folders, and so does the server of 0.2 with today's libraries.
servers()
{
    has_server || return 0
    folders "$BUILD"
    [ -z "${SAN:-}" ] || return 0
    gzip -dc "$frozen/server.tar.gz" | tar -x -C "$tmp" && compile linked lambdainvoked "$tmp"/server/*.c '-DHOST_PARTS="sqlite",' ||
        { note 'bad the server of 0.2 does not compile'; return; }
    folders "$cache/linked"
}

servers
[ -n "${SAN:-}" ] || { layout; symbols; programs rebuilt; programs linked; }
report
