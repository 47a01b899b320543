"""The steps of `make wheels` that are not compiling. setuptools cannot cross-build, so platforms.mk compiles the extension module.

pack_wheel.py prepare SOURCE                                     writes SOURCE/extension.c, and the package's metadata
pack_wheel.py pack SOURCE MODULE TAG FOLDER [NAME=LICENSE...]    writes a wheel with that extension module into FOLDER
"""

import base64
import hashlib
import os
import runpy
import subprocess
import sys
import zipfile
from pathlib import Path

METADATA = "from setuptools import build_meta; build_meta.prepare_metadata_for_build_wheel('metadata')"


def prepare(source: Path) -> None:
    (source / "metadata").mkdir(exist_ok=True)
    done = subprocess.run([sys.executable, "-c", METADATA], cwd=source, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(done.stdout + done.stderr)
    with open(os.devnull, "w", encoding="utf-8") as sys.stdout:
        runpy.run_path(str(source / "build_lambdainvoke.py"))["ffi"].emit_c_code(str(source / "extension.c"))
    (source / "extension.c").touch()


def pack(source: Path, module: Path, tag: str, folder: Path, licenses: list[str]) -> None:
    [info] = (source / "metadata").glob("*.dist-info")
    package = source / "src"
    paths = {path.relative_to(package).as_posix(): path for pattern in ("*.py", "*/*.py", "*/*.pyi", "*/py.typed") for path in package.glob(pattern)}
    paths["lambdainvoke/_lambdainvoke" + (".pyd" if tag.startswith("win") else ".abi3.so")] = module
    about = {name: info / name for name in ("METADATA", "entry_points.txt")} | {f"licenses/{path.name}": path for path in source.glob("LICENSE*")}
    about |= {f"licenses/LICENSE.{name}": Path(path) for name, path in (pair.split("=") for pair in licenses)}
    files = {name: path.read_bytes() for name, path in sorted(paths.items())}
    write_wheel(folder, info.stem, f"cp311-abi3-{tag}", files, {name: path.read_bytes() for name, path in sorted(about.items())})


def write_wheel(folder: Path, stem: str, tag: str, contents: dict[str, bytes], about: dict[str, bytes]) -> None:
    """stem is NAME-VERSION, and about has the files of the folder .dist-info. The server's wheel is written with this function too."""
    info = f"{stem}.dist-info"
    files = contents | {f"{info}/{name}": data for name, data in about.items()}
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: make wheels\nRoot-Is-Purelib: false\nTag: {tag}\n".encode()
    record = "".join(f"{name},sha256={digest(data)},{len(data)}\n" for name, data in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()

    folder.mkdir(parents=True, exist_ok=True)
    wheel = folder / f"{stem}-{tag}.whl"
    with zipfile.ZipFile(wheel, "w") as archive:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name)    # its fixed date makes the wheel reproducible
            entry.external_attr = (0o100755 if data.startswith((b"\x7fELF", b"#!")) or name.endswith(".so") else 0o100644) << 16
            archive.writestr(entry, data, zipfile.ZIP_DEFLATED)
    print(wheel)


def digest(data: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()


if __name__ == "__main__":
    if sys.argv[1] == "prepare":
        prepare(Path(sys.argv[2]))
    else:
        pack(Path(sys.argv[2]), Path(sys.argv[3]), sys.argv[4], Path(sys.argv[5]), sys.argv[6:])
