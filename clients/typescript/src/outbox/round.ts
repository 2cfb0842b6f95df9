// SPDX-License-Identifier: Apache-2.0
import { RequestFailed } from "../base/errors.js";
import { Batcher } from "../http/batcher.js";
import { isTransient, isUnavailable } from "../http/replies.js";
import type { RemoteQueue } from "../remote/remote-queue.js";
import { sendRow, withBound } from "./requests.js";
import type { Row } from "./rows.js";
import { RELATED_ROWS, ROUND_ROWS, type Table } from "./table.js";

/** What the rounds of one sweep have in common, or those of some transactions that have just committed. */
export interface Pass {
  readonly table: Table;
  readonly retriesRefused: boolean;
  /** The queues whose requests have met an outage, as "stream/queue". Their rows wait for the next sweep. */
  readonly away: Set<string>;
  queueOf(stream: string, name: string): RemoteQueue;
}

export interface RoundResult {
  readonly confirmed: readonly string[];
  /** How many of the confirmed rows no other relay had deleted yet. */
  readonly deleted: number;
  /** The transactions for which a further round can do more. */
  readonly again: string[];
}

/** A long body takes memory, and a cancellation takes a connection, so only this many such rows go at once. */
const COSTLY_ROWS_AT_ONCE = 8;

/**
 * Sends the rows of some transactions, in the steps of docs/reference/outbox.md. It takes no locks, because each
 * request is safe to repeat at any later time. So other rounds, in any process, may work on the same rows.
 */
export class Round {
  readonly #pass: Pass;
  readonly #confirmed = new Set<string>();
  /** The rows that this round has tried, or has had to leave. It makes no second request for them. */
  readonly #tried = new Set<string>();
  /** For each subject, the `seq` of its first row that has failed. Its later rows wait. */
  readonly #failedFrom = new Map<string, number>();
  readonly #costly = new Batcher<() => Promise<void>>({ requests: COSTLY_ROWS_AT_ONCE, items: 1 }, async ([run]) =>
    run?.(),
  );

  constructor(pass: Pass) {
    this.#pass = pass;
  }

  async run(txs: readonly string[]): Promise<RoundResult> {
    const read = await this.#pass.table.ofTransactions(txs);
    const seen = new Set(read.map((row) => row.tx));
    let waiting: string[] = [];
    let deleted: number;
    try {
      if (read.length > 0) waiting = await this.#sendAll(read);
    } finally {
      deleted = await this.#pass.table.delete([...this.#confirmed]);
    }
    const confirmed = [...this.#confirmed];
    const hasUnread = read.length === ROUND_ROWS;
    // A transaction whose refused row holds a whole round of others must not keep the remaining ones from their turn.
    if (confirmed.length === 0)
      return { confirmed, deleted, again: hasUnread ? txs.filter((tx) => !seen.has(tx)) : [] };
    return { confirmed, deleted, again: hasUnread ? [...txs] : waiting };
  }

  /** Returns the transactions that have waited for a row of another. */
  async #sendAll(read: readonly Row[]): Promise<string[]> {
    const subjects = [...new Set(read.flatMap((row) => row.subject ?? []))];
    const related = await this.#pass.table.related([...subjects, ...read.map((row) => row.id)], subjects);
    const knownUntil = related[RELATED_ROWS - 1]?.seq ?? Infinity;
    // A row with a subject that the second statement has not found was sent by another relay.
    const known = read.filter((row) => row.subject === null || row.seq > knownUntil);
    const byId = new Map([...known, ...related].map((row) => [row.id, row]));
    const own = read.flatMap((row) => byId.get(row.id) ?? []);
    const isUnknown = (row: Row): boolean => row.subject !== null && row.seq > knownUntil;
    const rows = [...byId.values()].filter((row) => !isUnknown(row)).sort((one, other) => one.seq - other.seq);

    await this.#withdraw(rows);
    await all(rows.filter((row) => row.kind === "withdrawn").map((row) => this.#send(row)));
    const lastOwn = new Map(own.map((row) => [row.subject, row.seq]));
    const isOvertaken = (row: Row): boolean => cancelsName(row) && row.seq < (lastOwn.get(row.subject) ?? 0);
    await all(rows.filter(isOvertaken).map((row) => this.#send(row)));

    const bySubject = Map.groupBy(rows, (row) => row.subject);
    const awaitedBy = ({ kind, subject, seq, idempotency_key: key }: Row): Row[] => {
      if (subject === null) return [];
      if (kind === "cancel_job") return [byId.get(subject) ?? []].flat();
      // A job with a key has withdrawn nothing, so the server must get the earlier jobs of its name first.
      return key === null ? [] : (bySubject.get(subject) ?? []).filter((row) => row.seq < seq && row.error === null);
    };
    const waiting: string[] = [];
    const sendInOrder = async ([tx, ofTransaction]: [string, Row[]]): Promise<void> => {
      for (const row of ofTransaction) {
        if (isUnknown(row) || awaitedBy(row).some(({ id }) => !this.#confirmed.has(id))) return void waiting.push(tx);
        if (!(await this.#send(row))) return;
      }
    };
    await all([...Map.groupBy(own, (row) => row.tx)].map(sendInOrder));
    return waiting;
  }

  /** Marks the jobs that later rows end, and only then lets each `replace` become an ordinary job. */
  async #withdraw(rows: readonly Row[]): Promise<void> {
    const ended = endedJobs(rows);
    const idsOf = (some: Row[]): string[] => some.map((row) => row.id);
    await this.#pass.table.setKind(idsOf(ended), "withdrawn", ["job", "replace"]);
    for (const row of ended) row.kind = "withdrawn";
    const replacing = rows.filter((row) => row.kind === "replace");
    await this.#pass.table.setKind(idsOf(replacing), "job", ["replace"]);
    for (const row of replacing) row.kind = "job";
  }

  /** Returns whether the row is confirmed. */
  async #send(row: Row): Promise<boolean> {
    if (this.#tried.has(row.id)) return this.#confirmed.has(row.id);
    this.#tried.add(row.id);
    const failedFrom = (): number => this.#failedFrom.get(row.subject ?? "") ?? Infinity;
    const rests = row.error !== null && !this.#pass.retriesRefused && row.kind !== "withdrawn";
    if (!rests && row.seq < failedFrom() && (await this.#inTurn(row))) {
      this.#confirmed.add(row.id);
      return true;
    }
    if (row.subject !== null && (row.kind === "withdrawn" || cancelsName(row))) {
      this.#failedFrom.set(row.subject, Math.min(row.seq, failedFrom()));
    }
    return false;
  }

  #inTurn(row: Row): Promise<boolean> {
    if (row.body !== null && !row.kind.startsWith("cancel")) return this.#request(row);
    return new Promise((resolve, reject) => this.#costly.add(() => this.#request(row).then(resolve, reject)));
  }

  async #request(row: Row): Promise<boolean> {
    const { table, away } = this.#pass;
    const place = `${row.stream}/${row.queue}`;
    if (away.has(place)) return false;
    const queue = this.#pass.queueOf(row.stream, row.queue);
    const { log } = queue.transport;
    try {
      let { kind } = row;
      let body = row.body ?? (await table.body(row.id));
      if (body !== undefined && kind === "cancel_name") {
        [kind, body] = ["cancel_bounded", await table.setBound(row.id, await withBound(queue, body))];
      }
      // A row that has no body any longer was sent by another relay.
      if (body !== undefined) await sendRow(queue, { ...row, kind, body });
      return true;
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      if (isTransient(error) || isUnavailable(error)) {
        away.add(place);
        log.atTimes(`outbox ${place}`, `The jobs for ${place} wait in the outbox. ${error.message}`);
        return false;
      }
      if (row.kind === "withdrawn") return true;
      if (row.idempotency_key !== null && error.code === "idempotency_key_reused") {
        log.warn(
          `The outbox drops a send to ${place}, because its key ${row.idempotency_key} already has another job.`,
        );
        return true;
      }
      // A reason can have the present time, so only the code before it tells whether the refusal is new.
      if (row.error?.split(":", 1)[0] !== error.message.split(":", 1)[0]) {
        log.warn(
          `The row ${row.id} for ${place} stays in the outbox, and holds its transaction's later rows. ${error.message}`,
        );
        await table.setError(row.id, error.message);
      }
      return false;
    }
  }
}

function cancelsName({ kind }: Row): boolean {
  return kind === "cancel_name" || kind === "cancel_bounded";
}

/** Returns the single jobs that a later row replaces or cancels. The rows are in the order of `seq`. */
function endedJobs(rows: readonly Row[]): Row[] {
  const nameOf = (row: Row): string => `${String(row.subject)} ${String(row.key_hash)}`;
  // For each id, subject or name, the `seq` of the last row that ends its jobs.
  const endedAt = new Map<string | null, number>();
  for (const row of rows) {
    if (row.kind === "replace") endedAt.set(nameOf(row), row.seq);
    if (row.subject !== null && (row.kind === "cancel_job" || cancelsName(row))) endedAt.set(row.subject, row.seq);
  }
  const isFollowed = (row: Row, by: string | null): boolean => row.seq < (endedAt.get(by) ?? 0);
  const isEnded = (row: Row): boolean =>
    isFollowed(row, row.subject) || isFollowed(row, nameOf(row)) || (isFollowed(row, row.id) && !replacesAhead(row));
  return rows.filter((row) => (row.kind === "job" || row.kind === "replace") && isEnded(row));
}

/**
 * Whether the row's job replaces another, and is not due yet. It must be stored before it is cancelled, because a
 * withdrawn job replaces nothing.
 */
function replacesAhead({ body }: Row): boolean {
  const { events = [] } = JSON.parse(body ?? "{}") as { events?: { replace?: string; deliver_at?: string }[] };
  return events.some((event) => event.replace !== undefined && Date.parse(event.deliver_at ?? "") > Date.now());
}

/** Like `Promise.all`, but it waits for the others before it throws, so that their rows are deleted too. */
async function all(promises: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(promises);
  await Promise.all(promises);
}
