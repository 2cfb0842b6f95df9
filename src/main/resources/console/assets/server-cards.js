// SPDX-License-Identifier: Apache-2.0
// The cards about the server's disk and its machine.
import * as format from './format.js';
import {h} from './dom.js';
import {card, facts, pill} from './ui.js';
import {DISK} from './words.js';

/** @param {object} durability the reply of /durability */
export function durabilityCard(durability) {
  const found = durability.disk;
  const verdict = found && (DISK[found.verdict] ?? {text: found.verdict, tone: 'plain'});
  return card(
    'Durability',
    facts([
      ['Storage faults', durability.faults === 0 ? pill('none', 'good') : pill(format.count(durability.faults), 'bad')],
      [
        'Open recovery reports',
        durability.open_reports === 0
          ? pill('none', 'good')
          : h('a', {href: '#/recovery'}, pill(String(durability.open_reports), 'warn')),
      ],
      durability.archive && ['Archive', h('a', {href: '#/archive'}, archiveState(durability.archive))],
      found && ['Disk check', pill(verdict.text, verdict.tone)],
      found && ['File system', found.file_system],
      found?.sync && ['Disk check: fsync p50', format.latency(found.sync.p50_micros / 1e6)],
      found?.sync && ['Disk check: fsync p99', format.latency(found.sync.p99_micros / 1e6)],
      found && found.free_bytes >= 0 && ['Free space', format.bytes(found.free_bytes)],
      Number(durability.quarantine_bytes) > 0 && ['Quarantine', format.bytes(durability.quarantine_bytes)],
    ]),
  );
}

function archiveState({state, protects, problems}) {
  const healthy = state === 'running' && protects && problems.length === 0;
  const otherwise = state === 'failing' || state === 'refused' ? 'bad' : 'warn';
  return pill(state, healthy ? 'good' : otherwise);
}

/** @param {object} stats the reply of /stats */
export function machineCard(stats) {
  return card(
    'Server',
    facts([
      ['Host', stats.hostname],
      ['Uptime', format.duration(stats.run_time)],
      ['CPU', `${Number(stats.cpu_usage).toFixed(0)}%`],
      ['Memory', `${format.size(stats.memory_usage)} of ${format.size(stats.total_memory)}`],
      ['Active clients', format.count(stats.clients_count)],
      ['Operating system', `${stats.os_name} ${stats.os_version ?? ''}`],
    ]),
  );
}
