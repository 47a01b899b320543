# The programs, symbols, job queues, wiring and consumers of release 0.7 work with today's libraries. database-0.7.sh has its PostgreSQL dump,
# and README.md says where its guides run.
release=0.7
. "$(dirname "$0")/tools/release.sh"

stored() # rebuilt or linked
{
    case ${LEFT_OUT:-} in *-sqlite~* | *-postgres~*) note 'left-out the stored data'; return ;; esac
    can_build "$frozen/data/jobs.cc" && command -v "${PYTHON:-python3}" >/dev/null || { note 'left-out the stored data'; return; }
    if compile "$1" stored "$frozen/data/jobs.cc" && "${PYTHON:-python3}" "$frozen/data/stored.py" folder "$cache/$1/stored"; then note 'ok stored data'
    else note "bad stored data ($1)"; fi
}

stored rebuilt
[ -n "${SAN:-}" ] || { layout; symbols; programs rebuilt; programs linked; stored linked; }
report
