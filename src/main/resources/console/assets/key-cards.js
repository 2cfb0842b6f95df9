// SPDX-License-Identifier: Apache-2.0
// The keys behind which a group's jobs wait.
import * as format from './format.js';
import {cutNote} from './cut-note.js';
import {h} from './dom.js';
import {valueText} from './event.js';
import {jobAddress, numberOf, searchAddress} from './job-names.js';
import {card, table} from './ui.js';

/** @typedef {{partition_id: number, offset: number | string, key?: string | {base64: string}, waiting: number}} WaitingKey */

/** The server lists at most so many keys of each partition, and of all partitions together. */
const KEYS_PER_PARTITION_MAX = 10;
const KEYS_MAX = 100;
const WHICH_KEYS = 'These keys have the most waiting jobs.';

/** @param {WaitingKey[]} keys */
const fillsTheList = (keys) =>
  keys.length >= KEYS_MAX ||
  Object.values(Object.groupBy(keys, (one) => one.partition_id)).some((some) => some.length >= KEYS_PER_PARTITION_MAX);

/**
 * @param {string} at the group's path
 * @param {{blocking_keys: WaitingKey[], limited_keys?: WaitingKey[], limited?: number}} group
 */
export function keyCards(at, {blocking_keys: blocking, limited_keys: limitedKeys = [], limited}) {
  const key = [
    'Key',
    (one) =>
      typeof one.key === 'string'
        ? h('a', {class: 'verbatim', href: searchAddress(one.key, 'key')}, one.key)
        : h('span', {class: 'verbatim'}, valueText(one.key ?? '')),
  ];
  const waiting = ['Jobs waiting', (one) => format.count(one.waiting), {number: true}];
  const firstJob = ['First job', (one) => h('a', {href: jobAddress(at, one)}, numberOf(one))];
  const keysCard = (title, keys, ...more) =>
    keys.length > 0 && card(title, table(title, [key, firstJob, waiting], keys, {compact: true}), more);
  const unlistedJobs = limitedKeys.reduce((rest, one) => rest - one.waiting, limited);
  return [
    keysCard(
      'Keys at their limit',
      limitedKeys,
      cutNote(
        {noun: 'key', shown: limitedKeys.length, more: unlistedJobs > 0},
        WHICH_KEYS,
        ` The other keys at their limit have ${format.plural(unlistedJobs, 'waiting job')}.`,
      ),
      h(
        'p',
        {class: 'hint'},
        `In all, ${format.plural(limited, 'ready job waits', 'ready jobs wait')} for a key’s limit. Keys below their limit are not delayed.`,
      ),
    ),
    keysCard(
      'Keys that hold others back',
      blocking,
      cutNote({noun: 'key', shown: blocking.length, maybeMore: fillsTheList(blocking)}, WHICH_KEYS),
    ),
  ];
}
