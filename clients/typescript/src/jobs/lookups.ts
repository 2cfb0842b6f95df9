// SPDX-License-Identifier: Apache-2.0
import { JobNotFound, RequestFailed } from "../base/errors.js";
import type { WireAnswer, WireJob } from "../base/wire.js";
import { Batcher } from "../http/batcher.js";
import { isOutage, isRefusal, isTransient } from "../http/replies.js";
import { Backoff } from "../http/retry.js";
import { REQUEST_TIMEOUT } from "../http/server.js";
import type { JobAddress } from "../remote/job-address.js";
import type { RemoteQueue } from "../remote/remote-queue.js";

/** One caller's question about some jobs. */
export interface Question {
  /** Resolves to the jobs in the order of their addresses. */
  readonly answers: Promise<WireJob[]>;
  /** The failure after which a request is being repeated. */
  readonly lastFailure: RequestFailed | undefined;
  /** Makes `answers` reject with this reason, unless it has settled. */
  abandon(reason: unknown): void;
}

const BRIEF = { payload: "none", details: false, follow: true };
const KINDS = {
  status: { action: "lookup", jobsMax: 1_000, members: {}, mayPass: isTransient },
  cancel: { action: "cancel", jobsMax: 1_000, members: { batch: true }, mayPass: isTransient },
  /** The answers have states and results, but no inputs and no failures. A job that gave way has its survivor's. */
  outcome: { action: "lookup", jobsMax: 5_000, members: BRIEF, mayPass: isOutage },
  /** The answers are those of `outcome`, but each comes only when its job has ended. */
  end: { action: "lookup", jobsMax: 5_000, members: BRIEF, mayPass: isOutage },
};
export type LookupKind = keyof typeof KINDS;

const REQUESTS_MAX = 8;
/** All waits end at multiples of this time, so that the next request can take the jobs of all of them. */
const ROUND_TIME = 3_000;
/** The jobs of a wait that has brought nothing rest this long, in which those of the round's other waits join them. */
const REST_TIME = 20;
export const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** Lets a queue's concurrent questions of one kind share requests, and repeats those until each job has its answer. */
export class Lookups {
  readonly #queue: RemoteQueue;
  readonly #kind: LookupKind;
  readonly #batcher: Batcher<Asked>;
  readonly #backoff: Backoff;
  #openQuestions = 0;
  #resting: Asked[] = [];
  #restTimer: NodeJS.Timeout | undefined;
  /** Ends the requests that nobody waits for any longer, so that they do not keep the process alive. */
  #leaving = new AbortController();

  constructor(queue: RemoteQueue, kind: LookupKind) {
    this.#queue = queue;
    this.#kind = kind;
    this.#batcher = new Batcher({ requests: REQUESTS_MAX, items: KINDS[kind].jobsMax }, (batch) => this.#send(batch));
    this.#backoff = new Backoff(queue.transport.log);
  }

  ask(addresses: readonly JobAddress[]): Question {
    this.#openQuestions++;
    const question = new OpenQuestion(addresses.length, (reason) => this.#closed(reason));
    // One malformed id would make the server refuse the jobs of all callers.
    const malformed = addresses.find(({ id, position }) => position === undefined && !UUID.test(id ?? ""));
    if (malformed !== undefined) question.abandon(this.#notFound(malformed, "The id of a job is a UUID."));
    else addresses.forEach((address, index) => this.#batcher.add({ question, index, address, isAlone: false }));
    return question;
  }

  #closed(reason: unknown): void {
    if (--this.#openQuestions > 0 || reason === undefined) return;
    clearTimeout(this.#restTimer);
    [this.#restTimer, this.#resting] = [undefined, []];
    this.#leaving.abort(reason);
    this.#leaving = new AbortController();
  }

  async #send(taken: Asked[]): Promise<void> {
    const batch = taken.filter(({ question }) => question.isOpen);
    if (batch.length === 0) return;
    const { action, members } = KINDS[this.#kind];
    // The last free request waits only briefly, so that a newly awaited job soon gets its turn.
    const time = this.#batcher.isFull ? REST_TIME : ROUND_TIME - (Math.floor(performance.now()) % ROUND_TIME);
    const wait = this.#kind === "end" ? `${time}ms` : undefined;
    const { signal } = this.#leaving;
    try {
      const { groupPath } = this.#queue.knownPlace ?? (await this.#queue.place(signal));
      const body = JSON.stringify({
        jobs: action === "cancel" ? batch.map(entryOf) : rangesOf(batch),
        ...members,
        wait,
      });
      const request = { path: `${groupPath}/jobs/${action}`, body, timeout: REQUEST_TIMEOUT + ROUND_TIME, signal };
      const isRead = action === "lookup" && wait === undefined;
      const reply = await this.#queue.transport.call({ method: "POST", isRead, ...request });
      this.#distribute(batch, (reply as { jobs: WireAnswer[] }).jobs);
    } catch (error) {
      if (isRefusal(error, 404)) this.#queue.forget();
      this.#failed(batch, error);
    }
  }

  #distribute(batch: Asked[], answers: WireAnswer[]): void {
    const unanswered = new Set(batch);
    const failed: Asked[] = [];
    let failure: RequestFailed | undefined;
    for (const answer of answers) {
      const asked = batch[answer.index] as Asked;
      const { question, index, address } = asked;
      unanswered.delete(asked);
      if ("error" in answer) {
        const { status, code, reason } = answer.error;
        const error = new RequestFailed(`${code} (${status}): ${reason}`, { status, code });
        if (KINDS[this.#kind].mayPass(error)) {
          failed.push(asked);
          failure = error;
        } else {
          this.#failed([asked], error);
        }
      } else if (!isOtherJob(address, answer)) {
        // Without an id, this may be a survivor's answer, and so a survivor's position.
        if (answer.message_id) address.position ??= { partition: answer.partition_id, offset: answer.offset };
        question.answer(index, answer);
      } else if (asked.isAlone || address.position === undefined) {
        // The server has checked the id, so this is the survivor.
        question.answer(index, answer);
      } else {
        asked.isAlone = true;
        unanswered.add(asked);
      }
    }
    if (failure === undefined) this.#backoff.reset();
    else this.#failed(failed, failure);
    if (answers.length === 0) this.#rest(batch, REST_TIME);
    else for (const asked of unanswered) this.#batcher.add(asked);
  }

  #failed(batch: Asked[], error: unknown): void {
    if (error instanceof RequestFailed && KINDS[this.#kind].mayPass(error)) {
      for (const { question } of batch) question.lastFailure = error;
      this.#rest(batch, this.#backoff.failed(error));
      return;
    }
    for (const { question, address } of batch) {
      if (question.isOpen) question.abandon(isRefusal(error, 404) ? this.#notFound(address, error.message) : error);
    }
  }

  #rest(batch: Asked[], time: number): void {
    for (const asked of batch) if (asked.question.isOpen) this.#resting.push(asked);
    if (this.#resting.length === 0) return;
    this.#restTimer ??= setTimeout(() => {
      this.#restTimer = undefined;
      for (const asked of this.#resting.splice(0)) this.#batcher.add(asked);
    }, time);
  }

  #notFound({ id, position }: JobAddress, why: string): JobNotFound {
    const job = id === undefined ? `${String(position?.partition)}/${String(position?.offset)}` : JSON.stringify(id);
    return new JobNotFound(`The queue "${this.#queue.name}" has no job ${job}. ${why}`);
  }
}

/** One job of a question. */
interface Asked {
  readonly question: OpenQuestion;
  readonly index: number;
  readonly address: JobAddress;
  /** Keeps the job out of ranges, because an answer was about another job. Only the server can tell why. */
  isAlone: boolean;
}

class OpenQuestion implements Question {
  readonly answers: Promise<WireJob[]>;
  lastFailure: RequestFailed | undefined;
  isOpen = true;
  readonly #jobs: WireJob[];
  readonly #onClose: (reason: unknown) => void;
  #missing: number;
  #resolve!: (jobs: WireJob[]) => void;
  #reject!: (reason: unknown) => void;

  /** @param onClose gets the reason if the question is abandoned */
  constructor(count: number, onClose: (reason: unknown) => void) {
    this.answers = new Promise((resolve, reject) => ([this.#resolve, this.#reject] = [resolve, reject]));
    this.#jobs = new Array<WireJob>(count);
    this.#missing = count;
    this.#onClose = onClose;
    if (count === 0) this.#close(undefined);
  }

  answer(index: number, job: WireJob): void {
    this.#jobs[index] = job;
    if (--this.#missing === 0) this.#close(undefined);
  }

  abandon(reason: unknown): void {
    this.#reject(reason);
    this.#close(reason);
  }

  #close(reason: unknown): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#resolve(this.#jobs);
    this.#onClose(reason);
  }
}

interface Entry {
  id: string | undefined;
  partition_id: number | undefined;
  offset: number | undefined;
  count?: number;
}

function entryOf({ address: { id, position } }: Asked): Entry {
  return { id, partition_id: position?.partition, offset: position?.offset };
}

/** Names neighbouring jobs as a range. The server cannot check the ids of a range, so a cancellation must not use one. */
function rangesOf(batch: readonly Asked[]): Entry[] {
  const entries: Entry[] = [];
  let last: Entry | undefined;
  for (const asked of batch) {
    const entry = entryOf(asked);
    const count = last?.count ?? 1;
    if (
      !asked.isAlone &&
      last?.offset !== undefined &&
      last.partition_id === entry.partition_id &&
      last.offset + count === entry.offset
    ) {
      [last.id, last.count] = [undefined, count + 1];
    } else {
      entries.push(entry);
      last = asked.isAlone ? undefined : entry;
    }
  }
  return entries;
}

/** The other job is a survivor, or a message that has got the job's offset after a purge or a restore. */
function isOtherJob({ id }: JobAddress, { message_id: found }: WireJob): boolean {
  return id !== undefined && found !== undefined && found !== id.toLowerCase();
}
