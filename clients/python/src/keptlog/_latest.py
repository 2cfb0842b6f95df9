# SPDX-License-Identifier: Apache-2.0
"""A cache for one value."""

from collections.abc import Callable, Hashable


class Latest[T]:
    """Keeps the value for the latest key.

    With the process's id in the key, a forked child creates its own connections, locks and threads. The class itself
    has no lock, because a child would inherit a lock that some other thread of its parent has held.
    """

    def __init__(self) -> None:
        self._values: dict[Hashable, T] = {}

    def get(self, key: Hashable, create: Callable[[], T]) -> T:
        value = self._values.get(key)
        if value is None:
            value = self._values.setdefault(key, create())
            self._values = {key: value}
        return value
