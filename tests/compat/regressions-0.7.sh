# The programs in regressions/ have the right results on SQLite, when they are compiled again and as binaries of release 0.7.
release=0.7
. "$(dirname "$0")/tools/regressions.sh"
regressions rebuilt sqlite
[ -n "${SAN:-}" ] || regressions linked sqlite
report
