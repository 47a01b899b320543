# The programs in regressions/ have the right results on PostgreSQL, when they are compiled again and as binaries of release 0.7.
release=0.7
. "$(dirname "$0")/tools/regressions.sh"
regressions rebuilt postgres
[ -n "${SAN:-}" ] || regressions linked postgres
report
