// SPDX-License-Identifier: Apache-2.0
import { JobNotFound, KeptlogError, RequestFailed, TimeoutError } from "../base/errors.js";
import { tryParse } from "../base/json.js";
import { NO_ID, type WireJob } from "../base/wire.js";
import { Batcher } from "../http/batcher.js";
import { isOutage } from "../http/replies.js";
import { abortable, pause, retryingFor } from "../http/retry.js";
import type { JobAddress } from "../remote/job-address.js";
import type { RemoteQueue } from "../remote/remote-queue.js";
import type { Pool, Queryable } from "./database.js";
import type { Relay } from "./relay.js";
import { receiptOf } from "./requests.js";
import { indexOf, jobId, type Row, rowIdOf, timeOf } from "./rows.js";
import type { TransactionState, WrittenRow } from "./table.js";
import { Transaction } from "./transaction.js";

/** How a handle finds a job that its own call has written. */
export interface WrittenJob {
  readonly written: WrittenRow;
  readonly index: number;
}

export interface OutboxAddress extends JobAddress {
  /** For a job that went into the outbox, its row. It is set until the handle has seen that the server has the job. */
  unsent?: WrittenJob | undefined;
}

/** A row that has not been sent. */
interface Found extends Pick<Row, "id" | "kind" | "body" | "idempotency_key"> {
  /** Whether its transaction is still open. */
  readonly isOpen: boolean;
  /** The connection that alone can see it. */
  readonly connection?: Queryable;
}

/** An event in a row's body. */
type Event = Pick<WireJob, "task" | "key" | "data" | "deliver_at">;

const FIRST_PAUSE = 4;
const LONGEST_PAUSE = 500;
/** A queue remembers an idempotency key for at least an hour. After that, a repeat would make a second job. */
const REPEAT_TIME = 55 * 60_000;

/** Finds the jobs that are still in the table, so that their handles work before the server has them. */
export class UnsentJobs {
  readonly #pool: Pool;
  readonly #relay: Relay;
  readonly #rowOf: (id: string) => Promise<Row | undefined>;
  readonly #stateOf: (id: string) => Promise<{ state: TransactionState } | undefined>;

  constructor(pool: Pool, relay: Relay) {
    this.#pool = pool;
    this.#relay = relay;
    this.#rowOf = sharingStatements((ids) => relay.table.byIds(ids));
    this.#stateOf = sharingStatements((ids) => relay.table.states(ids));
  }

  /** Returns each job that is in the table as the server would show it, and undefined for the others. */
  async statuses(queue: RemoteQueue, addresses: readonly OutboxAddress[]): Promise<(WireJob | undefined)[]> {
    const rows = await this.#find(queue, addresses);
    const events = new Map<Found, Event[] | undefined>();
    for (const row of new Set(rows)) if (row !== undefined) events.set(row, await this.#eventsOf(row));
    const jobs = addresses.map(({ id = NO_ID, unsent }, at) => {
      const row = rows[at];
      return row && jobIn(row, events.get(row), unsent?.index ?? indexOf(id));
    });
    await learnIds(
      queue,
      addresses.filter((_, at) => jobs[at] === undefined),
    );
    return jobs;
  }

  /** Returns the newest unsent job of a name. */
  async named(subject: string, keyHash: string | null): Promise<WireJob | undefined> {
    const row = await this.#newest(subject, keyHash);
    return row && jobIn(row, await this.#eventsOf(row), 0);
  }

  /** Waits until the server has these jobs. The deadline is by `performance.now()`. */
  async awaitSent(
    queue: RemoteQueue,
    addresses: readonly OutboxAddress[],
    deadline: number,
    signal?: AbortSignal,
  ): Promise<void> {
    await until(deadline, signal, async () => {
      const rows = await this.#find(queue, addresses);
      if (rows.map(isWaiting).includes(true)) return false;
      try {
        await learnIds(queue, addresses, deadline - performance.now());
        return true;
      } catch (error) {
        if (error instanceof RequestFailed && isOutage(error)) return false;
        throw error;
      }
    });
  }

  async awaitNamed(subject: string, keyHash: string | null, deadline: number, signal?: AbortSignal): Promise<void> {
    await until(deadline, signal, async () => !isWaiting(await this.#newest(subject, keyHash)));
  }

  async #find(queue: RemoteQueue, addresses: readonly OutboxAddress[]): Promise<(Found | undefined)[]> {
    const found = new Map<string, Promise<Found | undefined>>();
    const rowOf = async ({ id, position, unsent }: OutboxAddress): Promise<Found | undefined> => {
      const rowId = unsent?.written.row.id ?? rowIdOf(id ?? "");
      if (position !== undefined || rowId === undefined || this.#relay.drained.has(rowId)) return undefined;
      return await found.getOrInsertComputed(rowId, () => this.#findRow(queue, rowId, unsent?.written));
    };
    return await Promise.all(addresses.map(rowOf));
  }

  async #findRow(queue: RemoteQueue, id: string, written: WrittenRow | undefined): Promise<Found | undefined> {
    // The state comes first. Otherwise, a row that commits between the two statements would look as if it were sent.
    const state = written && (await this.#stateOf(written.savepoint))?.state;
    if (written !== undefined && state === "in progress") return { ...written.row, isOpen: true };
    if (state === "aborted")
      throw new JobNotFound(`The queue "${queue.name}" has no such job, because its send was rolled back.`);
    const connection = written === undefined ? this.#ownConnection : undefined;
    const [own] = connection === undefined ? [] : await this.#relay.table.byIds([id], connection);
    const row = own ?? (await this.#rowOf(id));
    if (row?.stream !== queue.stream || row.queue !== queue.name || row.kind.startsWith("cancel")) return undefined;
    return { ...row, isOpen: own !== undefined, ...(own && connection && { connection }) };
  }

  async #newest(subject: string, keyHash: string | null): Promise<Found | undefined> {
    const { table } = this.#relay;
    const connection = this.#ownConnection;
    const own = connection && (await table.newest(subject, keyHash, connection));
    if (own !== undefined && connection !== undefined) return { ...own, isOpen: true, connection };
    const row = await table.newest(subject, keyHash);
    return row && { ...row, isOpen: false };
  }

  /** The connection of the caller's transaction, if that has written rows. */
  get #ownConnection(): Queryable | undefined {
    const current = Transaction.current(this.#pool);
    return current?.written.size ? current.client : undefined;
  }

  async #eventsOf({ id, body, connection }: Found): Promise<Event[] | undefined> {
    const text = body ?? (await this.#relay.table.body(id, connection));
    return (tryParse(text ?? "") as { events?: Event[] } | undefined)?.events;
  }
}

function isWaiting(row: Found | undefined): boolean {
  if (row?.isOpen) {
    throw new KeptlogError("A job cannot run before its transaction has committed, so wait for it after the commit.");
  }
  return row !== undefined;
}

function jobIn(row: Found, events: Event[] | undefined, index: number): WireJob | undefined {
  const event = events?.[index];
  if (events === undefined || event === undefined) return undefined;
  const job = { ...event, id: "0", partition_id: 0, offset: 0, time: new Date(timeOf(row.id)).toISOString() };
  const known = { ...job, message_id: row.idempotency_key === null ? jobId(row.id, index) : NO_ID };
  if (row.kind === "withdrawn") return { ...known, state: "skipped" };
  if (event.deliver_at !== undefined && Date.parse(event.deliver_at) > Date.now()) {
    return { ...known, state: "scheduled", due: event.deliver_at };
  }
  const isLast = row.kind === "batch" && index === events.length - 1;
  return isLast
    ? { ...known, state: "held", batch: { from_offset: 0, total: index, done: 0, failed: 0, open: index } }
    : { ...known, state: "ready" };
}

/** Completes the addresses of sent jobs that have the user's idempotency key. Any process may have sent their rows. */
async function learnIds(
  queue: RemoteQueue,
  addresses: readonly OutboxAddress[],
  timeout = queue.readTimeout,
): Promise<void> {
  const unknown = addresses.filter(({ id, unsent }) => id === undefined && unsent !== undefined);
  const learn = async ([{ row, writtenAt }, ofRow]: [WrittenRow, OutboxAddress[]]): Promise<void> => {
    if (performance.now() - writtenAt > REPEAT_TIME) {
      throw new KeptlogError(
        "This handle can no longer find its job, because the server may have forgotten its idempotencyKey.",
      );
    }
    const time = Math.min(timeout, queue.readTimeout);
    const receipt = await retryingFor(queue.transport.log, time, (signal) => abortable(receiptOf(queue, row), signal));
    for (const address of ofRow) {
      const { index } = address.unsent as WrittenJob;
      address.id = receipt.message_ids[index] ?? NO_ID;
      address.position = {
        partition: receipt.partition_ids[index] as number,
        offset: receipt.offsets[index] as number,
      };
    }
  };
  await Promise.all([...Map.groupBy(unknown, ({ unsent }) => (unsent as WrittenJob).written)].map(learn));
  // The row is no longer needed, and may be large.
  for (const address of addresses) address.unsent = undefined;
}

async function until(deadline: number, signal: AbortSignal | undefined, isSent: () => Promise<boolean>): Promise<void> {
  for (let time = FIRST_PAUSE; !(await abortable(isSent(), signal)); time = Math.min(2 * time, LONGEST_PAUSE)) {
    const left = deadline - performance.now();
    if (left <= 0) throw new TimeoutError("The job has not ended in time, because it is still in the outbox.");
    await pause(Math.min(time, left), signal);
    signal?.throwIfAborted();
  }
}

/** Returns a lookup by id whose concurrent calls share one statement. */
function sharingStatements<Value extends { id: string }>(
  load: (ids: string[]) => Promise<Value[]>,
): (id: string) => Promise<Value | undefined> {
  type Asked = PromiseWithResolvers<Value | undefined> & { id: string };
  const batcher = new Batcher<Asked>({ requests: 1, items: 1_000 }, async (batch) => {
    try {
      const found = new Map((await load(batch.map(({ id }) => id))).map((value) => [value.id, value]));
      for (const { id, resolve } of batch) resolve(found.get(id));
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
  });
  return (id) => {
    const asked = { ...Promise.withResolvers<Value | undefined>(), id };
    batcher.add(asked);
    return asked.promise;
  };
}
