"""The test's patches reach a handler that is imported by name, and nothing else of the test's modules does."""

import functools
import importlib
import json
import os
import sys
import textwrap
import warnings
from unittest import mock

import pytest

PAY = """
    import dataclasses, enum, os, pydantic, typing
    LIMIT = 100
    RATES = {"eur": 1}
    TABLE = os.environ.get("TABLE")
    n_calls = 0

    class Declined(Exception): pass
    class State(enum.Enum):
        PAID = 1
    RETRIED = (Declined,)

    @dataclasses.dataclass
    class Order:
        id: int
        def table(self): return TABLE
    class Receipt(pydantic.BaseModel):
        state: State = State.PAID
    class Point(typing.NamedTuple):
        x: int
    class Settings(pydantic.BaseModel):
        table: str | None = TABLE

    class Gateway:
        region = "eu"
        def send(self): return "real send"
    gateway = Gateway()

    def charge(fail=False):
        global n_calls
        n_calls += 1
        if fail: raise Declined
        return "real charge"
"""
APP = """
    import pay
    from pay import charge
    def handler(event, context):
        try:
            return eval(event)
        except pay.RETRIED:
            if "fail" in event: raise
            return "caught"
"""


@pytest.fixture
def folder(save, monkeypatch):
    folder = save({"shop/pay.py": PAY, "shop/main.py": APP})
    monkeypatch.syspath_prepend(folder)
    monkeypatch.syspath_prepend(folder / "shop")
    yield folder / "shop"
    for name in ("pay", "main", "shop", "shop.pay"):
        sys.modules.pop(name, None)


@pytest.fixture
def f(lambda_engine, folder):
    return lambda_engine.function("f", "main.handler", code=folder, env={"TABLE": "own"})


@pytest.mark.parametrize("is_warm", [False, True])
@pytest.mark.parametrize(
    "patch, expression, real",
    [
        (lambda: mock.patch("pay.charge", return_value="fake"), "pay.charge()", "real charge"),
        (lambda: mock.patch("shop.pay.charge", lambda: "fake"), "pay.charge()", "real charge"),
        (lambda: mock.patch("main.charge", autospec=True, return_value="fake"), "charge()", "real charge"),
        (lambda: mock.patch("pay.LIMIT", "fake"), "pay.LIMIT", 100),
        (lambda: mock.patch("pay.Gateway.send", return_value="fake"), "pay.Gateway().send()", "real send"),
        (lambda: mock.patch("pay.gateway.region", "fake"), "pay.gateway.region", "eu"),
        (lambda: mock.patch.dict("pay.RATES", eur="fake"), "pay.RATES['eur']", 1),
        (lambda: mock.patch("shlex.quote", return_value="fake"), "__import__('shlex').quote('a')", "a"),
    ],
)
def test_a_patch_applies_until_its_end(f, is_warm, patch, expression, real):
    assert not is_warm or f.invoke(expression) == real
    with patch():
        result = f.invoke(expression)
    assert (result, f.invoke(expression)) == ("fake", real)


def test_monkeypatch_before_the_function_exists(lambda_engine, folder, monkeypatch):
    monkeypatch.setattr("pay.n_calls", 7)
    monkeypatch.setattr("pay.charge", lambda: "fake")
    monkeypatch.setitem(sys.modules["pay"].RATES, "usd", 2)
    f = lambda_engine.function("f", "main.handler", code=folder)
    assert f.invoke("[pay.n_calls, charge(), pay.RATES]") == [7, "fake", {"eur": 1, "usd": 2}]


@pytest.mark.parametrize("is_warm", [False, True])
@pytest.mark.parametrize("tool", ["mock", "monkeypatch"])
def test_a_patch_may_set_the_value_that_the_test_already_has(f, is_warm, tool):
    assert importlib.import_module("pay").TABLE is None
    assert not is_warm or f.invoke("pay.TABLE") == "own"
    with mock.patch("pay.TABLE", None) if tool == "mock" else pytest.MonkeyPatch.context() as patch:
        if tool == "monkeypatch":
            patch.setattr("pay.TABLE", None)
        assert f.invoke("pay.TABLE") is None
    assert f.invoke("pay.TABLE") == "own"


def test_a_plain_assignment_of_a_function_applies(f):
    importlib.import_module("pay").charge = lambda: "fake"
    assert f.invoke("pay.charge()") == "fake"


def test_a_fake_module_applies(f):
    with mock.patch.dict(sys.modules, pay=mock.Mock(charge=lambda: "fake")):
        assert f.invoke("pay.charge()") == "fake"


@pytest.mark.parametrize("is_imported_first", [True, False])
def test_exceptions_and_enumerations_are_converted(f, is_imported_first):
    if is_imported_first:
        importlib.import_module("pay")
    f.call("pay.charge(fail=True)")
    pay = importlib.import_module("pay")
    assert isinstance(f.runs[0].exception, pay.Declined)
    with mock.patch("pay.charge", side_effect=[pay.Declined, pay.State.PAID]):
        assert [f.invoke("pay.charge()"), f.invoke("pay.charge() is pay.State.PAID")] == ["caught", True]


def test_the_handler_keeps_its_own_variables_and_cold_starts(f, lambda_engine):
    pay = importlib.import_module("pay")
    pay.charge()
    with mock.patch("pay.LIMIT", 5):
        results = [f.invoke("[charge() and pay.n_calls, pay.TABLE, pay.LIMIT]") for _ in range(2)]
        lambda_engine.advance(hours=1)
        results.append(f.invoke("[charge() and pay.n_calls, pay.TABLE, pay.LIMIT]"))
    assert results == [[1, "own", 5], [2, "own", 5], [1, "own", 5]] and (pay.n_calls, pay.TABLE) == (1, None)


def test_the_classes_of_one_function_do_not_see_the_module_of_another(lambda_engine, save):
    code = """
        import os
        TABLE = os.environ["TABLE"]
        class Retried: pass
        class Busy(Retried, Exception): pass
        class Missing(Exception):
            def __str__(self): return TABLE
        class Gone(Missing): pass
        handler = lambda event, context: [str(Gone()), isinstance(Busy(), Retried)]
    """
    folder = save({"main.py": code})
    for name in "ab":
        assert lambda_engine.function(name, "main.handler", code=folder, env={"TABLE": name}).invoke() == [name, True]


def test_a_spy_calls_its_function_with_the_handlers_variables(f):
    pay = importlib.import_module("pay")
    with mock.patch("pay.charge", wraps=pay.charge) as spy:
        f.invoke("[pay.charge(), pay.charge()]")
    assert (spy.call_count, f.invoke("pay.n_calls"), pay.n_calls) == (2, 2, 0)


@pytest.mark.parametrize("how", ["wraps", "side_effect"])
def test_a_spy_and_the_handler_see_each_others_assignments_at_once(f, how):
    pay = importlib.import_module("pay")
    with mock.patch("pay.charge", autospec=how == "side_effect" or None, **{how: pay.charge}):
        assert f.invoke("[setattr(pay, 'n_calls', 5), pay.charge(), pay.n_calls][2]") == 6
    assert pay.n_calls == 0


def test_values_are_converted_but_keep_the_handlers_defaults(f):
    pay = importlib.import_module("pay")
    with mock.patch("pay.charge", return_value=pay.Point(1)) as charge:
        assert f.invoke("isinstance(pay.charge(pay.Order(1), pay.Receipt()), pay.Point)")
    charge.assert_called_once_with(pay.Order(1), pay.Receipt())
    assert f.invoke("[pay.Order(1).table(), pay.Settings().table]") == ["own", "own"] and pay.Order(1).table() is None


@pytest.mark.parametrize("edit, n_warnings", [("", 0), ("# a later edit", 1)])
def test_a_patch_of_the_source_reaches_its_copy_in_cdk_out(lambda_engine, save, folder, edit, n_warnings):
    code = {"S3Bucket": "assets", "S3Key": "a" * 64 + ".zip"}
    properties = {"Code": code, "Handler": "main.handler", "Runtime": "python3.13", "Role": "r"}
    files = {
        "out/S.template.json": json.dumps(
            {"Resources": {"F": {"Type": "AWS::Lambda::Function", "Properties": properties}}}
        ),
        "out/S.assets.json": json.dumps({"files": {"a" * 64: {"source": {"path": "asset.a"}}}}),
        "out/asset.a/main.py": APP,
        "out/asset.a/pay.py": PAY,
        "out/asset.a/pyproject.toml": "",
    }
    f = lambda_engine.load(save(files) / "out")["F"]
    (folder / "pay.py").write_text((folder / "pay.py").read_text() + edit)
    with warnings.catch_warnings(record=True) as caught, mock.patch("pay.charge", return_value="fake"):
        warnings.simplefilter("always")
        assert f.invoke("charge()") == "fake"
    assert sum("Synthesize or build the project again" in str(warning.message) for warning in caught) == n_warnings


def test_a_class_of_settings_is_the_handlers_own(lambda_engine, save, folder, monkeypatch):
    code = """
        import dataclasses, functools, os, pydantic
        from settings_cache import parse

        class Variables(pydantic.BaseModel):
            TABLE: str

        @dataclasses.dataclass
        class Cached:
            table: str
            @classmethod
            @functools.cache
            def read(cls): return cls(os.environ["TABLE"])

        @dataclasses.dataclass
        class Single:
            table: str
            @classmethod
            def read(cls):
                if not hasattr(cls, "_one"): cls._one = cls(os.environ["TABLE"])
                return cls._one

        handler = lambda event, context: [parse(Variables).TABLE, Cached.read().table, Single.read().table]
    """
    package = mock.Mock(parse=functools.cache(lambda model: model(**os.environ)))  # like an installed one
    monkeypatch.setitem(sys.modules, "settings_cache", package)
    save({"shop/main.py": code})
    importlib.import_module("main")
    for name in "ab":
        assert lambda_engine.function(name, "main.handler", code=folder, env={"TABLE": name}).invoke() == [name] * 3


@pytest.fixture
def run_imported(lambda_engine, save, folder):
    """Invokes a module's handler with TABLE=own. The test has imported the module without that variable."""

    def run(code):
        head = "import dataclasses, functools, os, pydantic\nTABLE = os.environ.get('TABLE')\n"
        save({"shop/main.py": head + textwrap.dedent(code)})
        importlib.import_module("main")
        return lambda_engine.function("f", "main.handler", code=folder, env={"TABLE": "own"}).invoke()

    return run


def test_a_class_has_the_handlers_variables_during_the_import(run_imported):
    code = """
        @dataclasses.dataclass
        class Orders:
            table: str = dataclasses.field(default_factory=lambda: TABLE)
        orders = Orders()
        handler = lambda event, context: orders.table
    """
    assert run_imported(code) == "own" and sys.modules["main"].TABLE is None


def test_a_class_has_the_fields_that_the_handler_gives_it(run_imported):
    code = """
        class Limited(pydantic.BaseModel):
            n: int = pydantic.Field(le=10 if TABLE else 1)
        class Source(pydantic.BaseModel):
            table: str | None = TABLE
        class Order(pydantic.BaseModel):
            source: Source
        @dataclasses.dataclass
        class Report:
            source: Source = dataclasses.field(default_factory=Source)
        handler = lambda event, context: [Limited(n=5).n, Order(source=Source()).source.table, Report().source.table]
    """
    assert run_imported(code) == [5, "own", "own"]


def test_methods_have_the_handlers_state(run_imported):
    code = """
        def in_table(name):
            return lambda method: functools.wraps(method)(lambda self: name)
        @dataclasses.dataclass
        class Decorated:
            @in_table(TABLE)
            def save(self): pass
        connection = None
        @dataclasses.dataclass
        class Order:
            def save(self): return connection
        def handler(event, context):
            global connection
            connection = "open"
            return [Decorated().save(), Order().save()]
    """
    assert run_imported(code) == ["own", "open"]
