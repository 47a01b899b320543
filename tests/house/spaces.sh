# The Makefile works in a folder whose path has a space, and refuses the paths that its recipes would split.
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
mkdir "$tmp/my clone"
for name in Makefile README.md .ci include lib examples tests bench man; do ln -s "$PWD/$name" "$tmp/my clone"; done
cd "$tmp/my clone" || exit 1
fail() { echo "$@"; exit 1; }

# The test scripts give make an absolute BUILD.
said=$(${MAKE:-make} -n BUILD="$(pwd -P)/out" clean 2>&1) || fail "$said"
case $said in '[ ! -d out ]'*) ;; *) fail "BUILD is not relative to the clone: $said" ;; esac

refuses() # arguments of make
{
    said=$(${MAKE:-make} -n "$@" 2>&1) && fail "make $* is accepted"
    case $said in *"must not contain a space, but is '$tmp/a b"*) ;; *) fail "make $*: $said" ;; esac
}
refuses clean BUILD="$tmp/a b"
refuses install PREFIX="$tmp/a b"
refuses install LIBDIR="$tmp/a b"
refuses uninstall DESTDIR="$tmp/a b"
echo 'a space in the clone, BUILD, PREFIX, LIBDIR and DESTDIR'
