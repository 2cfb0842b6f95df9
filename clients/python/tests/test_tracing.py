# SPDX-License-Identifier: Apache-2.0
"""The spans of sends and of handlers."""

import asyncio

import pytest
from opentelemetry import baggage, context, propagate, trace
from opentelemetry.instrumentation.urllib3 import URLLib3Instrumentor
from opentelemetry.propagators.textmap import TextMapPropagator, default_getter, default_setter
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

import keptlog


@pytest.fixture
def spans(monkeypatch):
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    # The provider can be set only once, and the other tests should run without one.
    monkeypatch.setattr(trace, "_TRACER_PROVIDER", provider)
    return exporter.get_finished_spans


def test_spans_follow_the_conventions_for_messaging(keptlog_server, queue, spans):
    @queue.task
    def fail():
        raise keptlog.Reject(baggage.get_baggage("tenant"))

    token = context.attach(baggage.set_baggage("tenant", "acme"))
    with trace.get_tracer("test").start_as_current_span("request"):
        job = fail.send()
    context.detach(token)
    keptlog_server.drain(queue)

    send, request, process = spans()
    assert job.status().reason == "acme"
    assert (send.parent.span_id, process.parent.span_id) == (request.context.span_id, send.context.span_id)
    assert [link.context.span_id for link in process.links] == [send.context.span_id]
    assert (process.status.is_ok, process.attributes["error.type"].rpartition(".")[2]) == (False, "Reject")
    for span, operation, kind in [
        (send, "send", trace.SpanKind.PRODUCER),
        (process, "process", trace.SpanKind.CONSUMER),
    ]:
        assert (span.name, span.kind) == (f"{operation} jobs", kind)
        assert (
            span.attributes.items()
            >= {
                "messaging.system": "keptlog",
                "messaging.operation.name": operation,
                "messaging.operation.type": operation,
                "messaging.destination.name": "jobs",
                "messaging.message.id": job.id,
                "messaging.keptlog.task": "fail",
            }.items()
        )


def test_many_jobs_have_one_span_which_their_handlers_continue(keptlog_server, queue, spans):
    task = queue.task(name="t")(lambda: None)
    asyncio.run(queue.send_many_async([task.prepare(), task.prepare()], last=task.prepare()))
    keptlog_server.drain(queue)

    send, *tries = spans()
    assert (send.name, send.attributes["messaging.batch.message_count"]) == ("send jobs", 3)
    assert [span.parent.span_id for span in tries] == [send.context.span_id] * 3


def test_the_librarys_requests_begin_no_trace(keptlog_server, queue, spans):
    URLLib3Instrumentor().instrument()
    try:
        job = queue.task(name="t")(lambda: None).send()
        keptlog_server.drain(queue)
        job.result(0)
    finally:
        URLLib3Instrumentor().uninstrument()

    assert [span.name for span in spans() if span.parent is None] == ["send jobs"]
    assert {"POST", "process jobs"} <= {span.name for span in spans()}


class OwnPropagator(TextMapPropagator):
    fields = frozenset({"X-Own-Trace"})

    def inject(self, carrier, context=None, setter=default_setter):
        span = trace.get_current_span(context).get_span_context()
        setter.set(carrier, "X-Own-Trace", f"{span.trace_id};{span.span_id}")
        setter.set(carrier, "X-Too-Long", "x" * 20_000)
        setter.set(carrier, "X-Two-Lines", "a\nb")

    def extract(self, carrier, context=None, getter=default_getter):
        ids = map(int, getter.get(carrier, "X-Own-Trace")[0].split(";"))
        return trace.set_span_in_context(trace.NonRecordingSpan(trace.SpanContext(*ids, True, trace.TraceFlags(1))))


def test_a_trace_continues_under_any_propagator(keptlog_server, api, queue, spans, monkeypatch):
    monkeypatch.setattr(propagate, "_HTTP_TEXT_FORMAT", OwnPropagator())

    @queue.task
    async def traced() -> int:
        return trace.get_current_span().get_span_context().trace_id

    async def send_many():
        return await asyncio.gather(*(traced.send_async() for _ in range(8)))

    with trace.get_tracer("test").start_as_current_span("request") as span:
        jobs = [traced.send(), *asyncio.run(send_many())]
    stored = api.call("GET", "topics/jobs/consumer-groups/jobs/jobs?state=ready")["jobs"]
    assert {name for job in stored for name in job["headers"]} - {"keptlog-task"} == {"x-own-trace"}
    keptlog_server.drain(queue)

    assert [job.result() for job in jobs] == [span.context.trace_id] * 9
