// SPDX-License-Identifier: Apache-2.0
import { once } from "node:events";
import { createServer } from "node:http";

/** The main thread counts as stuck when it has been silent this long, although no handler may still run. */
const SILENCE_MAX = 60_000;
/** A handler that was given up during the silence explains it, so the main thread then gets only this long. */
const SILENCE_AFTER_GIVING_UP_MAX = 5_000;
const REQUEST_TIMEOUT = 10_000;
const CONNECTIONS_MAX = 100;

/** What the probe needs to know of a worker that has begun to work. */
export interface Probed {
  /** Whether the server has accepted the latest requests. */
  readonly isConnected: boolean;
  /** Whether a job is running that has not been given up. */
  readonly isBusy: boolean;
  /** When a handler was last given up, by `performance.now()`. */
  readonly gaveUpAt: number;
}

/**
 * Answers a liveness probe, which fails only if a restart would help. It runs on the keeper's thread, so a handler that
 * blocks the event loop within its time limit does not get its worker killed.
 */
export class Health {
  worker: Probed | undefined;
  #heardAt = performance.now();

  /** The main thread has sent a message, so its event loop turns. */
  heard(): void {
    this.#heardAt = performance.now();
  }

  /** Listens on all interfaces, because a kubelet calls the pod's address. */
  async listen(port: number): Promise<void> {
    const server = createServer({ requestTimeout: REQUEST_TIMEOUT }, ({ method, url = "" }, response) => {
      if (url.split("?", 1)[0] !== "/health" || (method !== "GET" && method !== "HEAD")) {
        return void response.writeHead(404).end();
      }
      const status = this.#isStuck ? "stuck" : "ok";
      response.writeHead(status === "ok" ? 200 : 503, { "Content-Type": "application/json" });
      response.end(JSON.stringify({ status, connected: this.worker?.isConnected ?? false }));
    });
    server.maxConnections = CONNECTIONS_MAX;
    await once(server.listen(port), "listening");
  }

  get #isStuck(): boolean {
    const { isBusy = false, gaveUpAt = 0 } = this.worker ?? {};
    const allowed = gaveUpAt > this.#heardAt ? SILENCE_AFTER_GIVING_UP_MAX : SILENCE_MAX;
    return !isBusy && performance.now() - this.#heardAt > allowed;
  }
}
