// SPDX-License-Identifier: Apache-2.0
// SQS queues: their list, their addresses, and the dialogs that create and delete them.
import {call, get, path, remove, warningsOf} from './api.js';
import {confirmDanger} from './confirmation.js';
import {cutNote} from './cut-note.js';
import {effectsOnQueue} from './deletion-effects.js';
import {h} from './dom.js';
import {groupsTable} from './groups.js';
import {may} from './permissions.js';
import {go} from './router.js';
import {button, card, copyButton, dialog, field, form, input, notice, select} from './ui.js';

/** @typedef {{name: string, url: string, topic_id: number, durability: string, dead_letter_queue: ?string, gets_dead_letters: boolean, group: {id: number}}} Queue */

/**
 * The page's own address is the one that reaches the server.
 *
 * @returns {string}
 */
export const sqsEndpoint = () => new URL('.', document.baseURI).href.replace(/\/$/, '');

/**
 * @param {number} streamId
 * @param {Queue} queue
 */
const boardOf = (streamId, queue) => path`/groups/${streamId}/${queue.topic_id}/${queue.group.id}`;

/**
 * @param {number} streamId
 * @param {{queues: Queue[], more: boolean}} page
 * @returns {HTMLElement | false}
 */
export function queuesCard(streamId, {queues, more}) {
  const groups = queues.map((queue) => ({
    ...queue.group,
    stream_id: streamId,
    topic_id: queue.topic_id,
    gets_dead_letters: queue.gets_dead_letters,
  }));
  return (
    queues.length > 0 &&
    card(
      'Queues',
      groupsTable('Queues', groups),
      cutNote({noun: 'queue', shown: queues.length, more}, '“keptlog queue list” shows them all.'),
    )
  );
}

/**
 * Adds `target`, the queue's dead letter queue, if it has one that the user may read.
 *
 * @param {number} streamId
 * @param {string} name
 * @param {AbortSignal} signal
 * @returns {Promise<Queue & {target?: Queue}>}
 */
export async function readQueue(streamId, name, signal) {
  const read = (one) => get(path`/streams/${streamId}/queues/${one}`, {signal});
  const queue = await read(name);
  try {
    return queue.dead_letter_queue ? {...queue, target: await read(queue.dead_letter_queue)} : queue;
  } catch (e) {
    if (e.status !== 403) {
      throw e;
    }
    return queue;
  }
}

/**
 * @param {number} streamId
 * @param {Queue & {target?: Queue}} queue
 * @returns {?Array<string | HTMLElement>} the end of a sentence, if the queue has a dead letter queue
 */
export function deadLetterLink(streamId, {dead_letter_queue: name, target}) {
  return (
    name && [', with the dead letter queue ', target ? h('a', {href: `#${boardOf(streamId, target)}`}, name) : name]
  );
}

/**
 * @param {number} streamId
 * @param {Queue} queue
 * @param {boolean} mayDelete
 * @returns {HTMLElement}
 */
export function queueCard(streamId, queue, mayDelete) {
  const url = [sqsEndpoint(), ...queue.url.split('/').slice(-2)].join('/');
  return card(
    'SQS queue',
    h('p', {class: 'verbatim', data: {name: 'queue-url'}}, url),
    h(
      'p',
      {class: 'hint'},
      'The options backoff and backoff_max do not apply to SQS workers. A message that has failed comes again when its visibility timeout ends.',
    ),
    h(
      'div',
      {class: 'actions'},
      copyButton('queue URL', () => url),
      h('a', {class: 'button', href: path`#/streams/${streamId}/topics/${queue.topic_id}`}, 'Its topic'),
      h('a', {class: 'button', href: '#/access-keys'}, 'Your access keys'),
      mayDelete && button('Delete queue', () => deleteQueue(streamId, queue.name), {kind: 'danger-quiet'}),
    ),
  );
}

/**
 * @param {number} streamId
 * @param {Queue[]} others
 */
export function createQueue(streamId, others) {
  dialog('Create a queue', (close) =>
    form(
      [
        field(
          'Name',
          input('name', {required: true}),
          'Letters, digits, “-” and “_”. End it in .fifo for a FIFO queue. The queue gets a persisted topic of the same name.',
        ),
        field(
          'Visibility timeout',
          input('lease', {placeholder: '30s'}),
          'A message that is not deleted in this time comes again. Up to 12h.',
        ),
        field(
          'Dead letter queue',
          select('dead_letter_queue', [['', 'None'], ...others.map(({name}) => [name, name])], ''),
        ),
        field(
          'Deliveries',
          input('max_deliveries', {type: 'number', min: 0}),
          'After so many, a message is a dead letter. The default is 10 with a dead letter queue, and no limit without one.',
        ),
      ],
      'Create',
      async ({name, ...typed}) => {
        const options = Object.fromEntries(Object.entries(typed).filter(([, text]) => text.trim() !== ''));
        const {data: queue, headers} = await call('POST', path`/streams/${streamId}/queues`, {
          body: {name: name.trim(), options},
        });
        close();
        notice(`Queue ${queue.name} was created.`);
        warningsOf(headers).forEach((text) => notice(text, 'bad'));
        go(boardOf(streamId, queue));
      },
      {extra: [button('Cancel', close)], label: 'Create a queue'},
    ),
  );
}

/**
 * @param {number} streamId
 * @param {string} name
 */
function deleteQueue(streamId, name) {
  return confirmDanger({
    title: 'Delete the queue',
    text: 'Its unfinished jobs will never run. This cannot be undone.',
    load: () => effectsOnQueue(streamId, name),
    name,
    verb: 'Delete',
    act: async () => {
      await remove(path`/streams/${streamId}/queues/${name}`);
      notice(`Queue ${name} was deleted.`);
      go(may('read_streams', streamId) ? `/streams/${streamId}` : '/groups');
    },
  });
}
