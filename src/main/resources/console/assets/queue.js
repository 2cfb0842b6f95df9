// SPDX-License-Identifier: Apache-2.0
// The addresses that SQS clients need. They come from the page's own address, which is the one that reaches the server.
import {h} from './dom.js';
import {card, copyButton} from './ui.js';

const ACCOUNT_DIGITS = 12;

/** @returns {string} */
export const sqsEndpoint = () => new URL('.', document.baseURI).href.replace(/\/$/, '');

/**
 * @param {number | bigint} streamId
 * @param {{options: {queue?: {value: string}}}} group
 * @returns {HTMLElement | false} false unless the group is a queue
 */
export function queueCard(streamId, {options}) {
  if (!options.queue?.value) {
    return false;
  }
  const url = `${sqsEndpoint()}/${String(streamId).padStart(ACCOUNT_DIGITS, '0')}/${options.queue.value}`;
  return card(
    'SQS queue',
    h('p', {class: 'verbatim', data: {name: 'queue-url'}}, url),
    h('div', {class: 'actions'}, copyButton('queue URL', () => url), h('a', {class: 'button', href: '#/access-keys'}, 'Your access keys')),
  );
}
