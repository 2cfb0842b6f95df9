# SPDX-License-Identifier: Apache-2.0
"""Shows what the outboxes of this process have not sent, if OpenTelemetry is installed."""

import functools
import importlib.util
import weakref
from collections.abc import Callable, Iterable

lazy from opentelemetry import metrics

from ._table import OutboxStatus

_sources: list[weakref.WeakMethod[Callable[[], OutboxStatus]]] = []


def observe(status: Callable[[], OutboxStatus]) -> None:
    """Takes the method of an outbox, and calls it whenever an exporter collects."""
    _sources[:] = [*(source for source in _sources if source()), weakref.WeakMethod(status)]
    _create_gauges()


@functools.cache
def _create_gauges() -> None:
    if not (importlib.util.find_spec("opentelemetry") and importlib.util.find_spec("opentelemetry.metrics")):
        return

    def gauge(name: str, unit: str, description: str, value: Callable[[list[OutboxStatus]], float]) -> None:
        def read(_: metrics.CallbackOptions) -> Iterable[metrics.Observation]:
            statuses = [status() for source in _sources if (status := source())]
            return [metrics.Observation(value(statuses))] if statuses else []

        metrics.get_meter("keptlog").create_observable_gauge(f"keptlog.outbox.{name}", [read], unit, description)

    gauge("rows", "{row}", "The rows that are not sent yet", lambda all: sum(one.rows for one in all))
    gauge("refused", "{row}", "The rows that the server has refused", lambda all: sum(one.refused for one in all))
    gauge("age", "s", "The age of the oldest row", lambda all: max(one.age for one in all).total_seconds())
