#!/bin/sh
# npm-tag.sh PACKAGE.tgz TAG - commit the files of a built npm package under a new tag of the current repository.
#
# npm installs only the root of a repository, so the commit has nothing but the package. It has no parent and is on no branch. The work
# tree and the index do not change. An existing tag is never moved: it is accepted if it has the same files, and is an error otherwise.
set -eu
[ -f "$1" ] || { echo "$1 is missing: make release" >&2; exit 1; }
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
tar -C "$tmp" -xzf "$1"

GIT_DIR=$(git rev-parse --absolute-git-dir)
export GIT_DIR GIT_WORK_TREE="$tmp/package" GIT_INDEX_FILE="$tmp/index"
cd "$tmp/package"
git add --force .
tree=$(git write-tree)
if tagged=$(git rev-parse --quiet --verify "refs/tags/$2^{tree}"); then
    [ "$tagged" != "$tree" ] || { echo "the tag $2 already has these files"; exit 0; }
    echo "the tag $2 already exists, and its files differ from $1." >&2
    echo "If you have pushed the tag, raise the version. Otherwise run: git tag -d $2 && make npm-tag" >&2
    exit 1
fi
commit=$(git commit-tree -m "npm: add ${1##*/}" "$tree")
git tag -m "${1##*/}" "$2" "$commit"
echo "created the tag $2"
