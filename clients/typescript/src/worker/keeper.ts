// SPDX-License-Identifier: Apache-2.0
import { Worker as Thread } from "node:worker_threads";
import { KeptlogError, messageOf, RequestFailed } from "../errors.js";
import { rememberHosts } from "../http/addresses.js";
import { reveal } from "../http/credentials.js";
import type { Transport, TransportSettings } from "../http/transport.js";
import { defaultAuthorities } from "./authorities.js";
import type { ClaimRequest, Claimed } from "./claims.js";
import type { FromKeeper, Held, Interruption, KeeperSettings, ToKeeper } from "./messages.js";

/** The build sets this to the bundled keeper-thread.ts. A file of its own would get lost in an application's bundle. */
declare const KEEPER_PROGRAM: string;

/** How often the thread hears of new secrets and authorities. */
const UPDATE_INTERVAL = 1_000;

export interface KeeperListener {
  /** The thread has started and has tried to log in. On a busy machine, that can take longer than a short lease. */
  ready(): void;
  interrupt(id: string, job: number, why: Interruption): void;
  /** The handler has not ended after its time limit, so the keeper has reported the failure without waiting longer. */
  givenUp(id: string, job: number): void;
  /** The server has been told the outcome of all jobs of this claim. */
  closed(id: string): void;
  /** The keeper's thread has ended, so no lease is extended any more. */
  died(error: Error): void;
}

/**
 * A thread that looks after a worker's claims, so that they survive a handler that blocks the event loop.
 *
 * The keeper hears of every claim and every outcome. It extends leases, enforces time limits, reports outcomes to the
 * server, and gives back jobs that have not started in time. It also makes the claim requests while handlers run,
 * because a reply that a blocked main thread does not read would be a claim that nobody extends.
 *
 * While no handler runs, the main thread claims by itself, and acknowledges a quick claim in the same request. So a
 * lone job does not wait for another thread. The exception is a process with several workers. There the keeper makes
 * the claim requests at all times, because a handler of another worker may block the main thread.
 */
export class Keeper {
  readonly #transports: readonly Transport[];
  readonly #listener: KeeperListener;
  readonly #thread: Thread;
  readonly #updateTimer: NodeJS.Timeout;
  #authorities: KeeperSettings["authorities"];
  #claiming: { resolve(claimed: Claimed | undefined): void; reject(error: Error): void } | undefined;

  /** @param transports the transports of the worker's queues. The thread makes its own from their settings */
  static async start(transports: readonly Transport[], stopTimeout: number, listener: KeeperListener): Promise<Keeper> {
    const copies = transports.map(async ({ settings, urlsInTurn }): Promise<TransportSettings> => {
      const { secret } = settings.login;
      return { ...settings, urls: urlsInTurn, login: { ...settings.login, secret: secret && (await reveal(secret)) } };
    });
    const clients = await Promise.all(copies);
    const addresses = await rememberHosts(clients.flatMap(({ urls }) => urls));
    const authorities = defaultAuthorities(clients);
    return new Keeper(transports, { clients, addresses, authorities, stopTimeout }, listener);
  }

  private constructor(transports: readonly Transport[], settings: KeeperSettings, listener: KeeperListener) {
    this.#transports = transports;
    this.#listener = listener;
    this.#authorities = settings.authorities;
    // Without execArgv and NODE_OPTIONS, the application's loaders and instrumentation stay out of this thread.
    const env = { ...process.env, NODE_OPTIONS: "" };
    this.#thread = new Thread(KEEPER_PROGRAM, { eval: true, workerData: settings, execArgv: [], env });
    this.#thread.on("message", (message: FromKeeper) => this.#receive(message));
    this.#thread.on("error", (cause) => {
      listener.died(new KeptlogError(`The thread that extends leases has failed: ${messageOf(cause)}`, { cause }));
    });
    this.#updateTimer = setInterval(() => {
      this.#passSecretsOn();
      this.#passAuthoritiesOn();
    }, UPDATE_INTERVAL);
  }

  /** Tells the keeper of a claim that the main thread has made. */
  hold(transport: Transport, held: Held): void {
    this.post({ type: "hold", client: this.#transports.indexOf(transport), held });
  }

  /** Lets the keeper make a claim request, and hold what it gets. Only one may be under way. */
  claim(transport: Transport, request: ClaimRequest): Promise<Claimed | undefined> {
    this.post({ type: "claim", client: this.#transports.indexOf(transport), request });
    return new Promise((resolve, reject) => (this.#claiming = { resolve, reject }));
  }

  post(message: ToKeeper): void {
    this.#thread.postMessage(message);
  }

  async close(): Promise<void> {
    clearInterval(this.#updateTimer);
    await this.#thread.terminate();
  }

  #receive(message: FromKeeper): void {
    switch (message.type) {
      case "ready":
        return this.#listener.ready();
      case "claimed":
        return this.#claiming?.resolve(message.claimed);
      case "claimFailed":
        return this.#claiming?.reject(new RequestFailed(message.message, message.refusal));
      case "interrupt":
        return this.#listener.interrupt(message.id, message.job, message.why);
      case "givenUp":
        return this.#listener.givenUp(message.id, message.job);
      case "closed":
        return this.#listener.closed(message.id);
      case "warning":
        return this.#transports[message.client]?.log.warn(message.message);
    }
  }

  #passAuthoritiesOn(): void {
    const authorities = defaultAuthorities(this.#transports.map(({ settings }) => settings));
    if (authorities !== this.#authorities) this.post({ type: "authorities", authorities });
    this.#authorities = authorities;
  }

  /** Another thread cannot call the application's functions, so it gets their values. */
  #passSecretsOn(): void {
    this.#transports.forEach(({ settings: { login }, log }, client) => {
      if (typeof login.secret !== "function") return;
      reveal(login.secret).then(
        (secret) => this.post({ type: "secret", client, secret }),
        (error: unknown) => log.atTimes("secret", messageOf(error)),
      );
    });
  }
}
