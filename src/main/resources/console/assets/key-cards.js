// SPDX-License-Identifier: Apache-2.0
// The keys behind which a group's jobs wait.
import * as format from './format.js';
import {h} from './dom.js';
import {valueText} from './event.js';
import {jobAddress, numberOf, searchAddress} from './job-names.js';
import {card, table} from './ui.js';

/** @typedef {{partition_id: number, offset: number | string, key?: string | {base64: string}, waiting: number}} WaitingKey */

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
  return [
    keysCard(
      'Keys at their limit',
      limitedKeys,
      h(
        'p',
        {class: 'hint'},
        `In all, ${format.plural(limited, 'ready job waits', 'ready jobs wait')} for a key’s limit. Other keys are not delayed.`,
      ),
    ),
    keysCard('Keys that hold others back', blocking),
  ];
}
