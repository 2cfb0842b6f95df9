// SPDX-License-Identifier: Apache-2.0
import type { Outbox } from "../outbox/outbox.js";
import type { Client } from "../remote/client.js";
import type { WireOption } from "../remote/queue-options.js";
import { RemoteQueue } from "../remote/remote-queue.js";
import { type LookupKind, Lookups } from "./lookups.js";

/** A queue with all the ways to its jobs: its outbox, and the requests that their handles share. */
export class JobQueue extends RemoteQueue {
  readonly #lookups: Partial<Record<LookupKind, Lookups>> = {};

  constructor(
    client: Client,
    stream: string,
    name: string,
    options: readonly WireOption[],
    readonly outbox: Outbox | undefined,
  ) {
    super(client, stream, name, options);
  }

  lookups(kind: LookupKind): Lookups {
    return (this.#lookups[kind] ??= new Lookups(this, kind));
  }
}
