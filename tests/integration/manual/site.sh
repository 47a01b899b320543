# The site builds without a broken link, and its links and its search work in Chromium.
[ -x "$VENV/zensical/bin/zensical" ] && [ -d "$VENV/node/node_modules/puppeteer-core" ] && command -v mandoc >/dev/null &&
    command -v doxygen >/dev/null && command -v chromium >/dev/null || { echo 'Zensical, Puppeteer, mandoc, Doxygen or Chromium is missing: make all-deps'; exit 77; }
cd "$(dirname "$0")/.." || exit 1
exec "${PYTHON:-python3}" -m manual.website
