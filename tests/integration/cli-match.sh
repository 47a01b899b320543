# lambdainvoke match: verdicts, errors and explanations by the line; its exit status and its messages.
cli=$BUILD/lambdainvoke
[ -x "$cli" ] || { echo 'lambdainvoke is not built'; exit 77; }
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT

expect() # what, status wanted, status got, expected file, file
{
    [ "$2" = "$3" ] || { echo "$1: status $3, not $2"; exit 1; }
    diff "$4" "$5" || { echo "$1 prints something else"; exit 1; }
}

# the recorded cases, from a file and from standard input
sed 's/.*"match":\([a-z]*\).*/\1/' tests/data/pattern-cases.jsonl > "$tmp/wanted"
"$cli" match tests/data/pattern-cases.jsonl > "$tmp/got"
expect 'match FILE' 0 $? "$tmp/wanted" "$tmp/got"
"$cli" match < tests/data/pattern-cases.jsonl > "$tmp/got"
expect 'match' 0 $? "$tmp/wanted" "$tmp/got"

# the recorded errors
sed 's/.*"kind":"\([^"]*\)".*/error \1/' tests/data/pattern-errors.jsonl > "$tmp/wanted"
sed 's/^{/{"event":{},/' tests/data/pattern-errors.jsonl | "$cli" match - > "$tmp/got"
expect 'errors' 0 $? "$tmp/wanted" "$tmp/got"

cat > "$tmp/lines" <<'EOF'
{"pattern":{"a":["x"]},"event":"{\"a\":\"x\"}"}
{"pattern":"{\"a\":[1.0]}","event":{"a":1}}
{"pattern":{"a":["x"]},"event":[]}
{"pattern":{"a":["x"]},"event":"{"}
{"pattern":{"a":["x"]}}
nonsense
{
EOF
printf 'true\ntrue\nerror event-json\nerror event-json\nerror line\nerror line\nerror line\n' > "$tmp/wanted"
"$cli" match "$tmp/lines" > "$tmp/got" 2> "$tmp/said"
expect 'lines' 1 $? "$tmp/wanted" "$tmp/got"
printf 'lambdainvoke match: line %s\n' '5 must be a JSON object with the members "pattern" and "event"' \
    '6 is not JSON at byte 1: expected true, false or null' '7 has incomplete JSON; put each object on a single line' > "$tmp/wanted"
expect 'lines' 0 0 "$tmp/wanted" "$tmp/said"

# as people save lines: a byte-order mark, CRLF, lines without anything, UTF-16 of either kind
line='{"pattern":{"a":["\303\251"]},"event":{"a":"\303\251"}}'
printf 'true\ntrue\n' > "$tmp/wanted"
printf "\357\273\277$line\r\n\r\n  \r\n\357\273\277$line\r\n" > "$tmp/lines"
"$cli" match "$tmp/lines" > "$tmp/got"
expect 'marks and empty lines' 0 $? "$tmp/wanted" "$tmp/got"
printf 'lambdainvoke match: standard input: the text %s\n' 'is not UTF-8; save it as UTF-8, or as UTF-16 with a byte order mark' > "$tmp/unmarked"
printf 'lambdainvoke match: standard input: the text %s\n' 'has the byte order mark of UTF-16, but is truncated or has an unpaired surrogate' > "$tmp/truncated"
for kind in LE BE; do
    printf "$line\r\n\r\n$line" | { [ $kind = LE ] && printf '\377\376' || printf '\376\377'; iconv -f UTF-8 -t UTF-16$kind; } > "$tmp/lines"
    "$cli" match "$tmp/lines" > "$tmp/got"
    expect "UTF-16$kind" 0 $? "$tmp/wanted" "$tmp/got"
    tail -c +3 "$tmp/lines" | "$cli" match > "$tmp/got" 2>&1
    expect "UTF-16$kind without a mark" 1 $? "$tmp/unmarked" "$tmp/got"
    head -c 9 "$tmp/lines" | "$cli" match > "$tmp/got" 2>&1
    expect "UTF-16$kind that ends inside a character" 1 $? "$tmp/truncated" "$tmp/got"
done

# an event that is as deep as one may be has no room in a line, and that is said
{ printf '{"pattern":{"a":[1]},"event":'; printf '%01000d' 0 | tr 0 '['; printf '%01000d' 0 | tr 0 ']'; echo '}'; } > "$tmp/lines"
"$cli" match "$tmp/lines" > /dev/null 2> "$tmp/said"
grep -q 'line 1 is not JSON at byte 1028: arrays and objects are nested too deeply' "$tmp/said" || { cat "$tmp/said"; exit 1; }

printf 'false\n  0 a: differs: "y", wanted ["x"]\n  0 b: absent, wanted [{"exists":true}]\n' > "$tmp/wanted"
echo '{"pattern":{"a":["x"],"b":[{"exists":true}]},"event":{"a":"y"}}' | "$cli" match --explain > "$tmp/got"
expect '--explain' 0 $? "$tmp/wanted" "$tmp/got"
echo '{"pattern":{"a":["x"],"b":[{"exists":true}]},"event":{"a":"y"}}' > "$tmp/lines"
"$cli" match "$tmp/lines" --explain > "$tmp/got"
expect 'FILE --explain' 0 $? "$tmp/wanted" "$tmp/got"

printf 'true\nfalse\nerror nested\n' > "$tmp/wanted"
printf '%s\n' '{"pattern":{"c":["b"]},"event":{"c":{"Type":"String.Array","Value":"[\"a\",\"b\"]"}}}' \
    '{"pattern":{"c":["b"]},"event":{"c":{"Type":"Binary","Value":"b"}}}' '{"pattern":{"c":{"d":["b"]}},"event":{}}' |
    "$cli" match --dialect sns-attributes > "$tmp/got"
expect '--dialect' 0 $? "$tmp/wanted" "$tmp/got"

: > "$tmp/wanted"
"$cli" match --dialect nonsense < /dev/null > "$tmp/got" 2> "$tmp/said"
expect 'a bad dialect' 2 $? "$tmp/wanted" "$tmp/got"
grep -q 'sns-attributes' "$tmp/said" || { echo 'a bad dialect is not explained'; exit 1; }
"$cli" match /nonexistent > "$tmp/got" 2> /dev/null
expect 'no such file' 1 $? "$tmp/wanted" "$tmp/got"
"$cli" match --help | grep -q '^usage: lambdainvoke match' || { echo '--help says no usage'; exit 1; }
echo 'patterns and events by the line: verdicts, errors, explanations'
