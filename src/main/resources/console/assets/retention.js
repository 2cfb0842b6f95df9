// SPDX-License-Identifier: Apache-2.0
// What retention will delete, and the confirmation of a lower limit.
import * as format from './format.js';
import {get, path} from './api.js';
import {mapInBatches} from './batches.js';
import {confirmDanger, listed, orUnknown} from './confirmation.js';

/** @typedef {import('./confirmation.js').Effects} Effects */
/** @typedef {{message_expiry: number | string, max_topic_size: number | string}} Limits */

const LIMITS = ['message_expiry', 'max_topic_size'];

/**
 * Such as "7 days or 10 GiB". It is empty if there are no limits.
 *
 * @param {Limits} limits
 */
export const limitsInWords = (limits) =>
  [format.retention(limits.message_expiry), format.limitBytes(limits.max_topic_size)]
    .filter((limit) => limit !== 'unlimited')
    .join(' or ');

/** @param {{consumer_id: number, consumer_name?: string}} reader */
export const readerName = (reader) => reader.consumer_name ?? String(reader.consumer_id);

/**
 * Saves a change of a topic. If that lowers a limit of a topic with messages, a confirmation takes the place of the form first.
 *
 * @param {string} at the topic's path
 * @param {Record<string, string>} options the options that change, as they were typed
 * @param {() => void} closeForm is not called if the server refuses a limit
 * @param {() => Promise<void>} save
 */
export async function saveWithRetention(at, options, closeForm, save) {
  const query = LIMITS.filter((key) => key in options)
    .map((key) => path`${key}=${options[key]}`)
    .join('&');
  const topic = query === '' ? null : await get(at);
  const preview = () => get(`${at}/retention?${query}`);
  // If the server cannot count, the confirmation says so.
  const isSafe =
    topic === null || (await orUnknown('the limits', async () => isHarmless(topic, await preview()))) === true;
  if (isSafe) {
    await save();
    closeForm();
    return;
  }
  closeForm();
  await confirmDanger({
    title: 'Lower the retention',
    text: 'Retention applies the new limits at its next check, also to the messages that are already there. A deletion cannot be undone.',
    name: topic.name,
    verb: 'Save',
    load: async () => effectsOf(await preview()),
    checksItself: true,
    act: save,
  });
}

const isHarmless = (topic, preview) =>
  preview.messages === 0 || LIMITS.every((key) => BigInt(preview[key]) >= BigInt(topic[key]));

/** @returns {Effects} */
function effectsOf(preview) {
  const {messages, due, deletable, unprotected} = preview;
  const holders = new Set(preview.partitions.flatMap((partition) => partition.holders.map(readerName)));
  const held = due - deletable;
  return [
    {
      kind: 'limits',
      text: `The topic has ${format.plural(messages, 'message')}, and its limit will be ${limitsInWords(preview)}.`,
    },
    deletable === 0
      ? {kind: 'deleted', text: 'Retention deletes none of them now, but later ones as they pass the limit.'}
      : {
          kind: 'deleted',
          count: deletable,
          text: `Retention deletes up to ${format.plural(deletable, 'message')} now, and others as they pass the limit.`,
        },
    // This line shares the first line's kind, so that the dialog does not ask again when retention keeps more messages.
    held > 0 && {
      kind: 'limits',
      text: `It keeps ${format.plural(held, 'message')} past the limit for ${listed([...holders])}.`,
    },
    unprotected.map(unprotectedEffect),
    preview.more && {text: 'More consumers than these lack a stored offset in some partitions.'},
  ];
}

function unprotectedEffect(reader) {
  const partitions = format.plural(reader.partitions_without_offset, 'partition');
  const now = reader.deletable > 0 ? `, up to ${format.count(reader.deletable)} of them now` : '';
  return {
    kind: `unprotected ${reader.consumer_kind} ${reader.consumer_id}`,
    count: reader.deletable > 0 ? reader.deletable : undefined,
    text: `${readerName(reader)} has no stored offset in ${partitions} with ${format.plural(reader.messages, 'message')}. Retention deletes those even if they are unread${now}.`,
  };
}

/**
 * What retention deletes in these partitions' topics, once the report of their restore no longer holds it back.
 *
 * @param {Array<{stream_id: number, topic_id: number}>} partitions
 * @returns {Promise<Effects>}
 */
export async function effectsAfterRestore(partitions) {
  const paths = new Set(partitions.map((one) => path`/streams/${one.stream_id}/topics/${one.topic_id}`));
  const topics = await mapInBatches([...paths], async (at) => {
    try {
      const {deletable} = await get(`${at}/retention`);
      return {deletable, name: deletable > 0 && (await get(at)).name};
    } catch (e) {
      if (e.status !== 404) {
        throw e;
      }
      return {deletable: 0}; // The topic was deleted since the restore.
    }
  });
  const affected = topics.filter(({deletable}) => deletable > 0).toSorted((a, b) => b.deletable - a.deletable);
  const count = affected.reduce((sum, {deletable}) => sum + deletable, 0);
  const each = affected.map(({name, deletable}) => `${format.count(deletable)} in ${name}`);
  return {kind: 'deleted', count, text: `That is up to ${format.plural(count, 'message')} now: ${listed(each)}.`};
}
