// SPDX-License-Identifier: Apache-2.0
// What goes when a stream, a topic or a queue is purged or deleted.
import * as format from './format.js';
import {get, path} from './api.js';
import {mapInBatches} from './batches.js';
import {listed, orUnknown} from './confirmation.js';
import {nameOf, nounOf} from './groups.js';
import {ROOT_ID, currentUser, may} from './permissions.js';

/** @typedef {import('./confirmation.js').Effects} Effects */
/** @typedef {{id: number, name: string, messages_count: number, carried_size?: string}} Topic */

/** Each topic takes a few requests, so a larger stream is looked into only in part. */
const TOPICS_MAX = 200;

const topicPath = (streamId, topicId) => path`/streams/${streamId}/topics/${topicId}`;
const sum = (all, count) => all.reduce((total, one) => total + Number(count(one)), 0);

/**
 * @param {number} streamId
 * @param {boolean} deletes false for a purge
 * @returns {Promise<Effects>}
 */
export async function effectsOnStream(streamId, deletes) {
  const stream = await get(path`/streams/${streamId}`);
  const {topics} = stream;
  return [
    identity('stream', stream),
    deletes &&
      deleted(
        'topic',
        'topics',
        topics.map(({name}) => name),
      ),
    messages(topics),
    await Promise.all([
      orUnknown('its queues and jobs', async () => {
        const {own, cut} = await readGroups(streamId, topics);
        return [jobs(own), deletes && groups(own), cut && onlySome(topics)];
      }),
      deletes && senders(streamId, topics),
      deletes && orUnknown('its SNS topics', async () => snsOfStream(await readSnsTopics(streamId))),
      deletes && orUnknown('its access keys', () => accessKeys(stream)),
    ]),
  ];
}

/**
 * @param {number} streamId
 * @param {number} topicId
 * @param {boolean} deletes false for a purge
 * @returns {Promise<Effects>}
 */
export async function effectsOnTopic(streamId, topicId, deletes) {
  const topic = await get(topicPath(streamId, topicId));
  return [
    identity('topic', topic),
    messages([topic]),
    await Promise.all([
      orUnknown('its queues and jobs', async () => {
        const {own, others, cut} = await readGroups(streamId, [topic]);
        const sources = others.filter((group) => group.options.dead_letter_topic?.value === topic.name);
        const isTarget = own.some((group) => group.gets_dead_letters);
        return [jobs(own), deletes && groups(own), deadLetters(sources.map(nameOf), isTarget || cut, deletes)];
      }),
      deletes && senders(streamId, [topic]),
      deletes && subscriptions(streamId, (subscription) => subscription.topic_id === topic.id),
    ]),
  ];
}

/**
 * @param {number} streamId
 * @param {string} name
 * @returns {Promise<Effects>}
 */
export async function effectsOnQueue(streamId, name) {
  const queue = await get(path`/streams/${streamId}/queues/${name}`);
  if (queue.deletes_topic) {
    return [
      {text: `Its topic ${queue.topic_name} was made for it, and is deleted too.`},
      await effectsOnTopic(streamId, queue.topic_id, true),
    ];
  }
  const sources = queue.dead_letter_sources.map((source) => source.name);
  return [
    {
      kind: `queue ${queue.topic_id} ${queue.group.id}`,
      text: `Its topic ${queue.topic_name} stays, with its messages.`,
    },
    jobs([queue.group]),
    deadLetters(sources, queue.gets_dead_letters, true),
    await subscriptions(streamId, (subscription) => subscription.queue === name),
  ];
}

/** Another name or another time of creation counts as a new effect, because the user has confirmed something else. */
const identity = (noun, {name, created_at: created}) => ({
  text: `The ${noun} ${name} was created at ${format.created(created)}.`,
  kind: `${noun} ${name} ${created}`,
});

const deleted = (one, many, names) => ({
  kind: many,
  names,
  text: `This deletes ${format.plural(names.length, one, many)}: ${listed(names)}.`,
});

const onlySome = (topics) =>
  topics.length > TOPICS_MAX && {text: `Only the first ${TOPICS_MAX} topics were checked for what they contain.`};

/** @param {Topic[]} topics */
function messages(topics) {
  const count = sum(topics, (topic) => topic.messages_count);
  const carried = sum(topics, (topic) => format.bytesOf(topic.carried_size ?? '0 B'));
  return [
    {kind: 'messages', count, text: `This deletes ${format.plural(count, 'message')}.`},
    {
      kind: 'carried',
      count: carried,
      text: `This deletes ${format.bytes(carried)} of older jobs that wait or have a result.`,
    },
  ];
}

/**
 * Returns the groups of these topics, and the stream's other groups. If the server's list of all groups is cut, so is the latter.
 *
 * @param {number} streamId
 * @param {Topic[]} topics
 */
async function readGroups(streamId, topics) {
  const {groups: all, more} = await get('/consumer-groups');
  const ids = new Set(topics.map(({id}) => id));
  const {own = [], others = []} = Object.groupBy(
    all.filter((group) => String(group.stream_id) === String(streamId)),
    (group) => (ids.has(group.topic_id) ? 'own' : 'others'),
  );
  return {own: more ? await readEach(streamId, topics, 'consumer-groups') : own, others, cut: more};
}

/** Joins the lists that these topics have at one path. Each entry gets its topic's name. */
async function readEach(streamId, topics, below) {
  const lists = await mapInBatches(topics.slice(0, TOPICS_MAX), async (topic) =>
    (await get(`${topicPath(streamId, topic.id)}/${below}`)).map((one) => ({...one, topic_name: topic.name})),
  );
  return lists.flat();
}

function jobs(all) {
  const unfinished = (group) => Number(group.lag_messages) + Number(group.scheduled);
  const busy = all.filter((group) => unfinished(group) > 0).toSorted((a, b) => unfinished(b) - unfinished(a));
  const count = sum(busy, unfinished);
  const each = busy.map((group) => `${format.count(unfinished(group))} in ${nameOf(group)}`);
  return [
    {kind: 'jobs', count, text: `This ends ${format.plural(count, 'unfinished job')}: ${listed(each)}.`},
    all.some((group) => !group.complete) && {text: 'Some partitions did not answer, so there may be more jobs.'},
  ];
}

function groups(all) {
  const {queue = [], group = []} = Object.groupBy(all, nounOf);
  return [deleted('queue', 'queues', queue.map(nameOf)), deleted('group', 'groups', group.map(nameOf))];
}

/**
 * @param {string[]} sources the queues and groups that send their dead letters here, as far as the user can see them
 * @param {boolean} mayHaveSources
 * @param {boolean} deletes
 */
function deadLetters(sources, mayHaveSources, deletes) {
  const effect = `The letters here are lost${deletes ? ', and new ones can no longer be moved here' : ''}.`;
  if (sources.length === 0) {
    return mayHaveSources && {text: `Queues that are not listed for you may send their dead letters here. ${effect}`};
  }
  return {kind: 'dead letters', names: sources, text: `The dead letters of ${listed(sources)} come here. ${effect}`};
}

/**
 * @param {number} streamId
 * @param {Topic[]} topics
 */
function senders(streamId, topics) {
  const label = (one) => (topics.length > 1 ? `${one.topic_name}/${one.name}` : one.name);
  const read = (one, many) =>
    orUnknown(`its ${many}`, async () => deleted(one, many, (await readEach(streamId, topics, many)).map(label)));
  return Promise.all([read('inbox', 'inboxes'), read('schedule', 'schedules'), onlySome(topics)]);
}

/** The server lists only the keys of the users whom the current user may change. */
async function accessKeys(stream) {
  const keys = await get(`/access-keys?all=${Boolean(may('manage_users'))}`);
  const names = keys.filter((key) => key.stream === stream.name).map(({name, user}) => `${name} of ${user}`);
  return [
    {
      kind: 'access keys',
      names,
      text: `${format.plural(names.length, 'access key')} will stop working: ${listed(names)}.`,
    },
    currentUser().id !== ROOT_ID && {
      text: 'Users whom you may not change can have further access keys for it, which stop working too.',
    },
  ];
}

/** @returns {Promise<import('./sns.js').Topic[]>} */
async function readSnsTopics(streamId) {
  const all = [];
  for (let more = true; more;) {
    const after = all.length === 0 ? '' : path`?after=${all.at(-1).name}`;
    const page = await get(path`/streams/${streamId}/sns-topics` + after);
    all.push(...page.topics);
    more = page.more && page.topics.length > 0;
  }
  return all;
}

const subscriptionNames = (snsTopics, matches) =>
  snsTopics.flatMap((topic) => topic.subscriptions.filter(matches).map(({queue}) => `${topic.name} to ${queue}`));

const snsOfStream = (snsTopics) => [
  deleted(
    'SNS topic',
    'SNS topics',
    snsTopics.map(({name}) => name),
  ),
  deleted(
    'subscription',
    'subscriptions',
    subscriptionNames(snsTopics, () => true),
  ),
];

/** A subscription outlives its queue, and drops what it should deliver. */
function subscriptions(streamId, matches) {
  return orUnknown('its subscriptions', async () => {
    const names = subscriptionNames(await readSnsTopics(streamId), matches);
    return {
      kind: 'subscriptions',
      names,
      text: `${format.plural(names.length, 'SNS subscription')} will drop all messages: ${listed(names)}.`,
    };
  });
}
