# The tests of examples/test-kit, outside the checkout and against an installed library: with Check through pkg-config, and with
# GoogleTest through find_package. They must fail with a report if the template changes. single_projects.sh tries FetchContent.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
command -v cmake >/dev/null && pkg-config --exists check gtest || { echo 'CMake, Check or GoogleTest is missing: make all-deps'; exit 77; }
set -eu
prefix=$(cd "$BUILD/guides/prefix" && pwd -P)
export PKG_CONFIG_PATH="$prefix/lib/pkgconfig" LD_LIBRARY_PATH="$prefix/lib"
unset MAKEFLAGS CFLAGS CXXFLAGS
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
cp -R examples/test-kit/. "$tmp"
cd "$tmp"
prints() # the exit status, a text, a command
{
    status=0
    env -i LD_LIBRARY_PATH="$LD_LIBRARY_PATH" "$3" >log 2>&1 || status=$?
    [ "$status" = "$1" ] && grep -qF "$2" log || { cat log; echo "$3 must exit with $1, and print: $2"; exit 1; }
}

# shellcheck disable=SC2046  # flags
${CC:-cc} -DNDEBUG -Wall -Wextra -Werror c/test_shop.c -o test_shop $(pkg-config --cflags --libs lambdainvoke-template check)
{ cmake -B build -DCMAKE_PREFIX_PATH="$prefix" -DCMAKE_CXX_FLAGS='-DNDEBUG -Wall -Wextra -Werror' && cmake --build build; } >log 2>&1 || { cat log; exit 1; }
prints 0 'Checks: 6, Failures: 0' ./test_shop
prints 0 '[  PASSED  ] 6 tests' build/test_shop

sed -i 's/rail/ship/' template.yaml
prints 1 'shop-ship logs shipped by ship' build/test_shop
sed -i 's/  Ship:/  ShipFunction:/' template.yaml
prints 1 'there is no function "Ship"; these exist: shop-ship, ShipFunction' ./test_shop
echo 'six tests with Check, and six with GoogleTest'
