// SPDX-License-Identifier: Apache-2.0
// The consumer groups of all topics that the user may see, and how far each is behind.
import {get} from '../api.js';
import {h} from '../dom.js';
import {groupColumns} from '../groups.js';
import {ICONS} from '../icons.js';
import {button, empty, heading, listByName} from '../ui.js';

const topicName = (group) => `${group.stream_name}/${group.topic_name}`;

export async function groupsPage({signal, again}) {
  const {groups, more} = await get('/consumer-groups', {signal});
  const columns = groupColumns(['Topic', (g) => h('a', {href: `#/streams/${g.stream_id}/topics/${g.topic_id}`}, topicName(g))]);
  const node = h(
    'div',
    {},
    heading('Groups', {actions: [button('Refresh', again, {picture: ICONS.refresh})], note: 'The workers of a group share the messages of a topic. Lag counts the messages that they have not finished.'}),
    more && h('p', {class: 'reason'}, 'There are more groups than can be listed. Each topic lists its own on the Consumers tab.'),
    groups.length === 0 ? empty('No groups yet', 'Create one with keptlog group create, or through the API.') : listByName('Groups', columns, groups, (g) => `${g.name} ${topicName(g)}`),
  );
  return {title: 'Groups', node};
}
