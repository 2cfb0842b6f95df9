// SPDX-License-Identifier: Apache-2.0
import type { RequestFailed } from "../base/errors.js";
import { isOutage } from "../http/replies.js";
import type { Transport } from "../http/transport.js";

/** For how long access may be denied, as it is while a token or a permission is being replaced. */
const DENIED_MAX = 60_000;

/** Decides which failures a worker outlasts. */
export class Outage {
  readonly #hasFixedToken: boolean;
  #hasWorked = false;
  #deniedSince: number | undefined;

  constructor({ settings: { login } }: Transport) {
    this.#hasFixedToken = typeof login.secret === "string" && login.username === undefined;
  }

  /** Reports that the server has accepted a request of the worker. */
  succeeded(): void {
    this.#hasWorked = true;
    this.#deniedSince = undefined;
  }

  /** Whether the request is worth repeating. Credentials that have never worked are not, so a wrong one shows at once. */
  readonly mayPass = (failure: RequestFailed): boolean => {
    if (isOutage(failure)) return true;
    const isDenied = failure.status === 401 || failure.status === 403 || failure.code === "invalid_credentials";
    // A claim of another user stays that user's.
    if (!isDenied || !this.#hasWorked || failure.field === "claim_id") return false;
    // An issuer's expired token is renewed whenever that issuer is back, but nothing can renew a fixed one.
    if (failure.field === "exp") return !this.#hasFixedToken;
    return performance.now() - (this.#deniedSince ??= performance.now()) < DENIED_MAX;
  };
}
