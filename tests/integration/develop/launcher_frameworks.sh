# `lambdainvoke dev` runs CDK apps without Docker, and Serverless Framework services without AWS
cd "$(dirname "$0")/.." || exit 1
unshare -rn true 2>/dev/null || { echo 'network namespaces are not allowed here'; exit 77; }
exec unshare -rn sh -c 'ip link set lo up && exec "$0" -m develop.launcher_frameworks' "${PYTHON:-python3}"
