#!/bin/sh
# spec-ids.sh - names of tests: a spec id and a claim, each name once; counts the ids that have a test.
cd "$(dirname "$0")/../.." || exit 1
names=$(sed -n 's/^START_TEST(\([a-z0-9_]*\)).*/\1/p' tests/suites/*/test_*.c)
bad=0
# A test that is written and never added does not run.
awk '
    FNR == 1 { file = FILENAME }
    /^START_TEST\(/ {
        name = $0; sub(/^START_TEST\(/, "", name); sub(/\).*/, "", name)
        if ((file, name) in written) { print file ": twice: " name; bad = 1 }
        written[file, name] = file ": " name
        next
    }
    { for (i = split($0, word, /[^A-Za-z0-9_]+/); i > 0; i--) used[file, word[i]] = 1 }
    END {
        for (test in written) if (!(test in used)) { print written[test] " is not added to a case"; bad = 1 }
        exit bad
    }' tests/suites/*/test_*.c || bad=1
ids=$(printf '%s\n' "$names" | grep -oE '(^|_)(inv|rel|trg|esm|pat|gs|dur)_[0-9]+' | sed 's/^_//' | sort -u)
echo "$(printf '%s\n' "$names" | wc -l) tests name $(printf '%s\n' "$ids" | grep -c .) spec ids:" \
    "$(printf '%s\n' "$ids" | sort -t_ -k1,1 -k2,2n | tr 'a-z_\n' 'A-Z- ')" > "${BUILD:-build}/tests/spec-ids.txt"
sed 's/:.*//' "${BUILD:-build}/tests/spec-ids.txt"
exit $bad
