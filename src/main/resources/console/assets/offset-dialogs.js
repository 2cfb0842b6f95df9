// SPDX-License-Identifier: Apache-2.0
// The dialogs that move and delete a consumer's stored offset.
import * as format from './format.js';
import {get, path, put, remove} from './api.js';
import {confirmDanger} from './confirmation.js';
import {h} from './dom.js';
import {limitsInWords, readerName} from './retention.js';
import {button, choice, dialog, field, form, input, notice} from './ui.js';

/** @typedef {{consumer_id: number, consumer_name?: string, consumer_kind: string, partition_id: number, stored_offset: number | string}} Position */
/** @typedef {{at: string, topic: {partitions: Array<{id: number, context: object}>}}} Frame */

const TARGETS = {
  offset: {title: 'An offset', text: 'The consumer goes on with the message after it.'},
  time: {title: 'A time', text: 'The consumer goes on with the first message from that time on.'},
};

const placeOf = (position) => path`consumer_kind=${position.consumer_kind}&partition_id=${position.partition_id}`;
const readOffset = (at, position) =>
  get(`${at}/consumer-offsets?consumer_id=${position.consumer_id}&${placeOf(position)}`);
const larger = (a, b) => (a > b ? a : b);
/** The number of offsets from one up to another, without the latter. */
const between = (from, to) => larger(0n, to - from);

/**
 * @param {Frame} frame
 * @param {Position} position
 * @param {() => void} again
 */
export function moveOffset(frame, position, again) {
  const offset = field(
    'Stored offset',
    input('offset', {inputmode: 'numeric', value: String(position.stored_offset)}),
    'The last message that counts as read.',
  );
  const time = field('Time (UTC)', input('time', {placeholder: '2026-12-31 10:00 or 15m ago'}));
  const to = choice('Move it to', 'to', TARGETS, 'offset');
  time.hidden = true;
  to.addEventListener('change', ({target}) => {
    time.hidden = target.value !== 'time';
    offset.hidden = !time.hidden;
  });
  const title = 'Move the stored offset';
  dialog(title, (close) =>
    form(
      [h('p', {}, `This moves ${readerName(position)} in partition ${position.partition_id}.`), to, offset, time],
      'Count the messages',
      async (values) => {
        const find = values.to === 'time' ? offsetBeforeTime : typedOffset;
        const target = await find(frame.at, position, values[values.to].trim());
        close();
        await (target < 0n
          ? deleteOffset(
              frame,
              position,
              again,
              'No offset lies before the first message, so this deletes the stored offset.',
            )
          : confirmMove(frame, position, target, again));
      },
      {extra: [button('Cancel', close)], label: title},
    ),
  );
}

async function typedOffset(at, position, typed) {
  const newest = BigInt((await readOffset(at, position)).current_offset);
  if (!/^\d+$/.test(typed) || BigInt(typed) > newest) {
    throw new Error(`The offset must be a whole number from 0 to ${newest}.`);
  }
  return BigInt(typed);
}

async function offsetBeforeTime(at, position, typed) {
  return (await offsetAt(at, position.partition_id, format.typedMicros(typed))).offset - 1n;
}

/**
 * Finds the offset of a partition's first message from a time on, and how many messages there are from there.
 *
 * @param {string} at the topic's path
 * @param {number} partitionId
 * @param {bigint} micros
 * @returns {Promise<{offset: bigint, messages: bigint}>}
 */
export async function offsetAt(at, partitionId, micros) {
  const reply = await get(`${at}/messages?partition_id=${partitionId}&kind=timestamp&value=${micros}&count=1`);
  const end = BigInt(reply.current_offset) + 1n;
  const offset = reply.messages.length > 0 ? BigInt(reply.messages[0].header.offset) : end;
  return {offset, messages: between(offset, end)};
}

/** Reads where the consumer stands now, and what retention wants in its partition. Offsets are those of the next message. */
async function readPlace(at, position) {
  const [stored, preview] = await Promise.all([readOffset(at, position), get(`${at}/retention`)]);
  const partition = preview.partitions.find(({partition_id: id}) => id === position.partition_id);
  const first = BigInt(partition.first_offset);
  const other = partition.holders.find(
    (holder) => holder.consumer_kind !== position.consumer_kind || holder.consumer_id !== position.consumer_id,
  );
  return {
    stored: stored.stored_offset,
    first,
    next: larger(first, BigInt(stored.stored_offset) + 1n),
    end: BigInt(stored.current_offset) + 1n,
    /** Without this consumer's stored offset, retention could delete the messages before this one. */
    freeEnd: BigInt(other?.offset ?? partition.due_end),
    limits: limitsInWords(preview),
    protectsJobs:
      position.consumer_kind === 'consumer_group' && preview.protecting_groups.includes(position.consumer_id),
  };
}

const repeated = (who, count) => ({
  kind: 'repeated',
  count,
  text: `${who} reads ${format.plural(count, 'message')} again.`,
});

/** @param {bigint} target the new stored offset */
function confirmMove({at, topic}, position, target, again) {
  const who = readerName(position);
  const {context} = topic.partitions.find(({id}) => id === position.partition_id);
  const next = target + 1n;
  return confirmDanger({
    title: `Move the offset to ${target}`,
    text: `Stop ${who} first, because a running consumer stores its own offset again.`,
    verb: 'Move',
    load: async () => {
      const place = await readPlace(at, position);
      const [skipped, gone] = [between(place.next, next), between(next, place.first)];
      const deletable =
        place.limits && ` Retention may then delete them, because the topic’s limit is ${place.limits}.`;
      return [
        {kind: 'stored', text: `Its stored offset in partition ${position.partition_id} is ${place.stored} now.`},
        repeated(who, between(larger(next, place.first), place.next)),
        {
          kind: 'skipped',
          count: skipped,
          text: `${who} skips ${format.plural(skipped, 'unread message')}.${deletable}`,
        },
        {
          kind: 'gone',
          count: gone,
          text: `It cannot get ${format.plural(gone, 'deleted message')} after the new offset.`,
        },
      ];
    },
    act: async () => {
      await put(`${at}/consumer-offsets`, {
        // A consumer that is stored by its number would lose its name.
        consumer_id: position.consumer_kind === 'consumer' ? readerName(position) : position.consumer_id,
        consumer_kind: position.consumer_kind,
        partition_id: position.partition_id,
        offset: target,
        // After a purge, the offset would point at another message, and the server refuses it.
        context: {...context, incarnation: BigInt(context.incarnation)},
      });
      notice(`The offset of ${who} was moved to ${target}.`);
      again();
    },
  });
}

/**
 * @param {Frame} frame
 * @param {Position} position
 * @param {() => void} again
 * @param {string} [text] the dialog's first sentence
 */
export function deleteOffset(
  {at},
  position,
  again,
  text = 'To repeat or skip only some messages, move the offset instead.',
) {
  return confirmDanger({
    title: 'Delete the stored offset',
    text,
    name: readerName(position),
    verb: 'Delete',
    load: async () => effectsOfDeletion(position, await readPlace(at, position)),
    act: async () => {
      await remove(`${at}/consumer-offsets/${position.consumer_id}?${placeOf(position)}`);
      again();
    },
  });
}

function effectsOfDeletion(position, place) {
  const [who, where] = [readerName(position), `partition ${position.partition_id}`];
  const read = between(place.first, place.next);
  if (place.protectsJobs) {
    return [
      {text: `${who} goes back to its start in ${where}. Retention keeps its messages from there on.`},
      {kind: 'repeated', count: read, text: `It reads up to ${format.plural(read, 'message')} again.`},
    ];
  }
  if (place.limits === '') {
    return [
      {text: `${who} starts again at the oldest message of ${where}.`},
      repeated(who, read),
      {
        text: `The topic has no retention limit. If it gets one, retention will not wait for ${who} in ${where} until it stores an offset there.`,
      },
    ];
  }
  const [unread, due] = [between(place.next, place.end), between(place.next, place.freeEnd)];
  return [
    {text: `${who} starts again at the oldest message that is left in ${where} when it next reads.`},
    {
      text: `Until it stores an offset there, retention deletes the messages past the limit of ${place.limits} even if ${who} has not read them.`,
    },
    {kind: 'unread', count: unread, text: `It has not read ${format.plural(unread, 'message')}.`},
    {
      kind: 'due',
      count: due,
      text: `Only this offset still keeps ${format.plural(due, 'unread message')}, which retention may delete at its next check.`,
    },
  ];
}
