# The programs in regressions/ have the right results on SQLite as binaries of release 0.8. regressions-0.7.sh also compiles them again.
[ -z "${SAN:-}" ] || { echo 'the binaries of a release need libraries without sanitizers'; exit 77; }
release=0.8
. "$(dirname "$0")/tools/regressions.sh"
regressions linked sqlite
report
