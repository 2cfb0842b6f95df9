// SPDX-License-Identifier: Apache-2.0
import { KeptlogError } from "../base/errors.js";
import type { RemoteQueue } from "../remote/remote-queue.js";
import type { Queryable } from "./database.js";
import type { Outbox } from "./outbox.js";
import type { NewRow, Row } from "./rows.js";
import type { Origin, WrittenRow } from "./table.js";
import { Transaction } from "./transaction.js";

/** What a call has written in place of its request. */
export interface Written {
  readonly rows: readonly WrittenRow[];
  /** For a call outside a transaction, the unsent rows that it must not overtake. It is undefined for a joined call. */
  readonly behind: readonly Row[] | undefined;
}

/**
 * Writes a call's rows, or returns undefined if the call goes straight to the server.
 *
 * @param subjects the subjects that these rows will have
 */
export type Write = (subjects: readonly string[], rows: () => NewRow[]) => Promise<Written | undefined>;

/** The last call that each caller's transaction has got. */
const lastCalls = new WeakMap<Queryable, Promise<unknown>>();

/**
 * Runs a call that makes or cancels jobs, and gives it a `Write` unless it is sure to go straight to the server. The
 * caller must not await anything before, so that the calls of a transaction keep their order, and come before its end.
 *
 * @param given the call's option `transaction`
 */
export function throughOutbox<Value>(
  queue: RemoteQueue & { readonly outbox: Outbox | undefined },
  given: Queryable | false | undefined,
  call: (write: Write | undefined) => Promise<Value>,
): Promise<Value> {
  const { outbox } = queue;
  if (given !== undefined && given !== false) {
    if (typeof (given as Partial<Queryable> | null)?.query !== "function") {
      throw new TypeError("transaction must be an object with query(), such as a client of node-postgres, or false.");
    }
    if (outbox === undefined) {
      throw new TypeError(`The queue "${queue.name}" cannot join a transaction. Give it { outbox: new Outbox(pool) }.`);
    }
  }
  if (outbox === undefined || given === false || queue.inline !== undefined) return call(undefined);
  const failed = Transaction.rolledBack(outbox.pool);
  if (failed !== undefined && (given === undefined || given === failed.client)) {
    const advice = "To make it all the same, give it { transaction: false }.";
    return Promise.reject(new KeptlogError(`This call belongs to a transaction that has rolled back. ${advice}`));
  }
  const current = Transaction.current(outbox.pool);
  if (current !== undefined && (given === undefined || given === current.client)) {
    return current.inTurn(() => call(joining(outbox, current.client, current)));
  }
  if (given === undefined) return call(outside(outbox));
  const { promise, resolve } = Promise.withResolvers<undefined>();
  const earlier = lastCalls.get(given) ?? Promise.resolve();
  lastCalls.set(given, promise);
  return earlier.then(() => call(joining(outbox, given, undefined))).finally(() => resolve(undefined));
}

/** @param own the transaction, unless the caller commits it */
function joining(outbox: Outbox, connection: Queryable, own: Transaction | undefined): Write {
  const { relay } = outbox;
  return async (subjects, makeRows) => {
    const rows = makeRows();
    // Each call asks, because a transaction can turn to another schema between two calls.
    if (!(await relay.table.isWritable(connection, own !== undefined)) && !own?.isWritable) {
      return await outside(outbox)(subjects, makeRows);
    }
    if (own !== undefined) own.isWritable = true;
    const written = withOrigins(rows, await relay.table.insert(rows, connection));
    for (const tx of new Set(written.map((row) => row.tx))) {
      if (own === undefined) relay.watch(tx, connection);
      else own.written.set(tx, relay);
    }
    return { rows: written, behind: undefined };
  };
}

function outside({ relay }: Outbox): Write {
  return async (subjects, makeRows) => {
    const behind = subjects.length === 0 ? [] : await relay.table.related(subjects, subjects);
    if (behind.length === 0) return undefined;
    const rows = makeRows();
    const written = withOrigins(rows, await relay.table.insert(rows));
    for (const tx of new Set(written.map((row) => row.tx))) relay.committed(tx);
    return { rows: written, behind };
  };
}

function withOrigins(rows: readonly NewRow[], origins: readonly Origin[]): WrittenRow[] {
  const writtenAt = performance.now();
  return rows.map((row, index) => ({ ...(origins[index] as Origin), row, writtenAt }));
}
