// SPDX-License-Identifier: Apache-2.0
// The names of streams and topics, for replies that contain only their IDs.
import {get, path} from './api.js';

/** Browsers fail requests when thousands are waiting. */
const REQUESTS_MAX = 50;

/**
 * The streams and topics that the user's permissions name, and the streams in which they may see a group. It needs no permission.
 *
 * @param {AbortSignal} [signal]
 * @returns {Promise<Array<{id: number, name: string, topics: Array<{id: number, name: string}>}>>}
 */
export const ownStreams = (signal) => get('/users/me/streams', {signal});

/**
 * Returns a function that describes a stream, or a topic in it. It uses the ID for one that was deleted or that this user may not see.
 *
 * @param places objects with a stream_id, and perhaps a topic_id
 */
export async function loadNames(places, signal) {
  const names = new Map();
  const topicsOf = Map.groupBy(places.filter((place) => place.stream_id !== null), (place) => String(place.stream_id));
  const remember = (stream) => {
    names.set(String(stream.id), stream.name);
    stream.topics.forEach((topic) => names.set(`${stream.id}/${topic.id}`, topic.name));
  };
  const hidden = [];
  await inBatches([...topicsOf], async ([id, wanted]) => {
    try {
      remember(await get(path`/streams/${id}`, {signal}));
    } catch (e) {
      // A user may see a topic without seeing its stream.
      hidden.push(...(e.status === 403 ? wanted : []));
    }
  });
  if (hidden.length > 0) {
    (await ownStreams(signal)).forEach(remember);
  }
  const unnamed = hidden.filter((place) => place.topic_id !== undefined && !names.has(`${place.stream_id}/${place.topic_id}`));
  await inBatches(unnamed, async ({stream_id: id, topic_id: topic}) => names.set(`${id}/${topic}`, (await get(path`/streams/${id}/topics/${topic}`, {signal})).name));
  return (streamId, topicId) => {
    const [stream, topic] = [names.get(String(streamId)), names.get(`${streamId}/${topicId}`)];
    const where = `stream ${stream ?? `ID ${streamId}`}`;
    if (topicId === undefined) {
      return where;
    }
    return stream && topic ? `${stream}/${topic}` : `${where}, topic ${topic ?? `ID ${topicId}`}`;
  };
}

async function inBatches(all, load) {
  for (let i = 0; i < all.length; i += REQUESTS_MAX) {
    await Promise.allSettled(all.slice(i, i + REQUESTS_MAX).map(load));
  }
}
