// SPDX-License-Identifier: Apache-2.0
// A worker's main thread and its keeper send each other these messages. keeper.ts explains how they share the work.
import type { Refusal } from "../errors.js";
import type { Addresses } from "../http/addresses.js";
import type { TransportSettings } from "../http/transport.js";
import type { ClaimRequest, Claimed } from "./claims.js";
import type { Outcome } from "./outcome.js";

/** This describes a claim to the keeper. Later messages name a claim by its id, and a job by its index. */
export interface Held {
  readonly id: string;
  readonly groupPath: string;
  /** The length of the lease in milliseconds. */
  readonly lease: number;
  readonly offsets: readonly number[];
  /** The shared memory in which both threads see the claim's `Cells`. */
  readonly memory: SharedArrayBuffer;
  /** The least pause before a failed job comes again, if the queue has no back-off. */
  readonly minDelay: string | undefined;
}

/** The `workerData` of the keeper. */
export interface KeeperSettings {
  /** Messages name a client by its index in this list. */
  readonly clients: readonly TransportSettings[];
  readonly addresses: Addresses;
  readonly authorities: readonly string[] | undefined;
  /** How many milliseconds a handler has to end after its time limit, before its job is given up. */
  readonly stopTimeout: number;
}

export type ToKeeper =
  | { type: "hold"; client: number; held: Held }
  | { type: "claim"; client: number; request: ClaimRequest }
  | { type: "started"; id: string }
  | { type: "progress"; id: string; job: number; json: string }
  | { type: "ended"; id: string; job: number; outcome: Outcome }
  | { type: "secret"; client: number; secret: string }
  | { type: "authorities"; authorities: KeeperSettings["authorities"] }
  | { type: "stop" };

/** Why the keeper wants a handler to stop. */
export type Interruption = "cancelled" | "timeLimit" | "leaseLost";

export type FromKeeper =
  | { type: "ready" }
  | { type: "claimed"; claimed: Claimed | undefined }
  | { type: "claimFailed"; message: string; refusal: Refusal }
  | { type: "interrupt"; id: string; job: number; why: Interruption }
  | { type: "givenUp"; id: string; job: number }
  | { type: "closed"; id: string }
  | { type: "warning"; client: number; message: string };
