// SPDX-License-Identifier: Apache-2.0
// The library's view of node-postgres, which it does not import.
/* eslint-disable @typescript-eslint/no-explicit-any -- The types of node-postgres and of the ORMs have it here. */

/** Anything that runs SQL with `$1` parameters in a transaction. It resolves to `{ rows }`, or to the rows themselves. */
export interface Queryable {
  query(text: string, values?: any[]): PromiseLike<unknown>;
}

/** The client that a transaction's function gets. Annotate that parameter as `PoolClient` for all methods of `pg`. */
export interface TransactionClient {
  query<Row = any>(text: string, values?: any[]): Promise<{ rows: Row[]; rowCount: number | null }>;
}

/** A `Pool` of node-postgres. */
export interface Pool extends Queryable {
  connect(): Promise<Queryable>;
  end(): Promise<void>;
  readonly totalCount: number;
}

/** @internal The further members of a pool that the library reads. */
export interface NodePool extends Pool {
  readonly options: { readonly password?: unknown };
  readonly Client: unknown;
  readonly ending: boolean;
  on(event: "connect" | "error", listener: (subject: unknown) => void): unknown;
  emit(event: "connect", client: unknown): unknown;
}

const OWN_OPTIONS = {
  min: 0,
  max: 2,
  // This is longer than the time between two sweeps, so a quiet process keeps one connection.
  idleTimeoutMillis: 10_000,
  allowExitOnIdle: true,
  connectionTimeoutMillis: 10_000,
  query_timeout: 30_000,
};

/** @internal */
export function isPool(value: unknown): value is NodePool {
  return typeof value === "object" && value !== null && "totalCount" in value && "options" in value;
}

/**
 * @internal Opens a small pool with the settings of the application's. That pool itself would not do: the sweeps would
 * keep the process alive, `pool.end()` would strand the last rows, and a lookup inside a transaction could wait for
 * ever for a free connection.
 */
export function poolBeside(pool: NodePool, onError: (error: unknown) => void): Pool {
  // A subclass of the application may have a constructor with other parameters.
  let base: object = pool;
  while ("totalCount" in (Object.getPrototypeOf(base) as object)) base = Object.getPrototypeOf(base) as object;
  const { options, Client } = pool;
  const own = new (base.constructor as new (options: object) => NodePool)({
    ...options,
    password: options.password,
    Client,
    ...OWN_OPTIONS,
  });
  // Applications set their search path or their role in this event.
  own.on("connect", (client) => pool.emit("connect", client));
  own.on("error", onError);
  return own;
}

/** @internal */
export async function rowsOf<Row>(connection: Queryable, text: string, values: unknown[] = []): Promise<Row[]> {
  const result = await connection.query(text, values);
  const rows = Array.isArray(result) ? result : (result as { rows?: unknown } | undefined)?.rows;
  if (!Array.isArray(rows)) throw new TypeError("A transaction's query must resolve to { rows }, or to the rows.");
  return rows as Row[];
}

export interface TransactionOptions {
  /**
   * A transaction of the outbox's database, which its caller commits. `false` makes the call at once, whatever becomes
   * of the surrounding transaction. By default, a call joins that of `queue.transaction`.
   */
  transaction?: Queryable | false | undefined;
}
