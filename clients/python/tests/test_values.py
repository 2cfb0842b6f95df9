# SPDX-License-Identifier: Apache-2.0
"""A value arrives as it was sent, or is refused. These tests need no server."""

import collections
import dataclasses
import enum
import functools
import json
import os
import random
import re
import uuid
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from pathlib import Path, PurePosixPath
from typing import Any, Literal, NamedTuple, NewType, TypedDict
from zoneinfo import ZoneInfo

import dateutil.tz
import freezegun
import pydantic
import pytest
from pydantic import BaseModel, Field

from keptlog._signature import Signature

VIENNA = datetime(2026, 10, 24, 9, tzinfo=ZoneInfo("Europe/Vienna"))
INLINE = "2026-10-24T09:00:00+02:00[Europe/Vienna]"
UserId = NewType("UserId", int)


class Level(enum.IntEnum):
    LOW = 1
    HIGH = 2


class Colour(enum.Enum):
    RED = "red"


class Point(NamedTuple):
    x: int
    seen: date | None = None


class Size(NamedTuple):
    width: int
    made: date | None = None


@dataclass
class Animal:
    name: str


@dataclass
class Dog(Animal):
    breed: str = "pug"


@dataclass
class Cat(Animal):
    pass


@dataclass
class Doubled:
    n: int = field(compare=False)

    def __post_init__(self):
        self.n *= 2


class Aliased(BaseModel):
    cents: int = Field(0, serialization_alias="amount")


class Excluded(BaseModel):
    cents: int = Field(0, exclude=True)


class Euros(BaseModel):
    cents: int

    @pydantic.field_validator("cents")
    @classmethod
    def from_euros(cls, euros):
        return 100 * euros


class Patch(BaseModel, extra="forbid"):
    name: str | None = None
    mail: str | None = Field(None, alias="eMail")
    tags: list[str] = Field(default_factory=list)
    id: uuid.UUID = Field(default_factory=uuid.uuid4)


class BiggerPatch(Patch):
    age: int = 0


class LoosePatch(BaseModel):
    kind: Literal["loose"] = "loose"
    name: str = None
    age: int = None


class Meeting(BaseModel, strict=True, frozen=True):
    at: datetime
    others: tuple[datetime, ...] = ()
    note: str = ""
    patches: dict[str, Patch] = {}


class Tagged(BaseModel):
    kind: Literal["tagged"] = "tagged"


class Envelope(BaseModel):
    content: LoosePatch | Tagged = Field(discriminator="kind")


class Private(BaseModel):
    _owner: str = ""


class Page[T](BaseModel):
    items: set[T]
    number: int = 1


class Square(BaseModel, extra="forbid"):
    side: int

    @pydantic.computed_field(alias="Area")
    @property
    def area(self) -> int:
        return self.side**2


class Ticket(BaseModel):
    @pydantic.computed_field
    @functools.cached_property
    def code(self) -> str:
        return uuid.uuid4().hex


def with_owner():
    model = Private()
    model._owner = "anna"
    return model


def with_code():
    ticket = Ticket()
    assert ticket.code
    return ticket


def with_changed_default():
    patch = Patch()
    patch.tags.append("new")
    return patch


def signature_of(hint):
    def task(value): ...

    task.__annotations__ = {"value": hint, "return": hint}
    return Signature("task", task)


def received(signature, payload, ignores=()):
    return signature.decode_arguments(json.loads(payload.data), payload.headers, ignores)


def as_argument(signature, value):
    values, surplus = received(signature, signature.encode_arguments([value], {}))
    assert surplus is None
    return values["value"]


def from_json(signature, written):
    """Returns the argument of a job that has none of the library's headers, as one from curl or from 0.9.0."""
    values, surplus = signature.decode_arguments({"value": written}, {})
    assert surplus is None
    return values["value"]


def as_result(signature, value):
    return signature.decode_result(json.loads(signature.encode_result(value)))


def exactly(value, marks=True):
    """Describes all that a handler can see of a value, also what equality ignores. A result has no marks."""
    if isinstance(value, BaseModel):
        return type(value), exactly(dict(value), marks), marks and sorted(value.model_fields_set)
    if dataclasses.is_dataclass(value):
        return type(value), exactly(vars(value), marks)
    if isinstance(value, dict | frozendict):
        return [(exactly(key, marks), exactly(member, marks)) for key, member in value.items()]
    if isinstance(value, set | frozenset):
        return type(value), sorted(repr(exactly(item, marks)) for item in value)
    if isinstance(value, list | tuple | collections.deque):
        return type(value), [exactly(item, marks) for item in value]
    if isinstance(value, datetime):
        zone = (value + timedelta(days=180)).isoformat(), getattr(value.tzinfo, "key", None)
        return value.isoformat(), marks and zone
    return repr(value)


def assert_arrives(signature, value):
    assert exactly(as_argument(signature, value)) == exactly(value)
    assert exactly(as_result(signature, value), marks=False) == exactly(value, marks=False)


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (datetime, VIENNA),
        (datetime, datetime(2026, 10, 25, 2, 30, fold=1, tzinfo=VIENNA.tzinfo)),
        (datetime, datetime(2026, 3, 29, 2, 30, tzinfo=VIENNA.tzinfo)),
        (dict[datetime, set[datetime]], {VIENNA: {VIENNA}}),
        (datetime | date, date(2026, 1, 2)),
        (Meeting, Meeting(at=VIENNA, others=(VIENNA.astimezone(ZoneInfo("Europe/Berlin")),), patches={"a": Patch()})),
        (Meeting, Meeting(at=VIENNA, note="2026-10-24T09:00:00+02:00[Europe/Vienna]")),
        (pydantic.RootModel[list[datetime]], pydantic.RootModel[list[datetime]]([VIENNA])),
        (Patch, Patch(eMail=None)),
        (Patch, with_changed_default()),
        (list[Patch | BiggerPatch], [BiggerPatch(name="a"), Patch(name="a")]),
        (LoosePatch, LoosePatch(age=3)),
        (Envelope, Envelope(content=LoosePatch(age=3))),
        (Envelope, Envelope(content=Tagged())),
        (Excluded, Excluded()),
        (Page[datetime], Page[datetime](items={VIENNA, VIENNA + timedelta(1)})),
        (list[Point], [Point(1, date(2026, 1, 2))]),
        (dict[UserId, str], {UserId(7): "pear"}),
        (dict[Level, dict[Colour, int]], {Level.HIGH: {Colour.RED: 1}}),
        (dict[tuple[int, str] | None, dict[bool, int]], {(1, "a"): {True: 1}, None: {}}),
        (dict[Literal[1, 2], Literal[Colour.RED]], {1: Colour.RED}),
        (Decimal, Decimal("NaN")),
        (Path | None, Path("/scans/a b.pdf")),
        (dict[PurePosixPath, timedelta], {PurePosixPath("a"): timedelta(days=-400, microseconds=1)}),
        (list[Path | timedelta | str | float], ["a", "P1D", 5, 1.5]),
        (pydantic.AwareDatetime, VIENNA),
        (list[pydantic.NaiveDatetime | pydantic.PastDate], [datetime(2026, 1, 2), date(2026, 1, 2)]),
        (Square, Square(side=3)),
        (dict[str, list[float | None]], {"NaN": [1, 1.0, 1e16, -0.0, True, None, 10**30]}),
    ],
)
def test_the_value_arrives(hint, value, caplog):
    assert_arrives(signature_of(hint), value)
    assert not caplog.records


@pytest.mark.parametrize(
    ("hint", "value", "advice"),
    [
        (Aliased, Aliased(cents=950), "no alias"),
        (Excluded, Excluded(cents=950), "exclusion"),
        (Any, Excluded(cents=950), "leaves this field out"),
        (Euros, Euros(cents=12), "validator"),
        (Doubled, Doubled(1), "__post_init__"),
        (Private, with_owner(), "Make it a field"),
        (Animal, Dog("Rex"), "Name the subclass"),
        (Patch, BiggerPatch(age=3), "Name the subclass"),
        (Meeting, Meeting(at=VIENNA, patches={"a": BiggerPatch(age=3)}), "Name the subclass"),
        (Decimal | str, "007", "annotate exactly its type"),
        (time, VIENNA.timetz(), "without its time zone"),
        (Any, {7: "pear", "7": "plum"}, "keys of one type"),
        (Any, [iter([1])], "Make a list"),
        (Ticket, with_code(), "code: the computed field"),
        (list[float], [float("inf")], "not JSON compliant"),
        (Any, {"a": [float("nan")]}, "not JSON compliant"),
    ],
)
def test_a_value_that_would_lose_data_is_refused_as_argument_and_as_result(hint, value, advice):
    with pytest.raises(TypeError, match=advice):
        signature_of(hint).encode_arguments([value], {})
    with pytest.raises(TypeError, match=advice):
        signature_of(hint).encode_result(value)


@pytest.mark.parametrize(
    ("hint", "value", "result"),
    [
        (Any, {7: "pear"}, {"7": "pear"}),
        (Any, {1}, [1]),
        (Animal, Cat("Tom"), Animal("Tom")),
        (Point, Size(1), Point(1)),
        (int | Level, Level.LOW, 1),
        (str, 7, 7),
    ],
)
def test_a_value_that_only_changes_its_type_is_refused_as_argument_but_kept_as_result(hint, value, result):
    with pytest.raises(TypeError):
        signature_of(hint).encode_arguments([value], {})
    assert exactly(as_result(signature_of(hint), value)) == exactly(result)


@pytest.mark.parametrize(
    ("hint", "value", "arrives_as"),
    [
        (float, 7, 7),
        (Page[int], Page(items={1}), Page[int](items={1})),
        (int, Level.LOW, 1),
        (Sequence[int], collections.deque([1]), [1]),
        (tuple[int, ...], range(2), (0, 1)),
        (Point, (1, None), Point(1)),
        (dict[str, int], collections.Counter("a"), {"a": 1}),
        (Any, (Point(1), Dog("Rex")), [[1, None], {"name": "Rex", "breed": "pug"}]),
        (dict, {"m": LoosePatch(age=1)}, {"m": {"kind": "loose", "name": None, "age": 1}}),
        (Any, [Square(side=3)], [{"side": 3, "Area": 9}]),
        (Any, pydantic.RootModel[list[Square]]([Square(side=3)]), [{"side": 3, "Area": 9}]),
        (datetime, VIENNA.astimezone(ZoneInfo("UTC")), VIENNA.astimezone(UTC)),
    ],
)
def test_the_changes_that_the_manual_promises_pass(hint, value, arrives_as):
    assert exactly(as_argument(signature_of(hint), value)) == exactly(arrives_as)


@dataclass
class Reminder:
    at: datetime
    text: str = ""


@dataclass
class Alarm:
    at: datetime


@pytest.mark.parametrize(
    ("hint", "written", "value"),
    [
        (datetime, "2026-10-24T09:00:00+02:00", VIENNA.replace(tzinfo=timezone(timedelta(hours=2)))),
        (Reminder | Alarm, {"at": "2026-10-24T07:00:00+00:00"}, Alarm(VIENNA.astimezone(UTC))),
        (dict[float, dict[int, int]], {"1.5": {"-7": 1}}, {1.5: {-7: 1}}),
        (Tagged, {"kind": "tagged"}, Tagged(kind="tagged")),
        (Point, [1, None], Point(1)),
        (datetime, INLINE, VIENNA),
        (dict[datetime, set[datetime]], {INLINE: [INLINE]}, {VIENNA: {VIENNA}}),
        (Reminder | Alarm, {"at": INLINE}, Alarm(VIENNA)),
        (Page[datetime], {"items": [INLINE], "number": 1, "keptlog-unset": ["number"]}, Page[datetime](items={VIENNA})),
        (
            Meeting,
            {"at": INLINE, "others": [INLINE], "note": INLINE, "patches": {}, "keptlog-unset": ["patches"]},
            Meeting(at=VIENNA, others=(VIENNA,), note=INLINE),
        ),
        (Tagged | Envelope, {"kind": "tagged", "keptlog-unset": ["kind"]}, Tagged()),
    ],
)
def test_what_the_last_release_has_sent_still_arrives(hint, written, value):
    signature = signature_of(hint)

    assert exactly(from_json(signature, written)) == exactly(signature.decode_result(written)) == exactly(value)


def test_the_json_of_times_and_sets_is_the_same_in_every_process():
    signature = signature_of(tuple[datetime, datetime, set[str], Page[str]])
    page = Page[str](items=set("fedcba"))

    assert json.loads(signature.encode_result((VIENNA, VIENNA.astimezone(UTC), page.items, page))) == [
        "2026-10-24T09:00:00+02:00",
        "2026-10-24T07:00:00Z",
        list("abcdef"),
        {"items": list("abcdef"), "number": 1},
    ]


@pytest.mark.parametrize("key", ["start_at", "startAt"])
def test_a_zone_arrives_under_each_name_that_a_model_accepts(key):
    class Shift(BaseModel, populate_by_name=True):
        start_at: datetime = Field(validation_alias="startAt", serialization_alias="start")

    assert exactly(from_json(signature_of(Shift), {key: INLINE}).start_at) == exactly(VIENNA)


@pytest.mark.parametrize(
    ("hint", "value", "advice"),
    [
        (pydantic.AwareDatetime, datetime(2026, 1, 2), "needs a time zone"),
        (pydantic.NaiveDatetime, VIENNA, "must have no time zone"),
        (bytes, b"\xff", "base64"),
        (datetime, VIENNA.replace(tzinfo=dateutil.tz.gettz("Europe/Vienna")), "ZoneInfo"),
    ],
)
def test_the_advice_fits_a_value_that_has_exactly_its_annotation(hint, value, advice):
    with pytest.raises(TypeError, match=advice):
        signature_of(hint).encode_arguments([value], {})


def test_a_model_that_was_sent_as_plain_json_fits_its_annotation_despite_computed_fields():
    payload = signature_of(Any).encode_arguments([Square(side=3)], {})

    assert received(signature_of(Square), payload) == ({"value": Square(side=3)}, None)


def test_an_unknown_zone_does_not_fit():
    with pytest.raises(TypeError, match="does not know the zone Europe/Atlantis"):
        from_json(signature_of(datetime), "2026-10-24T09:00:00+02:00[Europe/Atlantis]")


def test_a_value_that_contains_itself_is_refused():
    value = []
    value += [value, value]

    with pytest.raises(TypeError, match="contains itself"):
        signature_of(Any).encode_arguments([value], {})


def test_times_are_sent_under_freezegun():
    real_hint = tuple[datetime, date, Meeting]
    with freezegun.freeze_time("2026-10-24 07:00", ignore=["_pytest"]):
        value = (datetime.now(VIENNA.tzinfo), date.today(), Meeting(at=datetime.now(UTC)))
        for hint in (real_hint, tuple[datetime, date, Meeting]):
            arrived = as_argument(signature_of(hint), value)
            assert arrived == value
            assert arrived[0].tzinfo is VIENNA.tzinfo


def _time(chance):
    zone = chance.choice([None, UTC, timezone(timedelta(minutes=-210)), VIENNA.tzinfo, ZoneInfo("Australia/Lord_Howe")])
    day = chance.choice([datetime(2026, 10, 25), datetime(2026, 3, 29), datetime(1969, 7, 20)])
    return (day + timedelta(seconds=chance.uniform(0, 14_400))).replace(tzinfo=zone, fold=chance.randrange(2))


def _text(chance):
    return chance.choice(["", "007", "7", "true", "null", "red", "2026-01-02", "Zoë 😀\n", str(uuid.UUID(int=1))])


def _patch(chance):
    members = {"name": _text(chance), "eMail": None, "tags": [_text(chance)]}
    return Patch(**dict(chance.sample(list(members.items()), chance.randrange(4))))


HASHABLE = {
    str: _text,
    int: lambda chance: chance.choice([0, 1, 7, -(2**63), 10**30]),
    UserId: lambda chance: chance.randrange(9),
    float: lambda chance: chance.choice([1.0, -0.0, 1e300, 5e-324, chance.random()]),
    bool: lambda chance: chance.random() < 0.5,
    type(None): lambda chance: None,
    Decimal: lambda chance: Decimal(chance.choice(["7", "1.10", "1E+3", "-Infinity"])),
    uuid.UUID: lambda chance: uuid.UUID(int=chance.getrandbits(128)),
    datetime: _time,
    date: lambda chance: _time(chance).date(),
    time: lambda chance: _time(chance).time().replace(fold=0),
    Level: lambda chance: chance.choice(list(Level)),
    Colour: lambda chance: Colour.RED,
    Point: lambda chance: Point(chance.randrange(9), chance.choice([None, date(2026, 1, 2)])),
}
LEAVES = HASHABLE | {
    Patch: _patch,
    Meeting: lambda chance: Meeting(at=_time(chance), patches={_text(chance): _patch(chance)}),
    Alarm: lambda chance: Alarm(_time(chance)),
}
DOUBTFUL = {
    Animal: lambda chance: chance.choice([Animal, Dog, Cat])("Rex"),
    Aliased: lambda chance: Aliased(cents=chance.randrange(2)),
    Excluded: lambda chance: Excluded(cents=chance.randrange(2)),
    Euros: lambda chance: Euros(cents=chance.randrange(2)),
    Any: lambda chance: chance.choice([{7: 1}, {1}, b"a", VIENNA, Decimal(7), float("nan"), {"a": [1.0, None]}]),
}


def generate(chance, depth):
    """Returns an annotation, a value of it, and whether that value must arrive."""
    shape = chance.choice(["list", "tuple", "set", "dict", "union", "dataclass", "typed dict", "model"])
    if not depth:
        hint, make = chance.choice(list((LEAVES | DOUBTFUL).items()))
        return hint, make(chance), hint in LEAVES
    hint, value, must = generate(chance, chance.randrange(depth))
    other, make = chance.choice(list(HASHABLE.items()))
    match shape:
        case "list":
            return list[hint], [value] * chance.randrange(3), must
        case "tuple":
            return tuple[other, hint], (make(chance), value), must
        case "set":
            return frozenset[other], frozenset(make(chance) for _ in range(3)), True
        case "dict":
            return dict[other, hint], {make(chance): value for _ in range(2)}, must
        case "union":
            # The manual lets these arrive as a member that comes earlier and is equal.
            is_like = isinstance(value, list | tuple | frozenset) if other is Point else other is Level
            return (hint if is_like else other | hint), value, False
        case "dataclass":
            kind = dataclasses.make_dataclass("Generated", [("member", hint)])
            return kind, kind(value), must
        case "typed dict":
            members = {"member": value, "other": make(chance)}
            return TypedDict("Generated", {"member": hint, "other": other}), members, must
    kind = pydantic.create_model("Generated", member=(hint, ...), unset=(int, 0))
    try:
        return kind, kind(member=value), False
    except pydantic.ValidationError:  # A model takes no infinite Decimal.
        return hint, value, must


def test_generated_values_arrive_equal_or_are_refused():
    """For a longer run, set TEST_CASES, and TEST_SEED for its first seed."""
    first = int(os.environ.get("TEST_SEED", "0"))
    outcomes = collections.Counter()
    for seed in range(first, first + int(os.environ.get("TEST_CASES", "500"))):
        hint, value, must_arrive = generate(random.Random(seed), 3)
        signature = signature_of(hint)
        try:
            payload = signature.encode_arguments([value], {})
        except TypeError as error:
            assert not must_arrive, f"seed {seed}: {error}"
            outcomes["refused"] += 1
            continue
        values, surplus = received(signature, payload)
        assert (exactly(values["value"]), surplus) == (exactly(value), None), f"seed {seed}"
        assert exactly(as_result(signature, value), marks=False) == exactly(value, marks=False), f"seed {seed}"
        assert not re.search(rb"keptlog|\[[A-Z]", payload.data + signature.encode_result(value)), f"seed {seed}"
        outcomes["arrived"] += 1

    assert outcomes["arrived"] > 3 * outcomes["refused"] > 0
