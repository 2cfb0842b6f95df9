// SPDX-License-Identifier: Apache-2.0
// A worker's main thread and its keeper send each other these messages. dispatcher.ts explains how they share the work.
// They name a client and a queue by its index in the settings, and a job by a number that the keeper gives it.
import type { Refusal } from "../base/errors.js";
import type { Addresses } from "../http/addresses.js";
import type { TransportSettings } from "../http/transport.js";
import type { Outcome, Release } from "../tasks/outcome.js";
import type { TaskRules } from "../tasks/task-rules.js";
import type { QueueRules } from "./delivery.js";

/** Slots that one queue has for itself, or that several share. Queues that share them have the same object. */
export interface PoolSettings {
  concurrency: number;
}

export interface QueueSettings {
  readonly name: string;
  readonly client: number;
  readonly groupPath: string;
  readonly pool: PoolSettings;
}

/** The rules of one queue and of its tasks, which can change while the worker runs. */
export interface QueueTasks {
  readonly rules: QueueRules;
  readonly tasks: ReadonlyMap<string, TaskRules>;
}

/** The `workerData` of the keeper. */
export interface KeeperData {
  readonly healthPort: number | undefined;
}

/** What the keeper needs for its work. It gets this when the queues are set up. */
export interface KeeperSettings {
  readonly clients: readonly TransportSettings[];
  /** The present value of each secret that the application supplies through a function, by the index of its client. */
  readonly secrets: Map<number, string>;
  readonly addresses: Addresses;
  readonly authorities: readonly string[] | undefined;
  /** The shared memory of the `OutcomeRing`. */
  readonly ring: SharedArrayBuffer;
  /** The queue with the highest priority comes first. */
  readonly queues: readonly QueueSettings[];
  /** How many milliseconds a handler has to end after its time limit, before its job is given up. */
  readonly stopTimeout: number;
  /** Makes the keeper end when no job is due. */
  readonly drains: boolean;
}

export type ToKeeper =
  | { type: "start"; settings: KeeperSettings }
  | { type: "heartbeat" }
  | { type: "tasks"; tasks: QueueTasks[] }
  | { type: "concurrency"; pools: readonly PoolSettings[] }
  | { type: "progress"; job: number; json: string }
  | { type: "onDead"; job: number; outcome: Release }
  | { type: "ended"; job: number; outcome: Outcome }
  | { type: "readRing" }
  | { type: "pong" }
  | { type: "secret"; client: number; secret: string }
  | { type: "authorities"; authorities: KeeperSettings["authorities"] }
  | { type: "stop" };

/** Why the keeper wants a handler to stop. */
export type Interruption = "cancelled" | "timeLimit" | "leaseLost";

/** The jobs of one reply. Parsing its text again is faster than copying objects between threads. */
export interface Jobs {
  readonly type: "jobs";
  readonly queue: number;
  readonly text: string;
  /** The number of the reply's first job. The others follow in the reply's order. */
  readonly first: number;
  /** The shared memory of the jobs' `Cells`. */
  readonly memory: SharedArrayBuffer;
}

export type FromKeeper =
  | Jobs
  | { type: "interrupt"; job: number; why: Interruption }
  | { type: "givenUp"; job: number }
  | { type: "ping" }
  | { type: "warning"; client: number; message: string }
  | { type: "refused"; message: string; refusal: Refusal }
  | { type: "failed"; message: string }
  | { type: "stopped" };
