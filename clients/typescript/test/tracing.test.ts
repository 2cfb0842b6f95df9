// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { test } from "node:test";
import { context, propagation, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { Reject, Snooze } from "keptlog";
import { drain } from "keptlog/testing";
import { Fixture } from "./support/fixture.js";
import { startTracing } from "./support/telemetry.js";

const exporter = startTracing();

function spanOf(name: string, id: string) {
  return exporter
    .getFinishedSpans()
    .find((span) => span.name === name && span.attributes["messaging.message.id"] === id);
}

test("each trace continues from its send into its handler, also if the sends share a request", async (t) => {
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
  await drain(queue);

  assert.deepEqual([await one.job.result(), await other.job.result()], [one.traceId, other.traceId]);
  const [sent, processed] = [spanOf("send jobs", failing.job.id), spanOf("process jobs", failing.job.id)];
  assert.deepEqual([sent?.kind, sent?.parentSpanContext?.spanId], [SpanKind.PRODUCER, failing.spanId]);
  const { spanId } = sent?.spanContext() ?? {};
  assert.deepEqual(
    [
      processed?.kind,
      processed?.status.code,
      processed?.parentSpanContext?.spanId,
      processed?.links[0]?.context.spanId,
    ],
    [SpanKind.CONSUMER, SpanStatusCode.ERROR, spanId, spanId],
  );
  assert.deepEqual(processed?.attributes, {
    "error.type": "Reject",
    "messaging.system": "keptlog",
    "messaging.operation.name": "process",
    "messaging.operation.type": "process",
    "messaging.destination.name": "jobs",
    "messaging.message.id": failing.job.id,
    "messaging.keptlog.task": "traced",
  });
});

test("the library's requests begin no trace", async (t) => {
  const parents: (string | undefined)[] = [];
  // This is what an instrumentation of node:http does.
  const instrument = () => {
    if (trace.getTracer("http").startSpan("request").isRecording())
      parents.push(trace.getActiveSpan()?.spanContext().spanId);
  };
  subscribe("http.client.request.created", instrument);
  const queue = new Fixture(t).queue();
  const job = await queue.task("traced", () => 1).send();
  await drain(queue);
  await job.result();
  unsubscribe("http.client.request.created", instrument);
  assert.deepEqual([...new Set(parents)], [spanOf("send jobs", job.id)?.spanContext().spanId]);
});

test("baggage arrives unless it is too large, and a snooze is no error", async (t) => {
  const queue = new Fixture(t).queue();
  const tenants: unknown[] = [];
  const task = queue.task("snooze", () => {
    tenants.push(propagation.getActiveBaggage()?.getEntry("tenant")?.value);
    throw new Snooze("1h");
  });
  const send = (value: string) => {
    const baggage = propagation.createBaggage({ tenant: { value }, copy: { value } });
    return context.with(propagation.setBaggage(context.active(), baggage), () => task.send());
  };
  const long = "x".repeat(1400);
  const [job] = await Promise.all([send("acme"), send(long), send("x".repeat(4000))]);
  await drain(queue);
  assert.deepEqual(tenants.sort(), ["acme", long, undefined]);
  assert.equal(spanOf("process jobs", job.id)?.status.code, SpanStatusCode.UNSET);
});

test("a trace continues under a propagator with headers of its own", async (t) => {
  propagation.disable();
  propagation.setGlobalPropagator({
    fields: () => ["X-Our-Trace"],
    inject(active, carrier, setter) {
      setter.set(carrier, "X-Our-Trace", JSON.stringify(trace.getSpanContext(active)));
      setter.set(carrier, "no header", "is left out");
    },
    extract: (active, carrier, getter) =>
      trace.setSpanContext(active, JSON.parse(String(getter.get(carrier, "X-Our-Trace"))) as never),
  });
  const queue = new Fixture(t).queue();
  const task = queue.task("traced", () => trace.getActiveSpan()?.spanContext().traceId);
  const job = await task.send({}, { idempotencyKey: "7" });
  assert.equal((await task.send({}, { idempotencyKey: "7" })).id, job.id);
  await drain(queue);
  assert.equal(await job.result(), spanOf("send jobs", job.id)?.spanContext().traceId ?? "no span");
});
