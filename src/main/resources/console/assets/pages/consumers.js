// SPDX-License-Identifier: Apache-2.0
// Who reads the topic, how far each consumer has come, and how far it is behind.
import * as format from '../format.js';
import {get, path} from '../api.js';
import {cutNote} from '../cut-note.js';
import {h} from '../dom.js';
import {groupsTable, nounOf} from '../groups.js';
import {withVisibleSpaces} from '../name-text.js';
import {deleteOffset, moveOffset} from '../offset-dialogs.js';
import {readerName as name} from '../retention.js';
import {readTopic, topicFrame} from '../topic-frame.js';
import {button, card, empty, pill, table} from '../ui.js';
import {OFFSET_POLICIES} from '../words.js';

const KINDS = {consumer: 'consumer', consumer_group: 'consumer group'};
/** So many consumers are shown with all their partitions from the start. */
const OPEN_MAX = 3;

export async function consumersPage({params, signal, again}) {
  const frame = await readTopic(params, signal);
  const [{consumers: positions, more}, groups] = await Promise.all([get(`${frame.at}/consumers`, {signal}), get(`${frame.at}/consumer-groups`, {signal})]);
  const queues = groups.some((group) => nounOf(group) === 'queue') ? (await get(path`/streams/${frame.stream.id}/queues`, {signal})).queues : [];
  const getsLetters = (group) => queues.some((queue) => queue.gets_dead_letters && queue.name === group.options.queue?.value);
  const ofTopic = groups.map((group) => ({...group, stream_id: frame.stream.id, topic_id: frame.topic.id, gets_dead_letters: getsLetters(group)}));
  const policy = frame.topic.options.consumer_offset_durability?.value;
  const consumers = Object.values(Object.groupBy(positions, (p) => `${p.consumer_kind} ${p.consumer_id}`)).toSorted((a, b) => name(a[0]).localeCompare(name(b[0]), 'en', {numeric: true}));
  const content =
    consumers.length === 0
      ? groups.length === 0 && empty('No consumers yet', 'A consumer appears here once it stores its offset.')
      : [cutNote({noun: 'stored offset', shown: positions.length, more}), h('p', {class: 'hint'}, OFFSET_POLICIES[policy]?.text ?? ''), consumers.map((c) => consumer(frame, c, consumers.length <= OPEN_MAX, groups, again))];
  return {title: `Consumers of ${frame.topic.name}`, node: topicFrame(frame, '/consumers', [groups.length > 0 && card('Groups', groupsTable('Groups', ofTopic)), content])};
}

function lag(messages) {
  return String(messages) === '0' ? pill('up to date', 'good') : `${format.plural(messages, 'message')} behind`;
}

/** A group's lag is in the table of groups: its stored offsets don't tell which of the later messages it has finished. */
function consumer(frame, positions, open, groups, again) {
  const group = positions[0].consumer_kind === 'consumer_group' ? groups.find(({id}) => id === positions[0].consumer_id) : undefined;
  const isGroup = group !== undefined;
  // The API lets every reader move an offset, as Iggy's clients need. Here it would be somebody else's program.
  const mayMove = frame.allows('manage_topics') && group?.takes_offsets !== false;
  const behind = positions.reduce((sum, p) => sum + BigInt(p.lag), 0n);
  // The lag counts only partitions in which the consumer has stored an offset.
  const part = positions.length < frame.topic.partitions.length && h('span', {class: 'quiet'}, ` in ${positions.length} of ${frame.topic.partitions.length} partitions; no offset stored in the rest`);
  return h(
    'details',
    {class: 'card consumer', open: open && !isGroup},
    h('summary', {}, h('span', {class: 'consumer-name'}, withVisibleSpaces(name(positions[0]))), h('span', {class: 'quiet'}, KINDS[positions[0].consumer_kind] ?? positions[0].consumer_kind), h('span', {class: 'consumer-lag'}, isGroup ? h('span', {class: 'quiet'}, 'stored offsets') : [lag(behind), part])),
    table(
      `Partitions of ${name(positions[0])}`,
      [
        ['Partition', (p) => String(p.partition_id)],
        ['Stored offset', (p) => String(p.stored_offset), {number: true}],
        ['Newest offset', (p) => String(p.current_offset), {number: true}],
        ...(isGroup ? [] : [['Lag', (p) => format.count(p.lag), {number: true}]]),
        [
          '',
          (p) =>
            h(
              'span',
              {class: 'row-actions'},
              h('a', {class: 'button small', href: `#${frame.at}?partition=${p.partition_id}&from=offset&value=${BigInt(p.stored_offset) + 1n}`, 'aria-label': `Next messages of ${name(p)} in partition ${p.partition_id}`}, 'Next messages'),
              mayMove && button('Move', () => moveOffset(frame, p, again), {kind: 'small', 'aria-label': `Move the offset of ${name(p)} in partition ${p.partition_id}`}),
              mayMove && button('Delete', () => deleteOffset(frame, p, again), {kind: 'small', 'aria-label': `Delete the offset of ${name(p)} in partition ${p.partition_id}`}),
            ),
          {number: true},
        ],
      ],
      positions,
    ),
  );
}
