"""Ordinary modules give the same results in the Python package as in real processes: through three cold starts, two functions and two
engines, and whether or not the test has imported them. python.sh runs it, with the libraries on the module path."""

import functools
import importlib
import importlib.util
import json
import os
import subprocess
import sys
import textwrap

import lambdainvoke
import pytest

# Each defines result(), and may use NAME, which differs between the two functions.
IDIOMS = {
    "decorator_registry": """
        KINDS = {}
        def register(kind):
            KINDS[kind.__name__] = kind
            return kind
        @register
        class NotFound(Exception): owner = NAME
        def result():
            try:
                raise KINDS["NotFound"]
            except NotFound as error:
                return error.owner
    """,
    "subclasses": """
        class Base(Exception):
            known = []
            def __init_subclass__(cls): Base.known.append(cls)
        class Gone(Base): pass
        result = lambda: [Base.known == Base.__subclasses__() == [Gone], sorted(locals().copy())]
    """,
    "metaclass": """
        class Single(type):
            made = {}
            def __call__(cls): return Single.made.setdefault(cls, super().__call__())
        class Counter(metaclass=Single): n = 0
        def result():
            Counter().n += 1
            return [Counter().n, len(Single.made)]
    """,
    "enumerations": """
        import enum, pickle
        class Stage(enum.Enum):
            OWN = NAME
            def describe(self): return NAME + self.value
        BY_STAGE = {Stage.OWN: 1}
        result = lambda: [Stage(NAME).describe(), BY_STAGE[pickle.loads(pickle.dumps(Stage.OWN))]]
    """,
    "values": """
        import dataclasses, functools, typing
        @dataclasses.dataclass
        class Order:
            _table = NAME
            seen: typing.ClassVar[list] = []
        @functools.singledispatch
        def kind(value): return "other"
        kind.register(Order, lambda order: order._table)
        result = lambda: [kind(Order()), Order.seen.append(1), len(Order.seen)]
    """,
    "globals_and_caches": """
        import contextvars, functools, itertools, threading
        numbers, local, variable = itertools.count(), threading.local(), contextvars.ContextVar("n", default=0)
        first = functools.cache(lambda: next(numbers))
        def result():
            local.n = getattr(local, "n", 0) + 1
            variable.set(variable.get() + 1)
            os.environ["SEEN"] = os.environ.get("SEEN", "") + NAME
            return [first(), next(numbers), local.n, variable.get(), os.environ["SEEN"]]
    """,
    "timers": """
        import asyncio, threading
        def result():
            fired = []
            timer = threading.Timer(0.01, fired.append, [NAME])
            timer.start()
            timer.join()
            return fired + [asyncio.run(asyncio.sleep(0.01, "slept"))]
    """,
    "loggers": """
        import io, logging
        text = io.StringIO()
        logging.getLogger("shop").addHandler(logging.StreamHandler(text))
        result = lambda: [logging.getLogger("shop").error(NAME), text.getvalue()]
    """,
}
LIBRARIES = {
    "attrs": """
        @attrs.define
        class Order: table: str = NAME
        result = lambda: attrs.asdict(Order())
    """,
    "aws_lambda_powertools": """
        metrics = aws_lambda_powertools.Metrics(namespace="shop", service=NAME)
        def result():
            metrics.add_metric(NAME, "Count", 1)
            return metrics.serialize_metric_set()[NAME]
    """,
    "boto3": """
        table = boto3.resource("dynamodb", region_name="eu-west-1").Table(NAME)
        result = lambda: [table.name, table.meta.client.meta.endpoint_url]
    """,
    "fastapi": """
        import pydantic
        app = fastapi.FastAPI(title=NAME)
        class Order(pydantic.BaseModel): table: str = NAME
        @app.post("/")
        def post(order: Order): pass
        result = app.openapi
    """,
    "flask": """
        app = flask.Flask(NAME)
        class Missing(Exception): pass
        app.register_error_handler(Missing, lambda error: NAME)
        @app.get("/")
        def get(): raise Missing
        result = lambda: app.test_client().get("/").text
    """,
    "httpx": """
        client = httpx.Client(transport=httpx.MockTransport(lambda request: httpx.Response(200, text=NAME)))
        result = lambda: client.get("http://shop.invalid").text
    """,
    "jinja2": """
        pages = jinja2.Environment()
        pages.filters["own"] = lambda text: text + NAME
        result = lambda: pages.from_string("{{ 'a' | own }}").render()
    """,
    "jsonschema": """
        validator = jsonschema.Draft202012Validator({"const": NAME})
        result = lambda: [validator.is_valid("first"), validator.is_valid("second")]
    """,
    "marshmallow": """
        class Line(marshmallow.Schema): table = marshmallow.fields.String(load_default=NAME)
        class Order(marshmallow.Schema): line = marshmallow.fields.Nested("Line")
        result = lambda: Order().load({"line": {}})
    """,
    "opentelemetry": """
        from opentelemetry import trace
        from opentelemetry.sdk.trace import TracerProvider, export
        from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
        spans, provider = InMemorySpanExporter(), TracerProvider()
        provider.add_span_processor(export.SimpleSpanProcessor(spans))
        trace.set_tracer_provider(provider)
        def result():
            trace.get_tracer("shop").start_span(NAME).end()
            return [span.name for span in spans.get_finished_spans()]
    """,
    "peewee": """
        class Book(peewee.Model):
            title = peewee.TextField(default=NAME)
            class Meta: database = peewee.SqliteDatabase(":memory:")
        Book.create_table()
        result = lambda: [Book.create().title, Book.select().count()]
    """,
    "prometheus_client": """
        orders = prometheus_client.Counter("orders", "", ["owner"])
        result = lambda: [orders.labels(NAME).inc(), prometheus_client.REGISTRY.get_sample_value("orders_total", {"owner": NAME})]
    """,
    "psycopg": """
        from psycopg import adapt, sql
        class Money: pass
        class Dumper(adapt.Dumper):
            def dump(self, money): return NAME.encode()
        psycopg.adapters.register_dumper(Money, Dumper)
        result = lambda: sql.Literal(Money()).as_string(None)
    """,
    "pydantic": """
        class Line(pydantic.BaseModel): table: str = NAME
        class Order(pydantic.BaseModel): lines: "list[Line]"
        result = lambda: [Order(lines=[{}]).model_dump(), type(Order(lines=[{}]).lines[0]) is Line]
    """,
    "pydantic_settings": """
        class Settings(pydantic_settings.BaseSettings): name: str
        settings = Settings()
        result = lambda: settings.name
    """,
    "pynamodb": """
        from pynamodb import attributes, models
        class Item(models.Model):
            class Meta: table_name = NAME
            kind = attributes.DiscriminatorAttribute()
        class Order(Item, discriminator="order"): pass
        result = lambda: [Order().serialize(), Order.Meta.table_name]
    """,
    "requests": """
        session = requests.Session()
        session.headers["Owner"] = NAME
        result = lambda: session.prepare_request(requests.Request("GET", "http://shop.invalid")).headers["Owner"]
    """,
    "sqlalchemy": """
        from sqlalchemy import orm
        class Base(orm.DeclarativeBase): pass
        class Book(Base):
            __tablename__ = NAME
            id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
        session = orm.Session(sqlalchemy.create_engine("sqlite://"))
        Base.metadata.create_all(session.connection())
        result = lambda: [session.add(Book()), session.query(Book).count(), list(Base.metadata.tables)]
    """,
    "sqlmodel": """
        class Book(sqlmodel.SQLModel, table=True):
            id: int | None = sqlmodel.Field(default=None, primary_key=True)
            title: str = NAME
        session = sqlmodel.Session(sqlmodel.create_engine("sqlite://"))
        sqlmodel.SQLModel.metadata.create_all(session.connection())
        result = lambda: [session.add(Book()), [book.title for book in session.exec(sqlmodel.select(Book))]]
    """,
    "structlog": """
        own = lambda logger, level, event: {**event, "owner": NAME}
        structlog.configure(processors=[own, structlog.processors.JSONRenderer()], logger_factory=structlog.ReturnLoggerFactory())
        result = lambda: structlog.get_logger().info("ran")
    """,
    "tenacity": """
        tries = []
        @tenacity.retry(wait=tenacity.wait_fixed(0.01))
        def result():
            tries.append(NAME)
            return 1 / (len(tries) % 3 == 0) and tries[:]
    """,
    "yaml": """
        yaml.SafeLoader.add_constructor("!own", lambda loader, node: NAME)
        result = lambda: yaml.safe_load("!own x")
    """,
}
# These keep the state of an earlier import without an error, so a test has to name them.
LEAKING = {"marshmallow", "opentelemetry", "structlog", "yaml"}
NAMES = ("first", "second")
N_CALLS = 2  # of each execution environment


@pytest.fixture(scope="module")
def write(tmp_path_factory):
    @functools.cache
    def write_module(case):
        folder = tmp_path_factory.mktemp(case)
        head = "import os\nNAME = os.environ['NAME']\n" + (f"import {case}\n" if case in LIBRARIES else "")
        body = textwrap.dedent({**IDIOMS, **LIBRARIES}[case])
        (folder / f"with_{case}.py").write_text(f"{head}{body}\ndef handler(event, context): return result()\n")
        return folder

    return write_module


@functools.cache
def run_in_a_process(folder, case, name):
    program = f"import json, with_{case} as m; print(json.dumps([json.loads(json.dumps(m.handler(None, None))) for _ in range({N_CALLS})]))"
    env = {**os.environ, "NAME": name, "AWS_ENDPOINT_URL": ""}  # a child would otherwise get the package's endpoint
    return json.loads(subprocess.check_output([sys.executable, "-c", program], cwd=folder, env=env))


@pytest.mark.parametrize("is_imported", [True, False])
@pytest.mark.parametrize("case", [*IDIOMS, *LIBRARIES])
def test_a_module_behaves_as_in_a_process(write, monkeypatch, case, is_imported):
    if case in LIBRARIES and importlib.util.find_spec(case) is None:
        pytest.skip(f"{case} is not installed: make all-deps")
    folder = write(case)
    monkeypatch.delitem(sys.modules, f"with_{case}", raising=False)
    if is_imported:
        with monkeypatch.context() as patch:
            patch.setenv("NAME", "test")
            patch.syspath_prepend(folder)
            importlib.import_module(f"with_{case}")
    for _ in range(2):
        with lambdainvoke.Engine(copy_packages=LEAKING & {case}) as engine:
            functions = [engine.function(name, f"with_{case}.handler", code=folder, env={"NAME": name}) for name in NAMES]
            for _ in range(3):
                results = zip(*([function.invoke() for function in functions] for _ in range(N_CALLS)), strict=True)
                assert list(map(list, results)) == [run_in_a_process(folder, case, name) for name in NAMES]
                engine.advance(hours=1)
            assert [run.is_cold for run in functions[0].runs] == [True, False] * 3
    sys.modules.pop(f"with_{case}", None)
