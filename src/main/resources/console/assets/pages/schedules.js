// SPDX-License-Identifier: Apache-2.0
// The tab with a topic's schedules.
import {schedulesCard} from '../schedules.js';
import {readTopic, topicFrame} from '../topic-frame.js';

/** @param {{params: Record<string, string>, signal: AbortSignal}} page */
export async function schedulesPage({params, signal}) {
  const frame = await readTopic(params, signal);
  return {
    title: `Schedules of ${frame.topic.name}`,
    node: topicFrame(frame, '/schedules', schedulesCard(frame.at, signal)),
  };
}
