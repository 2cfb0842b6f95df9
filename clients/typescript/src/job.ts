// SPDX-License-Identifier: Apache-2.0
import { type Duration, millis, TIMER_MAX } from "./duration.js";
import { JobFailed, JobNotFound, KeptlogError, RequestFailed, ResultGone, TimeoutError } from "./errors.js";
import { isOutage, isRefusal } from "./http/replies.js";
import { pause, retrying } from "./http/retry.js";
import { REQUEST_TIMEOUT } from "./http/server.js";
import { roundingIn, withDigits } from "./json.js";
import { checkOptions } from "./options.js";
import type { Place, RemoteQueue } from "./remote-queue.js";
import { Semaphore } from "./semaphore.js";
import { payloadOf, textOf, type WireJob, type WireSearch } from "./wire.js";
import { JobContext } from "./worker/context.js";

const OPEN_STATES = ["scheduled", "ready", "held", "running", "retrying"] as const;

/**
 * A job is `scheduled` until its time, and then `ready`, or `held` behind a failed job of its key. After `running`, it
 * is `done`, `retrying` or `dead`. A cancelled job ends as `skipped`. The other states come from operators and faults.
 */
export type JobState =
  (typeof OPEN_STATES)[number] | "done" | "dead" | "skipped" | "discarded" | "handed_over" | "lost" | "finished";

/** A job at one moment. Members that do not apply are undefined. */
export interface JobStatus<Result = unknown> {
  id: string;
  state: JobState;
  /** Whether the job will not run again by itself, so that `result` does not wait. */
  ended: boolean;
  task: string | undefined;
  input: unknown;
  key: string | undefined;
  /** How many tries have begun. It is 0 if the server no longer knows. */
  deliveryCount: number;
  /** The newest value that a running job has reported. */
  progress: unknown;
  /** Whether a running job has been cancelled. It is `skipped` once its handler has stopped. */
  cancelled: boolean;
  /** The result of a job that is done, unless it has expired. */
  result: Result | undefined;
  /** Why the last try has failed. */
  reason: string | undefined;
  /** The last ten failed tries, newest first. The `detail` of a thrown error is its stack. */
  failures: { time: Date; reason: string | undefined; detail: string | undefined }[];
  sentAt: Date | undefined;
  /** When a scheduled or retrying job comes. */
  dueAt: Date | undefined;
  startedAt: Date | undefined;
  endedAt: Date | undefined;
}

export interface ResultOptions {
  /** How long to wait. Without it, `result` waits until the job has ended. */
  timeout?: Duration | undefined;
  /** Ends the wait, and makes `result` throw the signal's reason. The job goes on. */
  signal?: AbortSignal | undefined;
}

interface Position {
  readonly partition: number;
  readonly offset: number;
}

/** The longest wait of one request. Some proxies end a request after 15 s. */
const WAIT = 10_000;
/** The wait of one request while most connections are in use, so that other calls soon get their turns. */
const CROWDED_WAIT = 250;
/** The least time between two requests for one result. */
const ROUND_TIME = 100;
/** How many milliseconds after its timeout a call still waits for the server's last answer. */
const GRACE = 1_000;
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** Each request about a job needs a connection of its own, so this limits them for the whole process. */
const connections = new Semaphore(256);

/** A handle for one job, in any process. Each of its methods asks the server. */
export class Job<Result = unknown> {
  /** The UUID by which the handler, the commands and the console know the job. */
  readonly id: string;
  readonly #queue: RemoteQueue;
  #position: Position | undefined;

  /** @internal */
  constructor(queue: RemoteQueue, id: string, position?: Position) {
    this.id = id;
    this.#queue = queue;
    this.#position = position;
  }

  /** The partition that stores the job. A handle from `queue.job(id)` knows it after its first call. */
  get partition(): number | undefined {
    return this.#position?.partition;
  }

  /** The job's offset in its partition. */
  get offset(): number | undefined {
    return this.#position?.offset;
  }

  /**
   * Waits until the job is done, and returns what its handler has returned. The wait outlasts restarts of the server.
   *
   * @throws JobFailed if the job is dead, was cancelled, or has ended in another way
   * @throws TimeoutError if the job has not ended in time
   * @throws ResultGone if the result has expired
   * @throws JobNotFound
   * @throws KeptlogError if a handler would wait for a job in one of its own worker's queues
   */
  async result(options: ResultOptions = {}): Promise<Result> {
    checkOptions(options, ["timeout", "signal"], "result");
    const { timeout = Infinity, signal } = options;
    signal?.throwIfAborted();
    const job = await this.#awaitEnd(timeout === Infinity ? timeout : millis(timeout, "timeout"), signal);
    if (job.result_gone || job.state === "finished") {
      throw new ResultGone(`The job ${this.id} has finished, but its result is no longer kept.`);
    }
    if (job.state !== "done") throw new JobFailed(this.id, job.state, job.reason);
    const rounding = roundingIn(job.result);
    if (rounding !== undefined) throw new KeptlogError(`The job ${this.id} is done, but its result ${rounding}`);
    return job.result as Result;
  }

  /**
   * Returns the job's state and progress, without waiting for it.
   *
   * @throws JobNotFound
   */
  status(): Promise<JobStatus<Result>> {
    return this.#statusAfter("GET", "");
  }

  /**
   * Makes sure that the job never starts again, and aborts the signal of a handler that is running it. A job that has
   * already ended stays as it is.
   *
   * @throws JobNotFound
   */
  cancel(): Promise<JobStatus<Result>> {
    return this.#statusAfter("POST", "/cancel");
  }

  async #statusAfter(method: "GET" | "POST", action: string): Promise<JobStatus<Result>> {
    const { retryTimeout } = this.#queue.client;
    const end = new AbortController();
    const { signal } = end;
    const silence = `The server has not answered within ${retryTimeout} ms.`;
    const giveUp = (): void => end.abort(new RequestFailed(silence, { status: 0, code: "no_reply" }));
    const timer = setTimeout(giveUp, retryTimeout + GRACE);
    try {
      const policy = { deadline: performance.now() + retryTimeout, signal };
      const ask = (): Promise<WireJob> => connections.run(() => this.#ask(method, action, 0, signal), signal);
      return statusOf(this.id, await retrying(this.#queue.transport.log, policy, ask)) as JobStatus<Result>;
    } finally {
      clearTimeout(timer);
    }
  }

  async #awaitEnd(timeout: number, given: AbortSignal | undefined): Promise<WireJob> {
    const deadline = performance.now() + timeout;
    const timedOut = (why: string): Error => new TimeoutError(`The job ${this.id} ${why} after ${timeout} ms.`);
    const end = new AbortController();
    const { signal } = end;
    const abort = (): void => end.abort(given?.reason);
    given?.addEventListener("abort", abort);
    const giveUp = (): void => end.abort(timedOut("is in an unknown state, because the server has not answered"));
    const timer = timeout + GRACE < TIMER_MAX ? setTimeout(giveUp, timeout + GRACE) : undefined;
    const mayWait = !JobContext.worksOn(this.#queue);
    const ask = (): Promise<WireJob> => {
      const wait = mayWait ? Math.min(connections.isCrowded ? CROWDED_WAIT : WAIT, deadline - performance.now()) : 0;
      return this.#ask("GET", "", Math.max(0, Math.ceil(wait)), signal);
    };
    try {
      for (const policy = { deadline: Infinity, mayPass: isOutage, signal }; ;) {
        const began = performance.now();
        const job = await retrying(this.#queue.transport.log, policy, () => connections.run(ask, signal));
        if (hasEnded(job)) return job;
        if (timeout > 0 && !mayWait) {
          throw new KeptlogError(
            `A handler must not wait for a job in "${this.#queue.name}", because its own worker would stop once all slots ` +
              "wait. Use a batch, let that job send the next step, or give it a queue with other workers.",
          );
        }
        if (performance.now() >= deadline) throw timedOut(`is still ${job.state}`);
        // A server that is stopping answers at once.
        await pause(Math.min(deadline, began + ROUND_TIME) - performance.now(), signal);
      }
    } finally {
      clearTimeout(timer);
      given?.removeEventListener("abort", abort);
    }
  }

  async #ask(method: "GET" | "POST", action: string, wait = 0, signal?: AbortSignal): Promise<WireJob> {
    const { groupPath } = this.#queue.knownPlace ?? (await this.#queue.place(signal));
    const { partition, offset } = (this.#position ??= await this.#find(signal));
    // With the id, the server notices if a purge or a restore has given the offset to another message.
    const path = `${groupPath}/jobs/${partition}/${offset}${action}?id=${this.id}${wait > 0 ? `&wait=${wait}ms` : ""}`;
    try {
      return (await this.#queue.transport.call({ method, path, timeout: REQUEST_TIMEOUT + wait, signal })) as WireJob;
    } catch (cause) {
      if (isRefusal(cause, 404)) throw new JobNotFound(`The job ${this.id} is gone. ${cause.message}`, { cause });
      throw cause;
    }
  }

  async #find(signal: AbortSignal | undefined): Promise<Position> {
    const place = await this.#queue.place(signal);
    const notFound = new JobNotFound(`The queue "${this.#queue.name}" has no job ${JSON.stringify(this.id)}.`);
    if (!UUID.test(this.id)) throw notFound;
    const path = `${this.#queue.streamPath}/jobs?id=${this.id}&scan=false`;
    const search = (await this.#queue.transport.call({ method: "GET", path, signal })) as WireSearch;
    const jobsIn = ({ topicId, groupId }: Place): WireJob[] =>
      search.jobs.filter((job) => job.topic_id === topicId && job.group_id === groupId);
    let own = jobsIn(place);
    if (own.length === 0 && search.jobs.length > 0) {
      // The queue has other ids if it was deleted and created again since this client looked it up.
      this.#queue.forget();
      own = jobsIn(await this.#queue.place(signal));
    }
    // A job that was moved out of its queue and back has two entries, and the later one is the one that counts.
    const [job] = own.sort((one, other) => Date.parse(other.time) - Date.parse(one.time));
    if (job !== undefined) return { partition: job.partition_id, offset: job.offset };
    const [unsearched] = search.unsearched ?? [];
    if (unsearched === undefined) throw notFound;
    const refusal = { status: 503, code: "transient_not_accepted" };
    throw new RequestFailed(`The server could not search every partition: ${unsearched.reason}`, refusal);
  }
}

function hasEnded({ state }: WireJob): boolean {
  return !(OPEN_STATES as readonly string[]).includes(state);
}

function statusOf(id: string, job: WireJob): JobStatus {
  return {
    id,
    state: job.state,
    ended: hasEnded(job),
    task: job.task,
    input: withDigits(payloadOf(job)),
    key: textOf(job.key),
    deliveryCount: job.delivery_count ?? 0,
    progress: withDigits(job.progress),
    cancelled: job.cancelled ?? false,
    result: withDigits(job.result),
    reason: job.reason,
    failures: (job.failures ?? []).map(({ time, reason, detail }) => ({
      time: new Date(time),
      reason: reason ?? undefined,
      detail,
    })),
    sentAt: dateOf(job.time),
    dueAt: dateOf(job.due),
    startedAt: dateOf(job.started),
    endedAt: dateOf(job.ended),
  };
}

function dateOf(time: string | undefined): Date | undefined {
  return time === undefined ? undefined : new Date(time);
}
