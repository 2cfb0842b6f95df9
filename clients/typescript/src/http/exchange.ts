// SPDX-License-Identifier: Apache-2.0
import type { ClientRequest } from "node:http";
import { type Reply, replyHeaders } from "./replies.js";

const CONNECT_TIMEOUT = 5000;
/** A claim can have 16 MiB of payloads, which grow when they are escaped as JSON. */
const BODY_MAX_BYTES = 128 << 20;

/**
 * Sends a request's body, and returns the whole reply within `timeout` milliseconds.
 *
 * @param connected is called once bytes of the request can reach the server
 */
export function exchange(
  request: ClientRequest,
  body: string | undefined,
  timeout: number,
  connected: () => void,
): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const fail = (error: Error): void => {
      reject(error);
      request.destroy();
    };
    request.on("error", fail);
    const answered = deadline(timeout, () => fail(new Error(`it has not answered within ${timeout} ms`)));
    request.on("close", answered);
    // Without this listener, a 101 closes the request with neither a response nor an error.
    request.on("upgrade", (_response, socket) => {
      socket.destroy();
      fail(new Error("it has switched to another protocol"));
    });
    request.on("socket", (socket) => {
      if (request.reusedSocket) return connected();
      const ready = deadline(CONNECT_TIMEOUT, () => fail(new Error(`no connection within ${CONNECT_TIMEOUT} ms`)));
      request.on("close", ready);
      socket.once("encrypted" in socket ? "secureConnect" : "connect", () => {
        ready();
        connected();
      });
    });
    request.on("response", (response) => {
      const pieces: Buffer[] = [];
      let bytes = 0;
      response.on("error", fail);
      response.on("data", (piece: Buffer) => {
        bytes += piece.length;
        if (bytes > BODY_MAX_BYTES) fail(new Error(`its response has more than ${BODY_MAX_BYTES} bytes`));
        else pieces.push(piece);
      });
      response.on("end", () => {
        answered();
        const headers = replyHeaders(response.rawHeaders);
        resolve({ status: response.statusCode ?? 0, headers, body: Buffer.concat(pieces) });
      });
    });
    request.end(body);
  });
}

/**
 * Calls `expired` after some milliseconds, unless the returned function is called first. After the event loop was
 * blocked, timers run before sockets are read, so the immediate lets a response that has long arrived win.
 */
function deadline(milliseconds: number, expired: () => void): () => void {
  let isMet = false;
  const timer = setTimeout(() => setImmediate(() => isMet || expired()), milliseconds);
  return () => {
    isMet = true;
    clearTimeout(timer);
  };
}
