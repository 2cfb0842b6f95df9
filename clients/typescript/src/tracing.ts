// SPDX-License-Identifier: Apache-2.0
// Continues a trace from a send into its handler, if the application has set up OpenTelemetry.
//
// The library does not import @opentelemetry/api, because an optional import breaks bundlers. It reads the global
// object through which all copies of that package's version 1 share their providers.
import { messageOf } from "./errors.js";
import { textOf, type WireEvent, type WireText } from "./wire.js";

interface Span {
  recordException(error: Error | string): void;
  setStatus(status: { code: number; message: string }): void;
  end(): void;
}

interface OpenTelemetry {
  context?: { active(): unknown };
  propagation?: {
    inject<Carrier>(
      context: unknown,
      carrier: Carrier,
      setter: { set(carrier: Carrier, name: string, value: string): void },
    ): void;
    extract<Carrier>(
      context: unknown,
      carrier: Carrier,
      getter: { keys(carrier: Carrier): string[]; get(carrier: Carrier, name: string): string | undefined },
    ): unknown;
  };
  trace?: {
    getTracer(name: string): {
      startActiveSpan<Value>(name: string, options: object, parent: unknown, run: (span: Span) => Value): Value;
    };
  };
}

const REGISTRY = Symbol.for("opentelemetry.js.api.1");
const KIND_CONSUMER = 4;
const STATUS_ERROR = 2;
const W3C_HEADERS = ["traceparent", "tracestate"];

function openTelemetry(): OpenTelemetry {
  return (globalThis as { [REGISTRY]?: OpenTelemetry })[REGISTRY] ?? {};
}

/** Adds the request headers that store the caller's trace context with a job. */
export function injectTrace(headers: Record<string, string>): void {
  const { context, propagation } = openTelemetry();
  if (context === undefined) return;
  propagation?.inject(context.active(), headers, {
    set(carrier, name, value) {
      // A call in a shared request can only have headers that begin with Keptlog-.
      if (W3C_HEADERS.includes(name) && /^[ -~]+$/.test(value)) carrier[`Keptlog-Header-${name}`] = value;
    },
  });
}

/** Runs a handler in a span whose parent is the span that has sent its job. */
export function traced(
  event: WireEvent,
  job: { id: string; task: string; queue: string },
  run: () => unknown,
): unknown {
  const { context, propagation, trace } = openTelemetry();
  if (context === undefined || propagation === undefined || trace === undefined) return run();
  const headers: Record<string, WireText | undefined> = event.headers ?? {};
  const parent = propagation.extract(context.active(), headers, {
    keys: (carrier) => Object.keys(carrier),
    get: (carrier, name) => textOf(carrier[name]),
  });
  const attributes = {
    "messaging.system": "keptlog",
    "messaging.operation.type": "process",
    "messaging.destination.name": job.queue,
    "messaging.message.id": job.id,
  };
  return trace
    .getTracer("keptlog")
    .startActiveSpan(`process ${job.task}`, { kind: KIND_CONSUMER, attributes }, parent, async (span) => {
      try {
        return await run();
      } catch (error) {
        span.recordException(error instanceof Error ? error : messageOf(error));
        span.setStatus({ code: STATUS_ERROR, message: messageOf(error) });
        throw error;
      } finally {
        span.end();
      }
    });
}
