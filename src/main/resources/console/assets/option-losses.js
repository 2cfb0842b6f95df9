// SPDX-License-Identifier: Apache-2.0
// The confirmation of group options that discard dead letters or results.
import * as format from './format.js';
import {get} from './api.js';
import {confirmDanger} from './confirmation.js';

/** @typedef {Record<string, string>} Options */

/** @param {Options} options */
const skipsDeadLetters = (options) =>
  options.on_dead_letter === 'skip' && !options.dead_letter_topic && !options.dead_letter_queue;

/**
 * Saves a group's options. If they can discard something, a confirmation takes the place of the form first.
 *
 * @param {string} at the group's path
 * @param {Options} shown the options with which the form has opened
 * @param {Options} typed
 * @param {() => void} closeForm
 * @param {() => Promise<void>} save
 */
export async function saveWithLosses(at, shown, typed, closeForm, save) {
  // Removing a dead letter queue also removes its topic, which the form still shows.
  const dropsQueue = shown.dead_letter_queue && !typed.dead_letter_queue;
  const keepsTopic = !dropsQueue || typed.dead_letter_topic !== shown.dead_letter_topic;
  const skips = !skipsDeadLetters(shown) && skipsDeadLetters(keepsTopic ? typed : {...typed, dead_letter_topic: ''});
  const changesExpiry = typed.result_expiry !== shown.result_expiry;
  if (!skips && !changesExpiry) {
    await save();
    closeForm();
    return;
  }
  closeForm();
  await confirmDanger({
    title: 'Save the options',
    text: 'The new options also apply to the jobs that the group already has. What they discard cannot be brought back.',
    verb: 'Save',
    load: async () => {
      const {blocked} = await get(at);
      return [
        skips && {text: 'From now on, a job that becomes a dead letter is skipped.'},
        skips && {kind: 'dead', count: blocked, text: `This skips ${format.plural(blocked, 'dead letter')} for good.`},
        changesExpiry && {
          text: `Results that are older than ${typed.result_expiry || 'the default time'} are deleted. So far, they were kept for ${shown.result_expiry}.`,
        },
      ];
    },
    checksItself: true,
    act: save,
  });
}
