# the web console loses no input, acts once and stays true, in a real Chromium
cd "$(dirname "$0")/.." && exec "${PYTHON:-python3}" -m console.careful_use
