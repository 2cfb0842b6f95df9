// SPDX-License-Identifier: Apache-2.0
// Everything that is wrong on the server now: its storage, its archive, its cluster and its groups.
import * as format from './format.js';
import {get, path} from './api.js';
import {h, icon} from './dom.js';
import {deadLetters} from './groups.js';
import {ICONS} from './icons.js';
import {loadNames} from './names.js';
import {may} from './permissions.js';
import {clustered} from './server.js';
import {card} from './ui.js';

/** These are the thresholds of the alerts in docs/monitoring. */
const NEARLY_FULL = 0.85;
const WAITING_MAX_SECONDS = 300;
const GROUPS_SHOWN_MAX = 10;

const link = (href, text) => h('a', {href}, text);
const bad = (...content) => ({tone: 'bad', content});
const warn = (...content) => ({tone: 'warn', content});

/** The findings, or a line that says that there are none. What could not be asked is a finding too. */
export async function attention(durability, stats, signal) {
  const unchecked = (what) => (error) => [warn(`${what} could not be checked: ${error.message}`)];
  const [faults, cluster, groups] = await Promise.all([ofStorage(durability, signal), ofCluster(signal).catch(unchecked('The cluster')), ofGroups(signal).catch(unchecked('The groups'))]);
  const all = [faults, ofArchive(durability.archive), ofDisk(durability.disk, stats), cluster, groups].flat(2).filter(Boolean);
  const limited = !may('read_topics') && h('span', {class: 'hint'}, ' Only the groups that you may read are checked.');
  if (all.length === 0) {
    return h('p', {class: 'all-well'}, icon(ICONS.check), h('span', {}, 'Nothing needs attention.', limited));
  }
  const item = ({tone, content}) => h('li', {class: tone}, icon(tone === 'bad' ? ICONS.cross : ICONS.warn), h('span', {}, content));
  return card('Needs attention', h('ul', {class: 'problems findings'}, ['bad', 'warn'].map((tone) => all.filter((one) => one.tone === tone).map(item))), limited);
}

/** The reason of a partition's fault begins with its IDs. They become a link with the names. */
async function ofStorage({faults, fault_reasons: reasons, open_reports: reports}, signal) {
  const parts = reasons.map((reason) => /^partition (?<stream_id>\d+)\/(?<topic_id>\d+)\/(?<partition>\d+)(?<rest>:.*)/s.exec(reason)?.groups);
  const name = await loadNames(parts.filter(Boolean), signal);
  return [
    parts.map((p, i) => (p ? bad(link(`#/streams/${p.stream_id}/topics/${p.topic_id}/durability`, `${name(p.stream_id, p.topic_id)}, partition ${p.partition}`), p.rest) : bad(reasons[i]))),
    faults > reasons.length && bad(`${format.plural(faults - reasons.length, 'more fault')}. GET /actuator/health lists them.`),
    reports > 0 && warn(link('#/recovery', format.plural(reports, 'recovery report')), reports === 1 ? ' is open.' : ' are open.'),
  ];
}

function ofArchive(archive) {
  if (!archive) {
    return [];
  }
  const {state, problems, behind} = archive;
  const stuck = {failing: 'The archive is failing. ', refused: 'The archive refuses this server. '}[state];
  const seconds = Number(behind.age_millis) / 1000;
  return [
    // The first problem of an archive that is stuck is the cause.
    stuck && bad(stuck, problems[0]),
    problems.slice(stuck ? 1 : 0).map((problem) => warn(problem)),
    state === 'starting' && warn('The first upload to the archive is not complete.'),
    seconds > WAITING_MAX_SECONDS && warn(`The archive is ${format.span(seconds)} behind. The loss of the disk would take ${format.plural(behind.messages, 'message')}.`),
  ];
}

function ofDisk(disk, stats) {
  if (!disk) {
    return [];
  }
  const free = format.bytesOf(stats.free_disk_space);
  const used = 1 - free / format.bytesOf(stats.total_disk_space);
  return [
    disk.doubts.map(({reason}) => (disk.verdict === 'volatile' ? bad : warn)('Disk check: ', reason)),
    used > NEARLY_FULL && warn(`The disk is ${Math.floor(used * 100)}% full, and ${format.bytes(free)} are free.`),
  ];
}

async function ofCluster(signal) {
  if (!(await clustered())) {
    return [];
  }
  const [bookies, {without_owner: ownerless}] = await Promise.all([get('/bookies', {signal}), get('/cluster/partitions?without_owner=true', {signal})]);
  return [ownerless > 0 && bad(link('#/cluster', format.plural(ownerless, 'partition')), ' without a broker cannot be used.'), bookies.map(ofBookie)];
}

function ofBookie(bookie) {
  const away = bookie.status === 'away' || bookie.status === 'down';
  const found = [
    away ? 'away' : !bookie.writable && 'read-only',
    bookie.status === 'no_answer' && 'does not answer',
    bookie.journal_sync === 'not_synced' && 'does not fsync',
    bookie.disk_used_ratio > NEARLY_FULL && `disk ${Math.floor(bookie.disk_used_ratio * 100)}% full`,
    bookie.under_replicated_ledgers > 0 && `copies of ${format.plural(bookie.under_replicated_ledgers, 'ledger')} are missing`,
  ].filter(Boolean);
  return found.length > 0 && (away ? bad : warn)('Bookie ', link('#/cluster', bookie.id), `: ${found.join('; ')}.`);
}

async function ofGroups(signal) {
  const {groups, more} = await get('/consumer-groups', {signal});
  const found = groups.map(ofGroup).filter(Boolean).toSorted((a, b) => (b.tone === 'bad') - (a.tone === 'bad'));
  return [
    found.slice(0, GROUPS_SHOWN_MAX),
    found.length > GROUPS_SHOWN_MAX && warn('And ', link('#/groups', format.plural(found.length - GROUPS_SHOWN_MAX, 'more group')), '.'),
    more && warn(`Only the first ${format.count(groups.length)} groups were checked.`),
  ];
}

function ofGroup(group) {
  const dead = deadLetters(group);
  const idle = !group.paused && group.blocked + group.retrying + group.open_claims === 0 && group.lag_seconds > WAITING_MAX_SECONDS;
  const found = [
    group.paused && (group.pause_reason === null ? 'paused' : 'has paused itself'),
    dead > 0 && `${format.plural(dead, 'dead letter')}${group.blocked > 0 ? `, ${format.count(group.blocked)} blocking` : ''}`,
    group.hindered && 'cannot get on in some partition',
    idle && `no job is running, and the oldest has waited for ${format.span(group.lag_seconds)}`,
    group.holds_back_retention && 'holds back retention',
    !group.complete && 'some partition did not answer',
  ].filter(Boolean);
  const tone = dead > 0 || group.hindered || group.pause_reason !== null ? bad : warn;
  return found.length > 0 && tone('Group ', link(path`#/groups/${group.stream_id}/${group.topic_id}/${group.id}`, group.name), ` of ${group.stream_name}/${group.topic_name}: ${found.join('; ')}.`);
}
