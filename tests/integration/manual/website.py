"""Builds the site as `make site` does, serves it below a path, and has website.mjs use it."""

import os
import runpy
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from harness import ServerProcess

HERE = Path(__file__).resolve().parent
VENV = Path(os.environ["VENV"])
builder = runpy.run_path(str(HERE / "../../../man/site/build.py"))

with tempfile.TemporaryDirectory() as top:
    builder["main"](VENV / "zensical/bin/zensical", Path(top, "manual"))
    assert 'cpp/index.html"' in Path(top, "manual/index.html").read_text()
    assert "until nothing is pending" in Path(top, "manual/cpp/classlambdainvoke_1_1test.html").read_text()
    assert not list(Path(top, "manual/cpp").glob("*internal*"))
    with ServerProcess([sys.executable, "-um", "http.server", "--bind", "127.0.0.1", "--directory", top, "0"]) as server:
        url = server.wait_for_log(r"\((http://\S+/)\)")[1] + "manual/"
        subprocess.run(["node", HERE / "website.mjs", shutil.which("chromium"), url], check=True,
                       env=os.environ | {"NODE_PATH": str(VENV / "node/node_modules")})

with tempfile.TemporaryDirectory() as top:
    Path(top, "a.html").write_text('<a id="here" href="a.html#here"></a> <a href="#gone"></a> <img src="gone.png">')
    assert [line.split()[-3] for line in builder["list_broken_links"](Path(top))] == ["#gone", "gone.png"]
print("no broken link; a function's name, a manual page's name and the search lead to their pages")
