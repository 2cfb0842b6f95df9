// SPDX-License-Identifier: Apache-2.0
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { atEnd, SERVER } from "./fixture.js";

export interface Seen {
  url: string;
  body: string;
}

export const claimsJobs = ({ url }: Seen) => url.includes("/work?slots=");
export const extendsLeases = ({ body }: Seen) => body.includes('"extend":');
export const reportsOutcomes = ({ body }: Seen) => body.includes('"outcomes":');

/** A status answers in the server's place. "lose reply" lets the server get the request, and then hangs up. */
type Fault = number | "lose reply" | "hang" | undefined;

/** Starts a proxy in front of the server. It records requests, can spoil them, and sends its replies in chunks. */
export async function startProxy(t: TestContext, tls?: https.ServerOptions) {
  const proxy = { url: "", seen: [] as Seen[], fault: (() => undefined) as (request: Seen) => Fault };
  const forward = async (request: http.IncomingMessage, response: http.ServerResponse) => {
    const body = await buffer(request);
    const seen = { url: request.url ?? "", body: body.toString() };
    proxy.seen.push(seen);
    const fault = proxy.fault(seen);
    if (fault === "hang") return;
    if (typeof fault === "number") return void response.writeHead(fault).end("<html>From the proxy</html>");
    const upstream = http.request(SERVER + seen.url, { method: request.method, headers: request.headers }).end(body);
    response.on("close", () => response.writableEnded || upstream.destroy());
    const [reply] = (await once(upstream, "response")) as [http.IncomingMessage];
    upstream.on("error", () => response.destroy());
    const answer = await buffer(reply);
    if (fault === "lose reply") return void response.destroy();
    delete reply.headers["content-length"];
    response.writeHead(reply.statusCode ?? 500, reply.headers).write(answer.subarray(0, 7));
    response.end(answer.subarray(7));
  };
  const listener: http.RequestListener = (request, response) => {
    forward(request, response).catch(() => response.destroy());
  };
  const server = tls ? https.createServer(tls, listener) : http.createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  atEnd(t, () => server.close().closeAllConnections());
  proxy.url = `${tls ? "https" : "http"}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return proxy;
}

/** Spoils only the first request that matches. */
export function onlyOnce(pattern: RegExp | ((request: Seen) => boolean), fault: Fault) {
  let isUsed = false;
  const matches = pattern instanceof RegExp ? ({ url }: Seen) => pattern.test(url) : pattern;
  return (request: Seen) => (!isUsed && (isUsed = matches(request)) ? fault : undefined);
}
