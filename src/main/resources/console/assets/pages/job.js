// SPDX-License-Identifier: Apache-2.0
// The page of one job, which follows the job until it has ended.
import {get, path} from '../api.js';
import {h} from '../dom.js';
import {valueText} from '../event.js';
import {nameOf} from '../groups.js';
import {boardAddress, idOf, searchAddress, titleOf} from '../job-names.js';
import {groupPathOf, readJob} from '../job-reading.js';
import {jobWay, REFRESH_EVERY_MILLIS} from '../job-way.js';
import {repeat} from '../repeat.js';
import {readTopic} from '../topic-frame.js';
import {heading} from '../ui.js';

export async function jobPage({params, query, signal}) {
  const at = path`/streams/${params.stream}/topics/${params.topic}/consumer-groups/${params.group}`;
  const wanted = {partition_id: params.partition, offset: params.offset, message_id: query.get('id')};
  const [{stream, topic}, group] = await Promise.all([readTopic(params, signal), get(at, {signal})]);
  // The job is read second, because a group reads ahead to count its jobs, and only then knows this job's last job.
  const job = await readJob(at, wanted, signal);
  const found = {
    ...job,
    stream,
    topic: topic.name,
    topic_id: topic.id,
    group: group.name,
    group_id: group.id,
    queue: group.options.queue?.value,
  };
  const way = jobWay(found, {isOwnPage: true, firstGroup: group}, signal);
  repeat(signal, REFRESH_EVERY_MILLIS, way.refresh);
  const title = titleOf(job);
  const crumbs = [
    ['Queues', '#/groups'],
    [nameOf(group), boardAddress(groupPathOf(found))],
  ];
  // Each copy of a published message has its own message ID.
  const id = job.headers?.['keptlog-sqs-published-id'] ?? idOf(job);
  const note = [
    job.key && [
      h(
        'span',
        {},
        'Key ',
        typeof job.key === 'string'
          ? h('a', {class: 'verbatim', href: searchAddress(job.key, 'key')}, job.key)
          : valueText(job.key),
      ),
      ' · ',
    ],
    id && h('a', {href: searchAddress(id)}, 'Find this job in all queues'),
  ].filter(Boolean);
  return {title, node: h('div', {}, heading(title, {crumbs, note}), way.node)};
}
