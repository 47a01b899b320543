# a new user's first steps in the web console, in a real Chromium and a network namespace that has only loopback
cd "$(dirname "$0")/.." || exit 1
unshare -rn ip link set lo up 2>/dev/null || { echo 'network namespaces are not allowed here'; exit 77; }
exec unshare -rn sh -c 'ip link set lo up && exec "$@"' sh "${PYTHON:-python3}" -m console.first_steps
