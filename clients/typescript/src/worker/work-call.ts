// SPDX-License-Identifier: Apache-2.0
import { randomUUID } from "node:crypto";
import { RequestFailed } from "../base/errors.js";
import { isObject, tryParse } from "../base/json.js";
import type { WireWork } from "../base/wire.js";
import { failureOf, isOutage, isRefusal } from "../http/replies.js";
import { retrying } from "../http/retry.js";
import { NotSent, REQUEST_TIMEOUT } from "../http/server.js";
import type { Transport } from "../http/transport.js";
import { doneWithoutResult, goesBack, type Outcome } from "../tasks/outcome.js";
import { Outage } from "./outage.js";

/** The server knows a running job by these two. */
export interface JobRef {
  readonly claimId: string;
  readonly offset: number;
}

export interface Report extends JobRef {
  readonly outcome: Outcome;
}

export interface Wanted {
  readonly slots: number;
  readonly prefetch: number;
  /** How many milliseconds the server may wait for a job. */
  readonly wait: number;
}

/** A reply of the server, both parsed and as it came. */
export interface Work {
  readonly reply: WireWork;
  readonly text: string;
}

/** The server remembers a claim for this long after it has ended. */
const REPEAT_TIME = 5 * 60_000;
/** Some proxies end a request after 15 s. */
const IDLE_WAIT = 10_000;
const UNANSWERED_MAX = 16;
const FAREWELL_TIMEOUT = 2_000;

/** Makes the requests of `POST …/work` for one queue, and logs what the server refuses. It keeps no jobs. */
export class WorkCall {
  readonly outage: Outage;
  readonly #transport: Transport;
  readonly #groupPath: string;
  /** The ids of calls that may have claimed jobs, but got no reply. The server gives those jobs back uncounted. */
  #unanswered: string[] = [];

  constructor(transport: Transport, groupPath: string) {
    this.outage = new Outage(transport);
    this.#transport = transport;
    this.#groupPath = groupPath;
  }

  /** Tries once to report outcomes and to claim jobs. */
  async work(reports: readonly Report[], { slots, prefetch, wait }: Wanted): Promise<Work> {
    if (slots === 0) return this.#report(reports);
    const id = randomUUID();
    const query = `?slots=${slots}&prefetch=${prefetch}&wait=${wait}ms&call_id=${id}&on_dead=true`;
    try {
      return await this.#report(reports, query, REQUEST_TIMEOUT + wait);
    } catch (error) {
      if (error instanceof RequestFailed && isOutage(error) && !(error instanceof NotSent)) this.#unanswered.push(id);
      // The calls at the beginning and at the end of a long outage are the ones that can have reached the server.
      if (this.#unanswered.length > UNANSWERED_MAX) this.#unanswered.splice(UNANSWERED_MAX / 2, 1);
      throw error;
    }
  }

  /** Reports outcomes whose first call has failed. If it cannot, it logs that, and the jobs come again. */
  async repeat(reports: readonly Report[]): Promise<void> {
    const [first] = reports;
    if (first === undefined) return;
    const policy = { deadline: performance.now() + REPEAT_TIME, mayPass: this.outage.mayPass };
    try {
      await retrying(this.#transport.log, policy, () => this.#report(reports));
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      if (isRefusal(error, 413) && reports.length > 1) {
        await this.repeat(reports.slice(0, reports.length >> 1));
        await this.repeat(reports.slice(reports.length >> 1));
      } else if (isRefusal(error, 413) && first.outcome.outcome === "done" && first.outcome.result !== undefined) {
        const why = `The result was refused as too large: ${error.message}`;
        this.#transport.log.atTimes("result", `A job is done without its result: path=${this.#groupPath} ${why}`);
        await this.repeat([{ ...first, outcome: doneWithoutResult(why) }]);
      } else {
        this.#unconfirmed(first.offset, reports.length, error.message);
      }
    }
  }

  /** Tries once to extend the leases of these claims. */
  async extend(
    claimIds: string[],
    progress: readonly (JobRef & { json: string })[],
    timeout: number,
  ): Promise<WireWork> {
    const entries = progress.map((job) => `{${refOf(job)},"progress":${job.json}}`);
    const members = [`"extend":${JSON.stringify(claimIds)}`, `"progress":[${entries.join()}]`];
    try {
      return (await this.#post("", members, timeout)).reply;
    } catch (error) {
      if (entries.length === 0 || !isRefusal(error, 400, 413)) throw error;
      this.#transport.log.atTimes("progress", `The progress of jobs was refused: ${error.message}`);
      return this.extend(claimIds, [], timeout);
    }
  }

  /** Waits until a claim is worth trying. It claims nothing, so it can be abandoned at any time. */
  async awaitJobs(): Promise<void> {
    const path = `${this.#groupPath}/claims?wait=${IDLE_WAIT}ms&wait_only=true`;
    await this.#transport.call({ method: "POST", path, timeout: REQUEST_TIMEOUT + IDLE_WAIT });
  }

  /** Tries once to give back the jobs of unanswered calls, because no further call follows. */
  async close(): Promise<void> {
    try {
      if (this.#unanswered.length > 0) await this.#post("", [], FAREWELL_TIMEOUT);
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      this.#transport.log.warn(`The worker's last claims got no reply, so jobs may wait for a lease. ${error.message}`);
    }
  }

  async #report(reports: readonly Report[], query = "", timeout?: number): Promise<Work> {
    const work = await this.#post(query, outcomesOf(reports), timeout);
    if (work.reply.refused.length === 0) return work;
    // A job that could not go back has already gone back with the end of its lease, so nothing is lost.
    const ends = new Set(reports.filter(({ outcome }) => !goesBack(outcome)).map(refOf));
    const lost = work.reply.refused.filter(({ claim_id: claimId, offset = -1 }) =>
      ends.has(refOf({ claimId, offset })),
    );
    if (lost[0] !== undefined) this.#unconfirmed(lost[0].offset, lost.length, lost[0].reason);
    return work;
  }

  async #post(query: string, members: string[], timeout?: number): Promise<Work> {
    const unanswered = [...this.#unanswered];
    if (unanswered.length > 0) members.push(`"unanswered":${JSON.stringify(unanswered)}`);
    const path = `${this.#groupPath}/work${query}`;
    const response = await this.#transport.exchange({ method: "POST", path, body: `{${members.join()}}`, timeout });
    const text = response.body.toString();
    const parsed = response.status === 200 ? tryParse(text) : undefined;
    if (!isObject(parsed) || !Array.isArray(parsed.claims)) throw failureOf(response);
    const reply = parsed as unknown as WireWork;
    this.outage.succeeded();
    this.#unanswered = this.#unanswered.filter((id) => !unanswered.includes(id));
    this.#logGaps(reply);
    return { reply, text };
  }

  #logGaps({ claims }: WireWork): void {
    const { log } = this.#transport;
    for (const gap of claims.flatMap(({ gaps }) => gaps)) {
      const range = `partition=${gap.partition_id} from=${gap.from_offset} to=${gap.to_offset}`;
      log.warn(`Jobs were lost before they ran: path=${this.#groupPath} ${range} reason=${gap.reason}`);
    }
  }

  #unconfirmed(offset: number | undefined, count: number, why: string): void {
    const jobs = `path=${this.#groupPath} first_offset=${String(offset)} count=${count}`;
    this.#transport.log.warn(`The end of jobs was not confirmed, so they may run again: ${jobs}. ${why}`);
  }
}

function refOf({ claimId, offset }: JobRef): string {
  return `"claim_id":${JSON.stringify(claimId)},"offset":${offset}`;
}

function hasReturnedNothing(outcome: Outcome): boolean {
  return outcome.outcome === "done" && outcome.result === undefined && outcome.resultError === undefined;
}

/** The member `outcomes`, if there are any. Neighbours of one claim that are done without a result share an entry. */
function outcomesOf(reports: readonly Report[]): string[] {
  const entries: string[] = [];
  let run: number[] = [];
  reports.forEach((report, index) => {
    const { claimId, offset, outcome } = report;
    if (outcome.outcome !== "done") {
      entries.push(JSON.stringify({ claim_id: claimId, offset, ...outcome }));
    } else if (outcome.result !== undefined) {
      entries.push(`{${refOf(report)},"outcome":"done","result":${outcome.result}}`);
    } else if (outcome.resultError !== undefined) {
      entries.push(`{${refOf(report)},"outcome":"done","result_error":${JSON.stringify(outcome.resultError)}}`);
    } else {
      run.push(offset);
      const next = reports[index + 1];
      if (next?.claimId === claimId && hasReturnedNothing(next.outcome)) return;
      entries.push(JSON.stringify({ claim_id: claimId, offsets: run, outcome: "done" }));
      run = [];
    }
  });
  return entries.length === 0 ? [] : [`"outcomes":[${entries.join()}]`];
}
