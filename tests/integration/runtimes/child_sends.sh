# with --handlers-in-processes, each kind of send by a handler is refused with the reason
cd "$(dirname "$0")/.." || exit 1
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
${CC:-cc} -shared -fPIC -I ../../include -o "$tmp/sends.so" runtimes/child_sends.c || exit 1
"${PYTHON:-python3}" -m runtimes.child_sends "$tmp/sends.so"
