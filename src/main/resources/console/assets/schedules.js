// SPDX-License-Identifier: Apache-2.0
// The card with the schedules of one topic or queue.
import {get} from './api.js';
import {h, update} from './dom.js';
import {ICONS} from './icons.js';
import {repeat} from './repeat.js';
import {editSchedule} from './schedule-dialogs.js';
import {schedulesTable} from './schedule-table.js';
import {button, card, errorBox} from './ui.js';

const REFRESH_EVERY_MILLIS = 5_000;

/**
 * A card that refreshes itself.
 * @param {string} topic the topic's path
 * @param {AbortSignal} signal
 */
export function schedulesCard(topic, signal) {
  const at = `${topic}/schedules`;
  const list = h('div', {class: 'schedules'});

  async function refresh() {
    try {
      /** @type {import('./schedule-table.js').Schedule[]} */
      const schedules = await get(at, {signal});
      update(
        list,
        schedules.length === 0
          ? h('p', {class: 'hint'}, 'No schedules. A schedule makes one job at each of its times.')
          : schedulesTable(
              schedules.map((one) => ({...one, topic})),
              refresh,
            ),
      );
    } catch (e) {
      if (!signal.aborted) {
        update(list, errorBox({message: `Could not read the schedules. ${e.message}`, code: e.code}));
      }
    }
  }

  refresh();
  repeat(signal, REFRESH_EVERY_MILLIS, refresh);
  const create = button('Create schedule', () => editSchedule(at, null, refresh), {picture: ICONS.plus});
  return card('Schedules', list, h('div', {class: 'actions'}, create));
}
