// SPDX-License-Identifier: Apache-2.0
import { RequestFailed } from "../errors.js";
import { bodyOf, isRefusal, type Reply } from "../http/replies.js";
import { retrying } from "../http/retry.js";
import { REQUEST_TIMEOUT } from "../http/server.js";
import type { Transport } from "../http/transport.js";
import type { WireClaim } from "../wire.js";
import { Cells } from "./cells.js";
import type { Held } from "./messages.js";
import { Outage } from "./outage.js";
import { rejected, type Release } from "./outcome.js";

export interface ClaimRequest {
  readonly groupPath: string;
  readonly minDelay: Held["minDelay"];
  /** The most jobs to take. */
  readonly count: number;
  /** How many milliseconds the server may wait for a job. */
  readonly wait: number;
}

export interface Claimed {
  readonly held: Held;
  readonly claim: WireClaim;
  /** Whether the jobs of a key, those of the partition, or none must run one after the other. */
  readonly order: string;
}

/** A job that is done, with the JSON of its result. */
export interface Done {
  readonly offset: number;
  readonly result: string | undefined;
}

/** A claim all of whose jobs are done. */
export interface Finished {
  readonly held: Held;
  readonly jobs: readonly Done[];
}

/** A character takes up to three bytes, so this is less than the 2 MB that the server accepts. */
export const RESULTS_MAX_CHARACTERS = 512 << 10;
/** The server remembers a claim for this long after it has ended. */
const SETTLE_TIME = 5 * 60_000;
/** Some proxies end a request after 15 s. */
const IDLE_WAIT = 10_000;

/** The calls with which a worker claims jobs, keeps them and finishes them. Both of its threads make them. */
export class Claims {
  readonly outage: Outage;
  readonly #signal: AbortSignal | undefined;

  /** @param signal ends all requests, when a shutdown cannot wait any longer */
  constructor(
    readonly transport: Transport,
    signal?: AbortSignal,
  ) {
    this.outage = new Outage(transport);
    this.#signal = signal;
  }

  /**
   * Tries once to claim jobs, and returns undefined if there are none.
   *
   * @param finished is acknowledged in the same request, or by requests of its own if that one fails
   */
  async claim(request: ClaimRequest, finished?: Finished): Promise<Claimed | undefined> {
    const { groupPath, count, wait } = request;
    let path = `${groupPath}/claims?wait=${wait}ms`;
    // With prefetch instead of max_messages, a crash counts for none of the jobs, so one job cannot kill its neighbours.
    if (count > 1) path += `&prefetch=${count - 1}&max_bytes=1MiB`;
    if (finished !== undefined) path += `&ack=${encodeURIComponent(finished.held.id)}`;
    const results = finished && resultsOf(finished.jobs);
    const body = results ? `{${results}}` : undefined;
    let reply: Reply | undefined;
    try {
      const timeout = REQUEST_TIMEOUT + wait;
      reply = await this.transport.exchange({ method: "POST", path, body, timeout, signal: this.#signal });
    } catch (error) {
      if (finished === undefined || !(error instanceof RequestFailed)) throw error;
    }
    if (reply === undefined || (finished !== undefined && !reply.headers.has("keptlog-ack"))) {
      // Either half of the request may have failed, and separate requests tell which.
      if (finished !== undefined) await this.acknowledge(finished.held, finished.jobs);
      if (reply === undefined || reply.status >= 300) return this.claim(request);
    }
    return this.#claimed(request, reply);
  }

  #claimed({ groupPath, minDelay }: ClaimRequest, reply: Reply): Claimed | undefined {
    const claim = bodyOf(reply) as WireClaim | undefined;
    this.outage.succeeded();
    for (const gap of claim?.gaps ?? []) {
      const range = `partition=${gap.partition_id} from=${gap.from_offset} to=${gap.to_offset}`;
      this.transport.log.warn(`Jobs were lost before they ran: path=${groupPath} ${range} reason=${gap.reason}`);
    }
    if (claim === undefined || claim.events.length === 0) return undefined;
    const offsets = claim.events.map((event) => event.offset);
    const { memory } = Cells.forJobs(offsets.length);
    const held = { id: claim.claim_id, groupPath, lease: claim.lease_ms, offsets, memory, minDelay };
    return { held, claim, order: reply.headers.get("keptlog-order") ?? "partition" };
  }

  /** Waits until a claim is worth trying. It claims nothing, so it can be abandoned at any time. */
  async awaitJobs(groupPath: string, signal: AbortSignal): Promise<void> {
    const path = `${groupPath}/claims?wait=${IDLE_WAIT}ms&wait_only=true`;
    await this.transport.call({ method: "POST", path, timeout: REQUEST_TIMEOUT + IDLE_WAIT, signal });
  }

  /** Tries once to extend a lease, and returns the offsets of the claim's jobs that have been cancelled. */
  async extend(held: Held, progress: readonly { offset: number; json: string }[], timeout: number): Promise<number[]> {
    const entries = progress.map(({ offset, json }) => `{"offset":${offset},"progress":${json}}`);
    try {
      const body = entries.length === 0 ? "{}" : `{"progress":[${entries.join()}]}`;
      return ((await this.#post(held, "extend", body, timeout)) as { cancelled?: number[] }).cancelled ?? [];
    } catch (error) {
      if (entries.length === 0 || !isRefusal(error, 400, 413)) throw error;
      this.transport.log.atTimes("progress", `The server has refused the progress of a job: ${error.message}`);
      return this.extend(held, [], timeout);
    }
  }

  /** Finishes jobs, in this order. If it cannot, it logs that, and the jobs come again. */
  async acknowledge(held: Held, jobs: readonly Done[]): Promise<void> {
    const results = resultsOf(jobs);
    if (jobs.length > 1 && results.length > RESULTS_MAX_CHARACTERS) return this.#acknowledgeHalves(held, jobs);
    const offsets = jobs.map((job) => job.offset);
    try {
      await this.#settle(held, "ack", `{"offsets":[${offsets.join()}]${results && `,${results}`}}`);
    } catch (error) {
      if (results === "" || !isRefusal(error, 400, 413)) {
        this.#unconfirmed(held, offsets, error);
        return;
      }
      // One result is at fault, for example because it is nested too deeply. Halving the list finds it.
      if (jobs.length > 1) return this.#acknowledgeHalves(held, jobs);
      return this.release(held, offsets, rejected(`The server has refused the result: ${error.message}`));
    }
  }

  async #acknowledgeHalves(held: Held, jobs: readonly Done[]): Promise<void> {
    await this.acknowledge(held, jobs.slice(0, jobs.length >> 1));
    await this.acknowledge(held, jobs.slice(jobs.length >> 1));
  }

  /** Gives jobs up. If it cannot, it logs that, and the jobs come again when their lease ends. */
  async release(held: Held, offsets: readonly number[], release: Release): Promise<void> {
    try {
      await this.#settle(held, "release", JSON.stringify({ ...release, offsets }));
    } catch (error) {
      // The server has taken these jobs back by itself, for example because an earlier job of their key has failed.
      if (release.outcome === "return" && isRefusal(error, 409)) return;
      this.#unconfirmed(held, offsets, error);
    }
  }

  async #settle(held: Held, action: string, body: string): Promise<void> {
    const policy = { deadline: performance.now() + SETTLE_TIME, mayPass: this.outage.mayPass, signal: this.#signal };
    await retrying(this.transport.log, policy, () => this.#post(held, action, body));
  }

  async #post({ groupPath, id }: Held, action: string, body: string, timeout?: number): Promise<unknown> {
    const path = `${groupPath}/claims/${encodeURIComponent(id)}/${action}`;
    const receipt = await this.transport.call({ method: "POST", path, body, timeout, signal: this.#signal });
    this.outage.succeeded();
    return receipt;
  }

  #unconfirmed({ groupPath }: Held, offsets: readonly number[], error: unknown): void {
    if (!(error instanceof RequestFailed)) throw error;
    const jobs = `path=${groupPath} first_offset=${String(offsets[0])} count=${offsets.length}`;
    this.transport.log.warn(`The end of jobs was not confirmed, so they may run again: ${jobs}. ${error.message}`);
  }
}

/** The member `results` of an acknowledgement, or an empty text if no job has a result. */
function resultsOf(jobs: readonly Done[]): string {
  const entries = jobs.flatMap(({ offset, result }) => (result ? `{"offset":${offset},"result":${result}}` : []));
  return entries.length === 0 ? "" : `"results":[${entries.join()}]`;
}
