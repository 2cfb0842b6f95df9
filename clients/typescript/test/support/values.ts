// SPDX-License-Identifier: Apache-2.0
import { inspect } from "node:util";

export class Order {
  cents = 950;
  get euros() {
    return this.cents / 100;
  }
}

class Money {
  readonly #cents = 950;
  cents() {
    return this.#cents;
  }
}

export class Point {
  constructor(readonly x: unknown) {}
  describe() {
    return inspect(this.x);
  }
}

/** Values that JSON would change, each with the words of its refusal. */
export const LOSSY: [unknown, RegExp][] = [
  [new Order(), /getter "euros".*toJSON/],
  [new (class extends Order {})(), /getter "euros"/],
  [new Money(), /private field #cents.*toJSON/],
  [Object.create({ limit: 5 }), /inherited member "limit"/],
  [Object.defineProperty({}, "id", { value: 7 }), /member "id" that is not enumerable/],
  [{ [Symbol("tenant")]: "acme" }, /Symbol\(tenant\)/],
  [Object.assign([1, 2], { total: 9 }), /array with the member "total"/],
  [{ toJSON: () => new Order() }, /getter "euros"/],
  [new Map([[1, 2]]), /Map.*Object.fromEntries/],
  [2n ** 60n, /BigInt.*string/],
  [Infinity, /Infinity/],
  [[undefined], /undefined/],
];

/** Makes values from a seed, and counts those that JSON would change. */
export class Values {
  lossy = 0;
  #state: number;

  constructor(seed: number) {
    this.#state = seed;
  }

  next(depth: number): unknown {
    const several = () => Array.from({ length: this.#below(4) }, () => this.next(depth - 1));
    const leaves = [
      () => this.#pick([null, true, false, 0, -0, 0.1, 2 ** 53, 2 ** 60, -1e21, Number.MAX_VALUE, Number.MIN_VALUE]),
      () => (this.#below(2 ** 32) - 2 ** 31) * 2 ** (this.#below(120) - 50),
      () => this.#text(),
      () => (this.#below(3) > 0 ? this.#below(100) : (this.lossy++, this.#pick(LOSSY)[0])),
    ];
    const branches = [several, () => Object.fromEntries(several().map((value) => [this.#text(), value]))];
    return this.#pick<() => unknown>(depth > 0 && this.#below(4) > 0 ? branches : leaves)();
  }

  #text(): string {
    const pieces = ["a", "7", '"', "\\", "\n", "\0", "猫", "😀", "\ud800", "__proto__", ":1234567890123456789", "$&"];
    return Array.from({ length: this.#below(4) }, () => this.#pick(pieces)).join("");
  }

  #pick<Item>(items: Item[]): Item {
    return items[this.#below(items.length)] as Item;
  }

  #below(limit: number): number {
    this.#state = (Math.imul(this.#state, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.#state / 2 ** 32) * limit);
  }
}
