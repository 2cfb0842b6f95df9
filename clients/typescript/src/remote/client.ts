// SPDX-License-Identifier: Apache-2.0
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { type Duration, millis } from "../base/duration.js";
import { KeptlogError } from "../base/errors.js";
import { checkOptions } from "../base/options.js";
import type { Login } from "../http/credentials.js";
import { Log, type Logger } from "../http/log.js";
import type { Secret } from "../http/secret.js";
import { Transport } from "../http/transport.js";

/** The build sets this to the package's version. */
declare const VERSION: string;

/** Each option that is left out comes from the variable that its description names. */
export interface ClientOptions {
  /**
   * The server, or the nodes of a cluster. With `"inline"`, each send runs its handler at once, without a server.
   * Default: `KEPTLOG_CLIENT_URL`, or else `http://127.0.0.1:3000`.
   */
  url?: string | readonly string[] | undefined;
  /** A personal access token, or the token of an issuer. Default: `KEPTLOG_CLIENT_TOKEN`. */
  token?: Secret | undefined;
  /** A file with a token, which is read again when it changes. Default: `KEPTLOG_CLIENT_TOKEN_FILE`. */
  tokenFile?: string | undefined;
  /** Default: `KEPTLOG_CLIENT_USERNAME`, else `KEPTLOG_ROOT_USERNAME`, else `iggy`. */
  username?: string | undefined;
  /** Default: `KEPTLOG_CLIENT_PASSWORD`. */
  password?: Secret | undefined;
  /** The user, if an issuer's token matches several. Default: `KEPTLOG_CLIENT_ACT_AS`. */
  actAs?: string | undefined;
  /** A PEM file with the authorities to trust instead of Node's. Default: `KEPTLOG_CLIENT_CA_FILE`. */
  caFile?: string | undefined;
  /** How long a send or another change keeps trying while the server is away. Default: two minutes. */
  retryTimeout?: Duration | undefined;
  /** The same for a read outside a handler, such as `status`. Default: 5 s, but at most `retryTimeout`. */
  readTimeout?: Duration | undefined;
  /** Default: `console`. */
  logger?: Logger | undefined;
}

/** Node's timers cannot count much longer. */
const RETRY_TIMEOUT_MAX = 24 * 86_400_000;
const READ_TIMEOUT = 5_000;
const INLINE = "inline";

const OPTIONS: (keyof ClientOptions)[] = [
  "url",
  "token",
  "tokenFile",
  "username",
  "password",
  "actAs",
  "caFile",
  "retryTimeout",
  "readTimeout",
  "logger",
];

/**
 * The address of a server and the credentials for it, which queues can share. A queue without a client uses the
 * `KEPTLOG_CLIENT_*` variables. A client reads them at its first request, and never needs to be closed.
 */
export class Client {
  /** @internal In milliseconds. */
  readonly retryTimeout: number;
  /** @internal In milliseconds. */
  readonly readTimeout: number;
  /** @internal */
  readonly log = new Log((message, level) => {
    const logger: Logger = this.#options.logger ?? console;
    if (level === "info" && logger.info !== undefined) logger.info(`Keptlog: ${message}`);
    else logger.warn(`Keptlog: ${message}`);
  });
  readonly #options: ClientOptions;
  #transport: Transport | undefined;

  constructor(options: ClientOptions = {}) {
    checkOptions(options, OPTIONS, "A client");
    if ([options.token, options.tokenFile, options.password].filter((given) => given !== undefined).length > 1) {
      throw new TypeError("Give a client only one of token, tokenFile and password.");
    }
    this.retryTimeout = timeoutOf(options.retryTimeout ?? "2m", "retryTimeout");
    this.readTimeout = timeoutOf(options.readTimeout ?? Math.min(READ_TIMEOUT, this.retryTimeout), "readTimeout");
    this.#options = options;
  }

  /** @internal */
  get isInline(): boolean {
    return this.#transport === undefined && (this.#options.url ?? variable("URL")) === INLINE;
  }

  /** @internal */
  get transport(): Transport {
    if (this.isInline) throw new KeptlogError("This call needs a server, which the inline mode does not imitate.");
    const { url, actAs, caFile } = this.#options;
    return (this.#transport ??= new Transport(
      {
        urls: urlsOf(url ?? variable("URL") ?? "http://127.0.0.1:3000"),
        login: loginOf(this.#options),
        actAs: actAs ?? variable("ACT_AS"),
        caFile: caFile ?? variable("CA_FILE"),
        userAgent: userAgent(),
        readTimeout: this.readTimeout,
      },
      this.log,
    ));
  }
}

function timeoutOf(duration: Duration, option: string): number {
  const timeout = millis(duration, option);
  if (timeout >= 1 && timeout <= RETRY_TIMEOUT_MAX) return timeout;
  throw new RangeError(`${option} includes the first try, and must be from 1 ms to 24 days.`);
}

let shared: Client | undefined;

/** The client of the queues that have none of their own. */
export function defaultClient(): Client {
  return (shared ??= new Client());
}

/** Makes the queues without a client read the variables again at their next request. */
export function resetDefaultClient(): void {
  shared = undefined;
}

/** Counts the running calls of `inline`. While there are any, its client replaces those of all queues. */
export const forcedInline = { calls: 0, client: new Client({ url: INLINE }) };

/** The value of `KEPTLOG_CLIENT_<name>`. */
export function variable(name: string): string | undefined {
  return anyVariable(`KEPTLOG_CLIENT_${name}`);
}

/** A variable as the commands read it: without a file's byte order mark and line ends, and undefined if it is empty. */
export function anyVariable(name: string): string | undefined {
  const value = process.env[name]?.replace(/^\uFEFF+|[\r\n]+$/g, "");
  return value === "" ? undefined : value;
}

function urlsOf(given: string | readonly string[]): string[] {
  return [given]
    .flat()
    .join(",")
    .split(",")
    .map((untrimmed) => {
      const url = untrimmed.trim();
      // This error leaves the URL out, because it probably contains a password.
      if (url.includes("@")) throw new TypeError("A server's URL must not contain a username or a password.");
      if (/^https?:\/\//i.test(url) && URL.canParse(url)) return url;
      throw new TypeError(`url or KEPTLOG_CLIENT_URL must be a URL such as http://127.0.0.1:3000, but is "${url}".`);
    });
}

/** Options win over variables. Among the variables, a token wins over a password, as it does for Keptlog's commands. */
function loginOf(options: ClientOptions): Login {
  if (options.token !== undefined) return { secret: options.token };
  if (options.tokenFile !== undefined) return { tokenFile: options.tokenFile };
  if (options.username === undefined && options.password === undefined) {
    if (variable("TOKEN") !== undefined) return { secret: variable("TOKEN") };
    if (variable("TOKEN_FILE") !== undefined) return { tokenFile: variable("TOKEN_FILE") };
  }
  const username = options.username ?? variable("USERNAME");
  const secret = options.password ?? variable("PASSWORD");
  if (secret !== undefined) return { username: username ?? anyVariable("KEPTLOG_ROOT_USERNAME") ?? "iggy", secret };
  if (username !== undefined)
    throw new TypeError("A username needs a password. Give one, or set KEPTLOG_CLIENT_PASSWORD.");
  return {};
}

/** The job board tells workers apart by this header. Containers often share a host name and a process id. */
function userAgent(): string {
  const host = hostname().replace(/[^\w.-]/g, "_");
  return `keptlog-typescript/${VERSION} (${host}; pid ${process.pid}; ${randomBytes(3).toString("hex")})`;
}
