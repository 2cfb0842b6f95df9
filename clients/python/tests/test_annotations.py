# SPDX-License-Identifier: Apache-2.0
"""Annotations that Python evaluates late, aliases, and type parameters. These tests need no server."""

import functools
import importlib
import inspect
import sys
import typing
from dataclasses import dataclass
from datetime import date, datetime
from typing import TYPE_CHECKING, Annotated, Generic, NamedTuple, TypeVar
from unittest import mock
lazy from decimal import Decimal

import pytest
from test_values import VIENNA, Page, as_argument, as_result, assert_arrives, from_json, signature_of

import keptlog

if TYPE_CHECKING:
    from numbers import Number


class Row(NamedTuple):
    visit: Visit
    count: Number
    price: Decimal


@dataclass
class Order:
    visits: list[Visit]
    count: Number
    price: Decimal


@dataclass
class Visit:
    at: datetime


@dataclass
class Box[T]:
    item: T


@dataclass
class VisitBox(Box[Visit]):
    pass


@dataclass
class Bounded[T: Visit, U: Number]:
    item: T
    count: U


class Pair[T](NamedTuple):
    first: T
    others: list[T]


V = TypeVar("V")


@dataclass
class Old(Generic[V]):  # noqa: UP046
    item: V


@dataclass
class Older(Old[Visit], Generic[V]):  # noqa: UP046
    other: V


type Many[T] = list[T]
type Tree[T] = T | list[Tree[T]]
type Times = datetime | list[Times | None]
type Counts = list[Number]
type Noted = Annotated[datetime, "a note"]
type Quoted = list["Visit"]
type Paged[T] = Page[T]
type Fields[*Ts] = tuple[*Ts]
type Day = date

VISIT = Visit(VIENNA)


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Row, Row(VISIT, 1, Decimal("1.10"))),
        (Order, Order([VISIT], 1, Decimal("1.10"))),
        (Box, Box(1)),
        (Box[Visit], Box(VISIT)),
        (Box[Box[tuple[datetime, set[int]]]] | None, Box(Box((VIENNA, {1})))),
        (VisitBox, VisitBox(VISIT)),
        (Bounded, Bounded(VISIT, 1)),
        (Older[int], Older(VISIT, 1)),
        (Pair[datetime], Pair(VIENNA, [VIENNA])),
        (Many, [1]),
        (Many[Visit], [VISIT]),
        (Tree[Visit], [VISIT, [VISIT]]),
        (Times, [VIENNA, [None, VIENNA]]),
        (Paged[date], Page[date](items={date(2026, 1, 2)})),
        (Fields[int, str], (1, "a")),
        (Counts, [1]),
        (Noted, VIENNA),
        (Quoted, [VISIT]),
        (datetime | Day, date(2026, 1, 2)),
        (frozendict, frozendict(a=1)),
        (frozendict[int, Visit], frozendict({1: VISIT})),
    ],
    ids=str,
)
def test_the_value_arrives(hint, value, caplog):
    signature = signature_of(hint)

    assert_arrives(signature, value)
    assert type(as_argument(signature, value)) is type(as_result(signature, value)) is type(value)
    assert not caplog.records


@pytest.mark.parametrize(("hint", "value"), [(Box[int], Box("1")), (Many[int], ["1"]), (frozendict[str, int], [1])])
def test_a_value_must_fit_the_arguments_of_its_type(hint, value):
    with pytest.raises(TypeError, match="do not fit"):
        signature_of(hint).encode_arguments([value], {})


def test_a_decorated_generic_task_and_its_hook_may_name_what_does_not_exist_yet():
    def bury(value: Late, count: Number = 0): ...

    def handle[T: Late](value: T, count: Number = 0) -> Late: ...

    task = keptlog.Queue("jobs").task(on_dead=bury)(functools.wraps(handle)(lambda **arguments: None))

    @dataclass
    class Late:
        at: datetime

    assert as_argument(task._signature(), Late(VIENNA)) == as_result(task._signature(), Late(VIENNA)) == Late(VIENNA)


LAZY_TASKS = """
import keptlog
lazy from lazy_models import Invoice

def bury(value: Invoice): ...

@keptlog.Queue("jobs").task(on_dead=bury)
def bill(value: Invoice): ...
"""
LAZY_MODELS = """
import dataclasses
from lazy_tasks import bill

@dataclasses.dataclass
class Invoice:
    cents: int
"""


@pytest.mark.parametrize("first", ["lazy_tasks", "lazy_models"])
def test_a_lazy_import_waits_for_the_first_use_of_the_task(first, tmp_path, monkeypatch):
    (tmp_path / "lazy_tasks.py").write_text(LAZY_TASKS)
    (tmp_path / "lazy_models.py").write_text(LAZY_MODELS)
    monkeypatch.syspath_prepend(tmp_path)
    try:
        task = importlib.import_module(first).bill
        assert ("lazy_models" in sys.modules) == (first == "lazy_models")

        assert from_json(task._signature(), {"cents": 950}) == sys.modules["lazy_models"].Invoice(950)
    finally:
        for name in ("lazy_tasks", "lazy_models"):
            sys.modules.pop(name, None)


@pytest.mark.parametrize("name", [name for name in keptlog.__all__ if isinstance(getattr(keptlog, name), type)])
def test_tools_can_read_the_annotations_of_a_public_class(name):
    kind = getattr(keptlog, name)

    for member in filter(inspect.isfunction, vars(kind).values()):
        inspect.signature(member)
    typing.get_type_hints(kind)
    mock.create_autospec(kind)
