// SPDX-License-Identifier: Apache-2.0
// The parts of the server's JSON that the library reads. openapi.yaml in Keptlog's repository describes them in full.
import { tryParse } from "./json.js";
import type { JobState, SkipReason } from "./states.js";

export const TASK_HEADER = "keptlog-task";
/** Stands for the id of a job whose message retention has deleted. Nothing finds a job by it. */
export const NO_ID = "00000000-0000-0000-0000-000000000000";

/** The server shows a key or a header that is not UTF-8 in base64. */
export type WireText = string | { base64: string };

export interface WireEvent {
  /** The message's id as a decimal number. */
  id: string;
  partition_id: number;
  offset: number;
  time: string;
  deliver_at?: string;
  delivery_count?: number;
  key?: WireText;
  headers?: Record<string, WireText | undefined>;
  /** The payload, if its sender has declared it as JSON. */
  data?: unknown;
  text?: string;
}

export interface WireClaim {
  claim_id: string;
  lease_ms: number;
  events: WireEvent[];
  gaps: { partition_id: number; from_offset: number; to_offset: number; reason: string }[];
  prefetched?: boolean;
  lease_expired?: boolean;
  /** One entry for each last job of a batch. */
  batches?: (WireBatch & { offset: number })[];
  /** By offset, the reason with which a job last came back. */
  last_reasons?: Record<number, string | undefined>;
  /** The offsets of the jobs that come only for their task's `onDead`. */
  failed_for_good?: number[];
}

/** The other jobs of a batch have the offsets from `from_offset` up to that of the last job. */
export interface WireBatch {
  from_offset: number;
  total: number;
  failed: number;
}

export interface WireWork {
  /** An entry with an offset is about an outcome, and one without is about an extension. */
  refused: { claim_id: string; offset?: number; code: string; reason: string }[];
  cancelled: { claim_id: string; offset: number }[];
  order: "none" | "key" | "partition";
  max_deliveries: number;
  claims: WireClaim[];
}

export interface WireJob extends WireEvent {
  state: JobState;
  message_id?: string;
  task?: string;
  skip_reason?: SkipReason;
  gave_way_to_id?: string;
  batch?: WireBatch & { done: number; open: number };
  reason?: string;
  failures?: { time: string; reason?: string | null; detail?: string }[];
  due?: string;
  started?: string;
  ended?: string;
  progress?: unknown;
  cancelled?: boolean;
  result?: unknown;
  result_gone?: boolean;
  result_error?: string;
}

/** The answer about the job that has this index in its request. */
export type WireAnswer = { index: number } & (WireJob | { error: { status: number; code: string; reason: string } });

export interface WireGroup extends Record<"scheduled" | "ready" | "held" | "claimed" | "retrying" | "dead", number> {
  balance: { done: number; skipped: number };
  paused: boolean;
  paused_until?: string | null;
  complete: boolean;
}

export interface WireTasks {
  /** In seconds since 1970. */
  counted_since: number;
  complete: boolean;
  tasks: WireTask[];
}

export interface WireTask extends Record<"done" | "failed" | "died", number> {
  name: string;
  recent: { per_second: number; failure_share: number };
  wait?: WireTimes;
  run?: WireTimes;
}

export type WireTimes = Record<"median_ms" | "p95_ms", number>;

export interface WireWorker extends Partial<Record<"user_agent" | "user" | "address" | "last_seen", string | null>> {
  running: number;
}

export interface WireSchedule extends Record<"task" | "cron" | "zone" | "every" | "key" | "problem", string | null> {
  name: string;
  payload: string;
  headers?: Record<string, string> | null;
  expires?: string | null;
  unique?: boolean;
  paused: boolean;
  dropped: boolean;
  declared_by: "runtime" | "code" | "file" | null;
  next: string[];
}

export interface WireQueue {
  topic_id: number;
  topic_name: string;
  group: { id: number; name: string; options: Record<string, { value: string }> };
  dead_letter_queue?: string | null;
}

export interface WireReceipt {
  confirmations: [{ partition_id: number; base_offset: number; message_id?: string }];
  /** These three lists have an entry for each event, if the request has asked for them. */
  message_ids: (string | null)[];
  partition_ids: number[];
  offsets: number[];
  /** The indexes of the events that only repeat a cancelled job. */
  cancelled?: number[];
}

/** A key or a header as text. Bytes that are not UTF-8 stay in base64. */
export function textOf(value: WireText | undefined): string | undefined {
  return typeof value === "object" ? value.base64 : value;
}

/** The name of an event's task, or an empty text if it has none. */
export function taskOf(event: WireEvent): string {
  return textOf(event.headers?.[TASK_HEADER]) ?? "";
}

/** The headers of an event that its sender has chosen. */
export function headersOf(event: Pick<WireEvent, "headers">): Record<string, string> {
  const own = Object.entries(event.headers ?? {}).filter(([name]) => !name.startsWith("keptlog-"));
  return Object.fromEntries(own.map(([name, value]) => [name, textOf(value) ?? ""]));
}

/** An event's payload, or undefined if that is not JSON. A sender such as an SQS client does not declare its JSON. */
export function payloadOf({ data, text }: WireEvent): unknown {
  return text === undefined ? data : tryParse(text);
}

/** An event's id in the form of a UUID, which is the id of its job. */
export function uuidOf(event: Pick<WireEvent, "id">): string {
  const hex = BigInt(event.id).toString(16).padStart(32, "0");
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
}
