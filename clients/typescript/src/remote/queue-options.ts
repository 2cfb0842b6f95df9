// SPDX-License-Identifier: Apache-2.0
import { type Duration, millis } from "../base/duration.js";

/** The options that the server keeps for a queue. A worker sets those that are given, and resets those that its code has dropped. */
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

/** Says whether each option is a duration. On the wire, it has the same name in snake case. */
const IS_DURATION: Record<keyof ServerOptions, boolean> = {
  maxDeliveries: false,
  backoff: true,
  backoffMax: true,
  lease: true,
  resultExpiry: true,
  rateLimit: false,
  maxInFlight: false,
  rateLimitPerKey: false,
  maxInFlightPerKey: false,
  fair: false,
  deadLetterQueue: false,
  onDeadLetter: false,
  pauseAfter: false,
};

export const SERVER_OPTIONS = Object.keys(IS_DURATION) as (keyof ServerOptions)[];

/** An option that the code names, in the form that the server takes. */
export type WireOption = readonly [name: string, value: string | number | boolean];

export function toWire(options: ServerOptions): WireOption[] {
  return SERVER_OPTIONS.flatMap((option): WireOption[] => {
    const given = options[option];
    if (given === undefined) return [];
    const name = option.replace(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`);
    return [[name, IS_DURATION[option] ? `${millis(given as Duration, option)}ms` : (given as WireOption[1])]];
  });
}
