// SPDX-License-Identifier: Apache-2.0
import { RequestFailed } from "../base/errors.js";
import type { Log } from "../http/log.js";
import { Backoff, pause } from "../http/retry.js";
import type { Transport } from "../http/transport.js";
import type { TaskRules } from "../tasks/task-rules.js";
import { NO_RULES } from "./delivery.js";
import type { QueueSettings } from "./messages.js";
import { Prefetch } from "./prefetch.js";
import { type Report, type Wanted, type Work, WorkCall } from "./work-call.js";

/** While one call waits for its sync, others can report the jobs that have ended since, and fill their slots. */
const CALLS_MAX = 4;
/** A character takes up to three bytes, so this is less than the 2 MB that the server accepts. */
const CHARACTERS_PER_CALL = 512 << 10;
/** An outcome takes about so many characters besides its result or its reason and detail. */
const CHARACTERS_PER_OUTCOME = 100;
/** A server that is stopping ends each wait at once, so fruitless waits begin at least this far apart. */
const EMPTY_ROUND_TIME = 100;
const LINGER_TIME = 2;

export interface Ended extends Report {
  /** Whether the server takes the outcomes of this job's claim only in their order. */
  readonly isOrdered: boolean;
}

/** One of a worker's queues on the keeper's thread. It collects outcomes, and knows when a call is worth making. */
export class Source<Job extends Ended> {
  readonly call: WorkCall;
  readonly log: Log;
  readonly prefetch = new Prefetch();
  rules = NO_RULES;
  tasks: ReadonlyMap<string, TaskRules> = new Map();
  /** Whether the last claim has found nothing, and nothing has happened since that could have made a job ready. */
  isEmpty = false;
  /** Whether a claim waits at the server. Any other would find nothing. */
  isWaiting = false;
  /** How many failed calls are being repeated. */
  repeats = 0;
  readonly #backoff: Backoff;
  readonly #changed: () => void;
  /** These jobs have ended, in this order, and their outcomes have not been sent yet. */
  #ended: Job[] = [];
  #endedCharacters = 0;
  /** The ids of the ordered claims that have outcomes in a call. */
  readonly #reporting = new Set<string>();
  #calls = 0;
  /** Set while no call may begin, as after a failure. */
  #pause: Promise<void> | undefined;
  #isWatching = false;
  #emptyRounds = 0;

  /** @param changed is called when the source may allow a call that it did not allow before */
  constructor(
    readonly settings: QueueSettings,
    transport: Transport,
    changed: () => void,
  ) {
    this.call = new WorkCall(transport, settings.groupPath);
    this.log = transport.log;
    this.#backoff = new Backoff(this.log);
    this.#changed = changed;
  }

  get mayCall(): boolean {
    return this.#calls < CALLS_MAX && this.#pause === undefined;
  }

  get mayHaveJobs(): boolean {
    return !this.isEmpty && !this.isWaiting && this.#pause === undefined;
  }

  /** Whether the waiting outcomes fill a call. */
  get isFull(): boolean {
    return this.#endedCharacters >= CHARACTERS_PER_CALL;
  }

  add(job: Job): void {
    this.#ended.push(job);
    this.#endedCharacters += charactersOf(job);
    // The end of a job can free the next one of its key, or a place under a limit.
    this.isEmpty = false;
  }

  /** Removes as many waiting outcomes as fit into one call. */
  takeEnded(): Job[] {
    const [taken, left]: [Job[], Job[]] = [[], []];
    let characters = 0;
    for (const job of this.#ended) {
      const waits = characters >= CHARACTERS_PER_CALL || (job.isOrdered && this.#reporting.has(job.claimId));
      (waits ? left : taken).push(job);
      if (!waits) characters += charactersOf(job);
    }
    for (const job of taken) if (job.isOrdered) this.#reporting.add(job.claimId);
    this.#ended = left;
    this.#endedCharacters -= characters;
    return taken;
  }

  /**
   * Tries one call, and returns undefined if it has failed. The caller must then `repeat` the outcomes.
   *
   * @throws RequestFailed if the server refuses the worker for good
   */
  async work(ended: readonly Job[], wanted: Wanted): Promise<Work | undefined> {
    this.#calls++;
    if (wanted.wait > 0) this.isWaiting = true;
    try {
      const work = await this.call.work(ended, wanted);
      this.#backoff.reset();
      this.#reported(ended);
      if (work.reply.claims.length > 0) this.#emptyRounds = 0;
      return work;
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      if (this.call.outage.mayPass(error)) this.#pauseFor(this.#backoff.failed(error));
      // If the call had outcomes, they may be at fault. The next call without any tells.
      else if (ended.length === 0) throw error;
      return undefined;
    } finally {
      this.#calls--;
      if (wanted.wait > 0) this.isWaiting = false;
    }
  }

  /** Repeats outcomes apart from new work, so that a partition that is down does not stop the others. */
  async repeat(ended: readonly Job[]): Promise<void> {
    if (ended.length === 0) return;
    this.repeats++;
    await this.#pause;
    await this.call.repeat(ended);
    this.repeats--;
    this.#reported(ended);
  }

  /** Lets the queue count as empty until the server says that a claim is worth trying. */
  async watch(): Promise<void> {
    if (this.#isWatching) return;
    this.#isWatching = true;
    const began = performance.now();
    try {
      await this.call.awaitJobs();
    } catch (error) {
      // The claim that follows fails too, and reports why.
      if (!(error instanceof RequestFailed)) throw error;
    }
    if (++this.#emptyRounds > 1) await pause(began + EMPTY_ROUND_TIME - performance.now());
    this.#isWatching = this.isEmpty = false;
    this.#changed();
  }

  /** Lets the queue count as empty for a moment, so that the outcome of a lone quick job is not behind the next claim. */
  async linger(): Promise<void> {
    this.isEmpty = true;
    await pause(LINGER_TIME);
    this.isEmpty = false;
    this.#changed();
  }

  #reported(ended: readonly Job[]): void {
    for (const job of ended) if (job.isOrdered) this.#reporting.delete(job.claimId);
  }

  #pauseFor(time: number): void {
    if (time <= 0) return;
    this.#pause ??= pause(time).then(() => {
      this.#pause = undefined;
      this.#changed();
    });
  }
}

function charactersOf({ outcome }: Report): number {
  const text = outcome.outcome === "done" ? outcome.result : outcome.detail;
  // JSON needs two characters for each quote and line end of a detail.
  return CHARACTERS_PER_OUTCOME + (text?.length ?? 0) * (outcome.outcome === "done" ? 1 : 2);
}
