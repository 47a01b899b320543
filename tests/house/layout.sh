# layout.sh [write] - the public structs and constants have the offsets, sizes and values in layout.txt. Programs that are already
# linked depend on them, and so do bindings that spell out the structs. New members and constants pass, and `write` adds them to the table.
cd "$(dirname "$0")/../.." || exit 1
table=tests/house/layout.txt
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT

printf '#include <lambdainvoke/%s>\n' $(cd include/lambdainvoke && LC_ALL=C ls -- *.h | grep -vx contract.h) >"$tmp/headers.h"
${CC:-cc} -dM -E "$tmp/headers.h" -Iinclude | grep __LP64__ >/dev/null || { echo "$table is for 64-bit platforms"; exit 77; }
${CC:-cc} -E -P -Iinclude "$tmp/headers.h" | awk -f tests/house/layout.awk >"$tmp/rows.h"
cat >"$tmp/layout.c" <<'EOF'
#include "headers.h"

#include <stddef.h>
#include <stdio.h>

#define MEMBER(type, name) printf("%s.%s: %zu bytes at %zu\n", #type, #name, sizeof((type *)0)->name, offsetof(type, name));
#define SIZE(type) printf("%s: %zu bytes\n", #type, sizeof(type));
#define CONSTANT(name) printf("%s: %lld\n", #name, (long long)name);

int main(void)
{
#include "rows.h"
    return 0;
}
EOF
${CC:-cc} -Iinclude "$tmp/layout.c" -o "$tmp/layout" && "$tmp/layout" >"$tmp/today" || exit 1

awk -F ': ' 'FILENAME == ARGV[1] { today[$1] = $2; next }
    !($1 in today) { print $1 " is missing from the headers"; is_bad = 1; next }
    today[$1] != $2 { print $1 " must be " $2 ", but is " today[$1]; is_bad = 1 }
    END { exit is_bad }' "$tmp/today" $table || {
    echo "Structs and enumerations may grow only at their end. If an upgrade step covers the change, delete its rows from $table."
    exit 1
}
[ "${1:-}" != write ] || cp "$tmp/today" $table
echo "$(wc -l <$table) offsets, sizes and constants are unchanged"
