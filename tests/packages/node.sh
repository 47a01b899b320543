# The package for Node: installed from its packed file alone, with no script and no compiler, it runs its tests as CommonJS and as a module;
# tsc --strict takes an example and refuses wrong events. The common cases and the table of handlers also pass under vitest and jest, and each
# runner shows the report of a failed test.
[ -z "${SAN:-}" ] || { echo 'packages are built without sanitizers'; exit 77; }
command -v npm >/dev/null || { echo 'npm is missing'; exit 77; }
modules=$VENV/node/node_modules
for needed in vitest jest dynalite nock @aws-lambda-powertools/parameters; do
    [ -d "$modules/$needed" ] || { echo "$needed is missing: make all-deps"; exit 77; }
done
[ -n "$CAN_BUILD_NODE" ] || { echo "the WebAssembly compiler or libyaml's source is missing: make all-deps"; exit 77; }
tmp=$(mktemp -d) || exit 1
motos=
trap 'for moto in $motos; do kill "$moto"; done; rm -rf "$tmp"' EXIT
ln -s "$(cd "$modules" && pwd)" "$tmp/node_modules" # the projects below find the tools here
modules=$tmp/node_modules
export NO_COLOR=1 RULES=$PWD/tests/data/rules.json
export HANDLERS="$PWD/tests/data/handlers.json" GUIDE="$PWD/man/guide/testing-node-reference.md"
[ ! -d "$VENV/node-libraries/node_modules/pg" ] || LIBRARIES=$(cd "$VENV/node-libraries/node_modules" && pwd)
for folder in ${PG_BIN:-/usr/lib/postgresql/*/bin}; do [ ! -x "$folder/postgres" ] || PG_BIN=$folder; done
export LIBRARIES PG_BIN # tests are skipped without them
fail() { echo "$@"; exit 1; }
quiet() { "$@" >"$tmp/log" 2>&1 || { grep -A 20 "^not ok" "$tmp/log" || tail -n 60 "$tmp/log"; fail "failed: $*"; }; }

packed=$BUILD/lambdainvoke-$VERSION.tgz
size=$(stat -c %s "$packed")

mkdir "$tmp/bin" # npm installs it with this PATH, which has no compiler
for tool in node npm tail grep git basename sed uname; do ln -s "$(command -v $tool)" "$tmp/bin"; done

install_from_tag() # as RELEASING.md describes it, from a repository of this test
(
    export GIT_AUTHOR_NAME=test GIT_COMMITTER_NAME=test EMAIL=test@localhost npm_config_cache="$tmp/npm-cache"
    repository=$PWD
    git init -q "$tmp/tagged" && cd "$tmp/tagged" && git commit -q --allow-empty -m sources || exit 1
    quiet sh "$repository/lib/packaging/npm-tag.sh" "$packed" "npm-v$VERSION"
    [ -z "$(git status --porcelain)" ] || fail 'npm-tag.sh has changed the work tree or the index'
    cp -R "$repository/examples/node/tests" "$tmp/from-tag" && cd "$tmp/from-tag" || exit 1
    echo '{"private": true}' >package.json
    PATH=$tmp/bin quiet npm install --offline --no-audit --no-fund "git+file://$tmp/tagged#npm-v$VERSION"
    quiet node --test orders.test.js orders.test.mjs
)
install_from_tag || exit 1

start_moto() # the name of its log; sets url
{
    "$VENV/bin/moto_server" -H 127.0.0.1 -p 0 >"$tmp/$1" 2>&1 &
    motos="$motos $!"
    until url=$(grep -so 'http://127.0.0.1:[0-9]*' "$tmp/$1"); do
        kill -0 $! || fail "moto's server did not start: $(cat "$tmp/$1")"
        sleep 0.1
    done
}
if [ -x "$VENV/bin/moto_server" ]; then # the test files run at the same time, and three of them reset their emulator
    start_moto moto.log
    export EMULATOR="$url"
    start_moto rules-moto.log
    export RULES_EMULATOR="$url"
    start_moto explore-moto.log
    export EXPLORE_EMULATOR="$url"
fi

run_runner() # the summary that shows one failure, and a command: that failure is the intended one, and has the engine's report
{
    summary=$1
    shift
    rm -rf projects # of the previous runner; jest would refuse a package.json of theirs
    SHOW_A_REPORT=1 TZ=Asia/Tokyo "$@" >"$tmp/log" 2>&1
    for wanted in "$summary" 'Intake failed 3 times' 'at .*orders/app.js' 'accepting not json' '00:01:00  Intake: SyntaxError'; do
        grep -q "$wanted" "$tmp/log" || { tail -n 150 "$tmp/log"; fail "the output of $* lacks: $wanted"; }
    done
}

run_explored() # what shows the unstable test, and a command: it shows only the failing scenario, and a command that replays it
{
    unstable=$1
    shift
    SHOW_A_REPORT=1 "$@" >"$tmp/log" 2>&1
    for wanted in '8 scenarios ran, and none showed a bug' 'FAULT: Store crashes after its call dynamodb PutItem (shop/src/store/app.ts:' \
        'It fails in scenario 2 of 2' 'the test has seen 2 run' '2 scenarios ran, and none' \
        'To accept it, add the option accept: ."crash: Store: dynamodb PutItem"' "$unstable"; do
        grep -q "$wanted" "$tmp/log" || { tail -n 150 "$tmp/log"; fail "the output of $* lacks: $wanted"; }
    done
    ! grep 'the test has seen 1 run\|Failed Suites' "$tmp/log" || fail "$* shows more than the failing scenario"
    replay=$(sed -n 's/.*To run only this scenario: //p' "$tmp/log" | head -n 1 | sed "s|npx |$modules/.bin/|")
    ! SHOW_A_REPORT=1 sh -c "$replay" >"$tmp/log" 2>&1 || fail "this passes: $replay"
    grep -q 'fails in the replayed scenario' "$tmp/log" || { tail -n 150 "$tmp/log"; fail "this replays nothing: $replay"; }
    ! grep 'does not fit' "$tmp/log" || fail "this runs other tests, too: $replay"
}

run_runners()
{
    run_explored 'skipped 1$' node --test --test-reporter=spec runners/explore.node.js
    run_explored 'passed | 2 skipped' "$modules/.bin/vitest" run runners/explore.vitest.spec.mjs
    export TMPDIR="$tmp" # for jest's cache, also in the replay
    run_explored 'Tests: *1 failed, 1 skipped' "$modules/.bin/jest" runners/explore.jest.spec.js
    quiet "$modules/.bin/jest" runners/concurrent.jest.spec.js
    run_runner '^# fail 1$' node --test --test-reporter=tap runners/node.js
    run_runner 'Tests  *1 failed | [0-9]* passed' "$modules/.bin/vitest" run runners/vitest.spec.mjs
    run_runner 'Tests:  *1 failed, [0-9]* passed' node --experimental-vm-modules "$modules/.bin/jest" --cacheDirectory "$tmp/jest" runners/jest.spec.js
    quiet "$modules/.bin/tsc" --strict --noEmit --skipLibCheck --module nodenext --target es2022 --types node aws-types.ts vitest-types.mts runners/node.ts
}

# The package's tests and the examples of its README pass in a project that has installed the packed file.
run_tests()
(
    project=$(mktemp -d "$tmp/project.XXXXXX")
    cp -R examples/node/tests/. "$project"
    sed -n '/^```js$/,/^```$/{//!p}' examples/node/README.md >"$project/readme.test.js"
    cd "$project" || exit 1
    echo '{"private": true}' >package.json
    PATH=$tmp/bin quiet npm install --offline --ignore-scripts --no-audit --no-fund "$packed"
    quiet node --test --test-reporter=tap
    sed -n 's/^ *ok [0-9]* - \(.*\) # SKIP */skipped: \1: /p' "$tmp/log" >&2
    said=$(sed -n 's/^# pass \([0-9]*\)$/\1 tests pass/p' "$tmp/log")
    if [ -x "$modules/.bin/tsc" ] && [ -d "$modules/@types/node" ]; then
        quiet "$modules/.bin/tsc" --strict --noEmit --module nodenext --target es2022 --types node types.ts
        said="$said, tsc"
    else
        echo 'skipped: tsc or @types/node is missing: make all-deps' >&2
    fi
    quiet "$modules/.bin/esbuild" runners/node.ts --target=node20 --format=cjs --outfile=runners/node.js
    run_runners
    echo "$said, vitest, jest"
)
results=$(run_tests) || fail "$results"
installed=$(ls -d "$tmp"/project.*/node_modules | head -n 1)
like_aws=$("${PYTHON:-python3}" -B tests/packages/like_aws/check.py node "$installed" 2>&1) || { status=$?; echo "$like_aws"; exit $status; }
echo "$results; $((size / 1000)) KB; $like_aws"
