// SPDX-License-Identifier: Apache-2.0
// Keeps a list's page or filter in the browser's history entry, so that Back and a reload return to it.

/**
 * Returns what `remember` has stored in the present history entry, or undefined.
 * @param {string} name
 */
export const recall = (name) => history.state?.[name];

/**
 * @param {string} name
 * @param {unknown} value
 */
export function remember(name, value) {
  history.replaceState({...history.state, [name]: value}, '');
}
