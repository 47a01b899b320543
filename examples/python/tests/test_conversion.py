"""A handler keeps its own classes, and objects are converted where they cross to or from the test."""

import asyncio
import importlib.util
import itertools
import queue
import sys
import types
from unittest import mock

import pytest

SHOP = """
    import attrs, dataclasses, enum, pydantic, typing

    class Declined(Exception):
        def __init__(self, *, order=None):
            super().__init__("declined")
            self.order = order
    class Offline(OSError): pass
    class State(enum.Enum):
        NEW, PAID = 1, 2
    class Rights(enum.Flag):
        READ, WRITE = 1, 2

    @dataclasses.dataclass
    class Order:
        id: int
        state: State = State.NEW
        class Missing(Exception): pass
    @dataclasses.dataclass(frozen=True, slots=True)
    class Frozen:
        state: State
    @attrs.define
    class Line:
        state: State
    class Receipt(pydantic.BaseModel):
        states: dict[State, list[State]]
    class Point(typing.NamedTuple):
        state: State

    DEFAULT, kept, repository = State.NEW, [], None
    def values(): return [Order(1), Frozen(State.PAID), Line(State.PAID), Receipt(states={State.NEW: [State.PAID]}), Point(State.PAID),
                          {State.PAID}, frozenset([State.PAID]), (Rights.READ | Rights.WRITE,), Order]
    def charge(*args): return [type(one) is Order and one.state is State.NEW for one in args]
    def fail(error): raise error
    def handler(event, context):
        try:
            return eval(event)
        except (Declined, Order.Missing):
            if "fail" in event: raise
            return "caught"
"""


@pytest.fixture
def shop(save, monkeypatch):
    monkeypatch.syspath_prepend(save({"shop.py": SHOP}))
    yield importlib.import_module("shop")
    del sys.modules["shop"]


@pytest.fixture(params=["cold", "warm"])
def f(request, lambda_engine, shop, tmp_path):
    function = lambda_engine.function("f", "shop.handler", code=tmp_path)
    if request.param == "warm":
        function.invoke("1")
    return function


def test_a_mock_takes_and_returns_each_kind_of_value(f, shop):
    with mock.patch("shop.charge", return_value=shop.values()) as charge:
        assert f.invoke("charge(values(), state=State.PAID) == values()")
        charge.assert_called_once_with(shop.values(), state=shop.State.PAID)
        assert charge.return_value == shop.values()
    with mock.patch("shop.charge", side_effect=(shop.values(), shop.Order.Missing, shop.Declined())):
        assert [f.invoke("charge() == values()") for _ in range(3)] == [True, "caught", "caught"]


def test_the_attributes_of_a_mock_and_a_patched_constant(f, shop):
    with mock.patch("shop.repository") as repository, mock.patch("shop.DEFAULT", shop.State.PAID):
        repository.get.return_value.state = shop.State.PAID
        assert f.invoke("repository.get().state is DEFAULT is State.PAID")
        assert repository.get().state is shop.DEFAULT is shop.State.PAID


def test_an_asynchronous_mock(f, shop):
    with mock.patch("shop.charge", mock.AsyncMock(return_value=shop.Order(2))) as charge:
        assert f.invoke("__import__('asyncio').run(charge(Order(1))) == Order(2)")
    charge.assert_awaited_once_with(shop.Order(1))
    assert asyncio.run(charge()) == shop.Order(2)


def test_a_fake_shares_its_objects_with_the_handler(f, shop, monkeypatch):
    order, state = shop.Order, shop.State  # as after `from shop import ...`

    class Repository:
        def __init__(self):
            self.orders = [order(1)]

        def add(self, new):
            assert isinstance(new, order) and new.state is state.NEW and self.orders[0] == shop.Order(1, state.PAID)
            self.orders.append(new)

    repository = Repository()
    monkeypatch.setattr(shop, "repository", repository)
    f.invoke("[setattr(repository.orders[0], 'state', State.PAID), kept.append(Order(2)), repository.add(kept[0])]")
    assert repository.orders == [shop.Order(1, shop.State.PAID), shop.Order(2)] and order is shop.Order
    monkeypatch.undo()
    assert f.invoke("kept == [Order(2)]")
    assert repository.orders[1] == shop.Order(2)


def test_a_fake_raises_a_class_that_its_module_has_imported(f, shop, monkeypatch):
    fakes = types.ModuleType("fakes")
    exec("from shop import Declined\nclass Own(Declined): pass\ndef fake(n): raise [Declined, Own][n]", vars(fakes))
    monkeypatch.setattr(shop, "charge", fakes.fake)
    monkeypatch.setattr("shlex.quote", fakes.fake)
    assert [f.invoke(call) for call in ("charge(0)", "charge(1)", "__import__('shlex').quote(0)")] == ["caught"] * 3
    assert fakes.Declined is shop.Declined and fakes.Own.__bases__ == (shop.Declined,)


def test_a_spy_gives_the_real_function_the_handlers_objects(f, shop):
    real, seen = shop.charge, []
    with mock.patch("shop.charge", wraps=real) as spy:
        assert f.invoke("charge(Order(1))") == [True]
    with mock.patch("shop.charge", lambda order: seen.append(order) or real(order)):
        assert f.invoke("charge(Order(1))") == [True]
    assert seen == [*spy.call_args.args] == [shop.Order(1)]


def test_the_exception_of_a_run_keeps_its_content(f, shop):
    f.call("fail(Declined(order=Order(1)))")
    f.call("fail(Offline(2, 'missing', 'name'))")
    declined, offline = (run.exception for run in f.runs[-2:])
    assert type(declined) is shop.Declined and declined.order == shop.Order(1) and declined.__traceback__
    assert type(offline) is shop.Offline and str(offline) == "[Errno 2] missing: 'name'"
    assert f.runs[-1].exception is offline


def test_the_exception_that_a_mock_was_given_is_that_of_the_run(f, shop):
    error = shop.Declined()
    with mock.patch("shop.charge", side_effect=error):
        f.call("charge('fail')")
    assert f.runs[-1].exception is error and type(error) is shop.Declined


def test_a_fake_with_too_many_objects_causes_a_warning(f, shop):
    with (
        mock.patch("shop.repository", [shop.Order(n) for n in range(11_000)]),
        pytest.warns(match="more than 10000 objects"),
    ):
        f.invoke("1")


def test_the_objects_of_a_library_do_not_count_wherever_it_is_installed(f, shop, save, monkeypatch):
    library = "class Cache: entries = {n: [] for n in range(11_000)}"
    folder = save({"vendor/bulky.py": library, "vendor/bulky-1.dist-info/RECORD": "bulky.py,,"})
    monkeypatch.syspath_prepend(folder / "vendor")
    cache, seen = importlib.import_module("bulky").Cache(), []
    with mock.patch("shop.charge", lambda order: cache and seen.append(order)):
        f.invoke("charge(Order(1))")
    del sys.modules["bulky"]
    assert seen == [shop.Order(1)]


def test_a_script_beside_an_installed_library_is_not_one(f, shop, save, monkeypatch):
    """Its module is not named after its file, as with `python script.py` after `pip install --target .`."""
    folder = save({"scripts/script.py": "class Fake: pass", "scripts/bulky-1.dist-info/RECORD": "bulky.py,,"})
    spec = importlib.util.spec_from_file_location("by_path", folder / "scripts/script.py")
    script = importlib.util.module_from_spec(spec)
    monkeypatch.setitem(sys.modules, "by_path", script)
    spec.loader.exec_module(script)
    fake = script.Fake()
    fake.error = shop.Declined()
    with mock.patch("shop.repository", fake):
        assert f.invoke("isinstance(repository.error, Declined)") is True


def test_a_fake_is_a_method_of_a_container(f, shop):
    seen, orders = [], queue.Queue()
    for fake in (seen.append, orders.put):
        with mock.patch("shop.charge", fake):
            f.invoke("charge(Order(1))")
    assert seen == [orders.get()] == [shop.Order(1)]
    for name in ("get", "__getitem__"):
        with mock.patch("shop.charge", side_effect=getattr({shop.State.PAID: shop.Order(2)}, name)):
            assert f.invoke("charge(State.PAID) == Order(2)")


def test_an_iterator_gives_the_handler_the_tests_own_objects(f, shop):
    order = shop.Order(1)
    for iterator in (iter([order]), itertools.cycle([order]), (one for one in [order])):
        with mock.patch("shop.charge", return_value=iterator):
            assert f.invoke("next(charge()) == Order(1)")
    with mock.patch("shop.charge", side_effect=[order]):
        f.invoke("setattr(charge(), 'state', State.PAID)")
    assert order == shop.Order(1, shop.State.PAID)


def test_the_members_and_the_context_of_an_exception_are_converted(f, shop):
    f.call("fail(ExceptionGroup('all', [Declined()]))")
    assert isinstance(f.runs[-1].exception.exceptions[0], shop.Declined)
    f.call("exec('try: fail(Declined())\\nexcept Declined: 1 / 0')")
    assert isinstance(f.runs[-1].exception.__context__, shop.Declined)


def test_a_recorded_argument_shows_later_changes(f, shop):
    with mock.patch("shop.charge", side_effect=lambda order, line: setattr(order, "id", 7)) as charge:
        f.invoke("[charge(Order(1), line := Line(State.NEW)), setattr(line, 'state', State.PAID)]")
    charge.assert_called_once_with(shop.Order(7), shop.Line(shop.State.PAID))


def test_many_runs_do_not_each_convert_what_a_fake_has_collected(f, shop, lambda_engine):
    class Collected(list):
        n_passes = 0

        def __iter__(self):
            Collected.n_passes += 1
            return super().__iter__()

    seen, counts = Collected([shop.Order(0)]), []
    with mock.patch("shop.charge", lambda order: seen.append(order) or seen[0] == type(order)(0)):
        for _ in range(2):
            for _ in range(100):
                f.send("charge(Order(1))")
            lambda_engine.settle()
            counts.append(Collected.n_passes)
    assert counts[1] - counts[0] < 10 and all(run.result for run in f.runs)
    assert seen == [shop.Order(0)] + [shop.Order(1)] * 200


def test_functions_that_take_turns_each_see_their_own_classes_in_a_fake(f, shop, lambda_engine, tmp_path):
    seen = []
    other = lambda_engine.function("other", "shop.handler", code=tmp_path)
    plain = lambda_engine.function("plain", lambda event, context: seen == [shop.Order(1)] * len(seen))
    with mock.patch("shop.repository", seen):
        for function in (f, f, other, f, plain, other, other, plain):
            function.send("repository.append(Order(1)) or repository == [Order(1)] * len(repository)")
        lambda_engine.advance()
    assert all(run.result for run in lambda_engine.runs) and seen == [shop.Order(1)] * 6
