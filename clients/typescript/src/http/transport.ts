// SPDX-License-Identifier: Apache-2.0
import { RequestFailed, TimeoutError } from "../errors.js";
import { type Credentials, credentialsOf, type Login } from "./credentials.js";
import type { Log } from "./log.js";
import { reloadedFile } from "./reloaded-file.js";
import { bodyOf, failureOf, isUnavailable, type Reply } from "./replies.js";
import { abortable } from "./retry.js";
import { type Request, Server } from "./server.js";

export interface TransportSettings {
  readonly urls: readonly string[];
  readonly login: Login;
  readonly actAs: string | undefined;
  readonly caFile: string | undefined;
  readonly userAgent: string;
}

/** Sends authenticated requests to one of a cluster's servers, and moves on to the next when that one fails. */
export class Transport {
  readonly #servers: Server[];
  readonly #credentials: Credentials;
  #current = 0;

  constructor(
    readonly settings: TransportSettings,
    readonly log: Log,
  ) {
    const { urls, login, actAs, caFile, userAgent } = settings;
    const headers: Record<string, string> = { "User-Agent": userAgent };
    if (actAs !== undefined) headers["Keptlog-User"] = encodeURIComponent(actAs);
    const certificates = caFile === undefined ? undefined : reloadedFile(caFile, checkedPem, log);
    this.#servers = urls.map((url) => new Server(url, headers, certificates));
    this.#credentials = credentialsOf(login, log);
  }

  /**
   * Tries a request once, and returns the parsed body of its reply.
   *
   * @throws RequestFailed unless it succeeds
   */
  async call(request: Request): Promise<unknown> {
    return bodyOf(await this.exchange(request));
  }

  /**
   * Tries a request once, and returns the reply whatever its status. After a 401, it tries newer credentials. A server
   * with which TLS fails has not seen the request, so the next one gets it at once.
   */
  async exchange(request: Request): Promise<Reply> {
    const servers = this.#servers;
    for (let tries = 1, at = this.#current; ; tries++, at++) {
      try {
        return await this.#exchangeWith(servers[at % servers.length] as Server, request);
      } catch (error) {
        if (!(error instanceof RequestFailed && error.code === "tls_failed") || tries === servers.length) throw error;
        this.log.atTimes(error.code, `${error.message} Trying the next URL.`);
      }
    }
  }

  async #exchangeWith(server: Server, request: Request): Promise<Reply> {
    try {
      const pending = this.#credentials.authorization(server);
      const used = typeof pending === "object" ? await abortable(pending, request.signal) : pending;
      let reply = await server.exchange(request, used);
      if (reply.status === 401 && used !== undefined) {
        this.#credentials.refused(used);
        const latest = await this.#credentials.authorization(server);
        if (latest !== used) reply = await server.exchange(request, latest);
      }
      this.noteReply(server, reply);
      return reply;
    } catch (error) {
      // A TimeoutError means that `result` has given up on a silent server.
      if (error instanceof RequestFailed ? isUnavailable(error) : error instanceof TimeoutError) this.#passOver(server);
      throw error;
    }
  }

  /** The server that gets the next request. */
  get server(): Server {
    return this.#servers[this.#current] as Server;
  }

  /** The URLs in the order in which they would be tried now, so the ones that have just failed are last. */
  get urlsInTurn(): string[] {
    const { urls } = this.settings;
    return [...urls.slice(this.#current), ...urls.slice(0, this.#current)];
  }

  /** Logs a reply's warnings, and moves to the next server if the reply says that this one is unavailable. */
  noteReply(server: Server, reply: Reply): void {
    if (reply.status >= 300 && isUnavailable(failureOf(reply))) this.#passOver(server);
    for (const warning of reply.headers.get("keptlog-warning")?.split("\n") ?? []) {
      const [code = ""] = warning.split(";", 1);
      this.log.atTimes(code, `The server warns: ${warning}`);
    }
  }

  #passOver(server: Server): void {
    if (server === this.server) this.#current = (this.#current + 1) % this.#servers.length;
  }
}

function checkedPem(text: string): string {
  if (!/-----END [A-Z ]*CERTIFICATE-----/.test(text)) throw new Error("It has no certificate in the PEM format.");
  return text;
}
