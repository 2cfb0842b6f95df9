// SPDX-License-Identifier: Apache-2.0
// One consumer group: its jobs, what holds them up, its figures, its workers and its options. The page refreshes itself.
import * as format from '../format.js';
import {get, path, put} from '../api.js';
import {deadLetterCard} from '../dead-letters.js';
import {fill, h, update} from '../dom.js';
import {optionsCard} from '../group-options.js';
import {groupProblems} from '../group-problems.js';
import {resetGroup} from '../group-reset.js';
import {balance, FIGURES, hasJobs, isPaused, lag, nameOf, nounOf, state} from '../groups.js';
import {ICONS} from '../icons.js';
import {jobBoard} from '../job-board.js';
import {skipBefore} from '../job-decisions.js';
import {jobFigures} from '../job-figures.js';
import {sendJob} from '../job-send.js';
import {keyCards} from '../key-cards.js';
import {withVisibleSpaces} from '../name-text.js';
import {deadLetterLink, queueCard, readQueue} from '../queue.js';
import {schedulesCard} from '../schedules.js';
import {feedersCard} from '../sns.js';
import {repeat} from '../repeat.js';
import {tasksCard} from '../task-figures.js';
import {readTopic} from '../topic-frame.js';
import {attempt, button, card, dialog, errorBox, field, form, heading, input, table, tile} from '../ui.js';
import {workersCard} from '../workers.js';

const REFRESH_EVERY_MILLIS = 2_000;

export async function groupPage({params, query, signal}) {
  const [frame, first] = await Promise.all([
    readTopic(params, signal),
    get(path`/streams/${params.stream}/topics/${params.topic}/consumer-groups/${params.group}`, {signal}),
  ]);
  const at = `${frame.at}/consumer-groups/${first.id}`;
  const manages = frame.allows('manage_topics');
  const managesJobs = frame.allows('manage_jobs');
  const [actions, note] = [h('span', {class: 'actions'}), h('span', {})];
  const [stale, trouble, letters, sum, keys, partitions, feeders, queue, options] = Array.from({length: 9}, () =>
    h('div', {}),
  );
  let latest = first;
  const figures = await jobFigures(`${at}/rates`, signal, () => hasJobs(latest));
  const board = jobBoard({frame, at, group: first, query, signal, hasLetters}, refresh);
  const tasks = tasksCard(at, signal);
  let newest = 0;
  let shownQueue;
  let queueReply;
  /** Only on the page of a dead letter queue. */
  let letterCard = null;

  function hasLetters() {
    return letterCard !== null;
  }

  async function show(group) {
    latest = group;
    await showQueue(group.options.queue?.value);
    update(
      actions,
      frame.allows('send_messages') && !hasLetters() && button('Send a job', () => sendJob(at), {picture: ICONS.send}),
      managesJobs && isPaused(group) && pauseButton(group, false, at, refresh),
      managesJobs && !group.paused && pauseButton(group, true, at, refresh),
      managesJobs &&
        !hasLetters() &&
        button('Skip backlog', () => skipBacklog(group, at, refresh), {kind: 'danger-quiet'}),
      manages && button('Reset', () => resetGroup(frame.at, group, refresh), {kind: 'danger-quiet'}),
    );
    update(
      note,
      state(group, hasLetters()),
      whereItIs(frame, group),
      queueReply && deadLetterLink(frame.stream.id, queueReply),
    );
    update(trouble, groupProblems(group));
    const wait = group.ready_age_seconds > 0 ? format.span(group.ready_age_seconds) : '–';
    const waiting = hasLetters()
      ? [tile('Dead letters', lag(group), 'to send back or skip'), tile('Oldest letter', wait, 'in this queue')]
      : [tile('Lag', lag(group), 'due, not finished'), tile('Longest wait', wait, 'for a worker')];
    update(figures.more, waiting);
    update(sum, balance(group));
    update(keys, keyCards(at, group));
    update(
      partitions,
      card(
        'Partitions',
        table(
          'Partitions',
          [
            ['Partition', (p) => String(p.partition_id)],
            ['Stored offset', (p) => String(p.stored_offset ?? '–'), {number: true}],
            ...FIGURES,
          ],
          group.partitions,
          {compact: true},
        ),
      ),
    );
    update(options, optionsCard(group, queueReply, at, manages, refreshWithQueue));
    await Promise.all([board.refresh(group), letterCard?.refresh(), showFeeders()]);
  }

  async function showFeeders() {
    update(feeders, queueReply && (await feedersCard(frame.stream.id, queueReply.name, signal)));
  }

  async function showQueue(name) {
    if (name === shownQueue) {
      return;
    }
    try {
      const streamId = frame.stream.id;
      queueReply = name && (await readQueue(streamId, name, signal));
      letterCard = queueReply?.gets_dead_letters
        ? deadLetterCard({streamId, queue: queueReply, manages: managesJobs, signal}, refresh)
        : null;
      fill(letters, letterCard?.node);
      fill(queue, queueReply && queueCard(streamId, queueReply, manages));
      shownQueue = name;
    } catch (e) {
      update(queue, errorBox({message: `Could not read the queue. ${e.message}`, code: e.code}));
    }
  }

  function refreshWithQueue() {
    shownQueue = null;
    return refresh();
  }

  async function refresh() {
    const turn = ++newest;
    try {
      const group = await get(at, {signal});
      if (turn === newest) {
        fill(stale);
        await show(group);
      }
    } catch (e) {
      if (turn === newest && !signal.aborted) {
        update(stale, errorBox({message: `This page is out of date. ${e.message}`, code: e.code}));
      }
    }
  }

  await show(first);
  repeat(signal, REFRESH_EVERY_MILLIS, refresh);
  const title = `${nounOf(first) === 'queue' ? 'Queue' : 'Group'} ${withVisibleSpaces(nameOf(first))}`;
  const node = h(
    'div',
    {class: 'group-page'},
    heading(title, {crumbs: [['Queues', '#/groups']], actions, note: [note, tasks.shortcut]}),
    stale,
    trouble,
    letters,
    board.node,
    tasks.node,
    keys,
    figures.node,
    sum,
    workersCard(at, signal),
    partitions,
    feeders,
    managesJobs && frame.allows('send_messages') && schedulesCard(frame.at, signal),
    queue,
    options,
  );
  return {title, node};
}

function whereItIs({stream, topic, at}, group) {
  const link = (href, text) => h('a', {href: `#${href}`}, text);
  if (nounOf(group) === 'group') {
    return [' A group of ', link(at, `${stream.name}/${topic.name}`)];
  }
  return [' In the stream ', stream.hidden ? stream.name : link(`/streams/${stream.id}`, stream.name)];
}

/** Resuming also ends a pause for a time. */
function pauseButton(group, paused, at, again) {
  const noun = nounOf(group);
  const pause = isPaused(group) ? 'Keep paused' : 'Pause';
  return button(paused ? pause : 'Resume', async () => {
    await attempt(
      () => put(at, {options: {paused}}),
      paused ? `The ${noun} was paused. Running jobs can still be finished.` : `The ${noun} was resumed.`,
    );
    await again();
  });
}

function skipBacklog(group, at, again) {
  dialog('Skip the backlog', (close) =>
    form(
      [
        h('p', {}, 'This ends the waiting jobs and dead letters without running them. Jobs for later stay.'),
        field('Sent before (UTC)', input('time', {placeholder: 'Now, or 2026-12-31 10:00, or 15m ago'})),
      ],
      'Count the jobs',
      async (values) => {
        const typed = values.time.trim();
        const before = /^(now)?$/i.test(typed) ? 'now' : format.rfc3339(format.typedMicros(typed));
        close();
        await skipBefore(at, group, before, again);
      },
      {extra: [button('Cancel', close)], label: 'Skip the backlog'},
    ),
  );
}
