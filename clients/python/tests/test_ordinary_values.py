# SPDX-License-Identifier: Apache-2.0
"""The values and annotations that programs bring from other task libraries. These tests need no server."""

import collections
import ipaddress
import json
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, Literal, NotRequired, Protocol, ReadOnly, TypedDict

import pydantic
import pytest
from django.utils.functional import lazystr
from pydantic import AfterValidator, BaseModel, BeforeValidator, Field, PlainSerializer, PlainValidator, PositiveInt
from test_values import VIENNA, Animal, Patch, as_argument, assert_arrives, exactly, from_json, signature_of

import keptlog
from keptlog._options import event_members

ID = uuid.uuid4()


class Visit(TypedDict):
    id: uuid.UUID
    at: ReadOnly[datetime]
    pet: NotRequired[Animal]
    earlier: "NotRequired[list[Visit]]"  # noqa: UP037 - Python cannot see into a text that it is optional.


class Named(TypedDict):
    name: str


class Identified(Named):
    id: uuid.UUID


class Boxed[T](TypedDict, extra_items=Decimal):
    item: T


class Booking(BaseModel):
    visit: Visit
    scan: str | Path = ""
    note: Any = None


@dataclass
class Page:
    number: PositiveInt
    next: Annotated[Page | None, Field(description="the next page")] = None


class Readable(Protocol):
    def read(self): ...


class Money:
    def __init__(self, cents):
        self.cents = cents

    def __repr__(self):
        return f"Money({self.cents})"


type Cents = Annotated[Money, PlainValidator(Money), PlainSerializer(lambda money: money.cents)]
VISIT = {"at": VIENNA, "id": ID}


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Visit, VISIT),
        (Visit, VISIT | {"pet": Animal("Rex"), "earlier": [VISIT], "undeclared": [1]}),
        (list[Named | Identified], [{"name": "a", "id": ID}, {"name": "b"}]),
        (Boxed[Patch], {"item": Patch(), "price": Decimal("1.10")}),
        (Booking, Booking(visit=VISIT)),
        (list[Decimal | int], [7, Decimal(7)]),
        (list[Decimal | float], [7, 1.5, Decimal("1.5")]),
        (PositiveInt | None, 1),
        (Page, Page(1, Page(2))),
        (Annotated[datetime, Field(gt=VIENNA - timedelta(1))], VIENNA),
        (Annotated[list[Animal], Field(min_length=1)], [Animal("Rex")]),
        (pydantic.UUID4, ID),
        (pydantic.JsonValue, {"a": [1, None]}),
        (pydantic.HttpUrl, pydantic.HttpUrl("https://example.com/a")),
        (list[ipaddress.IPv4Address], [ipaddress.IPv4Address("192.0.2.1")]),
        (bytes, b"text"),
        (collections.deque[datetime], collections.deque([VIENNA])),
        (collections.OrderedDict[str, Patch], collections.OrderedDict(a=Patch())),
        (list[Cents], [Money(950)]),
        (Readable, "anything"),
    ],
    ids=str,
)
def test_the_value_arrives(hint, value, caplog):
    assert_arrives(signature_of(hint), value)
    assert not caplog.records


@pytest.mark.parametrize(
    ("hint", "value", "arrives_as"),
    [
        (Decimal, 0, Decimal(0)),
        (dict[str, Decimal | None], {"a": 19.99, "b": 10**30}, {"a": Decimal("19.99"), "b": Decimal(10**30)}),
        (list[str | Path], [Path("a"), "b"], [Path("a"), "b"]),
        (Booking, Booking(visit=VISIT, scan=Path("a")), Booking(visit=VISIT, scan=Path("a"))),
        (str, lazystr("Hello"), "Hello"),
        (Any, {lazystr("a"): [lazystr("b")]}, {"a": ["b"]}),
        (Animal, Animal(lazystr("Rex")), Animal("Rex")),
        (Booking, Booking(visit=VISIT, note=lazystr("a")), Booking(visit=VISIT, note="a")),
    ],
    ids=str,
)
def test_an_equal_value_arrives(hint, value, arrives_as):
    assert exactly(as_argument(signature_of(hint), value)) == exactly(arrives_as)


def test_a_decimal_is_always_written_as_text():
    assert json.loads(signature_of(Decimal).encode_arguments([0], {}).data) == {"value": "0"}


@pytest.mark.parametrize(
    ("hint", "written", "value"),
    [
        (Decimal, 19.99, Decimal("19.99")),
        (Decimal | None, 7, Decimal(7)),
        (Annotated[list[str], BeforeValidator(str.split)], "a b", ["a", "b"]),
        (Annotated[str, AfterValidator(str.upper)], "a", "A"),
    ],
)
def test_the_json_of_another_sender_arrives(hint, written, value):
    assert exactly(from_json(signature_of(hint), written)) == exactly(value)


@pytest.mark.parametrize(
    ("hint", "value", "problem"),
    [
        (PositiveInt, -1, "greater than 0"),
        (PositiveInt, "1", "valid integer"),
        (list[PositiveInt | None], [0], "greater than 0"),
        (Page, {"number": 1, "next": {"number": 0}}, "next: number: Input should be greater than 0"),
        (Annotated[str, Field(max_length=1)], "ab", "at most 1"),
        (Decimal, 12345678901234567.89, "as a text"),
        (Decimal, True, "not a valid Decimal"),
        (Named, {}, "name is missing"),
        (Named, {"name": 7}, "name: Input should be a valid string"),
        (pydantic.HttpUrl, "no address", "valid URL"),
    ],
    ids=str,
)
def test_sender_and_worker_both_check_the_annotation(hint, value, problem):
    with pytest.raises(TypeError, match=problem):
        signature_of(hint).encode_arguments([value], {})
    with pytest.raises(TypeError, match=problem):
        from_json(signature_of(hint), value)


def test_a_secret_is_refused_although_pydantic_knows_it():
    with pytest.raises(TypeError, match="secret"):
        signature_of(pydantic.SecretStr).encode_arguments([pydantic.SecretStr("hunter2")], {})


@pytest.mark.parametrize("delay", [-0.002, timedelta(milliseconds=-2)])
def test_a_delay_that_has_just_become_negative_is_none(delay):
    assert event_members("task", {"delay": delay})["deliver_after"] == "0s"
    assert keptlog.Retry(delay=delay).delay == keptlog.Snooze(delay).delay == 0


type Row = dict[str, Any]
type Json = dict[str, Json] | list[Json] | str | int | float | bool | None
type Many[T] = list[T]


@pytest.mark.parametrize(
    "hint",
    [
        list[dict[str, object]],
        Sequence[Mapping[str, Literal["a"] | int | list[float]]],
        Many[Row],
        Json,
        pydantic.JsonValue,
    ],
)
def test_plain_json_under_a_plain_annotation_is_checked_without_a_walk(hint, monkeypatch):
    monkeypatch.setattr("keptlog._codec._write", lambda *_, **__: pytest.fail("The value has taken the slow path."))
    assert_arrives(signature_of(hint), [{"name": "a", "count": 1, "prices": [1.0, 2]}])


def test_a_plain_annotation_still_refuses_and_an_alias_of_other_types_still_converts():
    for hint, value in ((Sequence[Literal["a"]], ["b"]), (Many[Many[int]], [["1"]]), (list[object], [ID])):
        with pytest.raises(TypeError):
            as_argument(signature_of(hint), value)
    assert_arrives(signature_of(Many[Many[uuid.UUID]]), [[ID]])
    assert_arrives(signature_of(frozendict[str, int]), frozendict(a=1))
