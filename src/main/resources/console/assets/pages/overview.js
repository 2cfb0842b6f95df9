// SPDX-License-Identifier: Apache-2.0
// The server at a glance: what is wrong; its jobs; throughput, latencies and data at risk in the last hour; contents, durability and the machine.
import * as format from '../format.js';
import {get} from '../api.js';
import {attention} from '../attention.js';
import {cutNote} from '../cut-note.js';
import {fill, h, refill, update} from '../dom.js';
import {boardOf, groupsTable, nameOf, PLACE} from '../groups.js';
import {samples, watch} from '../history.js';
import {jobFigures} from '../job-figures.js';
import {may} from '../permissions.js';
import {library, plot} from '../plot.js';
import {repeat} from '../repeat.js';
import {durabilityCard, machineCard} from '../server-cards.js';
import {card, empty, errorBox, facts, heading, tile} from '../ui.js';

const COUNTS_EVERY_MILLIS = 5_000;
const QUEUES_SHOWN_MAX = 5;
const KIB = 1024;
/** Distances between grid lines that are round in KiB, MiB and GiB. */
const BYTE_STEPS = Array.from({length: 40}, (_, power) => 2 ** power);

export async function overviewPage({signal}) {
  const jobs = h('div', {});
  const tiles = h('div', {class: 'tiles storage'});
  const state = h('div', {});
  const trouble = h('div', {});
  const faults = h('div', {});
  const plots = h('div', {class: 'plots'});
  const node = h('div', {}, heading('Overview', {note: 'The last hour, or since the server started.'}), faults, jobs, h('h2', {class: 'section'}, 'Messages and storage'), tiles, trouble, plots, state);
  showJobs(jobs, signal);
  showPlots(plots, trouble, tiles, signal);
  for (const show of [() => showFindings(faults, signal), () => showState(state, signal)]) {
    show();
    repeat(signal, COUNTS_EVERY_MILLIS, show);
  }
  return {title: 'Overview', node};
}

/** The jobs of all groups that the user may read, and the queues with the most to do. */
async function showJobs(place, signal) {
  const figures = await jobFigures('/consumer-groups/rates', signal);
  const busiest = h('div', {});
  const refresh = async () => {
    try {
      const {groups, more} = await get('/consumer-groups', {signal});
      // The letters of a dead letter queue wait for no worker.
      const working = groups.filter((group) => !group.gets_dead_letters).toSorted((a, b) => b.ready_age_seconds - a.ready_age_seconds || b.lag_messages - a.lag_messages || b.done - a.done);
      const link = cutNote({noun: 'queue', shown: Math.min(working.length, QUEUES_SHOWN_MAX), total: working.length, more}, 'These have the longest waits. ', h('a', {href: '#/groups'}, 'Show all queues'));
      update(figures.more, waitingTiles(working, !more && working.every((group) => group.complete)));
      update(busiest, working.length > 0 && card(null, groupsTable('Queues', working.slice(0, QUEUES_SHOWN_MAX), PLACE), link));
    } catch (e) {
      if (!signal.aborted) {
        update(figures.more, ['Waiting', 'Longest wait'].map((name) => tile(name, '–', 'no current data')));
        // The plots below already say that the server is away.
        update(busiest, e.status !== 0 && errorBox(e));
      }
    }
  };
  const scope = !may('read_topics') && !may('manage_jobs') && h('p', {class: 'hint'}, 'These figures count only the queues that you may read. The permission “Read topics” covers all of them.');
  fill(place, h('h2', {class: 'section'}, 'Jobs'), scope, figures.node, busiest);
  await refresh();
  repeat(signal, COUNTS_EVERY_MILLIS, refresh);
}

/** @param groups the one with the longest wait comes first */
function waitingTiles(groups, complete) {
  const total = (member) => groups.reduce((sum, group) => sum + Number(group[member]), 0);
  const [slowest] = groups;
  const atLeast = complete ? '' : '≥ ';
  const noWait = groups.length === 0 ? 'no queue to count' : 'no job waits';
  return [
    tile('Waiting', `${atLeast}${format.count(total('ready') + total('due_retries'))}`, 'jobs, for a worker'),
    slowest?.ready_age_seconds > 0 ? tile('Longest wait', `${atLeast}${format.span(slowest.ready_age_seconds)}`, ['in ', h('a', {href: boardOf(slowest)}, nameOf(slowest))]) : tile('Longest wait', '–', complete ? noWait : 'the counts are incomplete'),
  ];
}

function showEmptyTiles(tiles, reason) {
  fill(tiles, ['Produced', 'Consumed', 'Acknowledgement latency', 'At risk'].map((name) => tile(name, '–', reason)));
}

function showTiles(tiles, last) {
  if (last === undefined) {
    showEmptyTiles(tiles, 'no data yet');
    return;
  }
  const durability = last.persisted.p99 === null ? 'replicated' : 'persisted';
  const ack = last[durability].p99;
  fill(
    tiles,
    tile('Produced', `${format.rate(last.produced)}/s`, `messages, ${format.bytes(last.producedBytes)}/s`),
    tile('Consumed', `${format.rate(last.consumed)}/s`, 'messages, read or claimed'),
    tile('Acknowledgement latency', format.latency(ack), ack === null ? 'no writes right now' : `p99, ${durability}`),
    tile('At risk', format.plural(last.atRiskMessages, 'message'), last.atRiskMessages === 0 ? 'all that is acknowledged is on disk' : `${format.bytes(last.atRiskBytes)} acknowledged, not on disk yet`),
  );
}

async function showPlots(place, trouble, tiles, signal) {
  showTiles(tiles, samples().at(-1));
  let uPlot;
  try {
    uPlot = await library();
  } catch (e) {
    fill(place, errorBox(e));
    return;
  }
  const all = [
    plot(uPlot, {title: 'Throughput', note: 'Messages per second', least: 10, format: format.rate, series: [{name: 'produced', tone: 'one', value: (s) => s.produced}, {name: 'consumed', tone: 'two', value: (s) => s.consumed}]}),
    plot(uPlot, {title: 'Acknowledgement latency', note: 'p99, from append to acknowledgement', least: 0.001, format: format.latency, series: [{name: 'persisted', tone: 'one', value: (s) => s.persisted.p99}, {name: 'replicated', tone: 'two', value: (s) => s.replicated.p99}]}),
    plot(uPlot, {title: 'fsync latency', note: 'How long the disk takes to store data safely', least: 0.001, format: format.latency, series: [{name: 'p50', tone: 'one', value: (s) => s.sync.p50}, {name: 'p99', tone: 'two', value: (s) => s.sync.p99}]}),
    plot(uPlot, {title: 'Data at risk', note: 'Acknowledged, but not synced. Persisted topics never have any', least: KIB, steps: BYTE_STEPS, format: format.bytes, series: [{name: 'at risk', tone: 'three', value: (s) => s.atRiskBytes}]}),
  ];
  fill(place, all.map((p) => p.figure));
  const redraw = () => {
    all.forEach((p) => p.update(samples()));
    showTiles(tiles, samples().at(-1));
  };
  const recolour = () => all.forEach((p) => p.recolour());
  document.addEventListener('keptlog:theme', recolour);
  signal.addEventListener('abort', () => {
    document.removeEventListener('keptlog:theme', recolour);
    all.forEach((p) => p.stop());
  });
  // The page is in the document only after this turn: plots need its width.
  await new Promise((resolve) => requestAnimationFrame(resolve));
  redraw();
  watch(signal, (problem) => {
    if (problem === null) {
      fill(trouble);
      redraw();
    } else if (problem.status === 403) {
      tiles.hidden = true;
      place.hidden = true;
      fill(trouble, empty('You can’t see the server’s metrics', 'Ask an administrator for the permission “Read servers”.'));
    } else {
      showEmptyTiles(tiles, 'no current data');
      fill(trouble, errorBox(problem));
    }
  });
}

/** The findings matter most when other requests fail or hang, so they wait for none of them. */
async function showFindings(place, signal) {
  try {
    update(place, await attention(signal));
  } catch (e) {
    // The plots below already say that the permission is missing, or that the server is away.
    if (!signal.aborted) {
      update(place, e.status !== 403 && e.status !== 0 && errorBox({message: `Could not check what needs attention. ${e.message}`, code: e.code}));
    }
  }
}

async function showState(place, signal) {
  try {
    const [stats, durability] = await Promise.all([get('/stats', {signal}), get('/durability', {signal})]);
    if (!signal.aborted) {
      refill(place, h('div', {class: 'columns'}, contents(stats), durabilityCard(durability), machineCard(stats)));
    }
  } catch (e) {
    // The plots above already say that the permission is missing, or that the server is away.
    if (!signal.aborted) {
      fill(place, e.status !== 403 && e.status !== 0 && errorBox(e));
    }
  }
}

function contents(stats) {
  return card(
    'Contents',
    facts([
      ['Streams', h('a', {href: '#/streams'}, format.count(stats.streams_count))],
      ['Topics', format.count(stats.topics_count)],
      ['Partitions', format.count(stats.partitions_count)],
      ['Messages', format.count(stats.messages_count)],
      ['Size', format.size(stats.messages_size_bytes)],
      ['Segments', format.count(stats.segments_count)],
    ]),
  );
}
