# The program under EXAMPLES of each manual page in section 3 compiles and runs, and prints the block that follows "It prints:".
[ -z "${SAN:-}" ] || { echo 'snippets are built without sanitizers'; exit 77; }
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
n=0 left=0
parts=
for so in "$BUILD"/liblambdainvoke-*.so; do so=${so##*/lib}; parts="$parts -l${so%.so}"; done

for page in man/*.3; do
    awk -v base="$tmp/$(basename "$page" .3)" '
        /^\.Sh/ { examples = $0 == ".Sh EXAMPLES"; next }
        examples && /^\.Bd -literal/ { file = base (++n == 1 ? ".c" : ".expected"); next }
        /^\.Ed/ { file = ""; next }
        file != "" { sub(/^\\&/, ""); gsub(/\\e/, "\\"); print > file }' "$page"
    [ -f "$tmp/$(basename "$page" .3).c" ] || { echo "$page shows no program"; exit 1; }
done

for source in "$tmp"/*.c; do
    base=${source%.*}
    for part in sqlite postgres aws kafka amqp activemq mongo; do
        if [ ! -e "$BUILD/liblambdainvoke-$part.so" ] && grep -q "lambdainvoke/$part.h" "$source"; then left=$((left + 1)); continue 2; fi
    done
    ${CC:-cc} -std=c11 -D_POSIX_C_SOURCE=200809L -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror -Iinclude "$source" -o "$base" \
        -L"$BUILD" $parts -llambdainvoke -Wl,-rpath,"$BUILD" -pthread || { echo "${base##*/} does not compile"; exit 1; }
    timeout 60 "$base" >"$base.out" || { cat "$base.out"; echo "${base##*/} fails"; exit 1; }
    n=$((n + 1))
    [ ! -f "$base.expected" ] || diff "$base.expected" "$base.out" || { echo "${base##*/} prints something else"; exit 1; }
done
[ "$n" -gt 20 ] || { echo "only $n snippets were found"; exit 1; }
[ "$left" = 0 ] || echo "skipped: $left snippets, because their library is not built"
echo "$n snippets run"
