// SPDX-License-Identifier: Apache-2.0
// Says that a list or a download lacks some of its items. Every page uses this module for that, so the notes look and read alike.
import * as format from './format.js';
import {h} from './dom.js';

/**
 * How much of something the console has. It is cut if `total` is above `shown`, or if `more` or `maybeMore` is true.
 * @typedef {object} Extent
 * @property {string} noun in the singular. Its plural adds an s
 * @property {number} shown
 * @property {number | bigint} [total] if it is known
 * @property {boolean} [more] whether there are more items, of an unknown number
 * @property {boolean} [maybeMore] whether a limit was reached before it was known if there are more items
 */

/** @param {Extent} extent */
export const isCut = ({shown, total, more, maybeMore}) => Boolean(total > shown || more || maybeMore);

/**
 * Returns a sentence such as "This list has only 10 of 30 keys."
 * @param {string} subject
 * @param {Extent} extent one that is cut
 */
export function cutSentence(subject, {noun, shown, total, more, maybeMore}) {
  const isOpen = more || maybeMore;
  if (total > shown) {
    return `${subject} has only ${format.count(shown)} of ${isOpen ? 'at least ' : ''}${format.plural(total, noun)}.`;
  }
  return `${subject} has only ${format.plural(shown, noun)}, and there ${more ? 'are' : 'may be'} more.`;
}

/**
 * Returns the note for a list that is cut, and false for a whole one.
 * @param {Extent & {subject?: string}} extent
 * @param {...unknown} advice says which items are shown, or how to get the others
 */
export const cutNote = ({subject = 'This list', ...extent}, ...advice) =>
  isCut(extent) && h('p', {class: 'cut-note'}, cutSentence(subject, extent), advice.length > 0 && ' ', advice);
