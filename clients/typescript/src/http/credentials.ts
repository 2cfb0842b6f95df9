// SPDX-License-Identifier: Apache-2.0
import { KeptlogError, messageOf, RequestFailed } from "../base/errors.js";
import type { Log } from "./log.js";
import { reloadedFile } from "./reloaded-file.js";
import { bodyOf, type Reply } from "./replies.js";
import type { Secret } from "./secret.js";
import { type Request, REQUEST_TIMEOUT } from "./server.js";

/** How a client proves who it is. It has a token's file, or a password with a username, or a token, or nothing. */
export interface Login {
  readonly tokenFile?: string | undefined;
  readonly username?: string | undefined;
  readonly secret?: Secret | undefined;
}

/** The session of a login with a password. */
export interface OpenSession {
  readonly authorization: string;
  /** In milliseconds. */
  readonly renewAfter: number;
}

/** Sends a request without credentials. */
type Exchange = (request: Request) => Promise<Reply>;

export interface Credentials {
  readonly session?: OpenSession;
  /** The value of the header `Authorization` for the next request. It may first log in at the server. */
  authorization(exchange: Exchange): string | undefined | Promise<string>;
  /** Reports that the server has answered 401 to this value, so that the next one can be newer. */
  refused(authorization: string): void;
}

export function credentialsOf({ tokenFile, username, secret }: Login, log: Log, session?: OpenSession): Credentials {
  if (tokenFile !== undefined) return new TokenFile(tokenFile, log);
  if (secret !== undefined && username !== undefined) return new Session(username, secret, session);
  const refused = (): void => undefined;
  if (typeof secret === "function") return { authorization: () => reveal(async () => bearer(await secret())), refused };
  const fixed = secret === undefined ? undefined : bearer(secret);
  return { authorization: () => fixed, refused };
}

/** The present value of a secret. A function that fails or hangs counts as an outage, so the request is tried again. */
export async function reveal(secret: Secret): Promise<string> {
  if (typeof secret === "string") return secret;
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise<string>((resolve, reject) => {
      timer = setTimeout(() => reject(new Error(`It has not returned within ${REQUEST_TIMEOUT} ms.`)), REQUEST_TIMEOUT);
      Promise.resolve(secret()).then(resolve, reject);
    });
  } catch (cause) {
    const message = `The function for the token or password has failed: ${messageOf(cause)}`;
    throw new RequestFailed(message, { status: 0, code: "no_reply" }, { cause });
  } finally {
    clearTimeout(timer);
  }
}

function bearer(token: string): string {
  const bare = token.trim();
  if (!/^[!-~]+$/.test(bare)) throw new KeptlogError("A token must be one word of printable ASCII characters.");
  return `Bearer ${bare}`;
}

/** Reads a token from the first line of a file, once a second and after each refusal. */
class TokenFile implements Credentials {
  readonly #read: () => string;
  #authorization = "";
  #readAgainAt = 0;

  constructor(path: string, log: Log) {
    this.#read = reloadedFile(path, (text) => bearer(text.split(/[\r\n]/, 1).join("")), log);
  }

  authorization(): string {
    if (performance.now() >= this.#readAgainAt) {
      this.#authorization = this.#read();
      this.#readAgainAt = performance.now() + 1_000;
    }
    return this.#authorization;
  }

  refused(): void {
    this.#readAgainAt = 0;
  }
}

/** A session lasts an hour by default. One that ends earlier gets a 401, which renews it too. */
const RENEW_AFTER = 30 * 60_000;
/** The server locks a user out after ten wrong passwords in a minute, so a wrong one is tried only now and then. */
const WRONG_TRIES_AT_ONCE = 3;
const WRONG_PAUSE = 12_000;

/** Logs in with a password, and again whenever the session has ended. Concurrent requests share one login. */
class Session implements Credentials {
  readonly #username: string;
  readonly #password: Secret;
  #authorization: string;
  #renewAt: number;
  #loggingIn: Promise<string> | undefined;
  #wrong: { password: string; tries: number; triedAt: number; refusal: RequestFailed } | undefined;

  constructor(username: string, password: Secret, open: OpenSession | undefined) {
    this.#username = username;
    this.#password = password;
    this.#authorization = open?.authorization ?? "";
    this.#renewAt = open === undefined ? 0 : performance.now() + open.renewAfter;
  }

  get session(): OpenSession {
    return { authorization: this.#authorization, renewAfter: this.#renewAt - performance.now() };
  }

  authorization(exchange: Exchange): string | Promise<string> {
    if (performance.now() < this.#renewAt) return this.#authorization;
    return (this.#loggingIn ??= this.#logIn(exchange).finally(() => (this.#loggingIn = undefined)));
  }

  refused(authorization: string): void {
    if (authorization === this.#authorization) this.#renewAt = 0;
  }

  async #logIn(exchange: Exchange): Promise<string> {
    const password = await reveal(this.#password);
    const wrong = this.#wrong?.password === password ? this.#wrong : undefined;
    if (wrong && wrong.tries >= WRONG_TRIES_AT_ONCE && performance.now() - wrong.triedAt < WRONG_PAUSE) {
      throw wrong.refusal;
    }
    try {
      const body = JSON.stringify({ username: this.#username, password });
      const reply = await exchange({ method: "POST", path: "/users/login", body, isRead: true });
      this.#authorization = bearer((bodyOf(reply) as { access_token: { token: string } }).access_token.token);
      this.#renewAt = performance.now() + RENEW_AFTER;
      this.#wrong = undefined;
      return this.#authorization;
    } catch (error) {
      if (error instanceof RequestFailed && error.code === "invalid_credentials") {
        this.#wrong = { password, tries: (wrong?.tries ?? 0) + 1, triedAt: performance.now(), refusal: error };
      }
      throw error;
    }
  }
}
