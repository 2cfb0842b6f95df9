// SPDX-License-Identifier: Apache-2.0
// What each failure would do to a topic right now, and how much of each partition is on disk.
import * as format from '../format.js';
import {get, path, post} from '../api.js';
import {fill, h, refill} from '../dom.js';
import {repeat} from '../repeat.js';
import {readTopic, topicFrame} from '../topic-frame.js';
import {attempt, button, card, empty, errorBox, notice, pill, table} from '../ui.js';
import {DISK, POLICIES, STATES, VERDICTS, failure, spaced} from '../words.js';

const EXPLAIN_EVERY_MILLIS = 3_000;

/** An archive that is further behind is not green. */
const ARCHIVE_CLOSE_MILLIS = 60_000;

export async function durabilityPage({params, signal, again}) {
  const frame = await readTopic(params, signal);
  const live = h('div', {});
  await show(live, frame, signal, again);
  // The messages at risk change every second.
  repeat(signal, EXPLAIN_EVERY_MILLIS, () => show(live, frame, signal, again));
  return {title: `Durability of ${frame.topic.name}`, node: topicFrame(frame, '/durability', live)};
}

async function show(live, frame, signal, again) {
  try {
    const [explained, topic] = await Promise.all([get(`${frame.at}/durability`, {signal}), get(frame.at, {signal})]);
    const content = h('div', {}, problems(explained.problems), explain(explained, frame.inCluster), partitions(frame, topic, explained, again));
    if (!signal.aborted && content.textContent !== live.textContent) {
      refill(live, content);
    }
  } catch (e) {
    if (!signal.aborted) {
      fill(live, errorBox(e));
    }
  }
}

function problems(found = []) {
  return found.length > 0 && card('Problems', found.map((problem) => h('p', {class: 'reason'}, problem)));
}

function explain(explained, inCluster) {
  const policy = POLICIES[explained.durability];
  const device = explained.device && (DISK[explained.device.verdict] ?? {text: explained.device.verdict, tone: 'plain'});
  return card(
    'What a failure would lose right now',
    h('p', {class: 'hint'}, inCluster ? policy?.cluster : policy?.text),
    h('ul', {class: 'failures'}, explained.failures.map((one) => (['device_loss', 'cluster_loss'].includes(one.failure) && explained.archive ? archiveCard(one, explained.archive) : failureCard(one)))),
    device && device.tone !== 'good' && h('p', {class: 'reason'}, 'Disk check: ', pill(device.text, device.tone), ` ${explained.device.doubts.map(spaced).join(', ')}. This disk may lose data after fsync.`),
  );
}

function failureCard({failure: code, verdict, at_risk: risk}) {
  const [name, what] = failure(code);
  const {text, tone} = VERDICTS[verdict] ?? {text: verdict, tone: 'plain'};
  const nothing = Number(risk.messages) === 0;
  const amount = `${format.plural(risk.messages, 'message')}, ${format.bytes(risk.bytes)}`;
  return h(
    'li',
    {class: `failure ${nothing && verdict === 'may_be_lost' ? 'good' : tone}`},
    h('div', {}, h('h3', {}, name), h('p', {class: 'hint'}, what)),
    h('div', {class: 'verdict'}, nothing && verdict !== 'kept' ? pill('nothing to lose right now', 'good') : [pill(text, tone), !nothing && h('span', {class: 'hint'}, amount)]),
  );
}

function archiveCard({failure: code, verdict, at_risk: risk}, archive) {
  const age = Number(risk.age_millis);
  const healthy = archive.state === 'running' && archive.problems.length === 0 && age < ARCHIVE_CLOSE_MILLIS;
  const tone = archive.protects ? (healthy ? 'good' : 'warn') : verdict === 'lost' ? 'bad' : 'warn';
  const time = age < 120_000 ? `${(age / 1000).toFixed(1)} s` : format.duration(BigInt(age) * 1000n);
  const loss = Number(risk.messages) === 0 ? 'nothing to lose right now' : `the last ${time}, ${format.plural(risk.messages, 'message')}`;
  return h(
    'li',
    {class: `failure ${tone}`},
    h(
      'div',
      {},
      h('h3', {}, failure(code)[0]),
      h('p', {class: 'hint'}, archive.state === 'starting' ? 'The first upload to the archive is not complete' : `Restore from the archive. ${verified(archive.last_verified)}`),
      archive.single_writer && h('p', {class: 'hint'}, 'Its store cannot fence a second server.'),
      archive.problems.map((problem) => h('p', {class: 'reason'}, problem)),
    ),
    h('div', {class: 'verdict'}, pill(archive.protects ? loss : (VERDICTS[verdict]?.text ?? verdict), tone)),
  );
}

function verified(iso) {
  return iso ? `Verified ${format.duration(BigInt(Math.max(0, Date.now() - Date.parse(iso))) * 1000n)} ago.` : 'Not verified yet.';
}

function partitions(frame, topic, explained, again) {
  if (topic.partitions.length === 0) {
    return empty('No partitions', 'Add a partition on the Settings tab to store messages.');
  }
  const states = new Map(explained.partitions.map((p) => [p.partition_id, p]));
  const of = (p) => states.get(p.id);
  return card(
    'Partitions',
    table(
      'Partitions',
      [
        ['Partition', (p) => h('a', {class: 'strong', href: `#${frame.at}?partition=${p.id}`}, String(p.id))],
        ['State', (p) => state(of(p)?.state)],
        ['Messages', (p) => format.count(p.messages_count), {number: true}],
        ['Size', (p) => format.size(p.size), {number: true}],
        ['Segments', (p) => format.count(p.segments_count), {number: true}],
        ['Newest offset', (p) => format.lastOffset(of(p)?.end_offset), {number: true}],
        ['Persisted up to', (p) => format.lastOffset(of(p)?.persisted_end_offset), {number: true}],
        explained.archive && ['Archived up to', (p) => format.lastOffset(of(p)?.archived_end_offset), {number: true}],
        ['At risk', (p) => (of(p) ? format.plural(of(p).at_risk.messages, 'message') : '–'), {number: true}],
        frame.allows('send_messages') && ['', (p) => button('Sync now', () => flush(frame, p.id, again), {kind: 'small', 'aria-label': `Sync now: partition ${p.id}`}), {number: true}],
      ].filter(Boolean),
      topic.partitions,
    ),
    frame.allows('send_messages') && h('p', {class: 'hint'}, '“Sync now” runs fsync and returns when all messages of the partition are on disk.'),
  );
}

function state(code) {
  const known = STATES[code] ?? {text: code ?? '–', tone: 'plain'};
  return h('span', {}, pill(known.text, known.tone), known.why && h('span', {class: 'hint'}, ` ${known.why}`));
}

async function flush(frame, partition, again) {
  const reply = await attempt(() => post(`${frame.at}${path`/partitions/${partition}/flush`}`));
  if (reply) {
    notice(`All messages of partition ${partition} are on disk.`);
    again();
  }
}
