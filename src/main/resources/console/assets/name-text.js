// SPDX-License-Identifier: Apache-2.0
// Shows and compares names that begin or end with spaces. The console trims what is typed, but the API accepts such names.

/**
 * Writes each space at either end of a name as ␣, because a browser would not show it.
 * @param {string} name
 */
export const withVisibleSpaces = (name) => name.replace(/^\s+|\s+$/g, (spaces) => '␣'.repeat(spaces.length));

/**
 * Whether the user has typed a name to confirm a step. The spaces at its ends can be left out, or copied as they are shown.
 * @param {string} typed
 * @param {string} name
 */
export const isTypedName = (typed, name) => [name.trim(), withVisibleSpaces(name)].includes(typed.trim());
