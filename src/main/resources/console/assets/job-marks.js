// SPDX-License-Identifier: Apache-2.0
// The headers in which the task libraries describe a payload, and what an edit of that payload leaves of them.
// docs/reference/workers.md has their format.
const MEMBERS = 'keptlog-members';
const MARKS = 'keptlog-marks';
const EACH = '*';
const PIECE_CHARS = 8000;

/**
 * Returns the headers for an edited payload. They no longer list a member that the edit has removed, and no longer call
 * a field unset that it has changed. The libraries' headers are left out if they or a payload cannot be read.
 * @param {object} headers
 * @param {string} original
 * @param {string} edited
 */
export function headersAfterEdit(headers, original, edited) {
  const others = Object.fromEntries(
    Object.entries(headers).filter(([name]) => !/^keptlog-(members|marks(-\d+)?)$/.test(name)),
  );
  try {
    const [before, after] = [JSON.parse(original), JSON.parse(edited)];
    const members = MEMBERS in headers && {
      [MEMBERS]: asciiJson(keptMembers(JSON.parse(headers[MEMBERS]), [before], [after])),
    };
    return {...others, ...members, ...keptMarks(headers, before, after)};
  } catch {
    return others;
  }
}

/**
 * Returns the headers without the list of members, which holds only for the task whose schema has made it.
 * @param {object} headers
 */
export const headersForAnotherTask = (headers) =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => name !== MEMBERS));

/** A listed member that was never in the payload is a default of the sender's schema, so it stays. */
function keptMembers(tree, before, after) {
  const below = (values, step) => values.flatMap((value) => keysOf(value, step).map((key) => value[key]));
  return Object.fromEntries(
    Object.entries(tree)
      .map(([step, inner]) => [step, inner, below(before, step), below(after, step)])
      .filter(([, , old, now]) => old.length === 0 || now.length > 0)
      .map(([step, inner, old, now]) => [step, keptMembers(inner, old, now)]),
  );
}

function keptMarks(headers, before, after) {
  const nameOf = (index) => (index === 0 ? MARKS : `${MARKS}-${index + 1}`);
  let text = '';
  for (let index = 0; nameOf(index) in headers; index++) {
    text += headers[nameOf(index)];
  }
  const kept = JSON.parse(text || '[]').flatMap(([mark, path, runs]) => {
    const places = placesOf(before, path);
    let end = 0;
    const marked = new Map(
      runs?.flatMap((run, index) => places.slice(end, (end += run)).filter(() => index % 2)) ?? places,
    );
    const isSame = (place, value) => JSON.stringify(marked.get(place)) === JSON.stringify(value);
    const newRuns = [0];
    for (const [place, value] of placesOf(after, path)) {
      const isMarked = marked.has(place) && (mark !== 'unset' || isSame(place, value));
      if (isMarked !== (newRuns.length % 2 === 0)) {
        newRuns.push(0);
      }
      newRuns[newRuns.length - 1]++;
    }
    return newRuns.length === 1 ? [] : [[mark, path, newRuns]];
  });
  const pieces = kept.length === 0 ? [] : asciiJson(kept).match(new RegExp(`.{1,${PIECE_CHARS}}`, 'g'));
  return Object.fromEntries(pieces.map((piece, index) => [nameOf(index), piece]));
}

/** Returns a name and the value for each place that a path selects, in the order in which the marks count them. */
function placesOf(payload, path) {
  return path.reduce(
    (found, step) =>
      found.flatMap(([place, value]) => keysOf(value, step).map((key) => [place + JSON.stringify([key]), value[key]])),
    [['', payload]],
  );
}

function keysOf(value, step) {
  if (typeof value !== 'object' || value === null) {
    return [];
  }
  if (Array.isArray(value)) {
    return step === EACH ? [...value.keys()] : [];
  }
  return step === EACH ? Object.keys(value).sort() : [step].filter((name) => Object.hasOwn(value, name));
}

const asciiJson = (value) =>
  JSON.stringify(value).replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
