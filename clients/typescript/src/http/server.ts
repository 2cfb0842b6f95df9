// SPDX-License-Identifier: Apache-2.0
import http from "node:http";
import https from "node:https";
import tls from "node:tls";
import { urlToHttpOptions } from "node:url";
import { KeptlogError, RequestFailed } from "../base/errors.js";
import { withoutNewTrace } from "../base/tracing.js";
import { lookup } from "./addresses.js";
import { exchange } from "./exchange.js";
import type { Reply } from "./replies.js";

export interface Request {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  /** Percent-encoded, with its query. */
  readonly path: string;
  /** The values must be printable ASCII. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** JSON, unless `type` names another content type. */
  readonly body?: string | undefined;
  readonly type?: string | undefined;
  /** How many milliseconds to wait for the reply. */
  readonly timeout?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Marks a POST that is answered at once and is harmless to repeat, as every GET is. */
  readonly isRead?: boolean | undefined;
}

export const REQUEST_TIMEOUT = 30_000;

/** This is less than the time after which Keptlog and common load balancers close an idle connection. */
const IDLE_TIME = 15_000;

/** With TLS 1.3, the client learns only after its own part of the handshake that the server wants a certificate. */
const CERTIFICATE_REQUIRED = /alert certificate required/;

/** The failure of a request that has certainly not reached the server. */
export class NotSent extends RequestFailed {}

/** One URL of Keptlog, and the idle connections to it. */
export class Server {
  readonly #url: URL;
  readonly #prefix: string;
  readonly #headers: Record<string, string>;
  readonly #address: http.RequestOptions;
  /** An agent of our own ignores the proxy that Node's global agent may have. */
  readonly #agent: http.Agent;

  /**
   * @param headers the headers that every request gets
   * @param certificates returns the authorities to trust, in PEM, and is asked for each new connection
   */
  constructor(url: string, headers: Record<string, string>, certificates: (() => string) | undefined) {
    this.#url = new URL(url);
    this.#prefix = this.#url.pathname.replace(/\/+$/, "");
    this.#headers = headers;
    const { protocol, hostname, port } = urlToHttpOptions(this.#url);
    const options = { keepAlive: true, timeout: IDLE_TIME };
    this.#agent = protocol === "https:" ? secureAgent(options, certificates) : new http.Agent(options);
    this.#address = { protocol, hostname, port, lookup, agent: this.#agent };
  }

  /**
   * Returns the reply, whatever its status.
   *
   * @throws RequestFailed if there is no reply, or else the reason of the request's signal
   */
  async exchange(request: Request, authorization?: string): Promise<Reply> {
    const { method, path, body, type = "application/json", timeout = REQUEST_TIMEOUT, signal } = request;
    signal?.throwIfAborted();
    const headers = { ...this.#headers, ...request.headers };
    if (authorization !== undefined) headers["Authorization"] = authorization;
    if (body !== undefined) headers["Content-Type"] = type;
    const options = { ...this.#address, method, path: this.#prefix + path, headers, signal };
    const outgoing = withoutNewTrace(() => http.request(options));
    let hasConnected = false;
    try {
      return await exchange(outgoing, body, timeout, () => (hasConnected = true));
    } catch (error) {
      signal?.throwIfAborted();
      if (error instanceof KeptlogError) throw error;
      // Whatever has ended this connection has probably ended the idle ones too.
      for (const idle of Object.values(this.#agent.freeSockets).flat()) idle?.destroy();
      throw this.#noReply(error as NodeJS.ErrnoException, hasConnected);
    }
  }

  #noReply(cause: NodeJS.ErrnoException, hasConnected: boolean): RequestFailed {
    const wantsCertificate = CERTIFICATE_REQUIRED.test(cause.message);
    const isTls = !hasConnected && /CERT|SSL|TLS|UNABLE_TO_|^EPROTO$/.test(cause.code ?? "");
    const advice = isTls
      ? " Check that it uses https, and name its authority in caFile or KEPTLOG_CLIENT_CA_FILE."
      : "";
    // The error of a name with several addresses has only a code.
    const message = `No reply from ${this.#url.origin}: ${cause.message.trim() || String(cause.code)}.${advice}`;
    const refusal = { status: 0, code: isTls || wantsCertificate ? "tls_failed" : "no_reply" };
    return new (hasConnected && !wantsCertificate ? RequestFailed : NotSent)(message, refusal, { cause });
  }
}

function secureAgent(options: http.AgentOptions, certificates: (() => string) | undefined): https.Agent {
  const createConnection = (target: tls.ConnectionOptions) => tls.connect({ ...target, ca: certificates?.() });
  return Object.assign(new https.Agent(options), { createConnection });
}
