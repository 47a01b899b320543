# Cognito's unsigned calls stay local, and other calls of AWS get a warning, in a network namespace that has only loopback
cd "$(dirname "$0")/.." || exit 1
unshare -rn ip link set lo up 2>/dev/null || { echo 'network namespaces are not allowed here'; exit 77; }
exec unshare -rn sh -c 'ip link set lo up && exec "$@"' sh "${PYTHON:-python3}" -m runtimes.sign_in
