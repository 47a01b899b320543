# functions, builds and the emulator do not get the AWS identity of the user, and other sites cannot run code in the emulator
cd "$(dirname "$0")/.." || exit 1
unshare -rnm true 2>/dev/null || { echo 'network namespaces are not allowed here'; exit 77; }
exec unshare -rnm sh -c 'ip link set lo up && exec "$0" -m develop.aws_identity' "${PYTHON:-python3}"
