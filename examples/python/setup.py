"""The package has the library in it, compiled from its one source file, which a clone makes first and an archive of this folder has."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from setuptools import setup

here = Path(__file__).resolve().parent
root = here.parents[1]
single = here / "single"

if (root / "lib/parts.mk").exists():
    subprocess.run([sys.executable, root / "examples/single-file/amalgamate.py", single], check=True)
    shutil.copy(root / "LICENSE", here)

version = re.search(r'LI_VERSION_TEXT "(.*)"', (single / "lambdainvoke.h").read_text("utf-8"))[1]
options = {"bdist_wheel": {"py_limited_api": "cp311"}, "build_ext": {"compiler": "mingw32"} if os.name == "nt" else {}}
setup(version=version, cffi_modules=["build_lambdainvoke.py:ffi"], options=options)
