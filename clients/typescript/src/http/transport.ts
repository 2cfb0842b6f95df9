// SPDX-License-Identifier: Apache-2.0
import { RequestFailed, TimeoutError } from "../base/errors.js";
import { type Credentials, credentialsOf, type Login, type OpenSession } from "./credentials.js";
import type { Log } from "./log.js";
import { reloadedFile } from "./reloaded-file.js";
import { bodyOf, failureOf, isUnavailable, type Reply } from "./replies.js";
import { abortable, FIRST_TRY_TIME } from "./retry.js";
import { type Request, Server } from "./server.js";

export interface TransportSettings {
  readonly urls: readonly string[];
  readonly login: Login;
  /** The session of another transport with this login, which saves this one its first login. */
  readonly session?: OpenSession | undefined;
  readonly actAs: string | undefined;
  readonly caFile: string | undefined;
  readonly userAgent: string;
  /** In milliseconds. */
  readonly readTimeout: number;
}

/** Sends authenticated requests to one of a cluster's servers, and moves on to the next when that one fails. */
export class Transport {
  /** Whether the server has accepted the request that has ended last. */
  isConnected = false;
  readonly #servers: Server[];
  readonly #credentials: Credentials;
  #current = 0;

  constructor(
    readonly settings: TransportSettings,
    readonly log: Log,
  ) {
    const { urls, login, session, actAs, caFile, userAgent } = settings;
    const headers: Record<string, string> = { "User-Agent": userAgent };
    if (actAs !== undefined) headers["Keptlog-User"] = encodeURIComponent(actAs);
    const certificates = caFile === undefined ? undefined : reloadedFile(caFile, checkedPem, log);
    this.#servers = urls.map((url) => new Server(url, headers, certificates));
    this.#credentials = credentialsOf(login, log, session);
  }

  /**
   * Tries a request once, and returns the parsed body of its reply.
   *
   * @throws RequestFailed unless it succeeds
   */
  async call(request: Request): Promise<unknown> {
    return bodyOf(await this.exchange(request));
  }

  /** Tries a request once, and returns the reply whatever its status. After a 401, it tries newer credentials. */
  async exchange(request: Request): Promise<Reply> {
    const pending = this.#credentials.authorization(this.#send);
    const used = typeof pending === "object" ? await abortable(pending, request.signal) : pending;
    const reply = await this.#send(request, used);
    if (reply.status !== 401 || used === undefined) return reply;
    this.#credentials.refused(used);
    const latest = await this.#credentials.authorization(this.#send);
    return latest === used ? reply : this.#send(request, latest);
  }

  /**
   * Gives the request to the next server at once in two cases. A server with which TLS fails has not seen it. And a
   * read waits for its first server only for a third of the read timeout, so that a silent one leaves time for another.
   */
  readonly #send = async (request: Request, authorization?: string): Promise<Reply> => {
    const servers = this.#servers;
    const share = Math.ceil(Math.max(FIRST_TRY_TIME, this.settings.readTimeout) / 3);
    let isBrief = request.method === "GET" || request.isRead === true;
    for (let tries = 1, at = this.#current; ; tries++, at++) {
      const hasNext = tries < servers.length;
      try {
        const limited = isBrief && hasNext ? { ...request, timeout: share } : request;
        return await this.#exchangeWith(servers[at % servers.length] as Server, limited, authorization);
      } catch (error) {
        if (!(error instanceof RequestFailed) || !hasNext || request.signal?.aborted) throw error;
        if (error.code !== "tls_failed" && !isBrief) throw error;
        isBrief &&= error.code === "tls_failed";
        this.log.atTimes(error.code, `${error.message} Trying the next URL.`);
      }
    }
  };

  async #exchangeWith(server: Server, request: Request, authorization: string | undefined): Promise<Reply> {
    try {
      const reply = await server.exchange(request, authorization);
      this.isConnected = reply.status < 300;
      this.noteReply(server, reply);
      return reply;
    } catch (error) {
      this.isConnected = false;
      // A TimeoutError means that `result` has given up on a silent server.
      if (error instanceof RequestFailed ? isUnavailable(error) : error instanceof TimeoutError) this.#passOver(server);
      throw error;
    }
  }

  get session(): OpenSession | undefined {
    return this.#credentials.session;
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
