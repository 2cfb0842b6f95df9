# SPDX-License-Identifier: Apache-2.0
"""A payload is plain JSON, and zones and unset fields travel beside it."""

import json
import random
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

import dateutil.tz
import pytest
from pydantic import BaseModel
from support import eventually, working
from test_values import VIENNA, Page, as_argument, as_result, exactly, received, signature_of

import keptlog
from keptlog._signature import Payload


class Change(BaseModel, frozen=True):
    name: str | None = None
    at: datetime | None = None


def test_the_payload_is_plain_and_the_header_has_the_marks():
    payload = signature_of(list[Change]).encode_arguments([[Change(at=VIENNA), Change(), Change()]], {})

    assert json.loads(payload.data)["value"][0] == {"name": None, "at": "2026-10-24T09:00:00+02:00"}
    assert json.loads(payload.headers["keptlog-marks"]) == [
        ["unset", ["value", "*", "at"], [1, 2]],
        ["zone:Europe/Vienna", ["value", "*", "at"], [0, 1, 2]],
        ["unset", ["value", "*", "name"]],
    ]


@pytest.mark.parametrize("hint", [Any, dict, dict[str, str | None]])
def test_a_worker_without_the_types_gets_plain_json(hint):
    payload = signature_of(Change).encode_arguments([Change(at=VIENNA)], {})

    assert received(signature_of(hint), payload) == (json.loads(payload.data), None)


def test_the_items_of_a_set_keep_their_own_marks():
    later = (VIENNA + timedelta(1)).astimezone(ZoneInfo("Asia/Tokyo"))
    value = Page[Change](items={Change(at=VIENNA), Change(name="a"), Change(name=None, at=later)})

    assert exactly(as_argument(signature_of(Page[Change]), value)) == exactly(value)


class Visit(BaseModel):
    at: datetime | None
    tags: list[str]
    note: str = ""


@pytest.mark.parametrize(
    "odd",
    [
        Visit(at=VIENNA, tags=[], note=""),
        Visit(at=None, tags=[]),
        Visit(at=datetime(2026, 1, 2, tzinfo=UTC), tags=[]),
    ],
)
def test_an_item_keeps_its_marks_among_items_that_have_none(odd):
    plain = Visit(at=None, tags=["a"], note="b")

    assert exactly(as_argument(signature_of(list[Visit]), [plain, odd, plain])) == exactly([plain, odd, plain])


@dataclass
class Stay:
    arrivals: list[datetime]

    def __post_init__(self):
        self.leaves = self.arrivals[0] + timedelta(days=7)


def test_the_constructor_of_a_dataclass_sees_the_zone():
    assert exactly(as_argument(signature_of(Stay | None), Stay([VIENNA]))) == exactly(Stay([VIENNA]))


@pytest.mark.parametrize("zone", [VIENNA.tzinfo, dateutil.tz.gettz("Europe/Vienna")])
def test_a_result_keeps_its_offset_but_not_its_zone(zone):
    at = VIENNA.replace(tzinfo=zone)

    assert repr(as_result(signature_of(datetime), at)) == repr(datetime.fromisoformat("2026-10-24T09:00:00+02:00"))
    assert as_result(signature_of(Any), at) == "2026-10-24T09:00:00+02:00"


@pytest.mark.parametrize(
    "headers",
    [
        {"keptlog-marks": "["},
        {"keptlog-marks": "[7]"},
        {"keptlog-marks": {"base64": "/w=="}},
        {"keptlog-marks": '[["zone:Europe/Atlantis",["value","at"]]]'},
        {"keptlog-members": "[]"},
    ],
)
def test_a_header_that_cannot_be_used_does_not_fit(headers):
    with pytest.raises(TypeError, match="do not fit"):
        received(signature_of(Change), Payload(b'{"value":{"at":"2026-10-24T09:00:00Z"}}', headers))


def test_a_large_input_keeps_all_its_marks(keptlog_server, queue):
    chance, arrived = random.Random(1), []
    kinds = [Change(), Change(name="a"), Change(at=VIENNA), Change(at=VIENNA.astimezone(ZoneInfo("Asia/Tokyo")))]
    changes = chance.choices(kinds, k=4_000)

    @queue.task
    def apply(changes: list[Change]):
        arrived.append((changes, keptlog.current_job().headers))

    assert "keptlog-marks-2" in apply._signature().encode_arguments([changes], {}).headers
    apply.send(changes)
    keptlog_server.drain(queue)

    assert exactly(arrived) == exactly([(changes, {})])


def test_a_key_is_refused_for_arguments_that_differ_only_in_their_marks(keptlog_server, queue):
    @queue.task
    def apply(change: Change): ...

    once = apply.with_options(idempotency_key="k")

    assert once.send(Change()).id == once.send(Change()).id
    with pytest.raises(keptlog.RequestFailed) as refusal:
        once.send(Change(name=None))
    assert refusal.value.status == 422


@pytest.mark.parametrize("method", ["schedule", "set_schedule"])
def test_a_schedule_gives_its_jobs_the_marks_and_the_list(keptlog_server, queue, method):
    arrived = []

    @queue.task
    def apply(change: Change):
        arrived.append((change, "keptlog-members" in keptlog.current_job()._event["headers"]))

    getattr(apply, method)("often", every="1s", arguments={"change": Change(at=VIENNA)})
    with working(queue):
        eventually(lambda: arrived)

    assert exactly(arrived[0]) == exactly((Change(at=VIENNA), True))
    assert queue.schedules()[0].headers == {}
