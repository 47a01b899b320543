# npm-tag.sh can run again: it accepts an existing tag with the same files, and otherwise says what to do. node.sh installs from such a tag.
command -v git >/dev/null || { echo 'git is missing'; exit 77; }
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
script=$PWD/lib/packaging/npm-tag.sh
export GIT_AUTHOR_NAME=test GIT_COMMITTER_NAME=test EMAIL=test@localhost
git init -q "$tmp" && cd "$tmp" && mkdir package || exit 1

expect() # the package's contents, the exit status, a pattern for the output
{
    echo "$1" >package/index.js
    tar -czf package.tgz package || exit 1
    sh "$script" package.tgz npm-v1 >said 2>&1
    [ $? = "$2" ] && grep -q "$3" said && [ "$(git show npm-v1:index.js)" = first ] && return
    cat said
    echo "npm-tag.sh must end with status $2, keep the first files, and say: $3"
    exit 1
}
expect first 0 'created the tag npm-v1'
expect first 0 'already has these files'
expect second 1 'git tag -d npm-v1'
echo 'a new tag, the same files, and other files'
