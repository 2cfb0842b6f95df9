// SPDX-License-Identifier: Apache-2.0
// One consumer group: its lag, what holds it up, its dead letters and options, and what an operator can do about them.
import * as format from '../format.js';
import {get, path, post, put} from '../api.js';
import {deadLettersCard} from '../dead-letters.js';
import {h} from '../dom.js';
import {valueText} from '../event.js';
import {optionsCard} from '../group-options.js';
import {FIGURES, age, lag, state} from '../groups.js';
import {ICONS} from '../icons.js';
import {readTopic} from '../topic-frame.js';
import {attempt, button, card, choice, dialog, field, form, heading, input, notice, problemBox, table, tile} from '../ui.js';

const RESETS = {
  first: {title: 'The oldest message', text: 'The workers get every message again.'},
  time: {title: 'A time', text: 'The workers get every message since then, and none from before.'},
  now: {title: 'Now', text: 'The workers never get the messages that are waiting.'},
};

export async function groupPage({params, signal, again}) {
  const [frame, group] = await Promise.all([readTopic(params, signal), get(path`/streams/${params.stream}/topics/${params.topic}/consumer-groups/${params.group}`, {signal})]);
  const at = `${frame.at}/consumer-groups/${group.id}`;
  const manages = frame.allows('manage_topics');
  const actions = [button('Refresh', again, {picture: ICONS.refresh}), manages && [pauseButton(group, at, again), button('Reset', () => reset(group, at, again), {kind: 'danger-quiet'})]];
  const node = h(
    'div',
    {},
    heading(group.name, {crumbs: [['Groups', '#/groups']], actions, note: [state(group), ' A group of ', h('a', {href: `#${frame.at}`}, `${frame.stream.name}/${frame.topic.name}`)]}),
    problemBox(problems(group)),
    h(
      'div',
      {class: 'tiles'},
      tile('Lag', lag(group), 'unfinished messages'),
      tile('Oldest', age(group), 'since it was stored'),
      tile('Claimed', format.count(group.claimed), `in ${format.plural(group.open_claims, 'claim')}`),
      tile('Retrying', format.count(group.retrying), 'failed, and will come again'),
      tile('Dead letters', format.count(group.dead_letters), 'since the last reset'),
    ),
    group.blocked_messages.length > 0 && blocked(frame, group, at, again),
    group.blocking_keys.length > 0 && card('Keys that hold others back', table('Keys that hold others back', [...place(frame), ['Messages waiting', (k) => format.count(k.waiting), {number: true}]], group.blocking_keys)),
    group.options.dead_letter_topic.value !== '' && deadLettersCard(frame, group, signal),
    card('Partitions', table('Partitions', [['Partition', (p) => String(p.partition_id)], ['Stored offset', (p) => String(p.stored_offset ?? '–'), {number: true}], ...FIGURES], group.partitions)),
    optionsCard(group, at, manages, again),
  );
  return {title: `Group ${group.name}`, node};
}

function problems(group) {
  return [
    group.pause_reason,
    group.lost > 0 && `Deleted or damaged before the group had finished: ${format.plural(group.lost, 'message')}.`,
    group.holds_back_retention && 'Messages that are due for deletion are kept for this group.',
    ...group.partitions.map((p) => p.hindrance && `Partition ${p.partition_id}: ${p.hindrance}`),
  ].filter(Boolean);
}

const where = (message) => `offset ${message.offset} of partition ${message.partition_id}`;

/** Columns that say which message is meant. */
function place(frame) {
  return [
    ['Partition', (m) => String(m.partition_id)],
    ['Offset', (m) => h('a', {href: `#${frame.at}?partition=${m.partition_id}&from=offset&value=${m.offset}`, 'aria-label': `Show ${where(m)}`}, String(m.offset))],
    ['Key', (m) => h('span', {class: 'verbatim'}, valueText(m.key ?? ''))],
  ];
}

function blocked(frame, group, at, again) {
  const decide = (message, verb) => post(`${at}/blocked/${message.partition_id}/${message.offset}/${verb}`);
  const retry = async (message) => {
    await attempt(() => decide(message, 'retry'), 'The message will be delivered again.');
    again();
  };
  const skip = (message) =>
    dialog('Skip the message', (close) =>
      form(
        h('p', {}, `The group will go on without ${where(message)}. The message stays in the topic.`),
        'Skip',
        async () => {
          await decide(message, 'skip');
          close();
          notice('The message was skipped.');
          again();
        },
        {kind: 'danger', extra: [button('Cancel', close)], label: 'Skip the message'},
      ),
    );
  const buttons = (m) => h('span', {class: 'row-actions'}, button('Retry', () => retry(m), {kind: 'small', 'aria-label': `Retry ${where(m)}`}), button('Skip', () => skip(m), {kind: 'small', 'aria-label': `Skip ${where(m)}`}));
  const columns = [...place(frame), ['Reason', (m) => m.reason], ['Deliveries', (m) => format.count(m.delivery_count), {number: true}], ...(frame.allows('manage_topics') ? [['', buttons, {number: true}]] : [])];
  const listed = group.blocked_messages.length;
  return card(
    'Blocked messages',
    h('p', {class: 'hint'}, 'These dead letters hold back what must follow them, until you retry or skip them.', group.blocked > listed && ` These are ${listed} of ${format.count(group.blocked)}.`),
    table('Blocked messages', columns, group.blocked_messages),
  );
}

function pauseButton({paused}, at, again) {
  return button(paused ? 'Resume' : 'Pause', async () => {
    await attempt(() => put(at, {options: {paused: !paused}}), paused ? 'The group was resumed.' : 'The group was paused. Open claims can still be finished.');
    again();
  });
}

function reset(group, at, again) {
  const time = field('Time (UTC)', input('time', {placeholder: '2026-12-31 10:00 or 15m ago'}));
  const to = choice('Continue from', 'from', RESETS, 'first');
  time.hidden = true;
  to.addEventListener('change', ({target}) => {
    time.hidden = target.value !== 'time';
  });
  dialog('Reset the group', (close) =>
    form(
      [h('p', {}, 'This moves the group in every partition and ends its open claims. It cannot be undone.'), to, time, field(['Type ', h('strong', {class: 'verbatim'}, group.name), ' to confirm'], input('confirm', {required: true}))],
      'Reset',
      async (values) => {
        if (values.confirm !== group.name) {
          throw new Error('The name doesn’t match.');
        }
        await post(`${at}/reset`, {to: values.from === 'time' ? rfc3339(values.time.trim()) : values.from});
        close();
        notice('The group was reset.');
        again();
      },
      {kind: 'danger', extra: [button('Cancel', close)], label: 'Reset the group'},
    ),
  );
}

function rfc3339(typed) {
  const micros = format.microsOf(typed);
  if (micros === null) {
    throw new Error(`"${typed}" is not a date and time. Examples: 2026-12-31 10:00:00, 15m ago, 2h ago.`);
  }
  return format.time(micros).replace(' UTC', 'Z').replace(' ', 'T');
}
