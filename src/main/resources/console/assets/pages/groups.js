// SPDX-License-Identifier: Apache-2.0
// The queues and other consumer groups of all topics that the user may see, and how far each is behind.
import {get} from '../api.js';
import {cutNote} from '../cut-note.js';
import {h} from '../dom.js';
import {groupColumns, nameOf, PLACE, placeOf} from '../groups.js';
import {ICONS} from '../icons.js';
import {emptyList, scopeNote} from '../scope.js';
import {button, heading, listByName} from '../ui.js';

const SCOPE = {noun: 'queues', needs: ['read_topics', 'manage_jobs']};

export async function groupsPage({signal, again}) {
  const {groups, more} = await get('/consumer-groups', {signal});
  const node = h(
    'div',
    {},
    heading('Queues', {
      actions: [button('Refresh', again, {picture: ICONS.refresh})],
      note: 'SQS queues and other consumer groups. Lag is the sum of the ready, running, retrying, held and dead jobs.',
    }),
    cutNote({noun: 'queue', shown: groups.length, more}, 'Each topic lists its own on the tab Consumers.'),
    groups.length === 0
      ? emptyList(
          SCOPE,
          'Create one on a stream’s page, with keptlog queue create or keptlog group create, or through the API.',
        )
      : listByName('Queues', groupColumns(PLACE), groups, (g) => `${nameOf(g)} ${placeOf(g)}`, {compact: true}),
    groups.length > 0 && scopeNote(SCOPE),
    groups.some((group) => group.gets_dead_letters) &&
      h(
        'p',
        {class: 'hint'},
        'A letter that was moved counts as dead both in its source and in its dead letter queue, but in the lag of neither.',
      ),
  );
  return {title: 'Queues', node};
}
