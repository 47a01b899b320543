# what browsers and web frameworks send and return: long queries, large cookies, null headers and redirects
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m gateway.web_requests
