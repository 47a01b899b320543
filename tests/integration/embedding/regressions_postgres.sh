# An edited trigger or schedule of regressions.cc has the right results on PostgreSQL.
exec sh "$(dirname "$0")/regressions.sh" postgres
