// SPDX-License-Identifier: Apache-2.0
// What the pages about consumer groups have in common: a group's state and lag, and a table of groups.
import * as format from './format.js';
import {path} from './api.js';
import {h} from './dom.js';
import {pill, table} from './ui.js';

/** The group's worst condition. */
export function state(group) {
  if (group.paused) {
    return pill('paused', group.pause_reason === null ? 'warn' : 'bad');
  }
  if (group.blocked > 0) {
    return pill('blocked', 'bad');
  }
  if (!group.complete) {
    return pill('partly unknown', 'warn');
  }
  return Number(group.lag_messages) === 0 ? pill('up to date', 'good') : pill(group.open_claims > 0 ? 'working' : 'behind');
}

export function lag({lag_messages: messages, complete}) {
  return `${complete ? '' : '≥ '}${format.count(messages)}`;
}

/** The age of the oldest unfinished message. */
export function age({lag_messages: messages, lag_seconds: seconds}) {
  if (Number(messages) === 0) {
    return '–';
  }
  return seconds < 120 ? `${Math.round(seconds)} s` : format.duration(Math.round(seconds) * 1_000_000);
}

/** Columns for a group, or for one of its partitions. */
export const FIGURES = [
  ['Lag', lag, {number: true}],
  ['Oldest', age, {number: true}],
  ['Claimed', (row) => format.count(row.claimed), {number: true}],
  ['Retrying', (row) => format.count(row.retrying), {number: true}],
  ['Dead letters', (row) => format.count(row.dead_letters), {number: true}],
];

/** @param more columns that follow the name; each group needs a stream_id and a topic_id */
export function groupColumns(...more) {
  return [['Group', (g) => h('a', {class: 'strong', href: path`#/groups/${g.stream_id}/${g.topic_id}/${g.id}`}, g.name)], ...more, ['State', state], ...FIGURES];
}

export const groupsTable = (groups) => table('Groups', groupColumns(), groups);
