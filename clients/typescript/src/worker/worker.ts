// SPDX-License-Identifier: Apache-2.0
import { setMaxListeners } from "node:events";
import { isOutage } from "../http/replies.js";
import { abortable, pause, retrying } from "../http/retry.js";
import type { Queue } from "../queue.js";
import type { RunningJob } from "../task.js";
import { Claim } from "./claim.js";
import { type Claimed, Claims, type Finished } from "./claims.js";
import { refuseDuplicates } from "./duplicates.js";
import { Keeper, type KeeperListener } from "./keeper.js";
import { traceOf } from "./outcome.js";
import { setUp } from "./set-up.js";
import { Slots } from "./slots.js";
import { Source } from "./source.js";

export interface WorkerSettings {
  readonly concurrency: number;
  /** In milliseconds. */
  readonly shutdownTimeout: number;
  readonly onFailure: ((error: unknown, job: RunningJob) => unknown) | undefined;
  /** Makes the worker end when no job is due, and leave the schedules alone. This is for tests. */
  readonly drains: boolean;
}

/** How long a claim waits for a job. A shutdown lets it end, because abandoning it could delay its jobs by a lease. */
const CLAIM_WAIT = 1_000;
/** A server that is stopping answers at once, so fruitless rounds of claims take at least this long. */
const EMPTY_ROUND_TIME = 100;
/** How long the requests that give jobs back may take after the shutdown timeout. */
const GRACE = 5_000;

/** The workers of this process. */
const workers = new Set<Worker>();

/** Claims jobs from its queues whenever its slots want some, from its start until its shutdown is complete. */
export class Worker {
  readonly #queues: readonly Queue[];
  readonly #settings: WorkerSettings;
  readonly #slots: Slots;
  /** Aborted when the worker takes no more jobs. */
  readonly #stopping = new AbortController();
  /** Aborted when the worker waits for nothing any more, not even for its requests. */
  readonly #ended = new AbortController();
  #keeper: Keeper | undefined;
  #keeperFailure: Error | undefined;
  /** A claim that the next claim request must acknowledge. */
  #finished: Finished | undefined;
  /** Set while the worker waits for a change in its slots. */
  #wakeUp: (() => void) | undefined;
  #shutdownTimer: NodeJS.Timeout | undefined;

  constructor(queues: readonly Queue[], settings: WorkerSettings) {
    this.#queues = queues;
    this.#settings = settings;
    setMaxListeners(0, this.#stopping.signal, this.#ended.signal);
    this.#ended.signal.addEventListener("abort", () => this.#wakeUp?.());
    this.#slots = new Slots(settings.concurrency, {
      post: (message) => this.#keeper?.post(message),
      failure: (error, job, claim) => void this.#report(error, job, claim.source),
      canAcknowledge: () =>
        queues.length === 1 && workers.size === 1 && this.#wakeUp !== undefined && !this.#isStopping,
      finished: (claim) => (this.#finished = claim),
      settled: () => this.#wakeUp?.(),
    });
  }

  /** Returns after the shutdown. If the server refuses the worker for good, it shuts down and throws that refusal. */
  async run(): Promise<void> {
    const others = [...workers].flatMap((other) => (other.#isStopping ? [] : other.#queues));
    refuseDuplicates(this.#queues, others);
    workers.add(this);
    try {
      await this.#claimJobs(await this.#start());
    } catch (error) {
      if (error !== this.#stopping.signal.reason && error !== this.#ended.signal.reason) throw error;
    } finally {
      this.stop();
      await this.#until(() => this.#slots.openClaims === 0);
      clearTimeout(this.#shutdownTimer);
      workers.delete(this);
      await this.#keeper?.close();
    }
    if (this.#keeperFailure !== undefined) throw this.#keeperFailure;
  }

  /** Takes no more jobs, and gives the running ones until the shutdown timeout. */
  readonly stop = (): void => {
    if (this.#isStopping) return;
    this.#stopping.abort();
    this.#slots.stop();
    this.#keeper?.post({ type: "stop" });
    this.#wakeUp?.();
    this.#shutdownTimer = setTimeout(() => {
      this.#slots.abandon();
      this.#shutdownTimer = setTimeout(() => {
        const warning = "The worker has stopped without an answer from the server, so its last jobs may run again.";
        this.#queues[0]?.remote.transport.log.warn(warning);
        this.#ended.abort();
      }, GRACE);
    }, this.#settings.shutdownTimeout);
  };

  get #isStopping(): boolean {
    return this.#stopping.signal.aborted;
  }

  async #start(): Promise<Source[]> {
    const { signal } = this.#stopping;
    const { drains, shutdownTimeout } = this.#settings;
    // A test should fail soon if its server is away. A real worker waits for it.
    const policy = { deadline: drains ? performance.now() + GRACE : Infinity, mayPass: isOutage, signal };
    const sources: Source[] = [];
    const remotes = this.#queues.map((queue) => queue.remote);
    for (const queue of this.#queues) {
      const { transport } = queue.remote;
      const place = await retrying(transport.log, policy, () => setUp(queue, !drains, signal));
      sources.push(new Source(queue, new Claims(transport, this.#ended.signal), place, remotes));
    }
    const transports = [...new Set(sources.map((source) => source.claims.transport))];
    let isKeeperReady = false;
    const listener: KeeperListener = {
      ready: () => {
        isKeeperReady = true;
        this.#wakeUp?.();
      },
      interrupt: (id, job, why) => this.#slots.interrupt(id, job, why),
      givenUp: (id, job) => this.#slots.giveUp(id, job),
      closed: (id) => this.#slots.close(id),
      died: (error) => {
        this.#keeperFailure = error;
        this.stop();
        this.#slots.abandon();
        this.#ended.abort();
      },
    };
    const start = (): Promise<Keeper> => Keeper.start(transports, shutdownTimeout, listener);
    this.#keeper = await retrying((sources[0] as Source).log, policy, start);
    // Nobody would extend the lease of an earlier claim.
    await this.#until(() => isKeeperReady || this.#isStopping);
    return sources;
  }

  async #claimJobs(sources: Source[]): Promise<void> {
    const { signal } = this.#stopping;
    for (let emptyRounds = 0; ;) {
      await this.#until(() => this.#slots.wantsJobs || this.#isStopping);
      if (this.#isStopping && this.#finished === undefined) return;
      const began = performance.now();
      const openBefore = this.#slots.openClaims;
      if (await this.#claimFromFirst(sources)) {
        emptyRounds = 0;
      } else if (this.#settings.drains && !sources.some((source) => source.hasFailed)) {
        // A job that was running during the claim may have sent another one since.
        if (openBefore === 0) return;
        await this.#until(() => this.#slots.openClaims < openBefore || this.#isStopping);
      } else {
        await Promise.race(sources.map((source) => source.awaitJobs(signal)));
        if (++emptyRounds > 1) await pause(began + EMPTY_ROUND_TIME - performance.now(), signal);
      }
    }
  }

  /** Claims from the first queue that has jobs, and returns whether there was one. */
  async #claimFromFirst(sources: Source[]): Promise<boolean> {
    const wait = sources.length === 1 && !this.#settings.drains ? CLAIM_WAIT : 0;
    for (const source of sources) {
      if (source.isBackingOff && this.#finished === undefined) continue;
      try {
        const claimed = await this.#claim(source, wait);
        source.claimSucceeded();
        if (claimed !== undefined) {
          this.#slots.add(new Claim(source, claimed));
          return true;
        }
      } catch (error) {
        source.claimFailed(error);
      }
      source.prefetch.reset();
    }
    return false;
  }

  async #claim(source: Source, wait: number): Promise<Claimed | undefined> {
    const keeper = this.#keeper as Keeper;
    const request = source.request(this.#slots.free, wait);
    const finished = this.#finished;
    this.#finished = undefined;
    // A handler may block this thread before it has read the reply, and so may a handler of another worker.
    if (finished === undefined && (this.#slots.openClaims > 0 || workers.size > 1)) {
      return abortable(keeper.claim(source.claims.transport, request), this.#ended.signal);
    }
    const claimed = await source.claims.claim(request, finished);
    if (claimed !== undefined) keeper.hold(source.claims.transport, claimed.held);
    return claimed;
  }

  async #until(condition: () => boolean): Promise<void> {
    while (!condition() && !this.#ended.signal.aborted) {
      await new Promise<void>((resolve) => (this.#wakeUp = resolve));
      this.#wakeUp = undefined;
    }
  }

  async #report(error: unknown, job: RunningJob, { log, queue }: Source): Promise<void> {
    const task = JSON.stringify(job.task);
    const fields = `queue=${queue.name} task=${task} id=${job.id} try=${job.deliveryCount}`;
    log.warn(`A job has failed: ${fields} error=${traceOf(error)}`);
    try {
      await this.#settings.onFailure?.(error, job);
    } catch (thrown) {
      log.warn(`onFailure has thrown an error: ${traceOf(thrown)}`);
    }
  }
}
