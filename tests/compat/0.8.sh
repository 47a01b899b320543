# The programs, symbols, job queues and declared wiring of release 0.8 work with today's libraries. database-0.8.sh has its PostgreSQL dump,
# and README.md says where its guides run.
release=0.8
. "$(dirname "$0")/tools/release.sh"

stored() # rebuilt or linked
{
    case ${LEFT_OUT:-} in *-sqlite~* | *-postgres~*) note 'left-out the stored data'; return ;; esac
    can_build "$frozen/data/jobs.cc" && command -v "${PYTHON:-python3}" >/dev/null || { note 'left-out the stored data'; return; }
    if compile "$1" stored "$frozen/data/jobs.cc" && "${PYTHON:-python3}" "$frozen/data/stored.py" folder "$cache/$1/stored"; then note 'ok stored data'
    else note "bad stored data ($1)"; fi
}

# People have copied examples/bootstrap into their programs.
bootstrap()
{
    pkg-config --exists libcurl || { note 'left-out the bootstrap'; return; }
    # shellcheck disable=SC2046  # these are several words
    if compile rebuilt bootstrap "$source"/examples/bootstrap/*.c $(pkg-config --cflags --libs libcurl); then note 'ok bootstrap'
    else note 'bad bootstrap'; fi
}

calls() # rebuilt or linked
{
    program "$1" calls cat "$frozen/calls.out" "$frozen/calls.c"
}

stored rebuilt
calls rebuilt
[ -n "${SAN:-}" ] || { layout; symbols; bootstrap; calls linked; stored linked; }
report
