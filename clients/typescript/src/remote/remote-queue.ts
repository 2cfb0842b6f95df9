// SPDX-License-Identifier: Apache-2.0
import { RequestFailed } from "../base/errors.js";
import type { WireQueue } from "../base/wire.js";
import { isRefusal } from "../http/replies.js";
import { abortable, retryingFor } from "../http/retry.js";
import type { Request } from "../http/server.js";
import { SharedRequests } from "../http/shared-requests.js";
import type { Transport } from "../http/transport.js";
import type { Client } from "./client.js";
import { InlineJobs } from "./inline-jobs.js";
import { JobContext } from "./job-context.js";
import type { WireOption } from "./queue-options.js";

/** Where a queue is on the server. A queue is a consumer group of a topic, and its jobs are that topic's events. */
export interface Place {
  readonly topicPath: string;
  readonly groupPath: string;
  /** The group's name or id, as a path or a query has it. */
  readonly group: string;
}

/** The server's own defaults for a queue are those of SQS, which retries at once and for ever. */
const NEW_QUEUE = { backoff: "1s", max_deliveries: 10, fair: true };
/** Makes the server refuse a job that a worker could only turn into a dead letter. */
const NEW_QUEUE_TAGS = { "keptlog-task-payload": "json-object" };

/** A queue as one client sees it on the server. It finds the queue at the first use, or creates it. */
export class RemoteQueue {
  readonly streamPath: string;
  /** In the inline mode, the jobs that were sent. Such a queue makes no requests. */
  readonly inline: InlineJobs | undefined;
  #sends: SharedRequests | undefined;
  #place: Place | undefined;
  #lookup: Promise<Place> | undefined;

  /** @param options the queue's options that the application's code sets */
  constructor(
    readonly client: Client,
    readonly stream: string,
    readonly name: string,
    readonly options: readonly WireOption[],
  ) {
    if (/^\d+$/.test(stream)) {
      throw new TypeError(`"${stream}" cannot name a stream, because it would be read as an id. Add a letter to it.`);
    }
    this.streamPath = `/streams/${encodeURIComponent(stream)}`;
    // Making the transport checks the client's settings, before a call writes anything into an outbox.
    if (client.isInline) this.inline = new InlineJobs();
    else this.#sends = new SharedRequests(client.transport);
  }

  get transport(): Transport {
    return this.client.transport;
  }

  get urls(): string[] {
    return this.inline === undefined ? this.transport.settings.urls.map((url) => new URL(url).href) : ["inline"];
  }

  get sends(): SharedRequests {
    return (this.#sends ??= new SharedRequests(this.transport));
  }

  /** The queue's place if it is known, so that a caller can do without a promise. */
  get knownPlace(): Place | undefined {
    return this.#place;
  }

  /** Returns the known place, or else tries once to find it. Concurrent callers share that try. */
  async place(signal?: AbortSignal): Promise<Place> {
    if (this.#place !== undefined) return this.#place;
    this.#lookup ??= this.#findOrCreate().finally(() => (this.#lookup = undefined));
    return abortable(this.#lookup, signal);
  }

  /** Makes the next use look the queue up again, because it may have been changed or deleted. */
  forget(): void {
    this.#place = undefined;
  }

  /** How many milliseconds a read keeps trying. A web request should fail soon, but a handler would lose a try. */
  get readTimeout(): number {
    const { readTimeout, retryTimeout } = this.client;
    return JobContext.isRunning ? Math.max(readTimeout, retryTimeout) : readTimeout;
  }

  /** Makes a request that is safe to repeat, and keeps trying for as long as the client allows a read or a change. */
  async call<Body>(method: Request["method"], pathOf: (place: Place) => string, members?: object): Promise<Body> {
    const timeout = method === "GET" ? this.readTimeout : this.client.retryTimeout;
    const body = members && JSON.stringify(members);
    const attempt = async (signal: AbortSignal): Promise<Body> =>
      (await this.transport.call({ method, path: pathOf(await this.place(signal)), body, signal })) as Body;
    try {
      return await retryingFor(this.transport.log, timeout, attempt);
    } catch (error) {
      if (!isRefusal(error, 404)) throw error;
      // Somebody may have deleted the queue, so this call is a first use again.
      this.forget();
      return retryingFor(this.transport.log, timeout, attempt);
    }
  }

  async #findOrCreate(): Promise<Place> {
    let queue: WireQueue;
    try {
      queue = await this.#find();
    } catch (error) {
      if (!isRefusal(error, 404)) throw error;
      if (error.code === "stream_id_not_found") await this.#create("/streams", { name: this.stream });
      const options = { ...NEW_QUEUE, ...Object.fromEntries(this.options) };
      queue = await this.#createQueue({ name: this.name, options, tags: NEW_QUEUE_TAGS });
    }
    const topicPath = `${this.streamPath}/topics/${identifier(queue.topic_name, queue.topic_id)}`;
    const group = identifier(queue.group.name, queue.group.id);
    return (this.#place = { topicPath, groupPath: `${topicPath}/consumer-groups/${group}`, group });
  }

  async #find(): Promise<WireQueue> {
    const path = `${this.streamPath}/queues/${encodeURIComponent(this.name)}`;
    return (await this.transport.call({ method: "GET", path })) as WireQueue;
  }

  async #createQueue(queue: object): Promise<WireQueue> {
    try {
      await this.#create(`${this.streamPath}/queues`, queue);
    } catch (refusal) {
      // Another process may have been faster. If the queue is still missing, the refusal says why.
      return this.#find().catch((error: unknown) => Promise.reject((isRefusal(error, 404) ? refusal : error) as Error));
    }
    return this.#find();
  }

  async #create(path: string, body: object): Promise<void> {
    try {
      await this.transport.call({ method: "POST", path, body: JSON.stringify(body) });
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      if (error.code === "stream_name_already_exists") return;
      const message = `The stream "${this.stream}" has no queue "${this.name}", and creating it has failed. `;
      throw new RequestFailed(message + error.message, error, { cause: error });
    }
  }
}

/**
 * Prefers the name, which stays right when a queue is created again. A path would read a name of digits as an id,
 * and only a leading zero tells that id from another name.
 */
function identifier(name: string, id: number): string {
  return /^\d+$/.test(name) ? `0${String(id)}` : encodeURIComponent(name);
}
