// SPDX-License-Identifier: Apache-2.0
// The dialogs that reset a group, so that its finished jobs run again.
import * as format from './format.js';
import {get, post} from './api.js';
import {mapInBatches} from './batches.js';
import {confirmDanger} from './confirmation.js';
import {offsetAt} from './offset-dialogs.js';
import {button, choice, dialog, field, form, input, notice} from './ui.js';

const STARTS = {
  first: {title: 'The oldest message', text: 'The workers get all jobs again.'},
  time: {title: 'A time', text: 'The workers get the jobs since then again. Older jobs stay as they are.'},
};
const SKIPPED = {
  leave: {title: 'Leave them', text: 'They do not run.'},
  run: {title: 'Run them too', text: 'This includes the jobs whose end the group has forgotten.'},
};

/**
 * @param {string} topicAt the path of the group's topic
 * @param {{id: number, name: string}} group
 * @param {() => unknown} again
 */
export function resetGroup(topicAt, group, again) {
  const at = `${topicAt}/consumer-groups/${group.id}`;
  const time = field('Time (UTC)', input('time', {placeholder: '2026-12-31 10:00 or 15m ago'}));
  const to = choice('Repeat from', 'from', STARTS, 'first');
  time.hidden = true;
  to.addEventListener('change', ({target}) => {
    time.hidden = target.value !== 'time';
  });
  dialog('Reset the group', (close) =>
    form(
      [to, time, choice('Skipped and cancelled jobs', 'skipped', SKIPPED, 'leave')],
      'Count the jobs',
      async (values) => {
        const micros = values.from === 'time' ? format.typedMicros(values.time.trim()) : null;
        const body = {
          to: micros === null ? 'first' : format.rfc3339(micros),
          include_skipped: values.skipped === 'run',
        };
        // A refusal appears in this form, where the user can choose something else.
        await post(`${at}/reset`, {...body, dry_run: true});
        close();
        await confirmDanger({
          title: micros === null ? 'Repeat all jobs' : `Repeat the jobs since ${format.created(micros)}`,
          text: `This runs finished jobs again, ${body.include_skipped ? 'including' : 'except'} those that were skipped or cancelled. It cannot be undone.`,
          name: group.name,
          verb: 'Reset',
          load: () => effects(topicAt, at, micros),
          act: async () => {
            await post(`${at}/reset`, body);
            notice('The group was reset.');
            again();
          },
        });
      },
      {extra: [button('Cancel', close)], label: 'Reset the group'},
    ),
  );
}

/**
 * @param {string} topicAt
 * @param {string} at
 * @param {?bigint} micros null for the oldest message
 * @returns {Promise<import('./confirmation.js').Effects>}
 */
async function effects(topicAt, at, micros) {
  const [topic, group] = await Promise.all([get(topicAt), get(at)]);
  const counts = await mapInBatches(topic.partitions, async (partition) =>
    micros === null ? BigInt(partition.messages_count) : (await offsetAt(topicAt, partition.id, micros)).messages,
  );
  const count = counts.reduce((sum, one) => sum + one, 0n);
  return [
    {
      kind: 'jobs',
      count,
      text: `The workers get up to ${format.plural(count, 'job')}, including those that still wait.`,
    },
    topic.carried_size && {text: 'They may also get older jobs that retention has carried.'},
    {
      kind: 'running',
      count: group.claimed,
      text: `This ends the claims of ${format.plural(group.claimed, 'running job')}, which may then run twice.`,
    },
  ];
}
