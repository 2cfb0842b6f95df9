// SPDX-License-Identifier: Apache-2.0
// What a dead letter queue is for, and sending its letters back to their sources.
import * as format from './format.js';
import {get, path, post} from './api.js';
import {confirmDanger} from './confirmation.js';
import {fill, h, update} from './dom.js';
import {attempt, button, card, errorBox, field, input, problemBox} from './ui.js';

const isActive = (task) => task?.status === 'running' || task?.status === 'cancelling';

/** Links to the sources, with commas between them. */
function sources(streamId, {dead_letter_sources: all}) {
  const link = (source, i) => [
    i > 0 && ', ',
    h('a', {href: path`#/groups/${streamId}/${source.topic_id}/${source.group_id}`}, source.name),
  ];
  return all.length > 0 ? all.map(link) : 'queues that you may not read';
}

function progress(task) {
  const count = `${format.count(task.moved)} of ${format.plural(task.to_move, 'letter')}${task.destination ? ` to ${task.destination}` : ''}`;
  const text =
    {
      completed: `Sent back ${count}`,
      cancelling: `Cancelling after ${count}`,
      cancelled: `Cancelled after ${count}`,
      failed: `Failed after ${count}`,
    }[task.status] ?? `Sending back: ${count}`;
  return [
    isActive(task) &&
      h('progress', {max: Math.max(1, task.to_move), value: task.moved, 'aria-label': 'Letters sent back'}),
    h('p', {}, `${text}. `, h('span', {class: 'hint'}, `Started at ${format.isoTime(task.started)}.`)),
    task.failure && problemBox([task.failure]),
  ];
}

/**
 * @param {string} at the queue's path
 * @returns {Promise<import('./confirmation.js').Effects>}
 */
async function effectsOfSendingBack(at) {
  const {group} = await get(at);
  const count = Number(group.lag_messages) + Number(group.scheduled);
  if (count === 0 && group.complete) {
    throw new Error('There are no letters to send back.');
  }
  return [
    {kind: 'letters', count, text: `This sends ${format.plural(count, 'letter')} back.`},
    !group.complete && {text: 'Some partitions did not answer, so there may be more letters.'},
  ];
}

/**
 * @param queue a reply of GET …/queues/NAME with `gets_dead_letters`
 * @param changed is called when the user has started or cancelled a move task
 * @returns the card, and a function that reads the progress of its newest move task again. That function does not throw
 */
export function deadLetterCard({streamId, queue, manages, signal}, changed) {
  const queueAt = path`/streams/${streamId}/queues/${queue.name}`;
  const at = `${queueAt}/move-tasks`;
  const status = h('div', {class: 'move-task', role: 'status'});
  const actions = h('div', {class: 'actions'});
  let newestTask;
  let newest = 0;

  const sendBack = () =>
    confirmDanger({
      title: 'Send letters back',
      text: 'Each letter returns to the queue that it came from, and runs again. If it fails as before, it comes back here. Sending goes on when you leave this page.',
      verb: 'Send back',
      load: () => effectsOfSendingBack(queueAt),
      fields: [
        field(
          'Letters a second',
          input('messages_per_second', {type: 'number', min: 1, max: 500, placeholder: 'no limit'}),
          'From 1 to 500. A limit spares your workers, and gives you time to cancel.',
        ),
      ],
      act: async ({messages_per_second: rate}) => {
        await post(at, rate === '' ? {} : {messages_per_second: Number(rate)});
        changed();
      },
    });

  async function cancel() {
    await attempt(() => post(`${at}/${newestTask.id}/cancel`, {}), 'The remaining letters stay in this queue.');
    changed();
  }

  const sendButton = () => button('Send back', sendBack, {kind: 'primary'});

  async function refresh() {
    const turn = ++newest;
    try {
      const {tasks} = await get(at, {signal});
      if (turn === newest) {
        [newestTask] = tasks;
        update(status, newestTask && progress(newestTask));
        update(
          actions,
          manages &&
            (isActive(newestTask) ? newestTask.status === 'running' && button('Cancel sending', cancel) : sendButton()),
        );
      }
    } catch (e) {
      if (turn === newest && !signal.aborted) {
        fill(status, errorBox({message: `Could not read the progress. ${e.message}`, code: e.code}));
      }
    }
  }

  const about = h(
    'p',
    {},
    'Messages come here when they have failed too often in ',
    sources(streamId, queue),
    '. They stay until you send them back or skip them.',
  );
  return {
    node: card('Dead letter queue', h('div', {class: 'dead-letters'}, h('div', {}, about, status), actions)),
    refresh,
  };
}
