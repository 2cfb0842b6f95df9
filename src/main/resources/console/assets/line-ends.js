// SPDX-License-Identifier: Apache-2.0
// A browser turns all line ends in a text area into LF. This module gives an edited text its own line ends back.
const LINE_END = /\r\n?|\n/g;

/**
 * Returns the edited text with the original's line ends. The lines before the first change are matched from the
 * start, and the others from the end, so that a text with mixed line ends keeps those around an edit.
 *
 * @param {string} original
 * @param {string} edited the value of a text area that has shown the original
 */
export function withLineEndsOf(original, edited) {
  const ends = original.match(LINE_END) ?? [];
  const [before, after] = [original.split(LINE_END), edited.split('\n')];
  const firstChange = after.findIndex((line, i) => line !== before[i]);
  const removed = before.length - after.length;
  const endOf = (i) => ends[firstChange < 0 || i < firstChange ? i : Math.max(firstChange, i + removed)];
  return after.map((line, i) => (i === after.length - 1 ? line : line + (endOf(i) ?? ends.at(-1) ?? '\n'))).join('');
}
