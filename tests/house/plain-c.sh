# The linter for packed C code (.ci/plain_c.py) reports each line below that ends in a comment with its message, and no other line.
python=${PYTHON:-python3}
command -v "$python" >/dev/null || { echo 'python3 is missing: make test-deps'; exit 77; }
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT

cat >"$tmp/sample.c" <<'END'
#include <a,b.h>
#define LIST(X) X(a, 1), X(b, 2)
#define REFUSE(t) (fail(t), NULL) /* comma */
enum { A = 1, B = 2 };
static const struct row {
    const char *name, *text;
} rows[] = { { "a ? b : c ? d : e", "," }, { NULL, NULL } }, *first;

__attribute__((format(printf, 1, 2))) int sample(const char *text, int *is_done, void (*each)(void *, int), ...)
{
    int i, n = 0, *p;
    size_t len = text ? strlen(text) : 0;

    n = a ? b : c ? d : e; /* several */
    f(a ? b : c, d ? e : 0); /* several */
    *(a ? &b : &c) = 1; /* assignment */
    out[n < size ? n : 0] = '\0';
    n += text[i] == '\n'; /* arithmetic */
    n = len - (size_t)(a && b); /* arithmetic */
    n = 1 + has_braces; /* arithmetic */
    is_open |= item->is_open; /* arithmetic */
    p = &calls[!n]; /* arithmetic */
    *is_done = a + 1 < b * 2 && !*is_done;
    n = (flags & A) != 0;
    a = 1, b = 2; /* comma */
    for (i = 0, n = 1; i < n; i++, n--)
        g((li_slice){ text, len }, i);
    if (f(&n), n > 0) /* comma */
        return puts("x"), 1; /* comma */
    else if (a || b || c || d)
        n = 0;
    while (a && (b || c) && f(d || e)) /* more */
        continue;
    switch (n) {
    case A:
        (void)a, (void)b; /* comma */
    }
    return n > 0 ? n : 0;
}
END
{ echo 'a = 1, b = 2;'; echo '```c file=sample.c'; cat "$tmp/sample.c"; echo '```'; echo 'a = 1, b = 2;'; } >"$tmp/sample.md"

for file in sample.c sample.md; do
    grep -n '/\* [a-z]* \*/$' "$tmp/$file" | sed 's|:.*/\* \([a-z]*\) \*/$| \1|' >"$tmp/wanted"
    ! "$python" -B .ci/plain_c.py "$tmp/$file" >"$tmp/said" || { echo "the linter accepts $file"; exit 1; }
    sed 's/^[^:]*:\([0-9]*\): error: \([a-z]*\).*/\1 \2/' "$tmp/said" | diff "$tmp/wanted" - || exit 1
done
echo "$(wc -l <"$tmp/wanted") faults are found in a source file and in a guide, and nothing else"
