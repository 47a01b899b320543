"""Sets up the module path as AWS's runtime does, and then runs awslambdaric if that is installed, or else the built-in client.
bootstrap.py calls it."""
from __future__ import annotations

import errno
import importlib
import os
import site
import sys
from importlib import machinery

import _lambdainvoke_client as client    # before the function's modules can shadow those of the standard library
import _lambdainvoke_redirect as redirect
import _lambdainvoke_spare as spare
from _lambdainvoke_redirect import notify

TYPE_CHECKING = False    # importing typing would slow down every cold start
if TYPE_CHECKING:
    from typing import Any


def check_version() -> None:
    wanted = os.environ.get("AWS_EXECUTION_ENV", "").rpartition("_")[2]
    version = "%d.%d" % sys.version_info[:2]
    if wanted.startswith("python3.") and wanted != "python" + version:
        notify("warning", f"{wanted} functions run on Python {version} ({sys.executable}). "
                          f"To match AWS, put {wanted} on PATH, and create any virtual environment with it")


def set_module_path(root: str) -> None:
    """The code comes first. It and the layers are site directories, whose .pth files add folders ahead of the machine's own packages.
    The folder of --sdk comes last."""
    sys.path[:] = [root] + [path for path in sys.path if path not in (root, os.path.dirname(__file__))]
    for folder in [root, *filter(None, os.environ.pop("_LAMBDAINVOKE_SITE_DIRS", "").split(":"))]:
        before = len(sys.path)
        site.addsitedir(folder)
        added, sys.path[before:] = sys.path[before:], []
        at = sys.path.index(folder) + 1 if folder in sys.path else 1
        sys.path[at:at] = added
    if sdk := os.environ.pop("_LAMBDAINVOKE_SDK", None):
        sys.path[:] = [path for path in sys.path if path != sdk] + [sdk]


class CachingLoader(machinery.SourceFileLoader):
    def get_code(self, fullname: str) -> Any:
        sys.dont_write_bytecode = False
        try:
            return super().get_code(fullname)
        finally:
            sys.dont_write_bytecode = True


def find_installed(folder: str) -> machinery.FileFinder:
    if not folder.startswith(os.path.join(sys.prefix, "lib")) or "/site-packages" not in folder or not os.path.isdir(folder):
        raise ImportError(folder)    # Python then tries its usual hooks
    return machinery.FileFinder(folder, (machinery.ExtensionFileLoader, machinery.EXTENSION_SUFFIXES),
                                (CachingLoader, machinery.SOURCE_SUFFIXES), (machinery.SourcelessFileLoader, machinery.BYTECODE_SUFFIXES))


def cache_installed_packages() -> None:
    """The server turns bytecode off for the sake of hot reload. uv installs packages without it, so each cold start would compile them."""
    if not sys.dont_write_bytecode or sys.prefix == sys.base_prefix:
        return
    sys.path_hooks.insert(0, find_installed)
    for folder in site.getsitepackages():
        sys.path_importer_cache.pop(folder, None)


def remove_shared_memory() -> None:
    """Lambda has no /dev/shm. All locks, queues and pools of multiprocessing need it, for a POSIX semaphore."""
    try:
        native: Any = importlib.import_module("_multiprocessing")
        most = native.SemLock.SEM_VALUE_MAX
    except (ImportError, AttributeError):    # this Python was built without them
        return

    class SemLock:
        SEM_VALUE_MAX = most

        def __init__(self, *arguments: object, **keywords: object) -> None:
            notify("warning", "AWS has no /dev/shm, so the Pool, Queue and locks of multiprocessing fail, and so does ProcessPoolExecutor. "
                              "Use Process and Pipe, or threads. To run it here anyway, start lambdainvoked with --lenient")
            raise OSError(errno.ENOSYS, os.strerror(errno.ENOSYS))

    native.SemLock = SemLock


def has_awslambdaric() -> bool:
    try:
        importlib.import_module("awslambdaric")
        importlib.import_module("runtime_client")    # its native module, which fits only one Python version
    except ImportError:
        return False
    return True


def main() -> None:
    if "_LAMBDAINVOKE_SPARE" in os.environ:
        spare.wait_for_cold_start()
    replay = importlib.import_module("_lambdainvoke_replay") if sys.argv[1:2] == ["--replay"] else None
    check_version()
    if "_LAMBDAINVOKE_LENIENT" not in os.environ:
        remove_shared_memory()
    set_module_path(os.environ.get("LAMBDA_TASK_ROOT", os.getcwd()))
    cache_installed_packages()
    redirect.install()
    handler = os.environ["_HANDLER"]
    is_installed = not replay and has_awslambdaric()
    sys.path.append(os.path.join(os.path.dirname(__file__), "python"))    # modules of AWS's runtime, in case they are not installed
    if replay:
        replay.main(handler)
        return
    if is_installed:
        importlib.import_module("awslambdaric.__main__").main([sys.argv[0], handler])
        return
    notify("info", f"Python functions use the built-in runtime client, because awslambdaric is not installed for {sys.executable}")
    client.main(handler)
