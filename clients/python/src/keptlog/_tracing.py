# SPDX-License-Identifier: Apache-2.0
"""Continues a trace from the sender into the handler, if OpenTelemetry is installed."""

import contextlib
from collections.abc import Mapping

try:
    from opentelemetry import trace
    from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator
except ImportError:
    _INSTALLED = False
else:
    _INSTALLED = True


def trace_headers() -> dict[str, str]:
    """Returns the W3C trace context of the current span."""
    headers: dict[str, str] = {}
    if _INSTALLED:
        TraceContextTextMapPropagator().inject(headers)
    return headers


def is_configured() -> bool:
    """Says whether the application records spans. Even a span that nobody records costs as much as a short job."""
    return _INSTALLED and not isinstance(trace.get_tracer_provider(), trace.ProxyTracerProvider)


def job_span(queue: str, task: str, id: str, headers: Mapping[str, str]) -> contextlib.AbstractContextManager[object]:
    return trace.get_tracer("keptlog").start_as_current_span(
        f"process {task}",
        TraceContextTextMapPropagator().extract(headers),
        trace.SpanKind.CONSUMER,
        {
            "messaging.system": "keptlog",
            "messaging.operation.type": "process",
            "messaging.destination.name": queue,
            "messaging.message.id": id,
        },
    )
