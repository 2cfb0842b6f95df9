// SPDX-License-Identifier: Apache-2.0
// What has become of a job: of all that have an ID, or of the one at an offset.
import * as format from '../format.js';
import {get, path} from '../api.js';
import {fill, h} from '../dom.js';
import {nameOf} from '../groups.js';
import {beginSearch, JOBS_MAX, searchAddress} from '../job-search.js';
import {jobWay} from '../job-way.js';
import {repeat} from '../repeat.js';
import {readTopic} from '../topic-frame.js';
import {button, empty, errorBox, heading, problemBox} from '../ui.js';

const REFRESH_EVERY_MILLIS = 2_000;
const JOBS_REFRESHED_MAX = 20;

export async function jobPage({params, signal}) {
  const at = path`/streams/${params.stream}/topics/${params.topic}/consumer-groups/${params.group}`;
  const [{stream, topic}, group, job] = await Promise.all([readTopic(params, signal), get(at, {signal}), get(`${at}${path`/jobs/${params.partition}/${params.offset}`}?payload=base64`, {signal})]);
  const way = jobWay({...job, stream, topic: topic.name, topic_id: topic.id, group: group.name, group_id: group.id, queue: group.options.queue?.value}, true, signal);
  repeat(signal, REFRESH_EVERY_MILLIS, way.refresh);
  const title = `Job ${job.partition_id}:${job.offset}`;
  const crumbs = [['Queues', '#/groups'], [nameOf(group), path`#/groups/${stream.id}/${topic.id}/${group.id}`]];
  // Each copy of a published message has its own message ID.
  const id = job.headers?.['keptlog-sqs-published-id'] ?? job.message_id;
  const actions = id && h('a', {class: 'button', href: searchAddress(id)}, 'Find it in all queues');
  return {title, node: h('div', {}, heading(title, {crumbs, actions}), way.node)};
}

export async function jobSearchPage({query, signal}) {
  const id = query.get('id')?.trim() ?? '';
  if (id === '') {
    return {title: 'Find a job', node: h('div', {}, heading('Find a job'), empty('Which job?', 'Paste a message’s ID, a task’s ID or the ID that Publish returned into the box at the top.'))};
  }
  const search = await beginSearch(id, signal);
  const [cards, status] = [h('div', {}), h('div', {class: 'search-status', role: 'status'})];
  const ways = [];

  function showProgress() {
    const fresh = search.jobs.slice(ways.length, JOBS_MAX).toSorted((a, b) => Date.parse(a.time ?? 0) - Date.parse(b.time ?? 0));
    for (const job of fresh) {
      ways.push(jobWay(job, search.jobs.length === 1, signal));
      cards.append(ways.at(-1).node);
    }
    fill(status, h('p', {class: 'hint'}, 'Searching… ', reach(search)));
  }

  async function goOn() {
    try {
      showProgress();
      await search.goOn(showProgress);
      fill(status, outcome(search, goOn));
    } catch (e) {
      if (!signal.aborted) {
        fill(status, errorBox(e));
      }
    }
  }

  goOn();
  repeat(signal, REFRESH_EVERY_MILLIS, () => Promise.all(ways.slice(0, JOBS_REFRESHED_MAX).map((way) => way.refresh())));
  return {title: `Job ${id}`, node: h('div', {}, heading('Job', {crumbs: [['Queues', '#/groups']], note: h('span', {class: 'verbatim'}, id)}), cards, status)};
}

/** How far back every stream has been searched, if all of them say so. */
function reach({open}) {
  const times = open.map((one) => one.backTo);
  return times.length > 0 && times.every(Boolean) && `It has looked back to ${format.isoTime(times.toSorted((a, b) => Date.parse(b) - Date.parse(a))[0])}.`;
}

function outcome(search, goOn) {
  const {jobs, open, gaps} = search;
  if (jobs.length >= JOBS_MAX) {
    return h('p', {class: 'reason'}, `Only the first ${JOBS_MAX} jobs with this ID are shown.`);
  }
  if (open.length === 0 && gaps.size === 0) {
    return jobs.length === 0 && empty('No job has this ID', 'No message that you may read has it, or no group was given that message. Retention may also have deleted it.');
  }
  return [
    h('p', {class: 'reason'}, jobs.length === 0 ? 'Nothing was found so far, but the search is not complete. ' : 'The search is not complete, so there may be more jobs with this ID. ', reach(search)),
    problemBox([...gaps]),
    open.length > 0 && button('Search further back', goOn, {kind: 'primary'}),
  ];
}
