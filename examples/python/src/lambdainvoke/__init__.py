"""Test a whole AWS Lambda application in one process, on a virtual clock.

    with Engine() as engine:
        app = engine.load("template.yaml")
        app.queues["Incoming"].send({"id": "7"})
        app.settle()
        print(app.runs)

Importing the package isolates the process from your AWS account, unless LAMBDAINVOKE_USE_AWS is 1.
`lib` and `ffi` are the whole C API, as its header has it.
"""

try:
    from ._lambdainvoke import ffi, lib
except ImportError as error:
    if "libcjson" in str(error) or "libyaml" in str(error):
        error.add_note(
            "lambdainvoke needs the libraries cJSON and libyaml. On Debian and Ubuntu: apt install libcjson1 libyaml-0-2"
        )
    raise

from . import private  # noqa: F401  # it checks what the other modules use at their import
from . import isolation, sdk
from .activity import TimedOut
from .api import Http, Response
from .app import App, Skipped
from .context import Context
from .core import Answer
from .durable import Callback, Execution
from .effects import side_effect
from .engine import Engine
from .errors import Error, FunctionError, NotFound
from .explorer import Exploration, explore
from .function import Call, Function
from .runs import Run
from .sources import Bus, Stream, TableStream, Topic
from .things import Attempt, Event, Queue, Resource

__version__: str = ffi.string(lib.li_version()).decode()
__all__ = [
    "Answer",
    "App",
    "Attempt",
    "Bus",
    "Call",
    "Callback",
    "Context",
    "Engine",
    "Error",
    "Event",
    "Execution",
    "Exploration",
    "Function",
    "FunctionError",
    "Http",
    "NotFound",
    "Queue",
    "Resource",
    "Response",
    "Run",
    "Skipped",
    "Stream",
    "TableStream",
    "TimedOut",
    "Topic",
    "explore",
    "ffi",
    "lib",
    "side_effect",
]

if not isolation.is_in_lambda():
    sdk.isolate()
