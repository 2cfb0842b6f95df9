# SPDX-License-Identifier: Apache-2.0
"""Decides when a process is replaced for its number of jobs or its memory."""

import dataclasses
import math
import os
import sys
from collections.abc import Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ._connections import Connection
    from ._state import QueueState


@dataclasses.dataclass(eq=False)
class Seat:
    """One of the command's `--processes`, which one process after the other fills.

    A process that has reached a limit takes no more jobs, and ends when its running jobs have ended, however long they
    take. Its successor starts at once, but the two share the seat's concurrency.
    """

    number: int
    max_jobs: float = math.inf
    max_memory_bytes: float = math.inf
    leaving: dict[object, Sequence[QueueState]] = dataclasses.field(default_factory=dict)
    """The queues of each consumer whose process has reached a limit. Other consumers read them without its lock."""
    connections: dict[int, Connection] = dataclasses.field(default_factory=dict)
    """The connection of each queue, by the queue's number."""

    def taken_by_leaving(self, queue_number: int | None = None) -> int:
        """Returns the threads that the leaving processes still use, for one queue or for all."""
        queues = (queue for queues in list(self.leaving.values()) for queue in queues)
        return sum(queue.taken for queue in queues if queue_number in (None, queue.number))


def resident_bytes() -> int:
    """Returns this process's resident memory. Outside Linux, this is its peak."""
    if sys.platform == "linux":
        with open("/proc/self/statm", "rb", buffering=0) as figures:
            return int(figures.read(256).split()[1]) * os.sysconf("SC_PAGE_SIZE")
    import resource

    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
