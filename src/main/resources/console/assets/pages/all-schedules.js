// SPDX-License-Identifier: Apache-2.0
// The schedules of all topics that the user may manage.
import {get, path} from '../api.js';
import {cutNote} from '../cut-note.js';
import {h, update} from '../dom.js';
import {repeat} from '../repeat.js';
import {schedulesTable} from '../schedule-table.js';
import {emptyList, scopeNote} from '../scope.js';
import {card, errorBox, field, filterInput, heading} from '../ui.js';

const SCOPE = {noun: 'schedules', needs: ['read_topics', 'poll_messages', 'manage_jobs']};
const REFRESH_EVERY_MILLIS = 5_000;
/** Longer lists get a filter. */
const UNFILTERED_MAX = 10;

/** @param {{signal: AbortSignal}} page */
export async function allSchedulesPage({signal}) {
  const [stale, list] = [h('div', {}), h('div', {class: 'schedules'})];
  const wanted = filterInput('Schedules', show);
  const filter = h('div', {class: 'list-head'}, field('Name or topic contains', wanted));
  let reply = await get('/schedules', {signal});

  function show() {
    const all = reply.topics.flatMap((one) =>
      one.schedules.map((schedule) => ({
        ...schedule,
        topic: path`/streams/${one.stream_id}/topics/${one.topic_id}`,
        topicName: `${one.stream_name}/${one.topic_name}`,
      })),
    );
    const found = all.filter((one) =>
      `${one.name} ${one.topicName}`.toLowerCase().includes(wanted.value.trim().toLowerCase()),
    );
    filter.hidden = all.length <= UNFILTERED_MAX && wanted.value === '';
    update(
      list,
      cutNote(
        {noun: 'schedule', shown: all.length, more: reply.more},
        'Each topic lists its own on the tab Schedules.',
      ),
      all.length === 0
        ? emptyList(
            SCOPE,
            'A schedule makes one job at each of its times. Create one on a queue’s page, or on a topic’s tab Schedules.',
          )
        : card(
            null,
            found.length === 0 ? h('p', {class: 'no-jobs'}, 'No schedule matches.') : schedulesTable(found, refresh),
          ),
      all.length > 0 && scopeNote(SCOPE),
    );
  }

  async function refresh() {
    try {
      reply = await get('/schedules', {signal});
      update(stale);
      show();
    } catch (e) {
      if (!signal.aborted) {
        update(stale, errorBox({message: `This page is out of date. ${e.message}`, code: e.code}));
      }
    }
  }

  show();
  repeat(signal, REFRESH_EVERY_MILLIS, refresh);
  const note = 'Times are in each schedule’s own zone. To create a schedule, open its queue or its topic.';
  return {title: 'Schedules', node: h('div', {}, heading('Schedules', {note}), stale, filter, list)};
}
