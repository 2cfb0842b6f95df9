// SPDX-License-Identifier: Apache-2.0

/** The part of a task's definition that both threads need. Its times are in milliseconds. */
export interface TaskRules {
  readonly timeLimit: number;
  readonly maxDeliveries: number | undefined;
  readonly backoff: number | undefined;
  readonly hasOnDead: boolean;
}
