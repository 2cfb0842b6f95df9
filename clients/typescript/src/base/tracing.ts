// SPDX-License-Identifier: Apache-2.0
// Continues a trace from a send into its handler, if the application has set up OpenTelemetry.
//
// The library does not import @opentelemetry/api, because an optional import breaks bundlers. It reads the global
// object through which all copies of that package's version 1 share their providers.
import { messageOf, RequestFailed, Snooze } from "./errors.js";
import { textOf, type WireEvent, type WireText } from "./wire.js";

interface Context {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): Context;
}

interface Span {
  spanContext(): object;
  setAttribute(name: string, value: string): void;
  recordException(error: Error | string): void;
  setStatus(status: { code: number; message: string }): void;
  end(): void;
}

interface Meter {
  createObservableGauge(name: string, options: { unit: string; description: string }): unknown;
  addBatchObservableCallback(observe: (result: never) => Promise<void>, gauges: unknown[]): void;
  removeBatchObservableCallback(observe: (result: never) => Promise<void>, gauges: unknown[]): void;
}

interface OpenTelemetry {
  metrics?: { getMeter(name: string): Meter };
  context?: { active(): Context; with<Value>(context: Context, run: () => Value): Value };
  propagation?: {
    inject<Carrier>(
      context: unknown,
      carrier: Carrier,
      setter: { set(carrier: Carrier, name: string, value: string): void },
    ): void;
    extract<Carrier>(
      context: Context,
      carrier: Carrier,
      getter: { keys(carrier: Carrier): string[]; get(carrier: Carrier, name: string): string | undefined },
    ): Context;
  };
  trace?: {
    getTracer(name: string): {
      startActiveSpan<Value>(name: string, options: object, parent: unknown, run: (span: Span) => Value): Value;
    };
  };
}

const REGISTRY = Symbol.for("opentelemetry.js.api.1");
const SPAN_KEY = Symbol.for("OpenTelemetry Context Key SPAN");
const SUPPRESS_KEY = Symbol.for("OpenTelemetry SDK Context Key SUPPRESS_TRACING");
const KIND_PRODUCER = 3;
const KIND_CONSUMER = 4;
const STATUS_ERROR = 2;
const HEADER_PREFIX = "Keptlog-Header-";
/** The names that the server stores. It refuses those of credentials. */
const HEADER_NAME = /^(?!(authorization|proxy-authorization|cookie)$)[-\w!#$%&'+.^`|~]+$/i;
/** The server limits the head of a request to 8 KiB, and large baggage must not fail a send. */
const HEADERS_MAX_CHARACTERS = 3 << 10;

/** A span names the task and the id of one job, or else counts its jobs. */
interface Subject {
  readonly queue: string;
  readonly task?: string;
  readonly id?: string;
  readonly count?: number;
}

export function openTelemetry(): OpenTelemetry {
  return (globalThis as { [REGISTRY]?: OpenTelemetry })[REGISTRY] ?? {};
}

/** Hides a request from the instrumentation of `node:http`, unless it belongs to a span, as that of a send does. */
export function withoutNewTrace<Value>(request: () => Value): Value {
  const { context } = openTelemetry();
  if (context === undefined || context.active().getValue(SPAN_KEY) !== undefined) return request();
  return context.with(context.active().setValue(SUPPRESS_KEY, true), request);
}

/** Runs a send in a span, and gives it the request headers that store this span's context with its jobs. */
export function tracedSend<Sent extends { address: { id: string | undefined } } | undefined>(
  job: Subject,
  store: (headers: Record<string, string>) => Promise<Sent>,
): Promise<Sent> {
  const { context, trace } = openTelemetry();
  if (trace === undefined) return store(traceHeaders());
  return inSpan(trace, "send", job, { kind: KIND_PRODUCER }, context?.active(), async (span) => {
    const sent = await store(traceHeaders());
    if (sent?.address.id !== undefined) span.setAttribute("messaging.message.id", sent.address.id);
    return sent;
  });
}

function traceHeaders(): Record<string, string> {
  const headers: Record<string, string> = {};
  const { context, propagation } = openTelemetry();
  if (context === undefined) return headers;
  let room = HEADERS_MAX_CHARACTERS;
  propagation?.inject(context.active(), headers, {
    set(carrier, name, value) {
      // A call in a shared request can only have headers that begin with Keptlog-.
      const header = HEADER_PREFIX + name;
      if (!HEADER_NAME.test(name) || !/^[ -~]+$/.test(value)) return;
      const size = `${header}: ${value}`.length;
      if (size > room) return;
      room -= size;
      carrier[header] = value;
    },
  });
  return headers;
}

/** The headers that a job gets from these request headers of a trace. */
export function storedHeaders(trace: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(trace).map(([name, value]) => [name.slice(HEADER_PREFIX.length).toLowerCase(), value]),
  );
}

/** Runs a handler in a span whose parent is the span that has sent its job. */
export function traced(event: WireEvent, job: Subject, run: () => unknown): unknown {
  const { context, propagation, trace } = openTelemetry();
  if (context === undefined || trace === undefined) return run();
  const headers: Record<string, WireText | undefined> = event.headers ?? {};
  const active = context.active();
  const parent =
    propagation?.extract(active, headers, {
      keys: (carrier) => Object.keys(carrier),
      // The server stores the names of request headers in lower case.
      get: (carrier, name) => textOf(carrier[name] ?? carrier[name.toLowerCase()]),
    }) ?? active;
  const sender = parent.getValue(SPAN_KEY) as Span | undefined;
  const links = sender === undefined || sender === active.getValue(SPAN_KEY) ? [] : [{ context: sender.spanContext() }];
  return inSpan(trace, "process", job, { kind: KIND_CONSUMER, links }, parent, () => run());
}

/** The span's name and attributes follow https://opentelemetry.io/docs/specs/semconv/messaging/messaging-spans/. */
function inSpan<Value>(
  trace: NonNullable<OpenTelemetry["trace"]>,
  operation: "send" | "process",
  job: Subject,
  options: object,
  parent: Context | undefined,
  run: (span: Span) => Value | Promise<Value>,
): Promise<Value> {
  const attributes = {
    "messaging.system": "keptlog",
    "messaging.operation.name": operation,
    "messaging.operation.type": operation,
    "messaging.destination.name": job.queue,
    ...(job.task === undefined
      ? { "messaging.batch.message_count": job.count }
      : { "messaging.keptlog.task": job.task }),
    ...(job.id === undefined ? {} : { "messaging.message.id": job.id }),
  };
  return trace
    .getTracer("keptlog")
    .startActiveSpan(`${operation} ${job.queue}`, { ...options, attributes }, parent, async (span) => {
      try {
        return await run(span);
      } catch (error) {
        if (!(error instanceof Snooze)) recordFailure(span, error);
        throw error;
      } finally {
        span.end();
      }
    });
}

function recordFailure(span: Span, error: unknown): void {
  const type = error instanceof RequestFailed ? error.code : error instanceof Error ? error.name : "_OTHER";
  span.setAttribute("error.type", type);
  span.recordException(error instanceof Error ? error : messageOf(error));
  span.setStatus({ code: STATUS_ERROR, message: messageOf(error) });
}
