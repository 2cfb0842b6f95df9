// SPDX-License-Identifier: Apache-2.0

export interface BatchLimits<Item> {
  /** While so many batches are under way, further items wait, and then fill their batches better. */
  readonly requests: number;
  readonly items: number;
  /** The share of a batch that an item takes, where 1 is the whole batch. A larger item goes alone. */
  readonly shareOf?: (item: Item) => number;
}

interface Link<Item> {
  readonly item: Item;
  next?: Link<Item>;
}

/** Collects the items that are added at about the same time, so that they share a request. A lone item waits for nothing. */
export class Batcher<Item> {
  readonly #limits: BatchLimits<Item>;
  readonly #send: (batch: Item[]) => Promise<void>;
  /** The waiting items form a linked list, because taking the first of a long array costs as much as its length. */
  #first: Link<Item> | undefined;
  #last: Link<Item> | undefined;
  #requests = 0;
  #isScheduled = false;

  /** @param send must tell the items of a failure, and never throw */
  constructor(limits: BatchLimits<Item>, send: (batch: Item[]) => Promise<void>) {
    this.#limits = limits;
    this.#send = send;
  }

  /** Whether a further batch would have to wait. */
  get isFull(): boolean {
    return this.#requests === this.#limits.requests;
  }

  add(item: Item): void {
    const link = { item };
    if (this.#last === undefined) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#first === undefined) return;
    this.#isScheduled = true;
    // An idle client only collects the items of the present callback. A busy one collects those of a whole turn of the
    // event loop, such as the sends of several requests to a web server. Fake timers would stop `process.nextTick`.
    if (this.#requests === 0) void Promise.resolve().then(this.#flush);
    else setImmediate(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isScheduled = false;
    while (this.#first !== undefined && !this.isFull) void this.#run(this.#takeBatch());
  };

  #takeBatch(): Item[] {
    const batch: Item[] = [];
    let share = 0;
    for (let link = this.#first; link !== undefined && batch.length < this.#limits.items; link = this.#first) {
      share += this.#limits.shareOf?.(link.item) ?? 0;
      if (batch.length > 0 && share > 1) break;
      this.#first = link.next;
      batch.push(link.item);
    }
    if (this.#first === undefined) this.#last = undefined;
    return batch;
  }

  async #run(batch: Item[]): Promise<void> {
    this.#requests++;
    await this.#send(batch);
    // The last request takes the waiting items along at once, so that they never depend on a timer alone.
    if (--this.#requests === 0) this.#isScheduled = false;
    this.#schedule();
  }
}
