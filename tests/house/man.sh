# The manual has a page for every header and lists every option, route and operation. The generated pages are current.
for header in include/lambdainvoke/*.h; do
    topic=$(basename "$header" .h)
    page=man/lambdainvoke-$topic.3
    [ "$topic" != lambdainvoke ] || page=man/lambdainvoke.3
    [ -f "$page" ] || { echo "$header has no $page"; exit 1; }
done

# An example uses li_function_add, unless it needs more of a spec than a name and a handler.
for example in $(grep -l 'li_function_register(' man/examples/*.c); do
    grep -qE '\.(init|flags|binding|executor) = ' "$example" || { echo "$example can use li_function_add"; exit 1; }
done

# Each list below is taken from the code. An empty one means that its pattern no longer fits the code.
found() { grep . || { echo "tests/house/man.sh finds no $1 in the code" >&2; return 1; }; }
section() { sed -n "/^\.S[hs] $2\$/,/^\.$3 /p" "$1"; }

# Every option of the server has an entry in lambdainvoked(8) and a line in --help. --port exists only to print advice.
options=$(sed -n 's/^ *{ "\([a-z-]*\)", .*/\1/p' lib/server/common/options.c | grep -vx port | found 'server option') || exit 1
for option in $options; do
    grep -qE "^\.It Fl -$option( |\$)" man/lambdainvoked.8 || { echo "man/lambdainvoked.8 has no --$option"; exit 1; }
    grep -q "^    \"  --$option " lib/server/common/help.c || { echo "lambdainvoked --help has no --$option"; exit 1; }
done

# Every command of the CLI has a section in lambdainvoke(1), which lists all of its options.
cli_options() { grep -oE '\{ "[a-z-]+", (&|NULL, &|[a-z]+_argument)|"--[a-z-]+"\) == 0' "$1" | sed 's/^[^a-z]*//; s/".*//'; }
check_cli_section() {
    text=$(section man/lambdainvoke.1 "$1" 'S[hs]')
    [ -n "$text" ] || { echo "man/lambdainvoke.1 has no section \"$1\""; exit 1; }
    for option in $(cli_options "$2"); do
        printf '%s\n' "$text" | grep -qE "^\.It .*Fl -$option( |\$)" || { echo "man/lambdainvoke.1 has no --$option under \"$1\""; exit 1; }
    done
}
commands=$(sed -n 's/^    &cli_\([a-z]*\),$/\1/p' lib/cli/main.c | found 'CLI command') || exit 1
for name in $commands; do
    check_cli_section "$name" "lib/cli/$name.c"
done
cli_options lib/cli/http.h | found 'CLI option' >/dev/null || exit 1
check_cli_section 'Connecting to a server' lib/cli/http.h

# lambdainvoke-routes(7) has exactly the /_lambdainvoke routes of the code, each in the section that says whether it needs --admin.
routes=$(cat $(find lib -name '*.c') | tr -s ' \n' ' ' | grep -oE '\{ "[A-Z]+", "/_lambdainvoke/[^"]*"[^}]*\}')
for access in OPEN:PUBLIC ADMIN:ADMIN; do
    served=$(printf '%s\n' "$routes" | sed -n "s|^{ \"\([A-Z]*\)\", \"\([^\"]*\)\".* LII_${access%:*} }\$|\1 \2|p" | found route) || exit 1
    listed=$(section man/lambdainvoke-routes.7 "${access#*:} ROUTES" Sh | sed -n 's|^\.It Li \([A-Z]* /_lambdainvoke/[^?]*\).*|\1|p' | sed 's|/[A-Z][A-Z]*|/{}|g')
    bad=$(printf '%s\n' "$served" "$listed" | sort | uniq -u)
    [ -z "$bad" ] || { echo "the code and the ${access#*:} ROUTES of man/lambdainvoke-routes.7 differ in: $bad"; exit 1; }
done

# lambdainvoke-operations(7) has every operation of the Lambda API, including those that share a route and set their name themselves.
operations=$(grep -hE 'LII_OPEN|MISSING\(|operation = ' lib/api/lambda/*.c | grep -v '"/_' | grep -oE '"[A-Z][a-z][A-Za-z]*"' | tr -d '"' | found operation) || exit 1
for operation in $operations; do
    grep -qw "$operation" man/lambdainvoke-operations.7 || { echo "man/lambdainvoke-operations.7 has no $operation"; exit 1; }
done

command -v "${PYTHON:-python3}" >/dev/null || { echo 'python3 is missing: make test-deps'; exit 77; }
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
PYTHONDONTWRITEBYTECODE=1 "${PYTHON:-python3}" man/pages.py "$tmp" || exit 1
for page in "$tmp"/*; do
    diff "man/${page##*/}" "$page" >"$tmp/diff" || { echo "man/${page##*/} is not what the headers say: make man"; head -20 "$tmp/diff"; exit 1; }
done
# The shell expands the patterns, because git may be missing, or may refuse a clone that another user owns.
marked=$(for page in $(sed -n 's/ linguist-generated$//p' .gitattributes); do echo "${page#man/}"; done)
wrong=$({ echo "$marked"; ls "$tmp"; } | grep -vx diff | sort | uniq -u)
[ -z "$wrong" ] || { echo ".gitattributes must mark exactly the generated pages, but is wrong about: $wrong"; exit 1; }
echo "$(ls man/*.[1-8] | wc -l) pages"
