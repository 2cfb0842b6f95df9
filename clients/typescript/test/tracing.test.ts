// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { Reject } from "keptlog";
import { drain } from "keptlog/testing";
import { Fixture } from "./support/fixture.js";

test("each trace continues from its send into its handler, also if the sends share a request", async (t) => {
  const exporter = new InMemorySpanExporter();
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
  const queue = new Fixture(t).queue();
  const task = queue.task("traced", async ({ fails }: { fails: boolean }) => {
    await Promise.resolve();
    if (fails) throw new Reject("no");
    return trace.getActiveSpan()?.spanContext().traceId;
  });
  const send = (fails: boolean) =>
    trace
      .getTracer("test")
      .startActiveSpan("request", async (span) => ({ ...span.spanContext(), job: await task.send({ fails }) }));
  const [one, other, failing] = await Promise.all([send(false), send(false), send(true)]);
  const untraced = await task.send({ fails: false });
  await drain(queue);

  assert.deepEqual([await one.job.result(), await other.job.result()], [one.traceId, other.traceId]);
  const spanOf = (id: string) =>
    exporter.getFinishedSpans().find((span) => span.attributes["messaging.message.id"] === id);
  const span = spanOf(failing.job.id);
  assert.deepEqual(
    [span?.name, span?.kind, span?.status.code, span?.parentSpanContext?.spanId],
    ["process traced", SpanKind.CONSUMER, SpanStatusCode.ERROR, failing.spanId],
  );
  assert.deepEqual([spanOf(untraced.id)?.ended, spanOf(untraced.id)?.parentSpanContext], [true, undefined]);
});
