// SPDX-License-Identifier: Apache-2.0
// All streams, and the form that creates one.
import * as format from '../format.js';
import {get, post} from '../api.js';
import {h} from '../dom.js';
import {ICONS} from '../icons.js';
import {withVisibleSpaces} from '../name-text.js';
import {ownStreams} from '../names.js';
import {currentUser, inWords, may, namesIn} from '../permissions.js';
import {go} from '../router.js';
import {clustered, optionsOfStreams} from '../server.js';
import {NOT_AN_ID, attempt, button, dialog, empty, field, form, heading, input, listByName, notice, select} from '../ui.js';
import {STREAM_OPTIONS} from '../words.js';

export async function streamsPage({signal}) {
  let streams;
  try {
    streams = await get('/streams', {signal});
  } catch (e) {
    if (e.status !== 403) {
      throw e;
    }
    const own = await ownPlaces(signal);
    if (own.length === 0) {
      const {permissions} = currentUser();
      const text = `Your permissions: ${inWords(permissions, await namesIn(permissions, signal))}. To open a topic here, ask an administrator for the permission to read it.`;
      return {title: 'Streams', node: h('div', {}, heading('Streams'), empty('There is no stream or topic that you may see', text, h('a', {href: '#/tokens'}, 'Your access tokens')))};
    }
    const list = listByName('Streams and topics', [['Name', (p) => h('a', {class: 'strong', href: `#${p.at}`}, withVisibleSpaces(p.name))], ['Kind', (p) => p.kind]], own);
    return {title: 'Streams', node: h('div', {}, heading('Streams', {note: 'You may not list all streams. These are the streams and topics that you may see.'}), list)};
  }
  const create = () => may('manage_streams') && button('Create stream', () => attempt(createStream), {kind: 'primary', picture: ICONS.plus});
  const list =
    streams.length === 0
      ? empty('No streams yet', 'A stream groups topics. Permissions can be granted for a whole stream.', create())
      : listByName(
          'Streams',
          [
            ['Name', (s) => h('a', {class: 'strong', href: `#/streams/${s.id}`}, withVisibleSpaces(s.name))],
            ['ID', (s) => String(s.id), {number: true}],
            ['Topics', (s) => format.count(s.topics_count), {number: true}],
            ['Messages', (s) => format.count(s.messages_count), {number: true}],
            ['Size', (s) => format.size(s.size), {number: true}],
            ['Created (UTC)', (s) => format.time(s.created_at).slice(0, 16)],
          ],
          streams,
        );
  return {title: 'Streams', node: h('div', {}, heading('Streams', {actions: streams.length > 0 ? [create()] : []}), list)};
}

/** The streams and topics that this user's permissions name, and that they may open. */
async function ownPlaces(signal) {
  return (await ownStreams(signal)).flatMap(({id, name, topics}) => [
    ...(may('read_streams', id) ? [{at: `/streams/${id}`, name, kind: 'Stream'}] : []),
    ...topics
      .filter((topic) => may('read_topics', id, topic.id) || may('manage_jobs', id, topic.id))
      .map((topic) => ({at: `/streams/${id}/topics/${topic.id}`, name: topic.name, kind: `Topic in stream ${name}`})),
  ]);
}

function optionControl(option) {
  const name = `option.${option.key}`;
  return option.kind === 'bool'
    ? select(name, [['', 'Server default'], ['true', 'Yes'], ['false', 'No']], '')
    : input(name, {inputmode: 'numeric', placeholder: 'server default'});
}

async function createStream() {
  const options = (await clustered()) ? await optionsOfStreams() : [];
  dialog('Create a stream', (close) =>
    form(
      [
        field('Name', input('name', {required: true, ...NOT_AN_ID}), 'For example shop. To change it later, use “keptlog stream update”.'),
        options.length > 0 && h('details', {}, h('summary', {}, 'Options'), options.map((o) => field(STREAM_OPTIONS[o.key]?.label ?? o.key, optionControl(o), STREAM_OPTIONS[o.key]?.hint ?? o.description))),
      ],
      'Create',
      async (values) => {
        const named = options.map((o) => [o.key, values[`option.${o.key}`].trim()]).filter(([, v]) => v !== '');
        const stream = await post('/streams', {name: values.name, ...(named.length > 0 ? {options: Object.fromEntries(named)} : {})});
        close();
        notice(`Stream ${stream.name} was created.`);
        go(`/streams/${stream.id}`);
      },
      {extra: [button('Cancel', close)], label: 'Create a stream'},
    ),
  );
}
