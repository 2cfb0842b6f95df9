// SPDX-License-Identifier: Apache-2.0
import { type Duration, millis } from "./duration.js";
import { checkName, checkOptions } from "./options.js";
import { encodeInput } from "./send.js";

type Times =
  | {
      /** The five fields of Unix, such as `"0 3 * * *"`, or a name such as `"@daily"`. */
      cron: string;
      /** The time zone of `cron`, such as `"Europe/Berlin"`. Default: UTC. */
      zone?: string | undefined;
      every?: undefined;
    }
  | {
      /** The time between two jobs, from a second up. `"1h"` makes a job on every hour. */
      every: Duration;
      cron?: undefined;
      zone?: undefined;
    };

/** When a schedule makes its jobs, and the input and key that each of them has. */
export type ScheduleOptions<Input = object> = Times & { key?: string | undefined } & (object extends Input
    ? { input?: Input }
    : { input: Input });

/** A schedule with its members as they are on the wire. */
export interface Schedule {
  readonly name: string;
  readonly task: string;
  readonly payload: string;
  readonly cron: string | undefined;
  readonly zone: string | undefined;
  readonly every: string | undefined;
  readonly key: string | undefined;
}

export function scheduleOf(name: string, task: string, options: ScheduleOptions): Schedule {
  checkName(name, "A schedule's name");
  checkOptions(options, ["cron", "zone", "every", "input", "key"], "A schedule");
  const { cron, zone, every, input = {}, key } = options;
  if ((cron === undefined) === (every === undefined)) throw new TypeError("Give a schedule either cron or every.");
  const payload = encodeInput(input, task);
  return { name, task, payload, cron, zone, key, every: every === undefined ? every : `${millis(every, "every")}ms` };
}
