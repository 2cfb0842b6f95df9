// SPDX-License-Identifier: Apache-2.0
import { RequestFailed } from "../base/errors.js";
import { Batcher } from "./batcher.js";
import { failureOf, isTransient, type Reply, replyHeaders } from "./replies.js";
import { NotSent, REQUEST_TIMEOUT } from "./server.js";
import type { Transport } from "./transport.js";

/** A POST that may share its request with others. */
export interface Call {
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** JSON, unless `type` names another content type. */
  readonly body: string;
  readonly type: string | undefined;
  /** The call fails if it has no reply by this time, by `performance.now()`. */
  readonly deadline: number;
}

interface Waiting {
  readonly call: Call;
  resolve(reply: Reply): void;
  reject(error: unknown): void;
}

const CALLS_TYPE = "application/vnd.keptlog.calls";
/** Many senders fill several such requests, so the server stores one while this process prepares the next. */
const CALLS_PER_REQUEST = 32;
/** A character takes up to three bytes, so this is less than the 2 MB that the server accepts. */
const CHARACTERS_PER_REQUEST = 512 << 10;
/** The server limits the head of a call to 8 KiB. A call with a longer path than this gets a request of its own. */
const PATH_MAX = 4 << 10;
/** The server allows each user 1,024 sends at a time. */
const REQUESTS_MAX = 16;
/** After a proxy has refused a shared request, calls go alone for this long. */
const REFUSED_TIME = 60_000;

/** Sends the calls that are made at about the same time in one `POST /calls`. A lone call waits for nothing. */
export class SharedRequests {
  readonly #transport: Transport;
  readonly #batcher = new Batcher<Waiting>({ requests: REQUESTS_MAX, items: CALLS_PER_REQUEST, shareOf }, (batch) =>
    this.#send(batch),
  );
  #refusedUntil = 0;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Tries a call once, and returns its reply whatever the status. */
  post(call: Call): Promise<Reply> {
    return new Promise((resolve, reject) => this.#batcher.add({ call, resolve, reject }));
  }

  async #send(taken: Waiting[]): Promise<void> {
    const now = performance.now();
    const batch: Waiting[] = [];
    for (const waiting of taken) {
      if (waiting.call.deadline > now) batch.push(waiting);
      else waiting.reject(new NotSent("The server is too slow for so many sends.", { status: 0, code: "no_reply" }));
    }
    try {
      const calls = batch.map((waiting) => waiting.call);
      const shared = calls.length > 1 && now >= this.#refusedUntil && (await this.#sendShared(calls));
      if (shared) batch.forEach((waiting, index) => waiting.resolve(shared[index] as Reply));
      else await Promise.all(batch.map((waiting) => this.#sendAlone(waiting)));
    } catch (error) {
      for (const waiting of batch) waiting.reject(error);
    }
  }

  async #sendAlone(waiting: Waiting): Promise<void> {
    const { path, headers, body, type, deadline } = waiting.call;
    try {
      waiting.resolve(
        await this.#transport.exchange({ method: "POST", path, headers, body, type, timeout: until(deadline) }),
      );
    } catch (error) {
      waiting.reject(error);
    }
  }

  /** Returns the replies in the order of the calls, or false if the request was refused and the calls must go alone. */
  async #sendShared(calls: Call[]): Promise<Reply[] | false> {
    const server = this.#transport.server;
    const timeout = until(Math.min(...calls.map((call) => call.deadline)));
    const body = calls.map(encodeCall).join("");
    const reply = await this.#transport.exchange({ method: "POST", path: "/calls", type: CALLS_TYPE, body, timeout });
    if (reply.status !== 200) {
      const failure = failureOf(reply);
      if (isTransient(failure) || reply.status >= 500) throw failure;
      this.#refusedUntil = performance.now() + REFUSED_TIME;
      return false;
    }
    const replies = decodeAnswers(reply.body, calls.length);
    for (const answer of replies) this.#transport.noteReply(server, answer);
    return replies;
  }
}

function shareOf({ call: { path, body } }: Waiting): number {
  return path.length > PATH_MAX ? Infinity : (path.length + body.length) / CHARACTERS_PER_REQUEST;
}

/** The timeout of a request that must end by this time. */
function until(deadline: number): number {
  return Math.ceil(Math.min(REQUEST_TIMEOUT, deadline - performance.now()));
}

function encodeCall({ path, headers, body, type = "application/json" }: Call): string {
  let head = `${path} ${Buffer.byteLength(body)}\r\nContent-Type: ${type}\r\n`;
  for (const [name, value] of Object.entries(headers)) head += `${name}: ${value}\r\n`;
  return `${head}\r\n${body}`;
}

/** Each answer has a line with its call's index, its status and its length, then headers, an empty line and a body. */
function decodeAnswers(bytes: Buffer, count: number): Reply[] {
  const text = bytes.toString("latin1");
  const replies = new Array<Reply | undefined>(count).fill(undefined);
  // Nearly all answers have the same headers as the one before them.
  let last: { lines: string; headers: Reply["headers"] } | undefined;
  for (let at = 0, end = text.indexOf("\n\n"); end >= 0; end = text.indexOf("\n\n", at)) {
    const firstEnd = text.indexOf("\n", at);
    const [index = NaN, status = NaN, length = NaN] = text.slice(at, firstEnd).split(" ", 3).map(Number);
    const lines = text.slice(firstEnd + 1, end);
    at = end + 2 + length;
    if (!(index < count && length >= 0 && at <= bytes.length)) break;
    if (lines !== last?.lines) {
      last = { lines, headers: replyHeaders(lines.split("\n").flatMap((line) => line.split(/: (.*)/, 2))) };
    }
    replies[index] = { status, headers: last.headers, body: bytes.subarray(end + 2, at) };
  }
  if (replies.every((reply) => reply !== undefined)) return replies;
  throw new RequestFailed("The reply does not answer all calls.", { status: 0, code: "no_reply" });
}
