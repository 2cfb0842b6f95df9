// SPDX-License-Identifier: Apache-2.0
import { abortable } from "./http/retry.js";

/** Lets a limited number of actions run at once. The others begin in the order in which they came. */
export class Semaphore {
  readonly #permits: number;
  #free: number;
  readonly #waiting = new Set<() => void>();

  constructor(permits: number) {
    this.#permits = permits;
    this.#free = permits;
  }

  /** Whether more than half of the permits are in use. An action that begins then should be short. */
  get isCrowded(): boolean {
    return this.#free < this.#permits / 2;
  }

  /** @param signal ends the wait for a turn */
  async run<Value>(action: () => Promise<Value>, signal?: AbortSignal): Promise<Value> {
    if (this.#free > 0) this.#free--;
    else await this.#awaitTurn(signal);
    try {
      return await action();
    } finally {
      this.#release();
    }
  }

  async #awaitTurn(signal: AbortSignal | undefined): Promise<void> {
    let begin!: () => void;
    const turn = new Promise<void>((resolve) => this.#waiting.add((begin = resolve)));
    try {
      await abortable(turn, signal);
    } catch (error) {
      // If the turn came at the same moment as the abort, it goes to the next action.
      if (!this.#waiting.delete(begin)) this.#release();
      throw error;
    }
  }

  #release(): void {
    const [next] = this.#waiting;
    if (next === undefined) this.#free++;
    else if (this.#waiting.delete(next)) next();
  }
}
