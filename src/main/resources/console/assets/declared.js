// SPDX-License-Identifier: Apache-2.0
// Warns that code or a definitions file will undo the edit of a schedule or an option.
import {h} from './dom.js';

const UNDONE = {
  code: (it) =>
    `A worker’s code declares ${it}, so the next worker that starts undoes your change. Change the code too.`,
  file: (it) => `A definitions file declares ${it}, so its next run undoes your change. Change the file too.`,
  runtime: (it) => `An application has set ${it}, and undoes your change if it sets it again.`,
};

/**
 * Returns the warning, or undefined if nobody declares the thing.
 *
 * @param {?string} declarer the API's `declared_by`
 * @param {string} it such as "this schedule"
 */
export function declaredWarning(declarer, it) {
  const text = UNDONE[declarer]?.(it);
  return text && h('p', {class: 'reason'}, text);
}
