# SPDX-License-Identifier: Apache-2.0
"""Continues a trace from the sender into the handler, if OpenTelemetry is installed.

The spans follow https://opentelemetry.io/docs/specs/semconv/messaging/messaging-spans/.
"""

import contextlib
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from ._errors import Snooze

try:
    from opentelemetry import context, propagate, trace
except ImportError:
    _INSTALLED = False
else:
    _INSTALLED = True

# The head of a send can have 8 KiB, which baggage alone could fill.
_HEADERS_MAX_BYTES = 4 << 10
_HEADER = re.compile(r"[\w.-]+: [ -~]+", re.ASCII)


class _Carrier(dict[str, str]):
    """The names of a job's headers are in lower case, but a propagator may ask for X-Amzn-Trace-Id."""

    def get(self, name: str, default: Any = None) -> Any:
        return super().get(name.lower(), default)


def trace_headers() -> dict[str, str]:
    """Returns the current context as the application's propagator writes it, without what a request cannot carry."""
    injected: dict[str, str] = {}
    if _INSTALLED:
        propagate.inject(injected)
    headers, room = {}, _HEADERS_MAX_BYTES
    for name, value in sorted(injected.items(), key=lambda header: len(str(header[1]))):
        room -= len(line := f"{name}: {value}")
        if room >= 0 and _HEADER.fullmatch(line):
            headers[name.lower()] = str(value)
    return headers


def is_configured() -> bool:
    """Says whether the application records spans. Even a span that nobody records costs as much as a short job."""
    return _INSTALLED and not isinstance(trace.get_tracer_provider(), trace.ProxyTracerProvider)


@contextlib.contextmanager
def no_new_trace() -> Iterator[None]:
    """Hides a request from the instrumentation of urllib3, unless it belongs to a span, as that of a send does."""
    if not is_configured() or trace.get_current_span().get_span_context().is_valid:
        yield
        return
    token = context.attach(context.set_value("suppress_instrumentation", True))
    try:
        yield
    finally:
        context.detach(token)


@contextlib.contextmanager
def send_span(queue: str, task: str) -> Iterator[Callable[[str], None]]:
    """Yields a function that takes the id of the stored job."""
    with _span("send", trace.SpanKind.PRODUCER, queue, task, []) as span:
        yield lambda id: span.set_attribute("messaging.message.id", id)


@contextlib.contextmanager
def send_many_span(queue: str, count: int) -> Iterator[None]:
    if not is_configured():
        yield
        return
    with _span("send", trace.SpanKind.PRODUCER, queue, None, []) as span:
        span.set_attribute("messaging.batch.message_count", count)
        yield


@contextlib.contextmanager
def job_span(queue: str, task: str, id: str, headers: Mapping[str, Any]) -> Iterator[None]:
    """Makes the sender's context current, with its baggage, and starts the span of one try in it."""
    sent = propagate.extract(_Carrier({name.lower(): text for name, text in headers.items() if isinstance(text, str)}))
    sender = trace.get_current_span(sent).get_span_context()
    links = [trace.Link(sender)] if sender.is_valid else []
    token = context.attach(sent)
    try:
        with _span("process", trace.SpanKind.CONSUMER, queue, task, links) as span:
            span.set_attribute("messaging.message.id", id)
            yield
    finally:
        context.detach(token)


@contextlib.contextmanager
def _span(
    operation: str, kind: trace.SpanKind, queue: str, task: str | None, links: list[trace.Link]
) -> Iterator[trace.Span]:
    attributes = {
        "messaging.system": "keptlog",
        "messaging.operation.name": operation,
        "messaging.operation.type": operation,
        "messaging.destination.name": queue,
    } | ({} if task is None else {"messaging.keptlog.task": task})
    with trace.get_tracer("keptlog").start_as_current_span(
        f"{operation} {queue}", None, kind, attributes, links, record_exception=False, set_status_on_exception=False
    ) as span:
        try:
            yield span
        except Snooze:
            raise
        except Exception as error:
            name = f"{type(error).__module__}.{type(error).__qualname__}".removeprefix("builtins.")
            span.set_attribute("error.type", name)
            span.set_status(trace.StatusCode.ERROR, f"{name}: {error}")
            span.record_exception(error)
            raise
