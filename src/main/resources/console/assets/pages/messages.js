// SPDX-License-Identifier: Apache-2.0
// A topic's messages: browse, search and follow them in all partitions at once.
import * as bytes from '../bytes.js';
import * as format from '../format.js';
import {stringify} from '../json.js';
import {cutNote} from '../cut-note.js';
import {fill, h, icon, refill, update} from '../dom.js';
import {downloadList} from '../download.js';
import {asEvent, headersOf, valueText} from '../event.js';
import {ICONS} from '../icons.js';
import {messageDetails, messageJson} from '../message.js';
import {MessageReader, max, offsetAt, offsets} from '../reader.js';
import {preview} from '../envelope.js';
import {get} from '../api.js';
import {partitionOptions, readTopic, topicFrame} from '../topic-frame.js';
import {button, card, empty, errorBox, field, form, input, notice, select} from '../ui.js';
import {GAP_REASONS} from '../words.js';

const STARTS = [
  ['last', 'Newest'],
  ['first', 'Oldest'],
  ['offset', 'Offset'],
  ['timestamp', 'Time range'],
];
const PAGE = 50;
const LIVE_EVERY_MILLIS = 1_000;
/** Rows that stay in the page while new messages arrive. */
const ROWS_MAX = 500;

export async function messagesPage({params, query, signal}) {
  const frame = await readTopic(params, signal);
  const wish = {
    partition: query.get('partition') ?? 'all',
    from: query.get('from') ?? 'last',
    value: query.get('value') ?? '',
    until: query.get('until') ?? '',
    search: query.get('search') ?? '',
    persisted: query.get('persisted') === 'true',
  };
  const title = `Messages of ${frame.topic.name}`;
  if (frame.topic.partitions.length === 0) {
    return {title, node: topicFrame(frame, '', empty('No partitions', 'Add a partition on the Settings tab to store messages.'))};
  }
  const place = h('div', {});
  let leave = new AbortController();
  // Live stays on from one search to the next.
  const live = {on: false};
  const show = (next) => {
    check(next, frame.topic);
    live.restart = () => show(next).catch((e) => e.name !== 'AbortError' && fill(place, errorBox(e)));
    leave.abort();
    leave = new AbortController();
    return results(place, frame, next, live, AbortSignal.any([signal, leave.signal]));
  };
  const node = topicFrame(frame, '', [controls(frame, wish, show), place]);
  try {
    await show(wish);
  } catch (e) {
    if (e.status !== undefined) {
      throw e;
    }
    // The address asks for something that cannot be; the form can correct it.
    fill(place, errorBox(e));
  }
  return {title, node};
}

function address(frame, wish) {
  const defaults = {partition: 'all', from: 'last', value: '', until: '', search: '', persisted: false};
  const query = new URLSearchParams(Object.entries(wish).filter(([k, v]) => v !== defaults[k]));
  return `#${frame.at}${query.size > 0 ? `?${query}` : ''}`;
}

function controls(frame, wish, show) {
  const from = select('from', STARTS, wish.from);
  const offset = field('Offset', input('offset', {inputmode: 'numeric', placeholder: '0', value: wish.from === 'offset' ? wish.value : ''}));
  const since = field('From (UTC)', input('since', {placeholder: '2026-12-31 10:00 or 15m ago', value: wish.from === 'timestamp' ? wish.value : ''}));
  const until = field('To (UTC)', input('until', {placeholder: 'now', value: wish.until}));
  since.classList.add('time');
  until.classList.add('time');
  const adapt = () => {
    offset.hidden = from.value !== 'offset';
    since.hidden = from.value !== 'timestamp';
    until.hidden = from.value !== 'timestamp';
  };
  from.addEventListener('change', adapt);
  adapt();
  const element = form(
    h(
      'div',
      {class: 'row'},
      h('div', {class: 'field wide'}, h('label', {htmlFor: 'search'}, 'Search'), input('search', {id: 'search', type: 'search', placeholder: 'Payload, key, type, header', value: wish.search})),
      field('Partition', select('partition', [['all', 'All partitions'], ...partitionOptions(frame.topic)], wish.partition)),
      field('Start at', from),
      offset,
      since,
      until,
      h('label', {class: 'check'}, h('input', {type: 'checkbox', name: 'persisted', checked: wish.persisted}), 'Persisted only'),
    ),
    'Search',
    async (values) => {
      const next = {
        partition: values.partition,
        from: values.from,
        value: {offset: values.offset, timestamp: values.since}[values.from]?.trim() ?? '',
        until: values.from === 'timestamp' ? values.until.trim() : '',
        search: values.search.trim(),
        persisted: values.persisted !== undefined,
      };
      await show(next);
      history.pushState(null, '', address(frame, next));
    },
    {label: 'Search messages'},
  );
  return h('section', {class: 'card controls', 'aria-label': 'Search messages'}, element);
}

function check({partition, from, value, until}, topic) {
  if (partition !== 'all' && !topic.partitions.some((p) => String(p.id) === partition)) {
    throw new Error(`This topic has no partition ${partition}.`);
  }
  if (from === 'offset' && !/^\d{1,20}$/.test(value)) {
    throw new Error('The offset must be a whole number, such as 0 or 4711.');
  }
  for (const time of from === 'timestamp' ? [value, until].filter((t) => t !== '') : []) {
    if (format.microsOf(time) === null) {
      throw new Error(`"${time}" is not a date and time. Examples: 2026-12-31 10:00:00, 15m ago, 2h ago, now.`);
    }
  }
  if (from === 'timestamp' && value !== '' && until !== '' && format.microsOf(value) >= format.microsOf(until)) {
    throw new Error('“From” must be earlier than “To”.');
  }
}

/** Shows the first page of what was asked for, and buttons for more. */
async function results(place, frame, wish, live, signal) {
  const newestFirst = wish.from === 'last';
  const rows = h('tbody', {role: 'rowgroup'});
  const shown = [];
  const status = h('p', {class: 'hint', role: 'status', tabindex: '-1'});
  const notes = h('div', {});
  const cut = h('div', {});
  const matches = matcher(wish.search);
  let reader;
  let stopped = false;
  /** The messages that were found but have left the list, and those that Live had no time to look at. */
  let dropped = 0;
  let skipped = 0n;
  const more = button('Load more', () => load());
  const stop = button('Stop', () => {
    stopped = true;
  });
  more.hidden = true;
  stop.hidden = true;

  const add = (messages, atTop) => {
    if (dropped > 0 && !atTop) {
      // These would follow rows that are gone.
      dropped += messages.length;
      return;
    }
    const elements = messages.map((m) => messageRows(frame, m));
    shown[atTop ? 'unshift' : 'push'](...messages);
    if (atTop) {
      rows.prepend(...elements.flat());
      if (shown.length > ROWS_MAX) {
        dropped += shown.length - ROWS_MAX;
        shown.length = ROWS_MAX;
        Array.from(rows.children).slice(2 * ROWS_MAX).forEach((row) => row.remove());
        // It would continue behind the rows that are gone.
        more.hidden = true;
      }
    } else {
      rows.append(...elements.flat());
    }
    table.hidden = shown.length === 0;
  };
  const extent = () =>
    matches === null
      ? {noun: 'message', shown: shown.length, total: reader.total}
      : {noun: 'matching message', shown: shown.length, total: shown.length + dropped, maybeMore: !reader.done || skipped > 0n};
  const tell = () => {
    status.textContent = progress(reader, matches === null ? shown.length : shown.length + dropped, matches !== null, newestFirst, skipped);
    const causes = [dropped > 0 && `Live keeps the newest ${ROWS_MAX}. `, skipped > 0n && `Live has skipped ${format.plural(skipped, 'message')} that arrived too fast. `];
    update(cut, causes.some(Boolean) && cutNote(extent(), causes, 'Turn off Live and search again to see the others.'));
  };
  const arrived = (messages, latest) => {
    add(messages, true);
    reader.total += latest.total;
    reader.looked += latest.looked;
    latest.ends.forEach((end, id) => reader.ends.set(id, end));
    skipped += latest.total - latest.looked;
    tell();
  };
  const load = async () => {
    const pressed = document.activeElement === more;
    const last = rows.lastElementChild;
    stopped = false;
    more.hidden = true;
    stop.hidden = matches === null;
    if (pressed) {
      stop.focus();
    }
    try {
      const goOn = () => {
        add(reader.takeFound(), false);
        tell();
        return !stopped;
      };
      add(await reader.next(PAGE, matches, signal, goOn), false);
      tell();
      fill(notes, reader.gaps.map(gap));
    } catch (e) {
      if (!signal.aborted) {
        add(reader.takeFound(), false);
        tell();
        fill(notes, reader.gaps.map(gap), errorBox(e));
      }
    }
    stop.hidden = true;
    more.hidden = reader.done || dropped > 0;
    more.textContent = matches === null ? 'Load more' : 'Continue search';
    // The keyboard continues with the first new message, unless it has moved elsewhere in the meantime.
    if (pressed && [document.body, more, stop].includes(document.activeElement)) {
      (last?.nextElementSibling?.querySelector('.opener') ?? (more.hidden ? status : more)).focus({preventScroll: true});
    }
  };

  const table = h(
    'table',
    {role: 'table', class: 'data message-table'},
    h('caption', {class: 'hidden'}, `Messages, ${newestFirst ? 'newest' : 'oldest'} first`),
    h('thead', {role: 'rowgroup'}, h('tr', {role: 'row'}, ['Time (UTC)', 'Partition', 'Offset', 'Key', 'Payload', 'Size'].map((t) => h('th', {role: 'columnheader', scope: 'col', class: t === 'Size' && 'number'}, t)))),
    rows,
  );
  const ranges = await wantedRanges(frame, wish, signal);
  reader = new MessageReader(frame.at, ranges, {backwards: newestFirst, persisted: wish.persisted});
  const following = newestFirst && liveSwitch(frame, wish, {live, reader, ranges, matches, show: arrived, notes, left: signal});
  refill(place, card(null, h('div', {class: 'list-head'}, status, h('div', {class: 'actions'}, following, downloads(frame, shown, newestFirst, extent))), cut, notes, table, h('div', {class: 'actions centred'}, more, stop)));
  table.hidden = true;
  if (matches === null) {
    await load();
  } else {
    // A search can take long: the page is shown meanwhile.
    load();
  }
}

/** Buttons that save the messages in the list. Events are saved oldest first, so that they keep their order when they are sent again. */
function downloads(frame, shown, newestFirst, extent) {
  const saver = (text, title, ending, content) =>
    button(text, () => (shown.length === 0 ? notice('There are no messages to download.', 'bad') : downloadList({name: frame.topic.name, ending, content: content()}, extent())), {kind: 'quiet-button', picture: ICONS.download, title});
  const events = () => (newestFirst ? shown.toReversed() : shown).map((m) => stringify(asEvent(m)));
  return [
    saver('Download', 'Download the messages below as events that can be sent again', 'events.json', () => `{"events":[\n${events().join(',\n')}\n]}\n`),
    saver('JSON lines', 'Download the messages below, one on each line, with their keys and headers', 'jsonl', () => shown.map((m) => `${stringify(messageJson(m))}\n`).join('')),
  ];
}

async function wantedPartitions(frame, wish, signal) {
  const {partitions} = await get(frame.at, {signal});
  return partitions.filter((p) => wish.partition === 'all' || String(p.id) === wish.partition);
}

/** The offsets to read in each partition. */
async function wantedRanges(frame, wish, signal) {
  const partitions = await wantedPartitions(frame, wish, signal);
  return Promise.all(
    partitions.map(async (partition) => {
      const {id, context} = partition;
      const {from, to} = offsets(partition);
      if (wish.from === 'offset') {
        return {id, from: max(from, BigInt(wish.value)), to};
      }
      if (wish.from !== 'timestamp') {
        return {id, from, to, context};
      }
      const [first, end] = await Promise.all([wish.value === '' ? from : offsetAt(frame.at, id, format.microsOf(wish.value), signal), wish.until === '' ? to : offsetAt(frame.at, id, format.microsOf(wish.until), signal)]);
      return {id, from: first ?? to, to: end ?? to};
    }),
  );
}

/** Whether a message has this text in its payload, key, content type or headers, in upper or lower case; null when every message does. */
function matcher(search) {
  if (search === '') {
    return null;
  }
  const wanted = search.toLowerCase();
  const has = (text) => text.toLowerCase().includes(wanted);
  // JSON is also found with its escaped characters written out, and whatever the spaces around its punctuation.
  const unescaped = (text) => text.replace(/\\u([0-9a-f]{4})/gi, (_, code) => String.fromCharCode(parseInt(code, 16))).replace(/\\(["/\\])/g, '$1');
  const compact = (text) => unescaped(text).toLowerCase().replace(/\s+/g, ' ').replace(/ ?([{}[\],:]) ?/g, '$1');
  const wantedJson = compact(search);
  const inPayload = (text) => has(text) || has(unescaped(text)) || (/^\s*[{[]/.test(text) && compact(text).includes(wantedJson));
  return (message) =>
    inPayload(bytes.looseText(bytes.fromBase64(message.payload))) ||
    has(valueText(message.event.key ?? '')) ||
    has(message.event.content_type ?? '') ||
    headersOf(message).some(({key, value}) => has(bytes.headerText(key)) || has(bytes.headerText(value)));
}

function progress(reader, found, searched, backwards, skipped) {
  const total = format.count(reader.total);
  if (reader.total === 0n) {
    return 'No messages.';
  }
  if (!searched) {
    return `${format.count(found)} of ${format.plural(reader.total, 'message')}`;
  }
  const matching = `${format.count(found)} found.`;
  if (skipped > 0n) {
    return `${matching} Searched ${format.count(reader.looked)} of ${total} messages.`;
  }
  return reader.done
    ? `${matching} Searched ${reader.total === 1n ? 'the only message' : `all ${total} messages`}.`
    : `${matching} Searched ${format.count(reader.looked)} of ${total} messages${reader.reached === null ? '' : `, ${backwards ? 'back' : 'up'} to ${format.time(reader.reached).slice(0, 19)} UTC`}.`;
}

function gap(gone) {
  const range = format.range(gone.from_offset, gone.to_offset);
  const missing = range === String(gone.from_offset) ? `offset ${range} no longer exists` : `offsets ${range} no longer exist`;
  return h('p', {class: 'reason'}, `Partition ${gone.partition}: ${missing} (${GAP_REASONS[gone.reason] ?? gone.reason}).`);
}

/** Adds new messages at the top while it is on. One request a second tells which partitions have any. */
function liveSwitch(frame, wish, {live, reader, ranges, matches, show, notes, left}) {
  const seen = (id) => reader.ends.get(id) ?? ranges.find((r) => r.id === id)?.[wish.persisted ? 'from' : 'to'];
  let stop = null;
  const toggle = h('button', {type: 'button', role: 'switch', class: 'switch', 'aria-checked': 'false', on: {click: () => (stop === null ? begin() : end())}}, h('span', {class: 'switch-knob', 'aria-hidden': 'true'}), 'Live');
  const end = () => {
    stop.abort();
    stop = null;
    live.on = false;
    toggle.setAttribute('aria-checked', 'false');
  };
  const begin = async () => {
    stop = new AbortController();
    live.on = true;
    toggle.setAttribute('aria-checked', 'true');
    const signal = AbortSignal.any([left, stop.signal]);
    let failed = false;
    while (!signal.aborted) {
      await new Promise((resolve) => setTimeout(resolve, LIVE_EVERY_MILLIS));
      try {
        await look(signal);
        if (failed) {
          fill(notes);
        }
        failed = false;
      } catch (e) {
        if (!signal.aborted) {
          failed = true;
          fill(notes, errorBox(e));
          if (e.status >= 400 && e.status < 500 && e.status !== 429) {
            end();
          }
        }
      }
    }
  };
  const look = async (signal) => {
    // Until the first page is read, it is not known which messages are new.
    if (reader.looked === 0n && !reader.done) {
      return;
    }
    const partitions = await wantedPartitions(frame, wish, signal);
    // After a purge, offsets start at 0 again. The list also starts again when partitions are added or removed.
    if (incarnations(partitions) !== incarnations(ranges)) {
      await live.restart();
      return;
    }
    const fresh = partitions.map((p) => ({id: p.id, from: max(seen(p.id), offsets(p).from), to: offsets(p).to})).filter((r) => r.to > r.from);
    if (fresh.length > 0) {
      const latest = new MessageReader(frame.at, fresh, {backwards: true, persisted: wish.persisted});
      const messages = await latest.next(PAGE, matches, signal);
      if (!signal.aborted) {
        show(messages, latest);
      }
    }
  };
  if (live.on) {
    begin();
  }
  return toggle;
}

const incarnations = (partitions) => partitions.map((p) => `${p.id}:${p.context?.incarnation}`).join();

/** A row, and below it a row with everything, which is made when it is opened. */
function messageRows(frame, message) {
  const content = bytes.fromBase64(message.payload);
  const body = h('td', {role: 'cell', colspan: 6});
  const details = h('tr', {role: 'row', class: 'message-details', hidden: true}, body);
  const opener = h('button', {type: 'button', class: 'opener', 'aria-expanded': 'false'}, icon(ICONS.newer), format.time(message.time).slice(0, 23));
  const toggle = () => {
    details.hidden = !details.hidden;
    opener.setAttribute('aria-expanded', String(!details.hidden));
    if (body.childElementCount === 0) {
      body.append(messageDetails(frame, message, content));
    }
  };
  const cell = (label, ...inside) => h('td', {role: 'cell', data: {label}}, inside);
  const row = h(
    'tr',
    {role: 'row', class: 'message'},
    cell('Time', opener),
    cell('Partition', String(message.partition)),
    cell('Offset', String(message.offset)),
    h('td', {role: 'cell', class: 'key verbatim', data: {label: 'Key'}}, message.event.key !== undefined && valueText(message.event.key)),
    h('td', {role: 'cell', class: 'preview verbatim', data: {label: 'Payload'}}, preview(content)),
    h('td', {role: 'cell', class: 'number', data: {label: 'Size'}}, format.bytes(content.length)),
  );
  row.addEventListener('click', () => {
    // Whoever selects text does not want to open it.
    if (getSelection().isCollapsed) {
      toggle();
    }
  });
  return [row, details];
}
