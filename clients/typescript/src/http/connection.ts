// SPDX-License-Identifier: Apache-2.0
import type { Socket } from "node:net";
import { type Reply, ResponseReader } from "./response-reader.js";

interface Exchange {
  readonly reader: ResponseReader;
  end(outcome: Reply | Error): void;
}

/**
 * An HTTP/1.1 connection that carries one request at a time. It replaces `node:http`, which takes more than three
 * times the processor time for a request. An idle connection does not keep the process alive.
 */
export class Connection {
  /** When its last response ended, by `performance.now()`. */
  idleSince = 0;
  /** False while no byte of a request can have reached the server. */
  hasConnected = false;

  readonly #socket: Socket;
  #exchange: Exchange | undefined;

  /** @param ready the socket's event that says that it is connected */
  constructor(socket: Socket, ready: "connect" | "secureConnect") {
    this.#socket = socket.setNoDelay().unref();
    socket.once(ready, () => (this.hasConnected = true));
    socket.on("data", (piece: Buffer) => this.#read(piece));
    socket.on("error", (error) => this.#fail(error));
    socket.on("end", () => {
      const reply = this.#exchange?.reader.closed();
      if (reply !== undefined) this.#exchange?.end(reply);
      this.#fail(new Error("it has closed the connection"));
    });
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  /** Sends a whole request. After any failure, the connection is closed. */
  exchange(request: string, timeout: number, signal: AbortSignal | undefined): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const abort = (): void => this.#fail(new Error("the request was abandoned"));
      // This timer also keeps the process alive. After the event loop was blocked, timers run before sockets are read,
      // so the immediate lets a response that has long arrived win.
      const timer = setTimeout(() => {
        setImmediate(() => {
          if (this.#exchange === exchange) this.#fail(new Error(`it has not answered within ${timeout} ms`));
        });
      }, timeout);
      const exchange: Exchange = {
        reader: new ResponseReader(),
        end: (outcome) => {
          this.#exchange = undefined;
          clearTimeout(timer);
          signal?.removeEventListener("abort", abort);
          if ("body" in outcome) resolve(outcome);
          else reject(outcome);
        },
      };
      this.#exchange = exchange;
      this.#socket.write(request);
      signal?.addEventListener("abort", abort);
    });
  }

  close(): void {
    this.#fail(new Error("the client has closed the connection"));
  }

  #read(piece: Buffer): void {
    const exchange = this.#exchange;
    // Some servers send a 408 before they close an idle connection.
    if (exchange === undefined) return this.close();
    try {
      const reply = exchange.reader.read(piece);
      if (reply === undefined) return;
      if (!exchange.reader.keepsAlive) this.#socket.destroy();
      this.idleSince = performance.now();
      exchange.end(reply);
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #fail(error: Error): void {
    this.#socket.destroy();
    this.#exchange?.end(error);
  }
}
