// SPDX-License-Identifier: Apache-2.0
// In a cluster: a partition's ledgers, the bookies that store them, and the number of copies.
import * as format from '../format.js';
import {get, path} from '../api.js';
import {fill, h} from '../dom.js';
import {go} from '../router.js';
import {partitionOptions, readTopic, topicFrame} from '../topic-frame.js';
import {button, card, empty, errorBox, facts, field, pill, select, table} from '../ui.js';

const {plural} = format;
const ENTRIES = 20;
const DEPTHS = {
  full: ['complete', 'good'],
  below_write_quorum: ['below write quorum', 'warn'],
  at_ack_quorum: ['at ack quorum', 'warn'],
  below_ack_quorum: ['below ack quorum', 'bad'],
  lost: ['lost', 'bad'],
};

export async function replicationPage({params, query, signal}) {
  const frame = await readTopic(params, signal);
  if (!frame.inCluster) {
    return {title: 'Copies', node: topicFrame(frame, '/replication', empty('Single node', 'There is one copy, on this server’s disk.'))};
  }
  if (frame.topic.partitions.length === 0) {
    return {title: 'Copies', node: topicFrame(frame, '/replication', empty('No partitions', 'Add a partition on the Settings tab to store messages.'))};
  }
  const partition = query.get('partition') ?? String(frame.topic.partitions[0].id);
  const chooser = select('partition', partitionOptions(frame.topic), partition);
  chooser.addEventListener('change', () => go(`${frame.at}/replication?partition=${chooser.value}`));
  let content;
  try {
    const at = `${frame.at}${path`/partitions/${partition}/replication`}`;
    content = [copies(await get(`${at}?entries=${ENTRIES}`, {signal})), depthCard(at, signal)];
  } catch (e) {
    if (signal.aborted) {
      throw e;
    }
    content = errorBox(e);
  }
  return {title: `Copies of ${frame.topic.name}`, node: topicFrame(frame, '/replication', [h('div', {class: 'card controls'}, field('Partition', chooser)), content])};
}

const quorums = (p) => `E ${p.ensemble_size} / Qw ${p.write_quorum} / Qa ${p.ack_quorum}`;

function copies(reply) {
  return [
    card(
      'Quorums',
      facts([
        ['Ensemble (E)', plural(reply.policy.ensemble_size, 'bookie')],
        ['Write quorum (Qw)', `${plural(reply.policy.write_quorum, 'copy', 'copies')} of each message`],
        ['Ack quorum (Qa)', `${plural(reply.policy.ack_quorum, 'copy', 'copies')} on disk before a write is acknowledged`],
      ]),
    ),
    reply.kept &&
      card(
        'Background check',
        facts([
          ['Missing copies', reply.kept.guaranteed ? 'are restored' : 'are reported only'],
          ['Messages checked', format.count(reply.kept.messages.audited)],
          ['Below the write quorum', format.count(reply.kept.messages.below_write_quorum)],
          ['Of these, at the ack quorum', format.count(reply.kept.messages.at_ack_quorum)],
          ['Of these, lost', format.count(reply.kept.messages.lost)],
        ]),
      ),
    card(
      'Ledgers',
      reply.ledgers.length === 0
        ? empty('No ledgers', 'No messages have been written yet.')
        : table(
            'Ledgers',
            [
              ['Ledger', (l) => h('span', {class: 'verbatim strong'}, String(l.ledger_id))],
              ['State', (l) => pill(l.open ? 'open' : 'closed', l.open ? 'good' : 'plain')],
              ['Entries', (l) => format.count(l.entries), {number: true}],
              ['Quorums', (l) => quorums(l.policy)],
              ['Bookies', (l) => h('ul', {class: 'plain'}, l.ensembles.map((e) => h('li', {}, h('span', {class: 'quiet'}, `from entry ${format.count(e.first_entry_id)}: `), h('span', {class: 'verbatim'}, e.bookies.join(', ')))))],
            ],
            reply.ledgers,
          ),
    ),
    reply.entries.length > 0 &&
      card(
        'Newest entries',
        h('p', {class: 'hint'}, 'An entry holds one or more batches of messages.'),
        table(
          'Entries',
          [
            ['Ledger', (e) => h('span', {class: 'verbatim'}, String(e.ledger_id))],
            ['Entry', (e) => format.count(e.entry_id), {number: true}],
            ['Copies', (e) => format.count(e.bookies.length), {number: true}],
            ['Bookies', (e) => h('span', {class: 'verbatim'}, e.bookies.join(', '))],
          ],
          reply.entries,
        ),
      ),
  ];
}

/** Runs on request only, because it reads everything. */
function depthCard(at, signal) {
  const result = h('div', {class: 'depths', 'aria-live': 'polite'});
  const ranges = [];
  const ask = async (from) => {
    fill(result, h('p', {class: 'hint'}, 'Checking …'));
    try {
      const {depth} = await get(`${at}?entries=1&depth=true&depth_from=${encodeURIComponent(from)}`, {signal});
      ranges.push(...depth.ranges);
      fill(
        result,
        ranges.length === 0 ? empty('No messages', 'No messages have been written yet.') : rangeTable(ranges),
        depth.next && button('Continue', () => ask(depth.next), {kind: 'small'}),
      );
    } catch (e) {
      fill(result, errorBox(e));
    }
  };
  const begin = () => {
    ranges.length = 0;
    ask('0:0');
  };
  return card('Check all copies', h('p', {class: 'hint'}, 'Reads every copy of every message from the bookies. The newest messages may not be checked yet.'), h('p', {}, button('Start check', begin)), result);
}

function rangeTable(ranges) {
  return table(
    'Copies by offsets',
    [
      ['Offsets', (r) => format.range(r.from_offset, r.to_offset), {number: true}],
      ['Copies', (r) => format.count(r.copies.present), {number: true}],
      ['State', (r) => pill(DEPTHS[r.depth]?.[0] ?? r.depth, DEPTHS[r.depth]?.[1])],
      ['Ledger', (r) => h('span', {class: 'verbatim'}, String(r.ledger_id))],
      ['Missing on', (r) => (r.lacking.length === 0 ? 'none' : h('ul', {class: 'plain'}, r.lacking.map((l) => h('li', {}, h('span', {class: 'verbatim'}, l.bookie), `: ${l.state}`))))],
    ],
    ranges,
  );
}
