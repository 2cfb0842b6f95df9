# SPDX-License-Identifier: Apache-2.0
"""A worker runs a job only if its annotations have all members that those of the sender have."""

import json
import uuid
from dataclasses import dataclass, field
from datetime import timedelta
from typing import NotRequired, TypedDict

import pydantic
import pytest
from pydantic import AliasChoices, AliasPath, BaseModel, Field, RootModel, create_model
from test_values import as_argument, from_json, received, signature_of

import keptlog
from keptlog._worker import _outcomes


class Line(BaseModel, frozen=True):
    sku: str


class NewLine(Line):
    gift: bool = False


class StrictLine(Line, extra="forbid"):
    pass


class CopiedLine(Line):
    @pydantic.model_validator(mode="before")
    @classmethod
    def copy_members(cls, members):
        return dict(members)


class BuiltLine(Line):
    def __init__(self, **members):
        super().__init__(**members)


class PickedLine(Line):
    city: str = Field("", validation_alias=AliasPath("address", "city"))


@dataclass
class Item:
    sku: str


@dataclass
class NewItem(Item):
    gift: bool = False


class Row(TypedDict):
    sku: str


class NewRow(Row):
    gift: NotRequired[bool]


class ClosedRow(TypedDict, closed=True):
    sku: str


@dataclass
class Parcel[T]:
    items: list[T]


def holding(hint, **config):
    return create_model("Order", __config__=config, lines=(hint, ...))


NEW_LINE = NewLine(sku="a", gift=True)
NEW_ROW = {"sku": "a", "gift": True}
ADDED = [
    *((NewLine, NEW_LINE, old, "gift") for old in (Line, StrictLine, CopiedLine, BuiltLine, PickedLine, Line | None)),
    *((NewRow, NEW_ROW, old, "gift") for old in (Row, ClosedRow, Line, Item)),
    (NewLine, NewLine(sku="a"), Line, "gift"),
    (NewItem, NewItem("a", True), Item, "gift"),
    (list[Line | NewLine], [Line(sku="b"), NEW_LINE], list[Line], "*.gift"),
    (list[NewRow | Row], [{"sku": "b"}, NEW_ROW], list[Row], "*.gift"),
    (list[Parcel[NewItem]], [Parcel([]), Parcel([NewItem("a")])], list[Parcel[Item]], "*.items.*.gift"),
    (set[NewLine], {NEW_LINE}, set[Line], "*.gift"),
    (set[NewLine], {NEW_LINE}, set[StrictLine], "*.gift"),
    (dict[int, NewLine], {7: NEW_LINE}, dict[int, Line], "*.gift"),
    (RootModel[list[NewLine]], RootModel[list[NewLine]]([NEW_LINE]), RootModel[list[Line]], "*.gift"),
    *(
        (kind := holding(list[new]), kind(lines=[value]), holding(list[old]), "lines.*.gift")
        for new, value, old in ((NewLine, NEW_LINE, Line), (NewItem, NewItem("a"), Item), (NewRow, NEW_ROW, Row))
    ),
]


@pytest.mark.parametrize(("new", "value", "old", "path"), ADDED)
def test_a_member_that_only_the_sender_has_is_surplus_unless_the_task_ignores_it(new, value, old, path):
    payload = signature_of(new).encode_arguments([value], {})
    name = ("value", *path.split("."))

    assert f"The job has value.{path}, which" in received(signature_of(old), payload).surplus
    assert received(signature_of(old), payload, [("value", "other")]).surplus
    for ignored in (name, tuple(step for step in name if step != "*")):
        assert received(signature_of(old), payload, [ignored]).surplus is None
    assert received(signature_of(new), payload, [name]) == ({"value": value}, None)


class Renamed(BaseModel):
    article: str = Field(validation_alias=AliasChoices("article", "sku"))
    gift: bool


@pytest.mark.parametrize(
    "hint", [create_model("M", __config__={"extra": extra}) for extra in ("ignore", "allow")] + [Renamed, dict, object]
)
def test_a_worker_may_provide_for_a_member_without_declaring_it(hint):
    assert received(signature_of(hint), signature_of(NewLine).encode_arguments([NEW_LINE], {})).surplus is None


def test_a_dataclass_follows_the_model_that_contains_it():
    new = holding(NewItem)
    payload = signature_of(new).encode_arguments([new(lines=NewItem("a"))], {})

    assert received(signature_of(holding(Item, extra="ignore")), payload).surplus is None


def test_a_job_without_a_list_follows_the_annotation_alone():
    assert from_json(signature_of(Line), NEW_ROW) == Line(sku="a")
    assert from_json(signature_of(Row), NEW_ROW) == NEW_ROW
    for strict in (StrictLine, Item, ClosedRow):
        assert "value.gift" in signature_of(strict).decode_arguments({"value": NEW_ROW}, {}).surplus


def test_a_typed_dict_may_pick_a_few_members_of_a_webhook():
    assert as_argument(signature_of(Row), NEW_ROW) == NEW_ROW


def test_a_job_that_does_not_fit_for_another_reason_says_that_reason():
    with pytest.raises(TypeError, match="sku: Input should be a valid string"):
        from_json(signature_of(Item), {"gift": True, "sku": 7})


@pytest.mark.parametrize("alias", ["alias", "validation_alias"])
def test_a_field_takes_only_the_names_that_its_model_reads(alias):
    def aliased(**config):
        return create_model("M", __config__=config, sku=str, gift=(bool, Field(False, **{alias: "isGift"})))

    payload, only_alias = signature_of(NewLine).encode_arguments([NEW_LINE], {}), aliased()
    assert "value.gift" in received(signature_of(only_alias), payload).surplus
    for option in ("validate_by_name", "populate_by_name"):
        values, surplus = received(signature_of(aliased(**{option: True})), payload)
        assert (values["value"].gift, surplus) == (True, None)
    assert as_argument(signature_of(only_alias), only_alias(sku="a")) == only_alias(sku="a")


def test_removing_a_member_keeps_those_that_an_inner_model_allows():
    order = holding(create_model("Open", __config__={"extra": "allow"}), extra="forbid")
    members = {"value": {"lines": NEW_ROW, "old": 1}}

    values, surplus = signature_of(order).decode_arguments(members, {}, [("value", "old")])
    assert (values["value"].model_dump(), surplus) == ({"lines": NEW_ROW}, None)
    assert members == {"value": {"lines": NEW_ROW, "old": 1}}


def test_the_inline_mark_of_an_old_job_is_no_member():
    members = {"value": {"sku": "a", "keptlog-unset": []}, "dpi": 72}

    assert signature_of(StrictLine).decode_arguments(members, {}, [("dpi",)]) == ({"value": StrictLine(sku="a")}, None)


class NewerLine(NewLine):
    note: str = ""


@dataclass
class NewerItem(NewItem):
    note: str = ""


@pytest.mark.parametrize(("small", "large"), [(Line, NewerLine), (Item, NewerItem)])
@pytest.mark.parametrize("removed", [{}, {"old": 1}])
def test_a_union_chooses_the_class_that_takes_most_members(small, large, removed):
    arguments = signature_of(small | large).decode_arguments({"value": NEW_ROW | removed}, {}, [("value", "old")])

    assert arguments == ({"value": large(**NEW_ROW)}, None)


@pytest.mark.parametrize(
    ("large", "members"), [(RootModel[NewerLine], NEW_ROW), (PickedLine, {"sku": "a", "address": {"city": "Graz"}})]
)
def test_a_union_counts_the_members_behind_a_root_or_a_path(large, members):
    for union in (large | Line, Line | large):
        assert from_json(signature_of(union), members) == large.model_validate(members)


def test_an_extra_member_does_not_pass_for_the_field_of_its_name():
    kind = create_model("M", __config__={"extra": "allow"}, gift=(bool, Field(False, validation_alias="isGift")))

    with pytest.raises(TypeError, match=r"gift: .* would arrive changed"):
        signature_of(kind).encode_arguments([kind(isGift=True)], {})


def test_removing_a_parameter_leaves_the_other_arguments_alone():
    arguments = signature_of(Item | dict).decode_arguments({"value": NEW_ROW, "dpi": 72}, {}, [("dpi",)])

    assert arguments == ({"value": NEW_ROW}, None)


class Tagged(BaseModel):
    line: Line

    @pydantic.field_serializer("line")
    def tag(self, line):
        return {"sku": line.sku, "tag": "line"}


class Tagging(Tagged):
    @pydantic.computed_field
    @property
    def share(self) -> float:
        return 1 / 0


@dataclass
class Unfinished:
    sku: str
    later: int = field(init=False)


@pytest.mark.parametrize("value", [Tagged(line=Line(sku="a")), Tagging(line=Line(sku="a")), CopiedLine(sku="a")])
def test_what_the_same_model_has_written_fits(value):
    assert as_argument(signature_of(type(value)), value) == value


def test_a_dataclass_may_leave_a_field_without_a_value():
    assert from_json(signature_of(Unfinished), {"sku": "a"}).sku == "a"


def test_an_older_caller_still_gets_its_model_as_a_result():
    assert signature_of(Line).decode_result(NEW_ROW) == Line(sku="a")


def test_the_list_stays_small_for_a_large_input():
    wide = create_model("Wide", __config__={"extra": "allow"})
    names = [str(uuid.uuid4()) for _ in range(2_000)]
    value = (dict.fromkeys(names, NEW_LINE), [Line(sku="a")] * 2_000, wide(**dict.fromkeys(names, 1)))

    for hint, sent, listed in [
        (dict[str, NewLine], value[0], {"*": {"gift": {}, "sku": {}}}),
        (list[Line], value[1], {"*": {"sku": {}}}),
        (wide, value[2], {}),
    ]:
        headers = signature_of(hint).encode_arguments([sent], {}).headers
        assert json.loads(headers["keptlog-members"]) == {"value": listed}


@pytest.mark.parametrize("ignores", ["dpi", [""], ["a..b"], [7]])
def test_ignores_takes_a_list_of_paths(ignores):
    with pytest.raises(TypeError, match="ignores must be a list"):
        keptlog.Queue("jobs").task(ignores=ignores)(lambda: None)


def newer_task():
    @keptlog.Queue("jobs").task
    def pack(line: NewLine, dpi: int = 300): ...

    return pack


def test_every_way_of_sending_stores_the_list(keptlog_server, queue):
    newer, ran = newer_task(), []

    @queue.task
    def pack(line: Line):
        ran.append(line)

    batch = queue.send_many([newer.prepare(NEW_LINE)], last=newer.prepare(NEW_LINE, 72))
    jobs = [
        newer.send(NEW_LINE),
        newer.with_options(headers={"tenant": "acme"}).send(NEW_LINE),
        *queue.send_many([newer.prepare(NEW_LINE)] * 2).jobs,
        *queue.send_many([newer.prepare(NEW_LINE), newer.prepare(NEW_LINE, 72)]).jobs,
        *queue.send_many([newer.with_options(idempotency_key="k").prepare(NEW_LINE)]).jobs,
        *batch.jobs,
    ]
    by_name = queue.send("pack", {"line": NEW_ROW})
    keptlog_server.drain(queue)

    assert (by_name.status().state, ran) == ("done", [Line(sku="a")])
    for status in (job.status() for job in jobs):
        assert (status.ended, status.delivery_count) == (False, 0)
        assert "line.gift" in status.reason
        assert "ignores" in status.reason


def test_an_overdue_job_is_a_dead_letter_that_runs_once_its_task_ignores_the_members(keptlog_server, monkeypatch):
    monkeypatch.setattr(_outcomes, "_UNKNOWN_TASK_PATIENCE", timedelta(0))
    job, dead = newer_task().send(NEW_LINE, 72), []

    def pack(line: StrictLine):
        return line.sku

    def work(**options):
        queue = keptlog.Queue("jobs")
        queue.task(on_dead=lambda line: dead.append((line, keptlog.current_job().reason)), **options)(pack)
        keptlog_server.drain(queue)
        return queue

    queue = work()
    status = job.status()
    assert (status.state, status.delivery_count, dead) == ("dead", 1, [(StrictLine(sku="a"), status.reason)])
    assert status.reason.startswith("The job has dpi, line.gift, which the task pack does not take.")

    queue.retry(state="dead")
    work(ignores=["dpi", "line.gift"])
    assert job.result(0) == "a"


@pytest.mark.parametrize("options", [{}, {"headers": {"tenant": "acme"}}])
def test_a_repeat_may_have_another_list(keptlog_server, queue, options):
    newer, arguments = newer_task(), {"line": NEW_ROW}

    first = queue.send("pack", arguments, idempotency_key="k", **options)
    assert newer.with_options(idempotency_key="k", **options).send(NEW_LINE).id == first.id

    many = queue.send_many([queue.prepare("pack", arguments | more) for more in ({}, {"dpi": 72})], idempotency_key="k")
    again = queue.send_many([newer.prepare(NEW_LINE), newer.prepare(NEW_LINE, 72)], idempotency_key="k")
    assert [job.id for job in again.jobs] == [job.id for job in many.jobs]
