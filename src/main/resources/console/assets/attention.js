// SPDX-License-Identifier: Apache-2.0
// Shows what the server says needs attention, with links to the pages that tell more.
import * as format from './format.js';
import {get, path} from './api.js';
import {h, icon} from './dom.js';
import {ICONS} from './icons.js';
import {loadNames} from './names.js';
import {may} from './permissions.js';
import {card} from './ui.js';

const SHOWN_MAX = 20;
const PAGES = {
  report_open: '#/recovery',
  no_owner: '#/cluster',
  zookeeper_down: '#/cluster',
  no_spare_bookie: '#/cluster',
  not_redundant: '#/cluster',
};

const link = (href, text) => h('a', {href}, text);

export const toneOf = ({severity}) => (severity === 'critical' ? 'bad' : 'warn');

/** The text of a partition's fault begins with its IDs. */
const partitionOf = ({text}) =>
  /^partition (?<stream_id>\d+)\/(?<topic_id>\d+)\/(?<id>\d+)(?<rest>:.*)/s.exec(text)?.groups;

/** @param inSeveralStreams whether a queue's name alone could be ambiguous */
function content(finding, topicName, inSeveralStreams) {
  const {group, bookie, reason, text} = finding;
  const board = group && path`#/groups/${group.stream_id}/${group.topic_id}/${group.id}`;
  if (group?.queue) {
    return ['Queue ', link(board, group.queue), inSeveralStreams && ` in ${group.stream_name}`, `: ${text}.`];
  }
  if (group) {
    return ['Group ', link(board, group.name), ` of ${group.stream_name}/${group.topic_name}: ${text}.`];
  }
  if (bookie) {
    return ['Bookie ', link('#/cluster', bookie), `: ${text}.`];
  }
  if (reason.endsWith('_stalled')) {
    const [first, ...stack] = text.split('\n');
    return h('details', {}, h('summary', {}, first), h('pre', {class: 'verbatim'}, stack.join('\n')));
  }
  const p = partitionOf(finding);
  if (p) {
    return [
      link(
        `#/streams/${p.stream_id}/topics/${p.topic_id}/durability`,
        `${topicName(p.stream_id, p.topic_id)}, partition ${p.id}`,
      ),
      p.rest,
    ];
  }
  return PAGES[reason] ? link(PAGES[reason], text) : text;
}

/** The findings, or a line that says that there are none. */
export async function attention(signal) {
  const {findings} = await get('/attention', {signal});
  const limited = !may('read_topics') && h('span', {class: 'hint'}, ' Only the groups that you may read are checked.');
  if (findings.length === 0) {
    return h('p', {class: 'all-well'}, icon(ICONS.check), h('span', {}, 'Nothing needs attention.', limited));
  }
  // Many groups must not hide a finding about the server.
  const shown = findings.filter((one, i) => i < SHOWN_MAX || !one.group);
  const topicName = await loadNames(shown.map(partitionOf).filter(Boolean), signal);
  const inSeveralStreams = new Set(shown.filter((one) => one.group).map((one) => one.group.stream_id)).size > 1;
  const item = (one) =>
    h(
      'li',
      {class: toneOf(one)},
      icon(toneOf(one) === 'bad' ? ICONS.cross : ICONS.warn),
      h('span', {}, content(one, topicName, inSeveralStreams)),
    );
  const more =
    findings.length > shown.length &&
    h(
      'p',
      {},
      `And ${format.count(findings.length - shown.length)} more about `,
      link('#/groups', 'queues and groups'),
      '.',
    );
  return card('Needs attention', h('ul', {class: 'problems findings'}, shown.map(item)), more, limited);
}
