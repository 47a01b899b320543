# make dist: the committed sources in a repository, and an error elsewhere, as in what it made.
[ "$(git rev-parse --show-toplevel 2>/dev/null)" = "$(pwd -P)" ] || { echo 'git is missing, or does not accept this folder as a repository'; exit 77; }
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
dist() # in a directory
{
    ${MAKE:-make} -s -C "$1" MAKEFLAGS= BUILD="$tmp/made" dist 2>&1
}
archive=$(dist . | tail -1)
tar -C "$tmp" -xzf "$archive" || exit 1
rm "$archive"
cd "$tmp"/lambdainvoke-* || exit 1
[ -f lib/README.md ] || { echo "$archive has no sources"; exit 1; }
said=$(dist .) && { echo "in the unpacked archive: $said"; exit 1; }
[ -z "$(ls "$tmp/made")" ] || { echo 'an archive is left'; exit 1; }
case $said in *'git repository'*) ;; *) echo "the error: $said"; exit 1 ;; esac
echo "${archive##*/}, and an error without the repository"
