# The Lambda Web Adapter, and an extension from AWS's Rust crates, work with the server.
command -v cargo >/dev/null && command -v npm >/dev/null || { echo 'cargo or npm is missing'; exit 77; }
unshare -rn true 2>/dev/null || { echo 'network namespaces are not allowed here'; exit 77; }
sh .ci/needs.sh crates || exit 1
cd tests/integration || exit 1
# shellcheck disable=SC2016  # the inner shell expands it
exec unshare -rn sh -c 'ip link set lo up && exec "$PYTHON" -m runtimes.crates.check'
