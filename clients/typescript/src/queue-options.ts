// SPDX-License-Identifier: Apache-2.0
import { type Duration, millis, parseDuration } from "./duration.js";

/** The options that the server keeps for a queue. A worker's start sets those that are given, and leaves the others. */
export interface ServerOptions {
  /** After so many tries, a job is a dead letter. 0 means no limit. Default: 10. */
  maxDeliveries?: number | undefined;
  /** The pause before the first retry, which doubles with each further one. Default: a second. */
  backoff?: Duration | undefined;
  /** The longest pause before a retry. Default: five minutes. */
  backoffMax?: Duration | undefined;
  /** How soon other workers get the jobs of one that has died. It does not limit a job's time. Default: 30 s. */
  lease?: Duration | undefined;
  /** How long results are kept. Default: a day. */
  resultExpiry?: Duration | undefined;
  /** The most tries in a span of time, over all workers, such as `"10/s"` or `"500/1h"`. */
  rateLimit?: string | undefined;
  /** The most jobs that run at once, over all workers. */
  maxInFlight?: number | undefined;
  /** Like `rateLimit`, for the jobs of each key. The span can be an hour at most. */
  rateLimitPerKey?: string | undefined;
  /** The most jobs of one key that run at once. */
  maxInFlightPerKey?: number | undefined;
  /** Whether keys take turns, so that one with a backlog does not delay the others. Default: true. */
  fair?: boolean | undefined;
  /** The name of an existing queue that gets the dead letters. Without it, they stay in this queue. */
  deadLetterQueue?: string | undefined;
  /** Whether a dead letter stays until somebody retries or skips it, or is dropped. Default: `"block"`. */
  onDeadLetter?: "block" | "skip" | undefined;
  /** The queue pauses itself after so many dead letters in a row. Default: never. */
  pauseAfter?: number | undefined;
}

type Kind = "duration" | "rate" | "plain";

/** On the wire, each option has the same name in snake case. */
const KINDS: Record<keyof ServerOptions, Kind> = {
  maxDeliveries: "plain",
  backoff: "duration",
  backoffMax: "duration",
  lease: "duration",
  resultExpiry: "duration",
  rateLimit: "rate",
  maxInFlight: "plain",
  rateLimitPerKey: "rate",
  maxInFlightPerKey: "plain",
  fair: "plain",
  deadLetterQueue: "plain",
  onDeadLetter: "plain",
  pauseAfter: "plain",
};

export const SERVER_OPTIONS = Object.keys(KINDS) as (keyof ServerOptions)[];

/** An option that the code names, in the form that the server takes. */
export interface WireOption {
  readonly name: string;
  readonly value: string | number | boolean;
  readonly kind: Kind;
}

export function toWire(options: ServerOptions): WireOption[] {
  return SERVER_OPTIONS.flatMap((option) => {
    const given = options[option];
    if (given === undefined) return [];
    const kind = KINDS[option];
    const name = option.replace(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`);
    return { name, kind, value: kind === "duration" ? `${millis(given as Duration, option)}ms` : given };
  });
}

/** The member `options` of a request. */
export function asMembers(options: readonly WireOption[]): Record<string, unknown> {
  return Object.fromEntries(options.map(({ name, value }) => [name, value]));
}

/** Whether the server's value means something else than the code's. The server writes "60000ms" as "1m". */
export function differs({ kind, value }: WireOption, present = ""): boolean {
  return meaning(kind, String(value)) !== meaning(kind, present);
}

function meaning(kind: Kind, text: string): string | number {
  if (kind === "duration") return parseDuration(text);
  if (kind === "plain") return text;
  const [count = "", span = ""] = text.split("/").map((part) => part.trim());
  return `${Number(count)}/${parseDuration(/^\d/.test(span) ? span : `1${span}`)}`;
}
