// SPDX-License-Identifier: Apache-2.0
import net from "node:net";
import tls from "node:tls";
import { RequestFailed } from "../errors.js";
import { Connection } from "./connection.js";
import type { Reply } from "./response-reader.js";

export interface Request {
  readonly method: "GET" | "POST" | "PUT";
  /** Percent-encoded, with its query. */
  readonly path: string;
  /** The values must be printable ASCII. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** JSON, unless `type` names another content type. */
  readonly body?: string | undefined;
  readonly type?: string;
  /** How many milliseconds to wait for the reply. */
  readonly timeout?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export const REQUEST_TIMEOUT = 30_000;

/** This is less than the time after which Keptlog and common load balancers close an idle connection. */
const IDLE_TIME = 15_000;
const IDLE_CONNECTIONS_MAX = 256;

/** The failure of a request that has certainly not reached the server. */
export class NotSent extends RequestFailed {}

/** One URL of Keptlog, and the idle connections to it. */
export class Server {
  readonly #url: URL;
  readonly #prefix: string;
  readonly #headerLines: string;
  readonly #certificates: (() => string) | undefined;
  /** The connection that was used last is at the end. */
  readonly #idle: Connection[] = [];

  /**
   * @param headers the headers that every request gets
   * @param certificates returns the authorities to trust, in PEM, and is asked for each new connection
   */
  constructor(url: string, headers: Record<string, string>, certificates: (() => string) | undefined) {
    this.#url = new URL(url);
    this.#prefix = this.#url.pathname.replace(/\/+$/, "");
    this.#headerLines = headerLines({ Host: this.#url.host, ...headers });
    this.#certificates = certificates;
  }

  /**
   * Returns the reply, whatever its status.
   *
   * @throws RequestFailed if there is no reply, or else the reason of the request's signal
   */
  async exchange(request: Request, authorization?: string): Promise<Reply> {
    const { method, path, body, type = "application/json", timeout = REQUEST_TIMEOUT, signal } = request;
    signal?.throwIfAborted();
    let text = `${method} ${this.#prefix}${path} HTTP/1.1\r\n${this.#headerLines}${headerLines(request.headers)}`;
    if (authorization !== undefined) text += `Authorization: ${authorization}\r\n`;
    if (body !== undefined) text += `Content-Type: ${type}\r\n`;
    if (method !== "GET") text += `Content-Length: ${Buffer.byteLength(body ?? "")}\r\n`;
    const connection = this.#takeIdle() ?? this.#connect();
    try {
      const reply = await connection.exchange(`${text}\r\n${body ?? ""}`, timeout, signal);
      if (this.#idle.length >= IDLE_CONNECTIONS_MAX) this.#idle.shift()?.close();
      this.#idle.push(connection);
      return reply;
    } catch (error) {
      signal?.throwIfAborted();
      // Whatever has ended this connection has probably ended the idle ones too.
      for (const idle of this.#idle.splice(0)) idle.close();
      throw this.#noReply(error as NodeJS.ErrnoException, connection.hasConnected);
    }
  }

  #takeIdle(): Connection | undefined {
    for (let connection = this.#idle.pop(); connection !== undefined; connection = this.#idle.pop()) {
      if (connection.isOpen && performance.now() - connection.idleSince < IDLE_TIME) return connection;
      connection.close();
    }
    return undefined;
  }

  #connect(): Connection {
    const isSecure = this.#url.protocol === "https:";
    const host = this.#url.hostname.replace(/^\[|\]$/g, "");
    const port = Number(this.#url.port || (isSecure ? 443 : 80));
    if (!isSecure) return new Connection(net.connect({ host, port }), "connect");
    const name = net.isIP(host) === 0 ? { servername: host } : {};
    return new Connection(tls.connect({ host, port, ca: this.#certificates?.(), ...name }), "secureConnect");
  }

  #noReply(cause: NodeJS.ErrnoException, hasConnected: boolean): RequestFailed {
    const isTls = !hasConnected && /CERT|SSL|TLS|UNABLE_TO_/.test(cause.code ?? "");
    const advice = isTls
      ? " Check that it uses https, and name its authority in caFile or KEPTLOG_CLIENT_CA_FILE."
      : "";
    // The error of a name with several addresses has only a code.
    const message = `No reply from ${this.#url.origin}: ${cause.message.trim() || String(cause.code)}.${advice}`;
    const refusal = { status: 0, code: isTls ? "tls_failed" : "no_reply" };
    return new (hasConnected ? RequestFailed : NotSent)(message, refusal, { cause });
  }
}

/** Headers in the form that they have in a request. */
export function headerLines(headers: Readonly<Record<string, string>> = {}): string {
  let lines = "";
  for (const [name, value] of Object.entries(headers)) lines += `${name}: ${value}\r\n`;
  return lines;
}
