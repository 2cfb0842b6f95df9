// SPDX-License-Identifier: Apache-2.0
// Saves something as a file.
import {cutSentence, isCut} from './cut-note.js';
import {h} from './dom.js';
import {notice} from './ui.js';

export function download(name, content) {
  const url = URL.createObjectURL(new Blob([content]));
  h('a', {href: url, download: name}).click();
  URL.revokeObjectURL(url);
}

/**
 * Saves the items of a list. If the list is cut, a notice says so, and so does the file's name, which outlasts the notice.
 * @param {{name: string, ending: string, content: string}} file
 * @param {import('./cut-note.js').Extent} extent
 */
export function downloadList({name, ending, content}, extent) {
  download(`${name}${isCut(extent) ? '-partial' : ''}.${ending}`, content);
  if (isCut(extent)) {
    notice(cutSentence('The file', extent), 'bad');
  }
}
