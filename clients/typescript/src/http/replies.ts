// SPDX-License-Identifier: Apache-2.0
import { RequestFailed } from "../base/errors.js";
import { isObject, tryParse } from "../base/json.js";

export interface Reply {
  readonly status: number;
  /** By their names in lower case. The values of a repeated header are joined with line feeds. */
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Buffer;
}

/** The code of a reply that does not come from Keptlog. */
const FOREIGN = "http_error";
/** A slow request, too many requests, a proxy without its server, an unavailable server, a timeout, a full disk. */
const TRANSIENT_STATUSES = [408, 429, 502, 503, 504, 507];
const LOCATION_SHOWN = 500;

/** @param list the headers' names and values in turn */
export function replyHeaders(list: readonly string[]): Map<string, string> {
  const headers = new Map<string, string>();
  for (let at = 0; at < list.length; at += 2) {
    const [name, value = ""] = [(list[at] as string).toLowerCase(), list[at + 1]];
    const earlier = headers.get(name);
    headers.set(name, earlier === undefined ? value : `${earlier}\n${value}`);
  }
  return headers;
}

/**
 * The parsed body of a successful reply, or undefined for a 204.
 *
 * @throws RequestFailed for any other reply
 */
export function bodyOf(reply: Reply): unknown {
  if (reply.status === 204) return undefined;
  const body = reply.status < 300 ? tryParse(reply.body.toString()) : undefined;
  if (body === undefined) throw failureOf(reply);
  return body;
}

/** The error for a reply that its caller cannot use. */
export function failureOf({ status, headers, body }: Reply): RequestFailed {
  const retryAfter = retryAfterOf(headers.get("retry-after"));
  const error = tryParse(body.toString());
  if (isObject(error) && typeof error.code === "string" && typeof error.reason === "string") {
    const field = typeof error.field === "string" ? error.field : undefined;
    const advice =
      error.code === "access_token_missing" ? " Set KEPTLOG_CLIENT_TOKEN, or give the client a token." : "";
    const message = `${error.code} (${status}): ${error.reason}${advice}`;
    return new RequestFailed(message, { status, code: error.code, field, retryAfter });
  }
  const why = whyForeign(status, headers.get("location"), body);
  return new RequestFailed(`The reply has the status ${status}. ${why}`, { status, code: FOREIGN, retryAfter });
}

function whyForeign(status: number, location: string | undefined, body: Buffer): string {
  if (status >= 300 && status < 400 && location !== undefined) {
    const shown = location.replace(/\/\/[^/]*@/, "//").replace(/[^ -~]/g, "?");
    return `It redirects to ${shown.slice(0, LOCATION_SHOWN)} instead. The client follows no redirect, so check its URL.`;
  }
  // The web server itself refuses plain HTTP on a port for TLS, with these words.
  return body.includes("requires TLS") ? "The server uses https, not http." : "It does not come from Keptlog.";
}

function retryAfterOf(header: string | undefined): number | undefined {
  if (header === undefined) return undefined;
  const wait = /^\d+$/.test(header) ? Number(header) * 1_000 : Date.parse(header) - Date.now();
  return wait > 0 ? wait : undefined;
}

/** Whether the server was busy or away, so that the same request may succeed later. */
export function isTransient(failure: RequestFailed): boolean {
  // Proxies have statuses of their own for a server that they cannot reach, such as Cloudflare's 521.
  const isProxyFailure = failure.code === FOREIGN && failure.status >= 500;
  return failure.code === "no_reply" || isProxyFailure || TRANSIENT_STATUSES.includes(failure.status);
}

/**
 * Whether somebody who waits without a deadline should keep trying. That includes the server's own errors, a
 * certificate that is being replaced, and anything from a proxy, which may answer 404 while it has no server.
 */
export function isOutage(failure: RequestFailed): boolean {
  return isTransient(failure) || failure.status === 0 || failure.status >= 500 || isProxyWithoutServer(failure);
}

/** Whether another node of the cluster should get the next request. */
export function isUnavailable(failure: RequestFailed): boolean {
  return [0, 502, 503, 504].includes(failure.status) || isProxyWithoutServer(failure);
}

/** A proxy that has no server may answer with any status. Only its 413 is certainly about the request itself. */
function isProxyWithoutServer({ code, status }: RequestFailed): boolean {
  return code === FOREIGN && status !== 413;
}

/** Whether a reply rules out that its request has changed anything. */
export function changedNothing({ status, code, retryAfter }: RequestFailed): boolean {
  const turnedAway = code !== FOREIGN && (status === 507 || (status === 503 && retryAfter !== undefined));
  return turnedAway || (status >= 400 && status < 500 && status !== 408);
}

/** Whether Keptlog has answered with one of these statuses. A proxy's 413 counts too, because it means the same. */
export function isRefusal(error: unknown, ...statuses: number[]): error is RequestFailed {
  return error instanceof RequestFailed && !isProxyWithoutServer(error) && statuses.includes(error.status);
}
