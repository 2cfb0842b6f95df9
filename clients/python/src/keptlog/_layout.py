# SPDX-License-Identifier: Apache-2.0
"""Where a queue is on the server."""

from collections.abc import Hashable
from typing import NamedTuple, Protocol

from ._transport import Transport


class Layout(NamedTuple):
    topic_path: str
    group_path: str


class Location(Protocol):
    """What the sends and the lookups of a `RemoteQueue` need from it."""

    name: str
    transport: Transport

    @property
    def address(self) -> Hashable: ...

    def layout(self, timeout: float) -> Layout: ...

    def forget(self) -> None: ...
