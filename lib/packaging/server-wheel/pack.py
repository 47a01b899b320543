"""Packs the server, the CLI and every shared library that they need, except glibc, into the wheel lambdainvoke-server. server-wheel.mk calls it.

pack.py VERSION GLIBC FOLDER SCRIPT FILE...    SCRIPT is lambdainvoke-dev. FILE is a program, or a library of ours that the server loads with dlopen

The third-party libraries are taken from this machine, which must run Debian or a derivative, because dpkg finds their licences.
"""

import os
import platform
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from pack_wheel import write_wheel

HERE = Path(__file__).parent
PACKAGE = "lambdainvoke_server"
GLIBC_FILES = re.compile(r"ld-linux|lib(c|m|dl|rt|pthread|resolv|util)\.so")
ENTRY_POINTS = f"[console_scripts]\nlambdainvoked = {PACKAGE}:server\nlambdainvoke = {PACKAGE}:cli\n"


def output_of(*command: str | Path) -> str:
    try:
        done = subprocess.run(command, capture_output=True, text=True, check=False, env=os.environ | {"LC_ALL": "C"})
    except FileNotFoundError:
        sys.exit(f"{command[0]} is missing: install it, or run make release-deps")
    if done.returncode != 0 and not done.stdout:
        sys.exit(f"{' '.join(map(str, command))} failed: {done.stderr}")
    return done.stdout


def find_libraries(file: Path) -> dict[str, Path]:
    """Returns the libraries that the file needs, directly or not, by their sonames."""
    found = dict(re.findall(r"^\s*(\S+) => (.*?)(?: \(0x\w+\))?$", output_of("ldd", file), re.MULTILINE))
    for name, path in found.items():
        if path == "not found":
            sys.exit(f"{file} needs {name}, which is not installed")
    return {name: Path(path) for name, path in found.items() if not GLIBC_FILES.match(name)}


def check_glibc(file: Path, glibc: str) -> None:
    def numbers(version: str) -> list[int]:
        return [int(part) for part in version.split(".")]

    for name in re.findall(r"Name: GLIBC_(\S+)", output_of("readelf", "--wide", "--version-info", file)):
        needed = "2.36" if name == "ABI_DT_RELR" else name    # the linker's option pack-relative-relocs
        if not needed[0].isdigit() or numbers(needed) > numbers(glibc):
            sys.exit(f"{file} needs GLIBC_{name}, but the wheel is for glibc {glibc}. Build it on Debian 12, or set SERVER_GLIBC to a later version")


def relocate(file: Path) -> bytes:
    """Unlike RUNPATH, RPATH also applies to the dependencies of a dependency, so the third-party libraries need no change."""
    with tempfile.TemporaryDirectory() as folder:
        copy = Path(folder, file.name)
        output_of("strip", "-o", copy, file)
        output_of("patchelf", "--force-rpath", "--set-rpath", "$ORIGIN/../lib", copy)
        return copy.read_bytes()


def collect_licenses(libraries: dict[str, Path]) -> dict[str, bytes]:
    licenses = {}
    sources = "Each library is an unmodified file from a Debian package. `apt-get source NAME=VERSION` fetches its source.\n\n"
    for name, path in sorted(libraries.items()):
        real = str(path.resolve())
        package = output_of("dpkg-query", "--search", real, real.removeprefix("/usr")).split(": ")[0]
        license_name = f"{package.split(':')[0]}.copyright"
        licenses[license_name] = Path("/usr/share/doc", package.split(":")[0], "copyright").read_bytes()
        sources += f"{name} {license_name} {output_of('dpkg-query', '--show', '--showformat=${source:Package}=${source:Version}', package)}\n"
        for common in re.findall(r"/usr/share/common-licenses/([\w.-]*\w)", licenses[license_name].decode(errors="replace")):
            if Path("/usr/share/common-licenses", common).exists():
                licenses[f"common-licenses/{common}"] = Path("/usr/share/common-licenses", common).read_bytes()
    return licenses | {"SOURCES": sources.encode(), "LICENSE": (HERE.parents[2] / "LICENSE").read_bytes()}


def pack(version: str, glibc: str, folder: Path, script: Path, given: list[Path]) -> None:
    libraries = {name: path for file in given for name, path in find_libraries(file).items()}
    third_party = {name: path for name, path in libraries.items() if not name.startswith("liblambdainvoke")}
    files = {f"{PACKAGE}/__init__.py": (HERE / "launcher.py").read_bytes(), f"{PACKAGE}/bin/{script.name}": script.read_bytes()}
    for name, path in sorted((libraries | {file.name: file for file in given}).items()):
        check_glibc(path, glibc)
        files[f"{PACKAGE}/{'lib' if '.so' in name else 'bin'}/{name}"] = path.read_bytes() if name in third_party else relocate(path)

    licenses = dict(sorted(collect_licenses(third_party).items()))
    metadata = (HERE / "METADATA.in").read_text(encoding="utf-8").replace("@VERSION@", version).replace("@GLIBC@", glibc)
    metadata = metadata.replace("@LICENSE_FILES@", "\n".join(f"License-File: {name}" for name in licenses))
    about = {"METADATA": metadata.encode(), "entry_points.txt": ENTRY_POINTS.encode()} | {f"licenses/{name}": text for name, text in licenses.items()}
    write_wheel(folder, f"{PACKAGE}-{version}", f"py3-none-manylinux_{glibc.replace('.', '_')}_{platform.machine()}", files, about)


if __name__ == "__main__":
    pack(sys.argv[1], sys.argv[2], Path(sys.argv[3]), Path(sys.argv[4]), [Path(file) for file in sys.argv[5:]])
