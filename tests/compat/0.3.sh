# The programs, symbols and data folders of release 0.3 work with today's libraries. database-0.3.sh has its PostgreSQL dump, and
# README.md says where the examples of its packages run.
release=0.3
. "$(dirname "$0")/tools/release.sh"

! has_server || folders "$BUILD"
[ -n "${SAN:-}" ] || { layout; symbols; programs rebuilt; programs linked; }
report
