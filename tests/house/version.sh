# The version is the same everywhere: li_version(), li_version_number() and the changelog's first heading. No symbol has a newer version.
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
fail() { echo "$@"; exit 1; }

cat >"$tmp/version.c" <<'END'
#include <lambdainvoke/types.h>
#include <stdio.h>

int main(void)
{
    int n = (int)li_version_number();

    return printf("%s %d.%d.%d\n", li_version(), n / 10000, n / 100 % 100, n % 100) < 0;
}
END
${CC:-cc} ${SAN:+-fsanitize=$SAN} -Iinclude "$tmp/version.c" -o "$tmp/version" -L"$BUILD" -Wl,-rpath,"$BUILD" -llambdainvoke || exit 1
"$tmp/version" >"$tmp/said" && read -r text number <"$tmp/said" || exit 1
[ "$text" = "$number" ] || fail "LI_VERSION_TEXT is $text, but LI_VERSION_NUMBER means $number (include/lambdainvoke/types.h)"

symbols() { find "$1"/lib -name symbols.txt -exec cat {} + | grep '^li_.* [0-9]' | sort; }
newest=$(symbols . | cut -d ' ' -f 2 | sort -V | tail -n 1)
[ "$(printf '%s\n' "$newest" "${text%.*}" | sort -V | tail -n 1)" = "${text%.*}" ] || fail "li_version() is $text, but the newest symbol version is li_$newest"

heading=$(sed -n 's/^## \([^ ]*\).*/\1/p' CHANGELOG.md | head -n 1)
[ "$heading" = "$text" ] || fail "li_version() is $text, but the first heading of CHANGELOG.md is $heading"

echo "$text, and symbols up to li_$newest"
