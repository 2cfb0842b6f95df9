// SPDX-License-Identifier: Apache-2.0
// The newest dead letters of one group, read from its dead letter topic, which other groups may share.
import * as bytes from './bytes.js';
import * as format from './format.js';
import {get, path} from './api.js';
import {fill, h} from './dom.js';
import {valueText} from './event.js';
import {MessageReader, offsets} from './reader.js';
import {card, errorBox, table} from './ui.js';

const SHOWN_MAX = 20;
const SEARCHED_MAX = 2_000n;

/** The card is filled later, so that the page also works for a user who may not read that topic. */
export function deadLettersCard(frame, group, signal) {
  const place = h('div', {}, h('p', {class: 'hint'}, 'Loading…'));
  newest(frame, group, signal).then(
    (content) => fill(place, content),
    (error) => fill(place, errorBox(error)),
  );
  return card('Dead letters', place);
}

const header = (message, name) => valueText(message.event.headers[`keptlog-${name}`] ?? '');

async function newest({stream, topic: source}, group, signal) {
  const topic = await get(path`/streams/${stream.id}/topics/${group.options.dead_letter_topic.value}`, {signal});
  const at = path`/streams/${stream.id}/topics/${topic.id}`;
  const reader = new MessageReader(at, topic.partitions.map((p) => ({id: p.id, ...offsets(p)})), {backwards: true});
  const isOurs = (m) => header(m, 'origin-group') === group.name && header(m, 'origin-topic') === source.name;
  const letters = await reader.next(SHOWN_MAX, isOurs, signal, () => reader.looked < SEARCHED_MAX);
  const link = h('a', {href: `#${at}`}, topic.name);
  const columns = [
    ['Time (UTC)', (m) => h('a', {href: `#${at}?partition=${m.partition}&from=offset&value=${m.offset}`}, format.time(m.time).slice(0, 19))],
    ['Origin', (m) => `${header(m, 'origin-partition')}:${header(m, 'origin-offset')}`],
    ['Key', (m) => h('span', {class: 'verbatim'}, valueText(m.event.key ?? ''))],
    ['Payload', (m) => h('span', {class: 'verbatim'}, bytes.preview(bytes.fromBase64(m.payload), 60))],
    ['Reason', (m) => header(m, 'reason')],
    ['Deliveries', (m) => header(m, 'delivery-count'), {number: true}],
  ];
  return [
    h('p', {class: 'hint'}, `${format.count(letters.length)} from this group in ${reader.done ? '' : `the newest ${format.plural(reader.looked, 'message')} of `}`, link, '. To process them again, run keptlog work on that topic.'),
    letters.length > 0 && table('Dead letters, newest first', columns, letters),
  ];
}
