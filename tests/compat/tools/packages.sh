# packages.sh NAME - runs the last release's tests/packages/NAME.sh, with that release's tests and data, on today's packages in $BUILD.
# `make check-released` calls it. ../corrected.txt lists the results that may differ.
commit=$(sed -n 's/^last_release=//p' .ci/run)
git cat-file -e "$commit^{commit}" 2>/dev/null || { echo "this test needs git, and the history back to $commit"; exit 77; }
set -e
released=$(mktemp -d)
trap 'rm -rf "$released"' EXIT
git archive "$commit" | tar -x -C "$released"

# The Go module is not built in advance. Its sources are beside its tests.
find "$released/examples/go" -maxdepth 1 -type f ! -name '*_test.go' -delete
find examples/go -maxdepth 1 -type f ! -name '*_test.go' -exec cp {} "$released/examples/go" ';'

while read -r file command; do
    case $file in '' | '#'*) continue ;; esac
    before=$(cksum <"$released/$file")
    sed -i "$command" "$released/$file"
    [ "$(cksum <"$released/$file")" != "$before" ] || { echo "tests/compat/corrected.txt: $command changes nothing in $file of $commit"; exit 1; }
done <tests/compat/corrected.txt

cd "$released"
sh "tests/packages/$1.sh"
