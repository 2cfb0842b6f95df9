// SPDX-License-Identifier: Apache-2.0
// Shows what the server says needs attention, what to do about it, and on which page.
import {get} from './api.js';
import {cutNote} from './cut-note.js';
import {h, icon} from './dom.js';
import {pageOf, partitionOf} from './finding-pages.js';
import {ICONS} from './icons.js';
import {loadNames} from './names.js';
import {may} from './permissions.js';
import {card} from './ui.js';

/** @typedef {import('./finding-pages.js').Finding} Finding */

const SHOWN_MAX = 20;
/** The findings must also appear while brokers are failing. They show IDs then. */
const NAMES_MILLIS = 3_000;

const link = (href, text) => h('a', {href}, text);

export const toneOf = ({severity}) => (severity === 'critical' ? 'bad' : 'warn');

/**
 * Returns the finding's text, behind a link with the name of its group, bookie or partition. Returns null if it has none of these.
 * @param {Finding} finding
 * @param {(streamId: string, topicId: string) => string} topicName
 * @param {boolean} inSeveralStreams whether a queue's name alone could be ambiguous
 */
function named(finding, topicName, inSeveralStreams) {
  const {group, bookie, text} = finding;
  const [href] = pageOf(finding);
  if (group?.queue) {
    return ['Queue ', link(href, group.queue), inSeveralStreams && ` in ${group.stream_name}`, `: ${text}.`];
  }
  if (group) {
    return ['Group ', link(href, group.name), ` of ${group.stream_name}/${group.topic_name}: ${text}.`];
  }
  if (bookie) {
    return ['Bookie ', link(href, bookie), `: ${text}.`];
  }
  const p = partitionOf(finding);
  return p ? [link(href, `${topicName(p.stream_id, p.topic_id)}, partition ${p.id}`), p.rest] : null;
}

/**
 * @param {Finding} finding
 * @param {unknown} what says what is wrong
 * @param {unknown} more follows the advice
 */
function item(finding, what, more) {
  return h(
    'li',
    {class: toneOf(finding), data: {reason: finding.reason}},
    icon(toneOf(finding) === 'bad' ? ICONS.cross : ICONS.warn),
    h('div', {}, h('p', {}, what), h('div', {class: 'advice'}, finding.advice, ' ', more)),
  );
}

/**
 * In the finding of a stall, a stack trace follows the first line.
 * @param {Finding} finding
 */
const linesOf = ({reason, text}) => (reason.endsWith('_stalled') ? text.split('\n') : [text]);

/**
 * The findings on their own page, with their stack traces.
 * @param {Finding[]} findings
 */
export function findingsInFull(findings) {
  const inFull = (finding) => {
    const [first, ...stack] = linesOf(finding);
    return item(finding, first, stack.length > 0 && h('pre', {class: 'verbatim'}, stack.join('\n')));
  };
  return card('Needs attention', h('ul', {class: 'problems findings'}, findings.map(inFull)));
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
  const topicName = await loadNames(
    shown.map(partitionOf).filter(Boolean),
    AbortSignal.any([signal, AbortSignal.timeout(NAMES_MILLIS)]),
  );
  const inSeveralStreams = new Set(shown.filter((one) => one.group).map((one) => one.group.stream_id)).size > 1;
  const linked = (finding) => {
    const [href, what] = pageOf(finding);
    const withName = named(finding, topicName, inSeveralStreams);
    return withName ? item(finding, withName) : item(finding, linesOf(finding)[0], link(href, `Show ${what}`));
  };
  const more = cutNote(
    {noun: 'finding', shown: shown.length, total: findings.length},
    'The others are about ',
    link('#/groups', 'queues and groups'),
    '.',
  );
  return card('Needs attention', h('ul', {class: 'problems findings'}, shown.map(linked)), more, limited);
}
