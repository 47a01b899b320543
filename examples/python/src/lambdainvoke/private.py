"""Lists the private APIs of Python and of other packages that this package relies on, and checks that they are there before their first
use. tests/test_design.py compares the list with the sources and with DESIGN.md. powertools.py has a table of its own."""

from __future__ import annotations

import functools
import importlib
import inspect
import sys
from importlib import metadata
from types import FunctionType

from .errors import Error

__tracebackhide__ = True
# Each row has a module or one of its classes, and their members. A bar separates the names that different versions have.
APIS = {
    "asyncio.base_events:BaseEventLoop": "_clock_resolution _ready",
    "asyncio.events": "_event_loop_policy _get_running_loop _set_running_loop",
    "asyncio.events:_BaseDefaultEventLoopPolicy|BaseDefaultEventLoopPolicy": "_local _loop_factory",
    "asyncio.mixins:_LoopBoundMixin": "_get_loop",
    "asyncio.tasks": "_enter_task _leave_task",
    "concurrent.futures:ThreadPoolExecutor": "_idle_semaphore _shutdown _shutdown_lock _threads _work_queue",
    "logging": "_handlerList _handlers _loggerClass _logRecordFactory",
    "logging:Logger": "_cache",
    "logging:Manager": "_clear_cache",
    "os:_Environ": "_data encodekey encodevalue",
    "random": "_urandom",
    "socket:SocketType": "_accept",
    "subprocess:Popen": "_execute_child",
    "sys": "_current_frames _getframe",
    "threading": "_limbo _register_atexit _start_joinable_thread|_start_new_thread",
    "threading:Thread": "_started",
    "unittest.mock:CallableMixin": "_execute_mock_call _increment_mock_call _mock_wraps",
    "unittest.mock:NonCallableMock": "_mock_call_args _mock_call_args_list _mock_mock_calls",
    "unittest.mock:_patch": "attribute target temp_original",
    "unittest.mock:_patch_dict": "_original _patch_dict in_dict",
    "greenlet:greenlet": "gr_context gr_frame",
    "time_machine": "traveller_stack|coordinates_stack",
    "_pytest.config:PytestPluginManager": "_importconftest",
    "_pytest.main:Session": "_setupstate",
    "_pytest.monkeypatch:MonkeyPatch": "_setattr _setitem",
    "_pytest.python:Function": "_initrequest _obj _report_sections _request",
    "_pytest.runner": "runtestprotocol",
    "_pytest.runner:SetupState": "teardown_exact",
    "botocore.awsrequest:AWSHTTPConnection": "_new_conn",
    "botocore.client:BaseClient": "_make_api_call _make_request",
    "botocore.endpoint:Endpoint": "_send",
    "botocore.hooks:EventAliaser": "_alias_event_name _emitter",
    "botocore.hooks:HierarchicalEmitter": "_emit _handlers",
    "botocore.session:Session": "_config _profile_map _register_components _resolve_region_name",
    "botocore.signers:RequestSigner": "_credentials",
    "moto.core.base_backend:BackendDict": "_instances",
    "moto.core.models": "botocore_stubber DEFAULT_ACCOUNT_ID",
    "aiobotocore.client:AioBaseClient": "_make_api_call _make_request",
    "aiobotocore.endpoint:AioEndpoint": "_send",
}


def find_version(package: str) -> str:
    if package in sys.stdlib_module_names:
        return sys.version.split()[0]
    try:
        return str(getattr(sys.modules.get(package), "__version__", "") or metadata.version(package))
    except metadata.PackageNotFoundError:
        return "of an unknown version"


def make_error(path: str) -> Error:
    """The error for an API that has gone. The path begins with its module."""
    package = path.partition(".")[0]
    name = "Python" if package in sys.stdlib_module_names else package.lstrip("_")
    return Error(
        "LI_E_NOTSUP",
        f"lambdainvoke relies on {path}, which {name} {find_version(package)} does not have. "
        f"Upgrade lambdainvoke, or install a version of {name} that its README lists.",
    )


def _has(owner: object, name: str) -> bool:
    """The instances of a class have an attribute if one of its methods names it."""
    if hasattr(owner, name):
        return True
    members = [member for base in getattr(owner, "__mro__", ()) for member in vars(base).values()]
    functions = [member.fget if isinstance(member, property) else member for member in members]
    codes = [getattr(inspect.unwrap(one), "__code__", one.__code__) for one in functions if type(one) is FunctionType]
    return any(name in code.co_names + code.co_consts for code in codes)


def _check_row(place: str, members: str) -> None:
    module, _, classes = place.partition(":")
    try:
        owner: object = importlib.import_module(module)
    except ModuleNotFoundError as error:
        raise make_error(module) from error
    if classes:
        owner = next((getattr(owner, name) for name in classes.split("|") if hasattr(owner, name)), None)
    for member in members.split():
        if not any(_has(owner, name) for name in member.split("|")):
            raise make_error(f"{place.replace(':', '.')}.{member}")


@functools.cache
def check(package: str) -> None:
    """Raise an Error if a package, or a part of it such as "_pytest.monkeypatch", lacks one of its APIS."""
    for place, members in APIS.items():
        if (place.partition(":")[0] + ".").startswith(package + "."):
            _check_row(place, members)


for (
    _package
) in "asyncio concurrent logging os random socket subprocess sys threading unittest greenlet time_machine".split():
    check(_package)
