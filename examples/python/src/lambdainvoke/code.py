"""Imports a handler from its folder, as Lambda's Python runtime does, and keeps its modules apart from those of other functions and of the
test. environment.py calls it."""

from __future__ import annotations

import csv
import importlib
import inspect
import os
import sys
from pathlib import Path
from types import ModuleType
from typing import Any, Callable, Iterable, NamedTuple

from .errors import Error, NotFound

__tracebackhide__ = True


class RuntimeFault(Exception):
    """The runtime cannot load the handler. `kind` is Lambda's error type."""

    def __init__(self, kind: str, message: str) -> None:
        super().__init__(message)
        self.kind = kind


class Code(NamedTuple):
    """Where the code of a function is."""

    folder: str
    layers: tuple[str, ...] = ()  # folders for the module path; earlier ones take precedence
    packages: str = ""  # dependencies from `sam build`; those of the test's own environment take precedence


def find_layer_paths(folder: str) -> list[str]:
    """The folders of a layer that Lambda puts on the module path."""
    python = Path(folder, "python")
    return (
        [*map(str, sorted(python.glob("lib/python3*/site-packages"), reverse=True)), str(python)]
        if python.is_dir()
        else []
    )


def list_modules(folder: str) -> list[str]:
    paths = (path.relative_to(folder) for pattern in ("*.py", "*/*.py") for path in Path(folder).glob(pattern))
    return [
        ".".join(path.with_suffix("").parts)
        for path in sorted(paths, key=lambda path: (len(path.parts), path))
        if path.stem != "__init__"
    ][:30]


def has_module(folders: Iterable[str], module: str) -> bool:
    relative = module.replace(".", "/")
    return any(
        os.path.exists(os.path.join(folder, relative + end))
        for folder in folders
        for end in (".py", ".pyc", "/__init__.py")
    )


def _list_own_names(folder: str) -> dict[str, bool]:
    """The top-level modules in a folder, and whether each is a namespace package. Packages that pip has installed there are left out:
    they are imported once for the process, because their extension modules cannot be loaded twice."""
    names: dict[str, bool] = {}
    installed: set[str] = set()
    for entry in Path(folder).iterdir():
        if entry.suffix == ".dist-info" and (entry / "RECORD").is_file():
            rows = csv.reader((entry / "RECORD").read_text(errors="replace").splitlines())
            installed.update(row[0].partition("/")[0].removesuffix(".py") for row in rows if row)
        elif entry.suffix == ".py":
            names[entry.stem] = False
        elif entry.name.isidentifier() and entry.is_dir():
            names.setdefault(entry.name, not (entry / "__init__.py").exists())
    return {name: is_namespace for name, is_namespace in names.items() if name not in installed and name != "__main__"}


class Modules:
    """The modules of one execution environment. They are in sys.modules only between enter() and leave()."""

    def __init__(self, code: Code) -> None:
        self._code = code
        self._front = [code.folder, *code.layers]
        self._names: dict[str, bool] = {}
        for folder in reversed(self._front):
            sys.path_importer_cache.pop(folder, None)
            self._names |= _list_own_names(folder)
        self._own: dict[str, ModuleType] = {}
        self._hidden: dict[str, ModuleType] = {}
        self._path: list[str] = []
        self._added: list[str] = []  # by the handler itself
        self._n_modules = 0

    def _take(self) -> dict[str, ModuleType]:
        """Remove the modules that have a name of ours. A folder without __init__.py gives way to a real module of that name."""
        tops = {
            name
            for name, is_namespace in self._names.items()
            if name in sys.modules
            and not (
                is_namespace and (getattr(sys.modules[name], "__file__", None) or name in sys.builtin_module_names)
            )
        }
        return (
            {name: sys.modules.pop(name) for name in list(sys.modules) if name.partition(".")[0] in tops}
            if tops
            else {}
        )

    def enter(self) -> None:
        self._path = sys.path[:]
        sys.path[:] = [*self._added, *self._front, *self._path, *filter(None, [self._code.packages])]
        self._hidden = self._take()
        sys.modules.update(self._own)
        self._n_modules = len(sys.modules)

    def leave(self) -> None:
        known = {*self._path, *self._front, self._code.packages}
        added = [folder for folder in sys.path if folder not in known]
        for folder in added:
            if folder not in self._added and os.path.isdir(folder):
                self._names = _list_own_names(folder) | self._names
        self._added = added
        if len(sys.modules) == self._n_modules:
            for name in self._own:
                sys.modules.pop(name, None)
        else:
            self._own = self._take()
        sys.modules.update(self._hidden)
        sys.path[:] = self._path

    def import_handler(self, handler: str) -> Callable[[Any, Any], Any]:
        """The texts begin as those of AWS's runtime."""
        path, _, name = handler.rpartition(".")
        if not path:
            raise RuntimeFault(
                "Runtime.MalformedHandlerName",
                f"Bad handler '{handler}': it must have the form MODULE.FUNCTION, such as app.handler",
            )
        try:
            module = importlib.import_module(path.replace("/", "."))
        except ImportError as error:
            advice = (
                "Install it where the tests run."
                if has_module(self._front, path)
                else f"The modules in {self._code.folder} are: {', '.join(list_modules(self._code.folder)) or 'none'}."
            )
            raise RuntimeFault(
                "Runtime.ImportModuleError", f"Unable to import module '{path}': {error}. {advice}"
            ) from error
        except SyntaxError as error:
            raise RuntimeFault("Runtime.UserCodeSyntaxError", f"Syntax error in module '{path}': {error}") from error
        if not callable(getattr(module, name, None)):
            own = [
                key
                for key, value in vars(module).items()
                if inspect.isfunction(value) and value.__module__ == module.__name__
            ]
            raise RuntimeFault(
                "Runtime.HandlerNotFound",
                f"Handler '{name}' missing on module '{path}'. Its functions are: {', '.join(own) or 'none'}.",
            )
        return getattr(module, name)  # type: ignore[no-any-return]


def need_code(name: str, handler: str, code: str | os.PathLike[str], layers: Iterable[str | os.PathLike[str]]) -> Code:
    """Check the arguments of engine.function() without importing anything. A layer without python/ is itself on the module path."""
    if isinstance(layers, (str, os.PathLike)):
        raise TypeError(f"{name}: layers must be a list of folders, but is {layers!r}")
    folder, *layer_folders = (os.path.abspath(path) for path in (code, *layers))
    for path in (folder, *layer_folders):
        if not os.path.isdir(path):
            raise Error("LI_E_NOT_FOUND", f"{name}: {path} is not a folder")
    found = Code(
        folder, tuple(path for layer in reversed(layer_folders) for path in find_layer_paths(layer) or [layer])
    )
    module = handler.rpartition(".")[0]
    if not module:
        raise Error(
            "LI_E_INVALID",
            f"{name}: the handler must have the form MODULE.FUNCTION, such as app.handler, but is {handler!r}",
        )
    if not has_module([folder, *found.layers], module):
        raise NotFound(f"module in {folder} called", module, list_modules(folder))
    return found
