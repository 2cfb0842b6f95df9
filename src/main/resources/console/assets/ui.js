// SPDX-License-Identifier: Apache-2.0
// The parts that pages are made of.
import {cutNote} from './cut-note.js';
import {fill, h, icon, uniqueId} from './dom.js';
import {adviceFor, isOwnDoing, labelOf, messageOf} from './error-text.js';
import {ICONS} from './icons.js';
import {withVisibleSpaces} from './name-text.js';
import {recall, remember} from './page-state.js';
import {isBusy, onPress, whileBusy} from './presses.js';

const NOTICE_MILLIS = 6_000;
/** Longer lists get a filter. */
const UNFILTERED_MAX = 10;

export function card(title, ...content) {
  const id = uniqueId('card');
  return h('section', {class: 'card', 'aria-labelledby': title ? id : null}, title && h('h2', {id}, title), content);
}

/** The head of a page: where it is, what it is, what can be done. */
export function heading(title, {crumbs = [], actions = [], note} = {}) {
  return h(
    'header',
    {class: 'page-head'},
    crumbs.length > 0 &&
      h('nav', {class: 'crumbs', 'aria-label': 'Breadcrumbs'}, h('ol', {}, crumbs.map(([text, href]) => h('li', {}, h('a', {href}, withVisibleSpaces(text)))))),
    h('div', {class: 'page-title'}, h('h1', {tabindex: '-1'}, typeof title === 'string' ? withVisibleSpaces(title) : title), h('div', {class: 'actions'}, actions)),
    note && h('p', {class: 'note'}, note),
  );
}

/** A word with a tone: good, warn, bad or plain. The tone also has a mark, so that it is not told by colour alone. */
export function pill(text, tone = 'plain') {
  const mark = {good: ICONS.check, warn: ICONS.warn, bad: ICONS.cross}[tone];
  return h('span', {class: `pill ${tone}`}, mark && icon(mark), text);
}

/** A listener that writes or opens a dialog must return its promise, because the button ignores presses until that is settled. */
export function button(text, listener, {kind = '', picture, type = 'button', ...rest} = {}) {
  const element = h('button', {type, class: kind, ...rest}, picture && icon(picture), text);
  if (listener) {
    onPress(element, listener);
  }
  return element;
}

export function empty(title, text, ...actions) {
  return h('div', {class: 'empty'}, h('p', {class: 'empty-title'}, title), h('p', {}, text), actions);
}

/** One figure in a row of the class `tiles`. */
export function tile(name, value, detail) {
  return h('div', {class: 'tile'}, h('span', {class: 'tile-name'}, name), h('span', {class: 'tile-value'}, value), h('span', {class: 'tile-detail'}, detail));
}

/** Names and values side by side. */
export function facts(pairs) {
  return h('dl', {class: 'facts'}, pairs.filter(Boolean).map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value))));
}

/**
 * A table that becomes a list of cards where there is no room. Roles are named, because the cards are no table to the browser any more.
 * Columns: [title, cell(row), {number}]. The cards of a compact table have their cells side by side, and leave out those of the class `zero`.
 */
export function table(caption, columns, rows, {compact = false} = {}) {
  return h(
    'table',
    {role: 'table', class: compact ? 'data compact' : 'data'},
    h('caption', {class: 'hidden'}, caption),
    h('thead', {role: 'rowgroup'}, h('tr', {role: 'row'}, columns.map(([title, , o]) => h('th', {role: 'columnheader', scope: 'col', class: o?.number && 'number'}, title || h('span', {class: 'hidden'}, 'Actions'))))),
    h(
      'tbody',
      {role: 'rowgroup'},
      rows.map((row) =>
        h('tr', {role: 'row'}, columns.map(([title, cell, o]) => h('td', {role: 'cell', class: o?.number && 'number', data: {label: title}}, cell(row)))),
      ),
    ),
  );
}

/** A card with a table of streams, topics or users, sorted by name. */
export function listByName(caption, columns, rows, nameOf = (row) => row.name, style = {}) {
  const {compare} = new Intl.Collator('en', {numeric: true});
  const sorted = rows.toSorted((a, b) => compare(nameOf(a), nameOf(b)));
  const list = h('div', {}, table(caption, columns, sorted, style));
  const status = h('p', {class: 'hint', role: 'status'});
  const filter = () => {
    const found = sorted.filter((row) => nameOf(row).toLowerCase().includes(wanted.value.trim().toLowerCase()));
    status.textContent = `${found.length} of ${rows.length} ${caption.toLowerCase()}`;
    fill(list, found.length > 0 && table(caption, columns, found, style));
  };
  const wanted = filterInput(caption, filter);
  if (wanted.value !== '') {
    filter();
  }
  return card(null, (rows.length > UNFILTERED_MAX || wanted.value !== '') && h('div', {class: 'list-head'}, field('Name contains', wanted), status), list);
}

/** The filter of a list, which still has its text after Back. `list` tells the lists of one page apart. */
export function filterInput(list, changed) {
  const element = input('filter', {type: 'search', value: recall(list)});
  element.addEventListener('input', () => {
    changed();
    remember(list, element.value);
  });
  return element;
}

/** A labelled control with its explanation. */
export function field(label, control, hint) {
  control.id ||= uniqueId('field');
  const hintId = hint ? `${control.id}-hint` : null;
  if (hintId) {
    control.setAttribute('aria-describedby', hintId);
  }
  return h('div', {class: 'field'}, h('label', {htmlFor: control.id}, label), control, hint && h('p', {class: 'hint', id: hintId}, hint));
}

/** A field of the type text or search drops the spaces at its ends when the user has edited it, unless it is `verbatim`. */
export function input(name, {verbatim = false, ...properties} = {}) {
  const element = h('input', {name, type: 'text', autocomplete: 'off', spellcheck: 'false', ...properties});
  if (['text', 'search'].includes(element.type) && !verbatim) {
    element.addEventListener('change', () => {
      element.value = element.value.trim();
    });
  }
  return element;
}

/** The server would read a plain number as an ID, and as microseconds. */
export const NOT_AN_ID = {pattern: '.*\\D.*', title: 'A number would be read as an ID. Add a letter to it.'};
export const WITH_UNIT = {pattern: '.*[A-Za-z].*', title: 'Add a unit, for example 7 days.'};

/** A warning for the top of a page; nothing if there are no problems. */
export function problemBox(problems, ...more) {
  return problems?.length > 0 && h('div', {class: 'error problems'}, icon(ICONS.warn), h('div', {}, problems.slice(0, 3).map((problem) => h('p', {}, problem)), cutNote({noun: 'problem', shown: 3, total: problems.length}), more));
}

export function select(name, options, value, properties = {}) {
  return h('select', {name, ...properties}, options.map(([key, text]) => h('option', {value: key, selected: String(key) === String(value)}, text)));
}

/** A choice whose every option is explained in a sentence. */
export function choice(legend, name, options, value) {
  return h(
    'fieldset',
    {class: 'choice'},
    h('legend', {}, legend),
    Object.entries(options).map(([key, option]) => {
      const id = uniqueId(name);
      return h(
        'label',
        {class: 'option', htmlFor: id},
        h('input', {type: 'radio', name, id, value: key, checked: key === value, 'aria-describedby': `${id}-hint`}),
        h('span', {}, h('strong', {}, option.title), h('span', {class: 'hint', id: `${id}-hint`}, option.text)),
      );
    }),
  );
}

/**
 * What went wrong, and what to do about it.
 *
 * @param sentFrom the form whose request has failed. The message then names its fields by their labels
 */
export function errorBox(error, sentFrom) {
  const message = messageOf(error, sentFrom);
  const label = sentFrom && error.status !== 404 && labelOf(error, sentFrom, error.field);
  const hint = adviceFor(error);
  const code = error.code ? ` (${error.code}${error.status > 0 ? `, ${error.status}` : ''})` : '';
  return h(
    'div',
    {class: 'error', role: 'alert'},
    icon(ICONS.warn),
    h('div', {}, isOwnDoing(error) && h('p', {}, h('strong', {}, 'Your earlier try has probably succeeded, although its reply was lost.')), h('p', {}, message, h('span', {class: 'quiet'}, code)), label && !message.includes(`“${label}”`) && !message.startsWith(`${label}: `) && h('p', {class: 'quiet'}, `Field: ${label}`), hint && h('p', {class: 'quiet'}, hint)),
  );
}

/**
 * A form that sends once at a time and shows what went wrong above its buttons, or in a notice if the user has left it meanwhile.
 * It remembers a try whose reply was lost, so that no later error or notice claims that nothing has happened.
 *
 * @param submit gets the values by name, and whether such a try came before; its promise says when it is over
 */
export function form(fields, submitText, submit, {extra = [], kind = 'primary', label} = {}) {
  const problem = h('div', {class: 'problem'});
  const send = button(submitText, null, {kind, type: 'submit'});
  const element = h('form', {novalidate: true, 'aria-label': label}, fields, problem, h('div', {class: 'actions'}, send, extra));
  let followsLostTry = false;
  // A user who gives up must not return to a page that shows the state before the lost try.
  const reloadPage = () => followsLostTry && !isBusy(send) && dispatchEvent(new HashChangeEvent('hashchange'));
  element.addEventListener('submit', async (event) => {
    event.preventDefault();
    if (isBusy(send)) {
      return;
    }
    const missing = element.querySelector(':invalid:not(fieldset)');
    if (missing) {
      missing.closest('details')?.setAttribute('open', '');
      fill(problem, errorBox({message: `${missing.labels?.[0]?.textContent ?? missing.name}: ${(missing.validity.patternMismatch && missing.title) || missing.validationMessage}`}));
      missing.focus();
      return;
    }
    fill(problem);
    try {
      await whileBusy(send, () => submit(Object.fromEntries(new FormData(element)), followsLostTry));
      followsLostTry = false;
    } catch (e) {
      e.followsLostTry = followsLostTry;
      if (e.isInDoubt && !e.isSafeToRepeat) {
        followsLostTry = true;
        element.closest('dialog')?.addEventListener('close', reloadPage);
      }
      if (element.isConnected) {
        fill(problem, errorBox(e, element));
        problem.scrollIntoView({block: 'nearest'});
      } else if (e.name !== 'AbortError') {
        errorNotice(e);
      }
    }
  });
  return element;
}

/** A window above the page. It replaces an open one of the same title. Escape closes it; the focus goes back to where it was. */
export function dialog(title, build) {
  // A page that refreshes itself may have replaced a busy button with one that could be pressed again.
  [...document.querySelectorAll('dialog[open]')].find((open) => open.firstChild.textContent === title)?.close();
  const id = uniqueId('dialog');
  const before = document.activeElement;
  const element = h('dialog', {'aria-labelledby': id});
  const close = () => element.close();
  element.append(h('h2', {id}, title), ...[build(close)].flat());
  element.addEventListener('close', () => {
    element.remove();
    if (before?.isConnected) {
      before.focus();
    } else if (document.activeElement === document.body) {
      document.querySelector('h1')?.focus({preventScroll: true});
    }
  });
  document.body.append(element);
  element.showModal();
  return element;
}

/** Says that something has happened. */
export function notice(text, tone = 'good') {
  const element = h('div', {class: `notice ${tone}`}, icon(tone === 'good' ? ICONS.check : ICONS.warn), h('span', {}, text));
  // Behind an open dialog, a notice would be dimmed and not read aloud.
  const place = document.querySelector('dialog[open] .notices') ?? document.getElementById('notices');
  place.append(element);
  setTimeout(() => element.remove(), NOTICE_MILLIS);
}

function errorNotice(error) {
  notice([messageOf(error), adviceFor(error), error.code && `(${error.code})`].filter(Boolean).join(' '), 'bad');
}

/** @param what for the notice: payload, token */
export function copyButton(what, text, kind = '') {
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text());
      notice(`The ${what} was copied.`);
    } catch {
      notice('The browser allows copying only over HTTPS or on this machine. Select the text instead.', 'bad');
    }
  };
  return button('Copy', copy, {kind, picture: ICONS.copy});
}

/** Runs an action of a button; what goes wrong is shown as a notice. */
export async function attempt(action, done) {
  try {
    const result = await action();
    if (done) {
      notice(done);
    }
    return result;
  } catch (e) {
    errorNotice(e);
    return undefined;
  }
}
