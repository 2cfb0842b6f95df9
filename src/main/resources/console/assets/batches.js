// SPDX-License-Identifier: Apache-2.0
// Makes many requests, a few at a time.

/** Browsers fail requests when thousands are waiting. */
const REQUESTS_MAX = 50;

/**
 * Like Promise.all over a map.
 *
 * @template T, R
 * @param {T[]} all
 * @param {(one: T) => Promise<R>} load
 * @returns {Promise<R[]>}
 */
export async function mapInBatches(all, load) {
  const results = [];
  for (let i = 0; i < all.length; i += REQUESTS_MAX) {
    results.push(...(await Promise.all(all.slice(i, i + REQUESTS_MAX).map(load))));
  }
  return results;
}
