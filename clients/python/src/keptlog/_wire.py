# SPDX-License-Identifier: Apache-2.0
"""The parts of the server's JSON that the library reads. Keptlog's openapi.yaml describes them in full."""

from typing import Any, Literal, NotRequired, Required, TypedDict

State = Literal[
    "scheduled", "ready", "held", "running", "retrying", "dead", "done", "skipped", "discarded", "handed_over", "lost",
    "finished",
]  # fmt: skip


class Binary(TypedDict):
    base64: str


type Text = str | Binary
"""The server shows a key or a header that is not UTF-8 in base64."""


class WireBatch(TypedDict):
    """The other jobs of a batch have the offsets from `from_offset` up to that of the last job."""

    from_offset: int
    total: int
    failed: int


class ClaimedBatch(WireBatch):
    offset: int


class EventBatch(ClaimedBatch):
    partition_id: int


class WireEvent(TypedDict):
    id: str
    """The message's id as a decimal number."""
    offset: int
    time: str
    delivery_count: int
    headers: dict[str, Text]
    base64: str
    key: NotRequired[Text]
    deliver_at: NotRequired[str]
    batch: NotRequired[EventBatch]
    """The worker copies this member and the next from the event's claim."""
    failed_for_good: NotRequired[bool]


class Gap(TypedDict):
    partition_id: int
    from_offset: int
    to_offset: int
    reason: str


class WireClaim(TypedDict):
    claim_id: str
    partition_id: int
    lease_ms: int
    events: list[WireEvent]
    gaps: list[Gap]
    prefetched: NotRequired[bool]
    lease_expired: NotRequired[bool]
    batches: NotRequired[list[ClaimedBatch]]
    """One entry for each last job of a batch."""
    last_reasons: NotRequired[dict[str, str]]
    """By offset, the reason with which a job last came back."""
    failed_for_good: NotRequired[list[int]]
    """The offsets of the jobs that come only for their task's `on_dead`."""


class Refusal(TypedDict):
    claim_id: str
    reason: str
    offset: NotRequired[int]
    """Only the refusal of an outcome has it."""


class Cancellation(TypedDict):
    claim_id: str
    offset: int


class Verdict(TypedDict):
    """What the server says about a worker's outcomes and extensions."""

    refused: list[Refusal]
    cancelled: list[Cancellation]


class WireWork(Verdict):
    order: Literal["none", "key", "partition"]
    max_deliveries: int
    claims: list[WireClaim]


class Change(TypedDict):
    to: str | None
    text: str


class Declared(TypedDict):
    changes: list[Change]
    warnings: list[str]
    options: dict[str, str]
    task_defaults: dict[str, str]
    repeat_after: str


class WireFailure(TypedDict):
    time: str
    reason: str | None
    detail: str


class CountedBatch(WireBatch):
    done: int
    open: NotRequired[int]
    """The server leaves out the counts in lists, and once it has forgotten some ends."""


class WireJob(TypedDict, total=False):
    state: Required[State]
    partition_id: int
    offset: int
    message_id: str
    task: str
    key: Text
    headers: dict[str, Text]
    data: Any
    text: str
    base64: str
    delivery_count: int
    progress: Any
    cancelled: bool
    reason: str
    failures: list[WireFailure]
    user_agent: str
    time: str
    due: str
    started: str
    ended: str
    skip_reason: Literal["gave_way", "expired"]
    gave_way_to_id: str
    batch: CountedBatch
    result: Any
    result_gone: bool
    result_error: str


class WireError(TypedDict):
    status: int
    code: str
    reason: str


class WireAnswer(WireJob):
    """The answer about the job that has this index in its request. With an `error`, it has no other member."""

    index: int
    error: NotRequired[WireError]


class WireOption(TypedDict):
    value: str


class WireGroup(TypedDict):
    id: int
    name: str
    options: dict[str, WireOption]


class WireQueue(TypedDict):
    topic_id: int
    topic_name: str
    group: WireGroup
