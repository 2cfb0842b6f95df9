// SPDX-License-Identifier: Apache-2.0
// A topic's options, and what changes or deletes it.
import * as format from '../format.js';
import {call, get, post, remove, warningsOf} from '../api.js';
import {confirmDanger} from '../confirmation.js';
import {effectsOnTopic} from '../deletion-effects.js';
import {h} from '../dom.js';
import {saveChanges} from '../edits.js';
import {Outdated} from '../error-text.js';
import {ICONS} from '../icons.js';
import {limitsInWords, saveWithRetention} from '../retention.js';
import {go} from '../router.js';
import {readTopic, topicFrame} from '../topic-frame.js';
import {NOT_AN_ID, WITH_UNIT, attempt, button, card, dialog, facts, field, form, input, notice} from '../ui.js';
import {RETENTION_LIMITS, TOPIC_OPTIONS, spaced} from '../words.js';

const AS_TEXT = {
  message_expiry: format.retention,
  max_topic_size: format.limitBytes,
  idempotency_window: format.retention,
  segment_size: format.bytes,
  size_of_messages_required_to_save: format.bytes,
  messages_required_to_save: format.count,
  preallocate_segments: (v) => (v === 'true' ? 'yes' : 'no'),
  partition_resize_policy: (v) => (v === 'fixed' ? 'not allowed' : 'allowed'),
};

const EDITABLE_OPTIONS = ['message_expiry', 'max_topic_size', 'stored_compression', 'idempotency_window'];

export async function settingsPage({params, signal, again}) {
  const frame = await readTopic(params, signal);
  return {title: `Settings of ${frame.topic.name}`, node: topicFrame(frame, '/settings', [options(frame, again), frame.allows('manage_topics') && danger(frame, again)])};
}

function options(frame, again) {
  const {topic} = frame;
  const text = (key, option) => [AS_TEXT[key]?.(option.value) ?? option.value, !option.explicit && h('span', {class: 'quiet'}, ' (default)')];
  return card(
    'Settings',
    frame.allows('manage_topics') && h('div', {class: 'actions'}, button('Edit', () => attempt(() => edit(frame.at, again))), button('Add partitions', () => addPartitions(frame, again))),
    facts([
      ['Topic ID', String(topic.id)],
      ['Created', format.created(topic.created_at)],
      ['Partitions', format.count(topic.partitions_count)],
      ['Stored size', format.size(topic.size)],
      ['Size before compression', format.size(topic.original_size ?? topic.size)],
      ...Object.entries(topic.options).map(([key, option]) => [TOPIC_OPTIONS[key]?.label ?? capitalized(spaced(key)), text(key, option)]),
    ]),
  );
}

const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);

function danger({stream, topic, at}, again) {
  const purge = () =>
    confirmDanger({
      title: 'Purge the topic',
      text: 'This deletes all messages of the topic, and the stored offsets of all consumers. The topic stays. This cannot be undone.',
      load: () => effectsOnTopic(stream.id, topic.id, false),
      name: topic.name,
      verb: 'Purge',
      tagged: {at, changed: 'the topic was purged'},
      act: async (values, headers) => {
        await remove(`${at}/purge`, {headers});
        notice('The topic was purged.');
        again();
      },
    });
  const drop = () =>
    confirmDanger({
      title: 'Delete the topic',
      text: 'This deletes the topic with all that it contains. This cannot be undone.',
      load: () => effectsOnTopic(stream.id, topic.id, true),
      name: topic.name,
      verb: 'Delete',
      act: async () => {
        await remove(at);
        notice('The topic was deleted.');
        go(stream.hidden ? '/' : `/streams/${stream.id}`);
      },
    });
  return card('Delete data', h('div', {class: 'actions'}, button('Purge messages', purge, {kind: 'danger-quiet'}), button('Delete topic', drop, {kind: 'danger-quiet', picture: ICONS.trash})));
}

/** Names the consumers for which retention will not wait in the new partitions. It is empty if there are none. */
async function warningOfAdding(at, body) {
  const {headers} = await call('POST', `${at}/partitions`, {body: {...body, dry_run: true}});
  return warningsOf(headers).join(' ');
}

function addPartitions({topic, at}, again) {
  let known = topic.partitions_count;
  let shown = '';
  dialog('Add partitions', (close) =>
    form(
      [field('Number of new partitions', input('partitions_count', {type: 'number', min: 1, max: 1000, value: 1, required: true}), 'Messages with the same key may go to a different partition afterwards, so jobs with names, and jobs with keys in groups that keep an order, may have to finish first.')],
      'Add',
      async (values) => {
        // The route takes no idempotency key, so only the count shows that a try without a reply has succeeded.
        const latest = await get(at);
        const present = latest.partitions_count;
        if (present !== known) {
          known = present;
          again();
          throw new Outdated(`The topic now has ${format.plural(present, 'partition')}. Press Add again if you want more.`);
        }
        const body = {partitions_count: Number(values.partitions_count)};
        const warning = limitsInWords(latest) === '' ? '' : await warningOfAdding(at, body);
        if (warning !== '' && warning !== shown) {
          shown = warning;
          throw new Error(`${warning} Press Add again to go ahead.`);
        }
        await post(`${at}/partitions`, body);
        close();
        notice('The partitions were added.');
        again();
      },
      {extra: [button('Cancel', close)], label: 'Add partitions'},
    ),
  );
}

/** @returns {import('../edits.js').Editable} */
function editable(at) {
  return {
    at,
    fieldsOf: (topic) => ({name: topic.name, ...Object.fromEntries(EDITABLE_OPTIONS.map((key) => [key, topic.options[key]?.value]))}),
    labelOf: (key) => TOPIC_OPTIONS[key]?.label ?? 'Name',
    bodyOf: ({name, ...changed}) => (name === undefined && Object.keys(changed).length === 0 ? null : {name, options: changed}),
  };
}

async function edit(at, again) {
  const topic = await get(at);
  const edits = editable(at);
  const shown = edits.fieldsOf(topic);
  const time = format.retention(topic.message_expiry);
  const size = format.limitBytes(topic.max_topic_size);
  const compression = topic.options.stored_compression?.value ?? 'none';
  const keysKept = format.retention(topic.options.idempotency_window.value);
  dialog('Edit the topic', (close) =>
    form(
      [
        field('Name', input('name', {required: true, ...NOT_AN_ID, value: topic.name})),
        field('Retention time', input('message_expiry', {placeholder: time, ...WITH_UNIT}), `Currently ${time}. Examples: 7 days, 12 hours, unlimited. Leave it empty to keep the current value.`),
        field('Retention size', input('max_topic_size', {placeholder: size}), `Currently ${size}. At least one segment, which is ${format.bytes(topic.options.segment_size.value)}. Examples: 10 GiB, unlimited. Leave it empty to keep the current value.`),
        field(TOPIC_OPTIONS.stored_compression.label, input('stored_compression', {placeholder: compression}), `Currently ${compression}. One of ${TOPIC_OPTIONS.stored_compression.hint} Leave it empty to keep the current value.`),
        field(TOPIC_OPTIONS.idempotency_window.label, input('idempotency_window', {placeholder: keysKept, ...WITH_UNIT}), `Currently ${keysKept}. ${TOPIC_OPTIONS.idempotency_window.hint} Leave it empty to keep the current value.`),
        h('p', {class: 'hint'}, RETENTION_LIMITS, ' The other settings cannot be changed after the topic has been created.'),
      ],
      'Save',
      async (values) => {
        const named = EDITABLE_OPTIONS.map((k) => [k, values[k].trim()]).filter(([, v]) => v !== '');
        await saveWithRetention(at, Object.fromEntries(named), close, async () => {
          await saveChanges(edits, shown, {...shown, name: values.name, ...Object.fromEntries(named)});
          notice('The topic was changed.');
          again();
        });
      },
      {extra: [button('Cancel', close)], label: 'Edit the topic'},
    ),
  );
}
