# The package for Node: installed from its packed file alone, with no script and no compiler, it runs its tests as CommonJS and as a module;
# tsc --strict takes an example and refuses wrong events.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
command -v npm >/dev/null || { echo 'npm is missing'; exit 77; }
modules=$VENV/node/node_modules
[ -d "$modules/node-api-headers" ] || { echo 'node-api-headers is missing: make all-deps'; exit 77; }
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
fail() { echo "$@"; exit 1; }
quiet() { "$@" >"$tmp/log" 2>&1 || { grep -A 20 "^not ok" "$tmp/log" || tail -n 60 "$tmp/log"; fail "failed: $*"; }; }

quiet "${MAKE:-make}" -s MAKEFLAGS= BUILD="$BUILD" VENV="$VENV" node
packed=$BUILD/lambdainvoke-$VERSION.tgz
size=$(stat -c %s "$packed")

run_tests() # the folder of a package: its tests and the examples of its README pass in a project that has installed the packed file
(
    project=$(mktemp -d "$tmp/project.XXXXXX")
    cp -R "$1"/tests/. "$project"
    sed -n '/^```js$/,/^```$/{//!p}' "$1/README.md" >"$project/readme.test.js"
    cd "$project" || exit 1
    echo '{"private": true}' >package.json
    CC=false quiet npm install --offline --ignore-scripts --no-audit --no-fund "$packed"
    quiet node --test
    said=$(sed -n 's/^[#ℹ] pass \([0-9]*\)$/\1 tests pass/p' "$tmp/log")
    if [ -x "$modules/.bin/tsc" ] && [ -d "$modules/@types/node" ]; then
        mkdir -p node_modules/@types
        ln -s "$modules/@types/node" node_modules/@types/node
        ln -s "$modules/undici-types" node_modules/undici-types
        quiet "$modules/.bin/tsc" --strict --noEmit --module nodenext --target es2022 --types node types.ts
        said="$said, tsc"
    fi
    echo "$said"
)
today=$(run_tests examples/node) || fail "$today"
released=$(run_tests tests/compat/0.2/source/examples/node) || fail "$released"
installed=$(ls -d "$tmp"/project.*/node_modules | head -n 1)
like_aws=$("${PYTHON:-python3}" -B tests/packages/like_aws/check.py node "$installed" 2>&1) || { status=$?; echo "$like_aws"; exit $status; }
echo "$today; $((size / 1000)) KB; of release 0.2: $released; $like_aws"
