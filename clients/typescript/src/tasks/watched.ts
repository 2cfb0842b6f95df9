// SPDX-License-Identifier: Apache-2.0

const ignore = (): void => undefined;

/**
 * The promise that a hook gets from `run()`, or one that the hook has derived from it. It knows whether an error has
 * been caught, which it has in these cases:
 *
 * - Code has awaited the promise, so the error was thrown in that code.
 * - A callback of `catch` or `then` has got the error, and has not thrown.
 * - The error has passed on to a derived promise, as through `finally`, and was caught there.
 *
 * `Promise.race`, `all`, `any` and `allSettled` can drop an error without anybody seeing it, so they catch nothing.
 */
export class Watched extends Promise<unknown> {
  readonly #plain: Promise<unknown>;
  /** Whether one of the functions of `Promise` that combine promises has derived this one. */
  readonly #isCombined: boolean;
  readonly #derived: Watched[] = [];
  /** How often `await` or `Promise.resolve` has taken this promise, without a call of `then` that has followed. */
  #awaits = 0;
  #isJustTaken = false;
  #hasFailed = false;

  static {
    // This getter notices each `await` and `Promise.resolve`, because both read `constructor`. It returns `Promise`, so
    // that they take the promise as it is, instead of wrapping it. `Promise.race` and the other combinators call
    // `Promise.resolve` too, but then call `then` at once, which `await` never does.
    Reflect.defineProperty(this.prototype, "constructor", {
      get(this: Watched) {
        if (#awaits in this) this.#taken();
        return Promise;
      },
    });
  }

  static of(running: Promise<unknown>): Watched {
    const watched = new Watched(running, false);
    // This runs just before the hook's own callbacks.
    void watched.#plainThen(undefined, () => watched.#failed());
    return watched;
  }

  private constructor(plain: Promise<unknown>, isCombined: boolean) {
    super((resolve, reject) => void plain.then(resolve, reject));
    this.#plain = plain;
    this.#isCombined = isCombined;
  }

  override then<Value = unknown, Mended = never>(
    onValue?: ((value: unknown) => Value | PromiseLike<Value>) | null,
    onError?: ((error: unknown) => Mended | PromiseLike<Mended>) | null,
  ): Promise<Value | Mended> {
    const wasTaken = this.#isJustTaken;
    if (wasTaken) this.#awaits--;
    const next = new Watched(this.#plainThen(onValue, onError), wasTaken && isBuiltIn(onError));
    this.#derived.push(next);
    if (this.#hasFailed) next.#failed();
    return next as Promise<Value | Mended>;
  }

  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Waits for the end, and throws the error unless it has been caught. Call it when the hook has just returned. */
  async throwUnlessCaught(): Promise<void> {
    const couldBeSeen = this.#hasFailed;
    try {
      await this.#plain;
    } catch (error) {
      if (!couldBeSeen || !(await this.#isCaught())) throw error;
    }
  }

  async #isCaught(): Promise<boolean> {
    try {
      await this.#plain;
      return !this.#isCombined;
    } catch {
      if (this.#awaits > 0) return true;
      for (const next of this.#derived) if (await next.#isCaught()) return true;
      return false;
    }
  }

  #taken(): void {
    this.#awaits++;
    this.#isJustTaken = true;
    void Promise.resolve().then(() => (this.#isJustTaken = false));
  }

  /** An error that nobody catches fails the try, so it must not also end the process as unhandled. */
  #failed(): void {
    this.#hasFailed = true;
    void this.#plainThen(undefined, ignore);
    for (const next of this.#derived) next.#failed();
  }

  /** `super.then` reads the constructor too, which must not count. */
  #plainThen(...callbacks: Parameters<Promise<unknown>["then"]>): Promise<unknown> {
    const next = super.then(...callbacks);
    this.#awaits--;
    this.#isJustTaken = false;
    return next;
  }
}

/** Whether the engine has made this callback, and not the application. */
function isBuiltIn(callback: unknown): boolean {
  return typeof callback === "function" && callback.name === "" && String(callback).includes("[native code]");
}
