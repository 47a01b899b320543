"""Imports a handler from its folder, as Lambda's Python runtime does, and keeps its modules apart from those of other functions and of the
test. environment.py calls it."""

from __future__ import annotations

import importlib
import importlib.machinery
import inspect
import os
import sys
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import ModuleType
from typing import Any, Callable, Iterable, Mapping, NamedTuple, Sequence

from . import clock, patches
from .errors import Error, NotFound
from .installed import list_own_names

__tracebackhide__ = True


class RuntimeFault(Exception):
    """An error of the runtime itself. `kind` is Lambda's error type, and the message is AWS's. The advice is for the test's author."""

    def __init__(self, kind: str, message: str, advice: str = "", stack: Iterable[str] = ()) -> None:
        super().__init__(message)
        self.kind = kind
        self.advice = advice
        self.stack = list(stack)


class Code(NamedTuple):
    """Where the code of a function is."""

    folder: str
    layers: tuple[str, ...] = ()  # folders for the module path; earlier ones take precedence
    packages: str = ""  # dependencies from `sam build`; those of the test's own environment take precedence
    # The folders whose requirements.txt name all its packages. None: they are not known.
    sources: tuple[str, ...] | None = None
    is_copy: bool = False  # of the project's files, as in cdk.out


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


class _Loader(importlib.machinery.SourceFileLoader):
    """Loads a module of an execution environment."""

    modules: Modules

    def exec_module(self, module: ModuleType) -> None:
        code: Any = self.get_code(module.__name__)
        self.modules.was_frozen |= clock.is_frozen()
        self.modules.patches.execute(module, code)


class _Finder:
    """Stands just before Python's finder for the module path, and exchanges the loader of the project's modules."""

    present: Modules | None = None

    @classmethod
    def find_spec(
        cls, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if cls.present is None or not cls.present.has_name(name):
            return None
        spec = importlib.machinery.PathFinder.find_spec(name, path, target)
        if spec is None or type(spec.loader) is not importlib.machinery.SourceFileLoader:
            return None
        loader = spec.loader = _Loader(name, str(spec.origin))
        loader.modules = cls.present
        return spec


def is_own_module(variables: Mapping[str, object]) -> bool:
    """Whether these are the global variables of one of the project's modules, in the execution environment that is in place."""
    modules: object = getattr(variables.get("__loader__"), "modules", None)
    present = _Finder.present
    if present is None or modules is not present:
        return False
    return str(variables["__name__"]).partition(".")[0] not in present.copies


def _install_finder() -> None:
    finders = sys.meta_path
    if _Finder not in finders:
        standard = importlib.machinery.PathFinder
        finders.insert(finders.index(standard) if standard in finders else len(finders), _Finder)


def uninstall_finder() -> None:
    sys.meta_path[:] = [finder for finder in sys.meta_path if finder is not _Finder]
    patches.forget()


def _is_fake(module: object) -> bool:
    """The test has put it into sys.modules, in place of a module of the project."""
    return not isinstance(getattr(module, "__spec__", None), ModuleSpec)


class Modules:
    """The modules of one execution environment. They are in sys.modules only between enter() and leave()."""

    def __init__(self, code: Code, copies: frozenset[str], warn: Callable[[str], None]) -> None:
        self.copies = copies  # installed packages that are imported again too
        self._code = code
        self._front = [code.folder, *code.layers]
        self._names = dict.fromkeys(copies, False)
        for folder in reversed(self._front):
            sys.path_importer_cache.pop(folder, None)
            self._names |= list_own_names(folder)
        self._own: dict[str, ModuleType] = {}
        self._hidden: dict[str, ModuleType] = {}
        self._fakes: dict[str, ModuleType] = {}
        self._path: list[str] = []
        self._added: list[str] = []  # by the handler itself
        self._n_modules = 0
        self.patches = patches.Patches(code.is_copy, warn)
        self.was_frozen = False  # a module was imported under freezegun
        _install_finder()

    def has_name(self, name: str) -> bool:
        return name.partition(".")[0] in self._names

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
        prefixes = tuple(top + "." for top in tops if hasattr(sys.modules[top], "__path__"))
        names = [*tops, *(name for name in list(sys.modules) if name.startswith(prefixes))] if prefixes else tops
        return {name: sys.modules.pop(name) for name in names}

    def enter(self) -> None:
        if self.was_frozen and not clock.is_frozen():
            self.was_frozen = False
            clock.thaw(list(self._own.values()))
        self.patches.enter()
        _Finder.present = self
        self._path = sys.path[:]
        sys.path[:] = [*self._added, *self._front, *self._path, *filter(None, [self._code.packages])]
        self._hidden = self._take()
        self._fakes = {name: module for name, module in self._hidden.items() if _is_fake(module)}
        sys.modules.update(self._own)
        sys.modules.update(self._fakes)
        self._n_modules = len(sys.modules)

    def leave(self) -> None:
        _Finder.present = None
        self.patches.leave()
        known = {*self._path, *self._front, self._code.packages}
        added = [folder for folder in sys.path if folder not in known]
        for folder in added:
            if folder not in self._added and os.path.isdir(folder):
                self._names = list_own_names(folder) | self._names
        self._added = added
        if len(sys.modules) == self._n_modules:
            for name in self._own:
                sys.modules.pop(name, None)
        else:
            replaced = {name: self._own[name] for name in self._fakes if name in self._own}
            self._own = {name: module for name, module in self._take().items() if name not in self._fakes} | replaced
        sys.modules.update(self._hidden)
        sys.path[:] = self._path

    def import_handler(self, handler: str) -> Callable[[object, object], object]:
        """The errors are those of AWS's runtime."""
        path, dot, name = handler.rpartition(".")
        if not dot:
            raise RuntimeFault(
                "Runtime.MalformedHandlerName",
                f"Bad handler '{handler}': not enough values to unpack (expected 2, got 1)",
                "It must have the form MODULE.FUNCTION, such as app.handler.",
            )
        if path.partition(".")[0] in sys.builtin_module_names:
            raise RuntimeFault(
                "Runtime.BuiltInModuleConflict", f"Cannot use built-in module {path} as a handler module"
            )
        module = self._import(path)
        if not hasattr(module, name):
            functions = (key for key, value in vars(module).items() if inspect.isfunction(value))
            own = [key for key in functions if getattr(module, key).__module__ == module.__name__]
            raise RuntimeFault(
                "Runtime.HandlerNotFound",
                f"Handler '{name}' missing on module '{path}'",
                f"Its functions are: {', '.join(own) or 'none'}.",
            )
        return getattr(module, name)  # type: ignore[no-any-return]

    def _import(self, path: str) -> ModuleType:
        try:
            return importlib.import_module(path.replace("/", "."))
        except ImportError as error:
            advice = "Install it where the tests run."
            if not has_module(self._front, path):
                advice = (
                    f"The modules in {self._code.folder} are: {', '.join(list_modules(self._code.folder)) or 'none'}."
                )
            raise RuntimeFault(
                "Runtime.ImportModuleError", f"Unable to import module '{path}': {error}", advice
            ) from error
        except SyntaxError as error:
            place = f'  File "{error.filename}" Line {error.lineno}\n    {error.text}'
            message = f"Syntax error in module '{path}': {error}"
            raise RuntimeFault("Runtime.UserCodeSyntaxError", message, stack=[place]) from error


def need_code(name: str, handler: str, code: str | os.PathLike[str], layers: Iterable[str | os.PathLike[str]]) -> Code:
    """Check the arguments of engine.function() without importing anything. A layer without python/ is itself on the module path."""
    if isinstance(layers, (str, os.PathLike)):
        raise TypeError(f"{name}: layers must be a list of folders, but is {layers!r}")
    folder, *layer_folders = (os.path.abspath(path) for path in (code, *layers))
    for path in (folder, *layer_folders):
        if not os.path.isdir(path):
            raise Error("LI_E_NOT_FOUND", f"{name}: {path} is not a folder")
    paths = tuple(path for layer in reversed(layer_folders) for path in find_layer_paths(layer) or [layer])
    has_requirements = os.path.isfile(os.path.join(folder, "requirements.txt"))
    found = Code(folder, paths, sources=(folder, *layer_folders) if has_requirements else None)
    module = handler.rpartition(".")[0]
    if not module:
        raise Error(
            "LI_E_INVALID",
            f"{name}: the handler must have the form MODULE.FUNCTION, such as app.handler, but is {handler!r}",
        )
    if not has_module([folder, *found.layers], module):
        raise NotFound(f"module in {folder} called", module, list_modules(folder))
    return found
