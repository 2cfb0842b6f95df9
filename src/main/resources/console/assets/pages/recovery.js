// SPDX-License-Identifier: Apache-2.0
// Damage found at startup and how it was handled, and restores.
import * as format from '../format.js';
import {get, path, post} from '../api.js';
import {confirmDanger} from '../confirmation.js';
import {effectsAfterRestore} from '../retention.js';
import {h} from '../dom.js';
import {loadNames} from '../names.js';
import {may} from '../permissions.js';
import {button, dialog, empty, facts, form, heading, notice, pill, table} from '../ui.js';
import {spaced} from '../words.js';

/** More are folded away. */
const ENDS_SHOWN_MAX = 20;

export async function recoveryPage({signal, again}) {
  const reports = (await get('/recovery', {signal})).toReversed();
  const open = reports.filter((r) => r.open);
  const name = await loadNames([...reports, ...reports.flatMap((r) => r.restore?.partitions ?? [])], signal);
  return {
    title: 'Recovery',
    node: h(
      'div',
      {},
      heading('Recovery', {note: 'Damage found at startup and how it was handled, and restores from an archive.'}),
      reports.length === 0
        ? empty('No reports', 'No damage has been found at startup.')
        : [
            h('p', {}, open.length > 0 ? pill(`${format.plural(open.length, 'open report')}`, 'warn') : pill('no open reports', 'good')),
            h('ul', {class: 'reports'}, reports.map((r) => report(r, name, again))),
          ],
    ),
  };
}

function place(r, name) {
  return r.stream_id === null ? 'Journal or data directory' : h('a', {href: `#/streams/${r.stream_id}/topics/${r.topic_id}`}, `${name(r.stream_id, r.topic_id)}, partition ${r.partition_id}`);
}

function restoredEnds(r, name) {
  const columns = [
    ['Partition', (p) => place(p, name)],
    ['May be missing from offset', (p) => String(p.from_offset), {number: true}],
  ];
  const all = r.restore.partitions;
  return all.length > 0 && h('details', {open: r.open && all.length <= ENDS_SHOWN_MAX}, h('summary', {}, `Where ${format.plural(all.length, 'partition')} ended`), table(`Restored partitions of report ${r.id}`, columns, all));
}

function report(r, name, again) {
  const offsets = format.range(r.from_offset, r.to_offset);
  const positions = format.range(r.from_position, r.to_position);
  return h(
    'li',
    {class: 'card report'},
    h('div', {class: 'report-head'}, h('h2', {}, `${spaced(r.found)}: ${spaced(r.action)}`), r.open ? pill('open', 'warn') : pill(r.resolved === null ? 'information' : 'resolved', 'plain')),
    h('p', {}, r.detail),
    r.open && (r.action === 'refused' || (r.action === 'reported' && positions !== null)) && r.stream_id !== null && h('p', {}, 'If ', h('code', {}, 'keptlog verify'), ' confirms the damage, stop the server and restore a backup, or run ', h('code', {}, `keptlog repair --keep-beyond --partition ${r.stream_id}/${r.topic_id}/${r.partition_id} --data-dir DIR`), '. If no later message is intact, use ', h('code', {}, '--cut'), ' instead.'),
    facts([
      ['Where', r.restore ? 'The whole server' : place(r, name)],
      r.restore && ['Restored moment', `${format.isoTime(r.restore.moment)}, commit ${r.restore.commit}`],
      ['When', format.isoTime(r.time)],
      offsets && ['Offsets', offsets],
      positions && ['Bytes in the file', positions],
      ['Acknowledged data affected', r.acknowledged_possible ? [pill('assume yes', 'warn'), ' The server cannot know which of its replies arrived.'] : 'no'],
      r.quarantine_file && ['Copy in', h('span', {class: 'verbatim'}, r.quarantine_file)],
      r.resolved !== null && ['Resolved', format.isoTime(r.resolved)],
      ['Report ID', String(r.id)],
    ]),
    r.restore && restoredEnds(r, name),
    r.open && may('manage_servers') && h('div', {class: 'actions'}, button('Mark as resolved', () => (r.restore ? resolveRestore : resolve)(r, again), {'aria-label': `Mark as resolved: report ${r.id}`})),
  );
}

function resolveRestore(r, again) {
  return confirmDanger({
    title: 'Mark as resolved',
    text: 'Retention then deletes the restored messages that are past the limits of their topics.',
    verb: 'Mark as resolved',
    load: () => effectsAfterRestore(r.restore.partitions),
    act: async () => {
      await post(path`/recovery/${r.id}/resolve`);
      notice(`Report ${r.id} was marked as resolved.`);
      again();
    },
  });
}

function resolve(r, again) {
  dialog('Mark as resolved', (close) =>
    form(
      [
        h('p', {}, 'This repairs nothing. The report stays in the list, but no longer counts as open. Health checks still show damage that has not been repaired.'),
        r.quarantine_file && h('label', {class: 'check'}, h('input', {type: 'checkbox', name: 'delete'}), 'Also delete the copy in the quarantine. This cannot be undone.'),
      ],
      'Mark as resolved',
      async (values) => {
        await post(`${path`/recovery/${r.id}/resolve`}${values.delete ? '?delete_quarantined=true' : ''}`);
        close();
        notice(`Report ${r.id} was marked as resolved.`);
        again();
      },
      {extra: [button('Cancel', close)], label: 'Mark as resolved'},
    ),
  );
}
