# SPDX-License-Identifier: Apache-2.0
"""Declaring tasks, and their arguments and results."""

import enum
import json
import math
import re
import subprocess
import sys
import uuid
from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Any, Literal
from zoneinfo import ZoneInfo

import pydantic
import pytest
from support import APPS
from test_values import received

import keptlog
from keptlog._signature import Signature


class Colour(enum.Enum):
    RED = "red"


class Customer(pydantic.BaseModel, strict=True):
    name: str = pydantic.Field(alias="fullName")
    since: date


@dataclass
class Part:
    id: uuid.UUID
    price: Decimal
    parts: "list[Part]" = field(default_factory=list)


def test_annotated_values_come_back_as_they_were_sent(keptlog_server, queue):
    sent = {
        "part": Part(uuid.uuid4(), Decimal("1.10"), [Part(uuid.uuid4(), Decimal(2))]),
        "customer": Customer(fullName="Zoë 😀", since=date(2020, 2, 29)),
        "counts": {7: (Colour.RED, 10**30)},
        "at": datetime.now(UTC),
        "tags": {"a", "b"},
    }
    received = []

    @queue.task
    def order(
        part: Part, customer: Customer | None, counts: dict[int, tuple[Colour, int]], at: datetime, tags: set[str]
    ) -> list[Part | Customer]:
        received.append({"part": part, "customer": customer, "counts": counts, "at": at, "tags": tags})
        return [part, customer]

    job = order.send(**sent)
    keptlog_server.drain(queue)

    assert received == [sent]
    assert job.result() == queue.job(job.id).result() == [sent["part"], sent["customer"]]


@pytest.mark.parametrize(
    ("args", "kwargs", "problem"),
    [
        ((), {}, "url is missing"),
        (("a", 1, None, 4), {}, "takes 3 positional arguments"),
        (("a",), {"url": "b"}, "url is given twice"),
        (("a",), {"height": 1}, "height: this name is not expected"),
        (("a",), {"width": "wide"}, "width: Input should be a valid integer"),
        (("a",), {"mode": "slow"}, "mode: Input should be 'fast'"),
        (("a",), {"extra": {1}}, "extra: the set would arrive as list"),
        (("a",), {"extra": math.nan}, "extra: JSON has no NaN"),
        (("\ud800",), {}, "surrogates not allowed"),
        (("a",), {"width": 1.0}, "width: Input should be a valid integer"),
        ((uuid.UUID(int=0),), {}, "url: the UUID would arrive as str"),
        (("a",), {"extra": {7: "pear"}}, "extra: the int would arrive as str"),
        (("a" * 2**20,), {}, "the limit is 1,048,576"),
    ],
)
def test_unfit_arguments_fail_before_any_request(proxy, args, kwargs, problem):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url))

    @queue.task
    def resize(url: str, width: int = 200, extra=None, *, mode: Literal["fast"] = "fast"): ...

    with pytest.raises((TypeError, ValueError), match=re.escape(problem)):
        resize.send(*args, **kwargs)
    assert proxy.requests == []


class Unreadable(dict):
    def items(self):
        raise OSError("The connection is closed.")


@pytest.mark.parametrize(
    ("result", "reason"),
    [
        (object(), "cannot be JSON"),
        ("x" * 2**16, "the limit is 65,536"),
        ({7: 1, "7": 2}, "one would be lost"),
        (json.loads("[" * 101 + "]" * 101), "levels"),
        (Unreadable(a=1), "closed"),
    ],
    ids=["object", "large", "loss", "deep", "raising"],
)
def test_a_result_that_cannot_be_stored_leaves_the_job_done(keptlog_server, queue, caplog, result, reason):
    dead = []
    job = queue.task(name="t", on_dead=lambda: dead.append(1))(lambda: result).send()
    keptlog_server.drain(queue)

    with pytest.raises(keptlog.ResultGone, match=reason):
        job.result()
    status = job.status()
    assert (status.state, status.delivery_count, status.result_gone, dead) == ("done", 1, True, [])
    assert reason in status.result_error
    assert any(record.levelname == "WARNING" for record in caplog.records)


def test_a_result_that_does_not_fit_its_annotation_is_kept(keptlog_server, queue, caplog):
    @queue.task
    def count() -> str:
        return 7

    job = count.send()
    keptlog_server.drain(queue)

    assert job.result() == 7
    assert "does not fit its annotation" in caplog.text


def test_an_annotation_that_only_a_type_checker_can_read_means_plain_json(keptlog_server, queue):
    @queue.task
    def echo(value: "Unknown", tags: list[str] = None) -> "uuid.Unknown":  # noqa: F821, RUF013
        return value

    job = echo.send({"a": [1]}, None)
    keptlog_server.drain(queue)

    assert job.result() == {"a": [1]}


def test_any_sender_can_make_a_job(keptlog_server, api, queue):
    # Unlike a queue that the library creates, this one takes any payload.
    api.call("POST", "/streams", {"name": api.stream})
    api.call("POST", "queues", {"name": "jobs", "options": {"max_deliveries": 3}})

    @queue.task
    def double(n: int) -> int:
        return 2 * n

    def post(body, query="?task=double"):
        receipt = api.call("POST", f"topics/jobs/events{query}", body, **{"Content-Type": "text/plain"})
        return queue.job(receipt["confirmations"][0]["message_id"])

    by_name = queue.send("double", {"n": 1})
    with_byte_order_mark = post('\ufeff{ "n": 2 }\r\n'.encode())
    bad = {
        "is not JSON": post(b"\xff{"),
        "must be a JSON object": post(b"[3]"),
        "names no task": post(b"{}", ""),
    }
    misfit = post(b'{"n": "3"}')
    keptlog_server.drain(queue)

    assert "n: Input should be a valid integer" in misfit.status().reason
    assert (by_name.result(), with_byte_order_mark.result()) == (2, 4)
    for reason, job in bad.items():
        with pytest.raises(keptlog.JobFailed, match=reason):
            job.result()


def test_declaring_makes_no_request_and_refuses_mistakes_at_once(proxy):
    queue = keptlog.Queue("jobs", client=keptlog.Client(proxy.url), lease=timedelta(minutes=1), backoff="1h 30min")
    task = queue.task(name="t")(lambda n=1: n)
    task.schedule("s", every=60)

    for mistake, message in [
        (lambda: queue.task(name="t")(lambda: 1), "already has a task"),
        (lambda: task.schedule("s", cron="@daily"), "already has a schedule"),
        (lambda: task.schedule("other"), "either cron or every"),
        (lambda: task.schedule("other", every=1, arguments={"m": 1}), "m: this name is not expected"),
        (lambda: queue.task(name="u")(lambda *rest: 1), "cannot have the parameter"),
        (lambda: queue.task("name"), "To name one"),
        (lambda: task.with_options(countdown=1), "There is no option 'countdown'"),
        (lambda: task.with_options(at=datetime(2030, 1, 1)).send(), "needs a time zone"),
        (lambda: keptlog.Retry(30), "Write Retry.delay=30"),
        (lambda: keptlog.Queue("a/b"), "cannot name a queue"),
        (lambda: keptlog.Queue("q", backoff="2"), "is not a duration"),
        (lambda: keptlog.Queue("q", retries=2), "There is no option 'retries'"),
    ]:
        with pytest.raises((TypeError, ValueError), match=message):
            mistake()
    assert task(5) == 5
    assert proxy.requests == []


def test_a_type_checker_knows_arguments_and_results(tmp_path):
    # An unused "type: ignore" is an error too, so each one in that file must mark a real mistake.
    command = [sys.executable, "-m", "mypy", "--strict", "--cache-dir", tmp_path, "--config-file=", "typed.py"]
    checked = subprocess.run(command, cwd=APPS, capture_output=True, text=True, check=False)
    assert checked.returncode == 0, checked.stdout


class Mail(pydantic.BaseModel):
    to: str


class MailWithCopy(pydantic.BaseModel):
    to: str
    copy_to: str


@dataclass
class Charge:
    cents: int


@dataclass
class Refund:
    cents: int


def test_a_member_of_a_union_never_arrives_as_another_class(queue, keptlog_server):
    @queue.task
    def mail(message: Mail | MailWithCopy) -> Mail | MailWithCopy:
        return message

    @queue.task
    def book(entry: Charge | Refund) -> None:
        pass

    messages = [Mail(to="a"), MailWithCopy(to="a", copy_to="b")]
    jobs = [mail.send(message) for message in messages]
    keptlog_server.drain(queue)

    assert [job.result() for job in jobs] == messages
    with pytest.raises(TypeError, match="the Refund would arrive as Charge"):
        book.send(Refund(1))


class Login(pydantic.BaseModel):
    passwords: list[pydantic.SecretStr]


def test_a_secret_is_refused_instead_of_arriving_as_asterisks(queue):
    with pytest.raises(TypeError, match="secret"):
        queue.send("t", {"login": Login(passwords=["hunter2"])})

    assert queue.send("t", {"mail": Mail(to="*" * 10)}).status().arguments == {"mail": {"to": "*" * 10}}


class Price(pydantic.BaseModel):
    cents: int = pydantic.Field(0, serialization_alias="amount")


def test_a_model_that_would_arrive_with_another_value_is_refused(queue):
    @queue.task
    def charge(price: Price) -> None: ...

    with pytest.raises(TypeError, match="price: cents: a value of the type int would arrive changed"):
        charge.send(Price(cents=950))


@dataclass
class Upload:
    size: float
    source: "Unknown"  # noqa: F821
    made: date | str
    tries: int = field(default=0, init=False)


def test_a_dataclass_keeps_every_field_and_every_type(keptlog_server, queue):
    received = []

    @queue.task
    def store(upload: Upload, amount: Decimal | int, count: int) -> None:
        received.append(repr((upload, amount, count)))

    upload = Upload(5, ["any"], "2024")
    upload.tries = 2
    store.send(upload, 7, True)
    # 0.8.0 sent no field with init=False.
    fields = {"size": 1.5, "source": None, "made": "2020-02-29"}
    queue.send("store", {"upload": fields, "amount": "7.0", "count": 1})
    unknown = queue.send("store", {"upload": {**fields, "owner": "anna"}, "amount": 1, "count": 1})
    keptlog_server.drain(queue)

    assert sorted(received) == [
        repr((Upload(1.5, None, date(2020, 2, 29)), Decimal("7.0"), 1)),
        repr((upload, 7, True)),
    ]
    assert "upload.owner, which the task store does not take" in unknown.status().reason


@pytest.mark.parametrize(
    "at",
    [
        datetime(2026, 10, 25, 2, 30, tzinfo=ZoneInfo("Europe/Vienna")),
        datetime(2026, 10, 25, 2, 30, fold=1, tzinfo=ZoneInfo("Europe/Vienna")),
        datetime(2026, 3, 29, 2, 30, tzinfo=ZoneInfo("Europe/Vienna")),
    ],
)
def test_a_time_is_sent_also_in_the_hour_in_which_the_clocks_change(at):
    def remind(at: datetime) -> datetime: ...

    signature = Signature("remind", remind)
    payload = signature.encode_arguments([at], {})

    assert json.loads(payload.data) == {"at": at.isoformat()}
    assert repr(received(signature, payload).values["at"]) == repr(at)
    assert signature.decode_result(json.loads(signature.encode_result(at))).isoformat() == at.isoformat()


def test_an_infinite_decimal_arrives():
    def cap(limit: Decimal) -> None: ...

    signature = Signature("cap", cap)
    payload = signature.encode_arguments([Decimal("Infinity")], {})

    assert received(signature, payload).values == {"limit": Decimal("Infinity")}


@dataclass
class Attachment:
    content: Any
    sizes: Iterable[int] = ()


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        ({"options": {"tags": {"a"}}}, "options: the set would arrive as list"),
        ({"rows": [{"pages": range(2)}]}, "rows: the range would arrive as list"),
        ({"file": Attachment({"a"})}, "file: content: the set would arrive as list"),
        ({"extra": Attachment(b"a")}, "extra: content: the bytes would arrive as str"),
    ],
)
def test_a_part_without_an_annotation_must_be_plain_json(arguments, problem):
    def store(
        options: dict[str, Any] | None = None, rows: Iterable[dict] = (), file: Attachment | None = None, extra=None
    ): ...

    with pytest.raises(TypeError, match=problem):
        Signature("store", store).encode_arguments([], arguments)


def test_any_sequence_will_do_for_an_annotated_one_and_a_model_needs_no_annotation():
    def store(ids: dict[str, list[int] | None], file: Attachment, extra): ...

    file = Attachment("a", {1})
    arguments = [{"new": range(2), "old": {2}}, file, [pydantic.RootModel[list[int]]([3]), file]]

    assert json.loads(Signature("store", store).encode_arguments(arguments, {}).data) == {
        "ids": {"new": [0, 1], "old": [2]},
        "file": {"content": "a", "sizes": [1]},
        "extra": [[3], {"content": "a", "sizes": [1]}],
    }


def test_a_result_that_would_arrive_changed_is_kept_with_a_warning(caplog):
    def count() -> tuple[date, dict]: ...

    assert Signature("count", count).encode_result((date(2020, 2, 29), {7: 1})) == b'["2020-02-29",{"7":1}]'
    assert "the int would arrive as str" in caplog.text


@dataclass
class Draft:
    number: int = field(init=False)


def test_a_field_without_a_value_is_a_type_error():
    def store(draft: Draft) -> Draft: ...

    with pytest.raises(TypeError, match="no attribute 'number'"):
        Signature("store", store).encode_arguments([Draft()], {})
    with pytest.raises(TypeError, match="no attribute 'number'"):
        Signature("store", store).encode_result(Draft())
