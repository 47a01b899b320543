# The programs of regressions.cc have the right results on SQLite. regressions_postgres.sh passes the argument `postgres`.
for part in sqlite postgres; do
    [ -e "$BUILD/liblambdainvoke-$part.so" ] || { echo "liblambdainvoke-$part is not built"; exit 77; }
done
${CXX:-c++} --version >/dev/null 2>&1 || { echo 'there is no C++ compiler'; exit 77; }
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
cd "$(dirname "$0")/.." || exit 1

# shellcheck disable=SC2086  # no word without SAN
${CXX:-c++} -std=c++17 ${SAN:+-fsanitize=$SAN} -Wall -Wextra -Werror -pthread -I../../include embedding/regressions.cc -o "$tmp/programs" \
    -L"$BUILD" -Wl,-rpath,"$BUILD" -llambdainvoke-sqlite -llambdainvoke-postgres -llambdainvoke || exit 1
"${PYTHON:-python3}" -m embedding.regressions "${1:-sqlite}" "$tmp/programs"
