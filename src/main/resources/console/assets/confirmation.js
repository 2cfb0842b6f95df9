// SPDX-License-Identifier: Apache-2.0
// The confirmation of a dangerous step. It loads the step's effects when it opens and again when it is confirmed, and asks again if they
// have grown, or if an earlier try may already have done the step.
import * as format from './format.js';
import {ApiError, call} from './api.js';
import {fill, h} from './dom.js';
import {Outdated} from './error-text.js';
import {isTypedName, withVisibleSpaces} from './name-text.js';
import {button, dialog, errorBox, field, form, input} from './ui.js';

/** A count may exceed what the dialog has shown by this factor, because that of a busy topic never stands still. */
const GROWTH_MAX = 1.1;
const NAMES_SHOWN_MAX = 10;

/**
 * One thing that a step does.
 *
 * @typedef {object} Effect
 * @property {string} text whole sentences
 * @property {string} [kind] is equal for two effects that are the same one, counted at different times. The default is the text
 * @property {number | string | bigint} [count] how much it affects. An effect with the count 0 is left out
 * @property {string[]} [names] what it affects. An effect with no names is left out
 */
/** @typedef {Effect | false | null | undefined | Effects[]} Effects */

/**
 * Opens the dialog. The promise is settled when the dialog shows the effects, or why it cannot.
 *
 * @param {object} step
 * @param {string} step.title
 * @param {string} step.text what is true of the step in any case
 * @param {string} step.verb the text of the button
 * @param {string} [step.name] what the user must type, for a step that cannot be undone
 * @param {() => Promise<Effects>} step.load reads the effects from the server
 * @param {HTMLElement[]} [step.fields] are shown below the effects
 * @param {{at: string, changed: string}} [step.tagged] for a purge, which the server does only with the right tag: the
 *   path that has this tag, and what another tag means, such as "the topic was purged"
 * @param {boolean} [step.checksItself] whether `act` itself refuses to do the step a second time
 * @param {(values: Record<string, string>, condition: Record<string, string>) => Promise<unknown>} step.act gets the
 *   values of the fields, and the request headers for `tagged`
 * @returns {Promise<void>}
 */
export async function confirmDanger({title, text, verb, name, load, fields = [], tagged, checksItself = false, act}) {
  const body = h('div', {});
  const element = dialog(title, () => body);
  const close = () => element.close();
  const cancel = button('Cancel', close);
  const list = h('ul', {class: 'effects'});
  const typed = name === undefined ? null : input('confirm', {required: true});
  /** @type {Effect[]} */
  const shown = [];

  /** The purge tag that belongs to the shown effects. */
  let tag;
  /** Whether the last try may have done the step, and a repeat would do it again. */
  let isUnsure = false;

  // The tag is read first, so that it is never newer than the effects.
  const read = async () => ({
    tag: tagged && (await readTag(tagged.at)),
    effects: present(await orUnknown('what this affects', load)),
  });
  const show = (effects, grown) => {
    fill(
      list,
      effects.map((effect) => h('li', {}, grown.includes(effect) ? h('strong', {}, effect.text) : effect.text)),
    );
    shown.push(...effects);
  };

  /** Shows the latest effects, and throws if the user must confirm them anew. */
  function requireSeen(latest, followsLostTry) {
    const isReplaced = tag !== undefined && latest.tag !== undefined && latest.tag !== tag;
    tag = latest.tag ?? tag;
    if (isReplaced || isUnsure) {
      isUnsure = false;
      shown.length = 0;
      show(latest.effects, latest.effects);
      if (typed && followsLostTry) {
        typed.value = '';
      }
      const again = `The list shows what “${verb}” would do now. Confirm again if you want that.`;
      throw isReplaced
        ? new Outdated(`Nothing was done, because ${tagged.changed} after you opened this dialog. ${again}`)
        : new Error(`Nothing was done. ${again}`);
    }
    const grown = latest.effects.filter((effect) => exceeds(effect, shown));
    show(latest.effects, grown);
    if (grown.length > 0) {
      throw new Error(
        `Nothing was done, because the lines in bold have changed. Check them, and press “${verb}” again.`,
      );
    }
  }

  async function submit(values, followsLostTry) {
    if (name !== undefined) {
      requireTypedName(values.confirm, name);
    }
    const latest = await read();
    if (!element.open) {
      return; // The user has cancelled during the count.
    }
    requireSeen(latest, followsLostTry);
    try {
      await act(values, tag === undefined ? {} : {'If-Match': tag});
    } catch (e) {
      isUnsure = e.isInDoubt && tag === undefined && !checksItself;
      throw e;
    }
    close();
  }

  fill(body, withoutForm(h('p', {role: 'status'}, 'Counting…'), cancel));
  cancel.focus();
  try {
    const first = await read();
    ({tag} = first);
    show(first.effects, []);
  } catch (e) {
    fill(body, withoutForm(errorBox(e), cancel));
    cancel.focus();
    return;
  }
  const content = [h('p', {}, text), list, fields, typed && nameField(name, typed)];
  fill(body, form(content, verb, submit, {kind: 'danger', extra: [cancel], label: title}));
  (typed ?? cancel).focus();
}

/**
 * The field in which the user types a name to confirm a step.
 *
 * @param {string} name
 * @param {HTMLInputElement} control
 */
export const nameField = (name, control) =>
  field(['Type ', h('strong', {class: 'verbatim'}, withVisibleSpaces(name)), ' to confirm'], control);

/**
 * @param {string} typed
 * @param {string} name
 */
export function requireTypedName(typed, name) {
  if (!isTypedName(typed, name)) {
    throw new Error('The name doesn’t match.');
  }
}

/** Returns undefined if the server gives no tag, because a step must stay possible on what cannot be read. */
async function readTag(at) {
  const reply = await orUnknown('its tag', () => call('GET', at));
  return reply.headers?.get('Keptlog-Purge-Tag') ?? undefined;
}

const withoutForm = (content, cancel) => h('div', {class: 'counting'}, content, h('div', {class: 'actions'}, cancel));

/**
 * @param {Effects} effects
 * @returns {Effect[]}
 */
const present = (effects) =>
  [effects].flat(Infinity).filter((effect) => effect && Number(effect.count) !== 0 && effect.names?.length !== 0);

const kindOf = (effect) => effect.kind ?? effect.text;

/**
 * Compares with all that the dialog has shown so far, so that a count that goes up and down does not ask forever.
 *
 * @param {Effect} effect
 * @param {Effect[]} shown
 */
function exceeds(effect, shown) {
  const earlier = shown.filter((one) => kindOf(one) === kindOf(effect));
  if (earlier.length === 0) {
    return true;
  }
  const known = new Set(earlier.flatMap((one) => one.names ?? []));
  return (
    earlier.every((one) => Number(effect.count ?? 0) > Number(one.count ?? 0) * GROWTH_MAX) ||
    (effect.names ?? []).some((one) => !known.has(one))
  );
}

/**
 * Turns a count that the server refuses or fails to give into an effect that says so. A damaged topic must still be deletable, and a user
 * may be allowed a step without being allowed to see all that it affects.
 *
 * @template T
 * @param {string} what the end of "Could not check …"
 * @param {() => Promise<T>} load
 * @returns {Promise<T | Effect>}
 */
export async function orUnknown(what, load) {
  try {
    return await load();
  } catch (e) {
    if (e instanceof ApiError && (e.status === 0 || e.status === 403 || e.status >= 500)) {
      return {kind: `unknown: ${what}`, text: `Could not check ${what}. ${e.message}`};
    }
    throw e;
  }
}

/**
 * Names in a sentence, such as "a, b and 12 more".
 *
 * @param {string[]} names
 */
export function listed(names) {
  const rest = names.length - NAMES_SHOWN_MAX;
  return new Intl.ListFormat('en-GB').format(
    rest > 0 ? [...names.slice(0, NAMES_SHOWN_MAX), `${format.count(rest)} more`] : names,
  );
}

/**
 * Finds what a step is about in a list that was just loaded.
 *
 * @template {{name: string}} T
 * @param {T[]} all
 * @param {string} name
 * @returns {T}
 */
export function stillThere(all, name) {
  const found = all.find((one) => one.name === name);
  if (found === undefined) {
    throw new Outdated(`${name} no longer exists.`);
  }
  return found;
}
