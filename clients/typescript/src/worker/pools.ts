// SPDX-License-Identifier: Apache-2.0
import { inspect } from "node:util";
import { messageOf } from "../base/errors.js";
import { isObject } from "../base/json.js";
import { checkOptions } from "../base/options.js";
import type { Log } from "../http/log.js";
import type { PoolSettings } from "./messages.js";

const DEFAULT_CONCURRENCY = 8;

/** Divides a worker's slots among its queues, as the option `concurrency` says. */
export class Pools {
  /** The slots of each queue, in the order of the queues. */
  readonly ofQueues: readonly PoolSettings[];
  /** The pools whose concurrency comes from a function of the application. */
  readonly #variable = new Map<PoolSettings, () => unknown>();

  constructor(names: readonly string[], concurrency: unknown = DEFAULT_CONCURRENCY) {
    if (isObject(concurrency)) {
      checkOptions(concurrency, names, "concurrency");
      const given = new Map(Object.entries(concurrency));
      this.ofQueues = names.map((name) => this.#poolOf(given.get(name) ?? DEFAULT_CONCURRENCY));
    } else {
      this.ofQueues = new Array<PoolSettings>(names.length).fill(this.#poolOf(concurrency));
    }
  }

  /** Calls the application's functions again, and returns whether a concurrency has changed. */
  update(log: Log): boolean {
    let hasChanged = false;
    for (const [pool, read] of this.#variable) {
      const before = pool.concurrency;
      try {
        pool.concurrency = checked(read());
      } catch (error) {
        log.atTimes("concurrency", `A worker's concurrency stays at ${before}. ${messageOf(error)}`);
      }
      hasChanged ||= pool.concurrency !== before;
    }
    return hasChanged;
  }

  #poolOf(given: unknown): PoolSettings {
    if (typeof given !== "function") return { concurrency: checked(given) };
    const read = given as () => unknown;
    const pool = { concurrency: checked(read()) };
    this.#variable.set(pool, read);
    return pool;
  }
}

function checked(concurrency: unknown): number {
  if (typeof concurrency !== "number" || !Number.isInteger(concurrency) || concurrency < 1 || concurrency > 1_000) {
    throw new RangeError(`concurrency must be a whole number from 1 to 1000, but is ${inspect(concurrency)}.`);
  }
  return concurrency;
}
