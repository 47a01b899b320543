# under `lambdainvoke dev`, another site's page uses a bucket only as its CORS rules allow, also in Chromium
cd "$(dirname "$0")/.." || exit 1
unshare -rn true 2>/dev/null || { echo 'network namespaces are not allowed here'; exit 77; }
exec unshare -rn sh -c 'ip link set lo up && exec "$0" -m develop.bucket_cors' "${PYTHON:-python3}"
