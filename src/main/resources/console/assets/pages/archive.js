// SPDX-License-Identifier: Apache-2.0
// The archive: whether it works, how far it is behind, and which moments can be restored. The page refreshes itself.
import * as format from '../format.js';
import {get} from '../api.js';
import {h} from '../dom.js';
import {refreshing} from '../repeat.js';
import {card, empty, facts, heading, pill, tile} from '../ui.js';

const REFRESH_EVERY_MILLIS = 3_000;
const STATES = {
  starting: {tone: 'warn', text: 'The first upload is not complete.'},
  running: {tone: 'good', text: 'New messages are being copied.'},
  failing: {tone: 'bad', text: 'The last attempt failed. The server keeps trying.'},
  refused: {tone: 'bad', text: 'The archive belongs to another server, so nothing is written to it.'},
};

export async function archivePage({signal}) {
  const live = await refreshing(signal, REFRESH_EVERY_MILLIS, async () => content(await get('/archive', {signal})));
  const note = 'The copy of this server’s data in a second place, from which it can be restored. Times are in UTC.';
  return {title: 'Archive', node: h('div', {}, heading('Archive', {note}), live)};
}

const ago = (iso) => `${format.span(Math.max(0, Date.now() - Date.parse(iso)) / 1000)} ago`;

function content(overview) {
  const {archive} = overview;
  if (!archive) {
    return empty(
      'This server has no archive',
      'Without one, the loss of its storage is the loss of all messages. Set keptlog.archive.url to a directory or an S3 bucket.',
    );
  }
  const known = STATES[archive.state] ?? {tone: 'plain', text: ''};
  const tone = known.tone === 'good' && (!archive.protects || archive.problems.length > 0) ? 'warn' : known.tone;
  const {messages, bytes, age_millis: ageMillis} = archive.behind;
  const isCurrent = Number(messages) === 0;
  const whenCurrent =
    archive.state === 'running' ? 'All messages are archived.' : 'No message waits, but the archive does not work.';
  return [
    h(
      'div',
      {class: 'tiles'},
      tile('State', pill(archive.state, tone), known.text),
      tile(
        'Last commit',
        archive.last_commit ? ago(archive.last_commit) : '–',
        archive.last_commit ? isCurrent && 'An idle server makes none.' : 'There is none yet.',
      ),
      tile(
        'Lag',
        isCurrent ? 'none' : format.span(Number(ageMillis) / 1000),
        isCurrent ? whenCurrent : `${format.plural(messages, 'message')}, ${format.bytes(bytes)}`,
      ),
      tile(
        'Last verified',
        archive.last_verified ? ago(archive.last_verified) : '–',
        archive.last_verified ? 'It was read back and found intact.' : 'It has not been read back yet.',
      ),
    ),
    card(
      'Failures and problems',
      archive.problems.length === 0
        ? h('p', {class: 'hint'}, 'There are none now.')
        : archive.problems.map((problem) => h('p', {class: 'reason'}, problem)),
    ),
    h('div', {class: 'columns'}, restorable(overview), place(overview)),
  ];
}

function restorable({archive, restorable_from: from, restorable_from_unknown: unknown, keep_seconds: keep}) {
  return card(
    'What can be restored',
    facts([
      ['Oldest moment', from ? format.isoTime(from) : unknown ? 'not known' : 'none'],
      ['Newest moment', archive.last_commit ? format.isoTime(archive.last_commit) : 'none'],
      keep && ['Moments are kept for', format.span(keep)],
    ]),
    unknown && h('p', {class: 'reason'}, unknown),
    h(
      'p',
      {class: 'hint'},
      'To see the moments between them, run ',
      h('span', {class: 'verbatim'}, 'keptlog archive list'),
      '.',
    ),
  );
}

function place({archive, location, system_user: user}) {
  return card(
    'Place',
    facts([
      location && ['Location', h('span', {class: 'verbatim'}, location)],
      user && ['Written as the system user', h('span', {class: 'verbatim'}, user)],
      ['Survives the loss of the server', archive.protects ? pill('yes', 'good') : pill('no', 'bad')],
      ['Keeps out a second server', archive.single_writer ? pill('no', 'warn') : pill('yes', 'good')],
    ]),
  );
}
