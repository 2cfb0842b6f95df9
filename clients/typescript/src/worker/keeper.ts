// SPDX-License-Identifier: Apache-2.0
import { Worker as Thread } from "node:worker_threads";
import { KeptlogError, messageOf } from "../base/errors.js";
import { rememberHosts } from "../http/addresses.js";
import { reveal } from "../http/credentials.js";
import type { Transport, TransportSettings } from "../http/transport.js";
import type { Outcome } from "../tasks/outcome.js";
import { defaultAuthorities } from "./authorities.js";
import type { FromKeeper, KeeperData, KeeperSettings, ToKeeper } from "./messages.js";
import { OutcomeRing } from "./outcome-ring.js";

/** The build sets this to the bundled keeper-thread.ts. A file of its own would get lost in an application's bundle. */
declare const KEEPER_PROGRAM: string;

/** How often the thread hears of new secrets and authorities. */
const UPDATE_INTERVAL = 1_000;
/** During a long run of short jobs, the thread is woken after so many, so that it can claim the next ones in time. */
const OUTCOMES_PER_WAKE_UP = 128;

export interface KeeperListener {
  receive(message: FromKeeper): void;
  /** The keeper's thread has ended, so no lease is extended any more. */
  died(error: Error): void;
}

/**
 * The main thread's handle for the keeper, which is the thread that runs a worker's `Dispatcher`. That thread runs none
 * of the application's code, so this class passes it the secrets and the trusted authorities.
 */
export class Keeper {
  readonly #thread: Thread;
  readonly #updateTimer: NodeJS.Timeout;
  readonly #ring = new OutcomeRing();
  #transports: readonly Transport[] = [];
  #authorities: KeeperSettings["authorities"];
  /** How many outcomes the ring has got in this turn of the event loop. */
  #written = 0;

  /** Creates the thread, which loads and opens its health port while the worker sets its queues up. */
  constructor(workerData: KeeperData, listener: KeeperListener) {
    // Without execArgv and NODE_OPTIONS, the application's loaders and instrumentation stay out of this thread.
    const env = { ...process.env, NODE_OPTIONS: "" };
    this.#thread = new Thread(KEEPER_PROGRAM, { eval: true, workerData, execArgv: [], env });
    this.#thread.on("message", (message: FromKeeper) => listener.receive(message));
    this.#thread.on("error", (cause) => {
      listener.died(new KeptlogError(`The thread that extends leases has failed: ${messageOf(cause)}`, { cause }));
    });
    this.#updateTimer = setInterval(() => {
      if (workerData.healthPort !== undefined) this.post({ type: "heartbeat" });
      this.#passSecretsOn();
      this.#passAuthoritiesOn();
    }, UPDATE_INTERVAL);
  }

  /**
   * Gives the thread its queues. The other methods but `close` may only be called afterwards.
   *
   * @param transports the transports of the worker's queues. The thread makes its own from their settings
   */
  async start(
    transports: readonly Transport[],
    work: Pick<KeeperSettings, "queues" | "stopTimeout" | "drains">,
  ): Promise<void> {
    const secrets = new Map<number, string>();
    const copies = transports.map(async ({ settings, urlsInTurn, session }, client): Promise<TransportSettings> => {
      const copy = { ...settings, urls: urlsInTurn, session };
      const { login } = settings;
      if (typeof login.secret !== "function") return copy;
      secrets.set(client, await reveal(login.secret));
      return { ...copy, login: { ...login, secret: undefined } };
    });
    const clients = await Promise.all(copies);
    const addresses = await rememberHosts(clients.flatMap(({ urls }) => urls));
    const authorities = defaultAuthorities(clients);
    [this.#transports, this.#authorities] = [transports, authorities];
    const ring = this.#ring.memory;
    this.post({ type: "start", settings: { ...work, clients, secrets, addresses, authorities, ring } });
  }

  post(message: ToKeeper): void {
    this.#thread.postMessage(message);
  }

  ended(job: number, outcome: Outcome): void {
    if (!this.#ring.write(job, outcome)) return this.post({ type: "ended", job, outcome });
    if (++this.#written === 1) setImmediate(this.#endTurn);
    else if (this.#written % OUTCOMES_PER_WAKE_UP === 0) this.post({ type: "readRing" });
  }

  readonly #endTurn = (): void => {
    this.#written = 0;
    this.post({ type: "readRing" });
  };

  async close(): Promise<void> {
    clearInterval(this.#updateTimer);
    await this.#thread.terminate();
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
