# The package for Node: installed from its packed file alone, with no script and no compiler, it runs its tests as CommonJS and as a module;
# tsc --strict takes an example and refuses wrong events.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
command -v npm >/dev/null || { echo 'npm is missing'; exit 77; }
modules=$VENV/node/node_modules
[ -d "$modules/node-api-headers" ] || { echo 'node-api-headers is missing: make all-deps'; exit 77; }
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
fail() { echo "$@"; exit 1; }
quiet() { "$@" >"$tmp/log" 2>&1 || { tail -n 60 "$tmp/log"; fail "failed: $*"; }; }

quiet "${MAKE:-make}" -s MAKEFLAGS= BUILD="$BUILD" VENV="$VENV" node
packed=$BUILD/lambdainvoke-$VERSION.tgz
size=$(stat -c %s "$packed")
cp examples/node/tests/* "$tmp"
sed -n '/^```js$/,/^```$/{//!p}' examples/node/README.md >"$tmp/readme.test.js"   # it runs as it stands
cd "$tmp" || exit 1
echo '{"private": true}' >package.json
CC=false quiet npm install --offline --ignore-scripts --no-audit --no-fund "$packed"
quiet node --test
said=$(sed -n 's/^[#ℹ] pass \([0-9]*\)$/\1 tests pass/p' log)
if [ -x "$modules/.bin/tsc" ] && [ -d "$modules/@types/node" ]; then
    mkdir -p node_modules/@types
    ln -s "$modules/@types/node" node_modules/@types/node
    ln -s "$modules/undici-types" node_modules/undici-types
    quiet "$modules/.bin/tsc" --strict --noEmit --module nodenext --target es2022 --types node types.ts
    said="$said, tsc"
fi
echo "$said; $((size / 1000)) KB"
