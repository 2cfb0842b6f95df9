// SPDX-License-Identifier: Apache-2.0
// What the library passes to an application's handlers and hooks.
import type { Batch } from "../jobs/batch.js";

/** The job that a handler is running. */
export interface RunningJob {
  /** The UUID that `send` has returned. It stays the same when the job is tried again. */
  readonly id: string;
  readonly task: string;
  readonly key: string | undefined;
  /** The input as it was sent, which a hook can log. The handler gets the output of the task's schema instead. */
  readonly input: unknown;
  /** The headers that the job was sent with, without those that begin with `keptlog-`. */
  readonly headers: Readonly<Record<string, string>>;
  /** The other jobs of the batch, if this job was sent as `last`. */
  readonly batch: Batch | undefined;
  /** The number of this try, from 1. */
  readonly deliveryCount: number;
  /** Whether the job becomes a dead letter if this try fails. */
  readonly lastDelivery: boolean;
  /** In `onDead`, why the job has failed for good. It is undefined in a handler. */
  readonly reason: string | undefined;
  /** The time for which a schedule has made the job. */
  readonly scheduledFor: Date | undefined;
  /**
   * Is aborted when the job is cancelled, its time is up, its lease is lost, or a shutdown cannot wait any longer.
   * From then on, whatever the handler returns or throws is ignored. But a handler that has never read this member
   * cannot notice, so its job is done if it returns.
   */
  readonly signal: AbortSignal;
  /**
   * Becomes true when the worker begins to shut down, as at SIGTERM. A long handler can then save its place and throw
   * `new Snooze(0)`, so that another worker carries on.
   */
  readonly stopping: boolean;
  /** Reports up to 1 KiB of JSON, which `status` shows within 2 s. It makes no request, so call it as you like. */
  readonly progress: (value: unknown) => void;
}

/** Runs one job. What it returns is the job's result, and if it throws, the job is tried again. */
export type Handler<Input, Result> = (input: Input, job: RunningJob) => Result;

/** Surrounds each try of a job. `run` calls the next hook or the handler, and returns or throws what that does. */
export type AroundHook = (job: RunningJob, run: () => Promise<unknown>) => unknown;

/** A job as a hook of `beforeSend` sees it. */
export interface OutgoingJob {
  /** The UUID that the job will have. It is undefined with an `idempotencyKey`, because the send may be a repeat. */
  readonly id: string | undefined;
  readonly task: string;
  /** A copy of the input, as it travels in JSON. */
  readonly input: unknown;
  /** The headers of the send and of earlier hooks. The job gets what the hook leaves here. */
  headers: Record<string, string>;
}

/** Runs for each job before it is stored. If it throws or its promise is rejected, the send fails and stores nothing. */
export type SendHook = (job: OutgoingJob) => unknown;
