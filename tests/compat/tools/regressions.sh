# regressions.sh - builds ../regressions/programs.cc and runs its checks. A script sets `release`, and sources this file instead of release.sh.
own_sources=tests/compat/regressions/programs.cc
. "$(dirname "$0")/tools/release.sh"

regressions() # rebuilt or linked, sqlite or postgres
{
    case ${LEFT_OUT:-} in *-sqlite~* | *-postgres~*) note 'left-out the regressions'; return ;; esac
    can_build "$own_sources" && command -v "${PYTHON:-python3}" >/dev/null || { note 'left-out the regressions'; return; }
    compile "$1" programs "$own_sources" || { note "bad regressions ($1): programs.cc does not compile"; return; }
    [ "$1" = linked ] && version=$release || version=today
    "${PYTHON:-python3}" tests/compat/regressions/check.py "$2" "$version" "$cache/$1/programs"
    case $? in
        0) note 'ok regressions' ;;
        77) exit 77 ;;
        *) note "bad regressions ($1, $2)" ;;
    esac
}
