// SPDX-License-Identifier: Apache-2.0
// The fields for a user's permissions, in the forms that create and edit a user.
import {h} from './dom.js';
import {saveChanges} from './edits.js';
import {EVERYWHERE, may} from './permissions.js';
import {roleRows} from './role-rows.js';

/**
 * @typedef {object} PermissionFields
 * @property {HTMLElement[]} nodes
 * @property {() => object} chosen returns the permissions of a new user, as the API takes them
 * @property {() => string[]} removed returns the labels of the fields from which the user has taken a permission
 * @property {(at: string) => Promise<boolean>} save saves what was changed for the user with this path
 */

/**
 * @param {?object} [permissions] what the user has, as the API returns it
 * @param {(streamId: string, topicId?: string) => string} [nameOf] describes the streams and topics that they name
 * @returns {PermissionFields}
 */
export function permissionFields(permissions, nameOf) {
  const placeName = (place) => nameOf(...place.split('/'));
  const rows = roleRows(byPlace(permissions), placeName);
  const boxes = globalBoxes(permissions?.global);
  const ticked = ([key]) => [key, boxes.elements.namedItem(`may.${key}`)?.checked === true];
  const read = () => ({...Object.fromEntries(EVERYWHERE.map(ticked)), ...rows.read()});
  const labelOf = (name) => EVERYWHERE.find(([key]) => key === name)?.[1] ?? rows.labelOf(name) ?? placeName(name);
  const removed = () => {
    const now = read();
    const isKept = ([name, had]) =>
      Array.isArray(had) ? had.every((one) => now[name]?.includes(one)) : !had || now[name];
    return Object.entries(asFields(permissions))
      .filter((entry) => !isKept(entry))
      .map(([name]) => labelOf(name));
  };
  const editable = (at) => ({
    at,
    to: `${at}/permissions`,
    fieldsOf: (user) => asFields(user.permissions),
    labelOf,
    bodyOf: (changes, latest) => ({permissions: asPermissions({...latest, ...changes})}),
  });
  return {
    nodes: [rows.node, boxes],
    chosen: () => asPermissions(read()),
    removed,
    save: (at) => saveChanges(editable(at), asFields(permissions), read()),
  };
}

/** One box for each permission that the current user has and can therefore grant. */
function globalBoxes(granted) {
  return h(
    'fieldset',
    {class: 'choice'},
    h('legend', {}, 'Global permissions'),
    EVERYWHERE.filter(([key]) => may(key)).map(([key, title, text]) =>
      h(
        'label',
        {class: 'check'},
        h('input', {type: 'checkbox', name: `may.${key}`, checked: granted?.[key] === true}),
        h('span', {}, title, h('span', {class: 'hint'}, `: ${text}`)),
      ),
    ),
  );
}

/** The sorted permissions on each stream and topic, by keys such as 3 and 3/7. */
function byPlace(permissions) {
  const held = (rights) =>
    Object.keys(rights)
      .filter((name) => rights[name] === true)
      .toSorted();
  const places = Object.entries(permissions?.streams ?? {}).flatMap(([streamId, stream]) => [
    [streamId, held(stream)],
    ...Object.entries(stream.topics ?? {}).map(([topicId, topic]) => [`${streamId}/${topicId}`, held(topic)]),
  ]);
  return Object.fromEntries(places.filter(([, names]) => names.length > 0));
}

/** Each global permission is a field, and so is each stream and topic. */
function asFields(permissions) {
  const global = EVERYWHERE.map(([key]) => [key, permissions?.global?.[key] === true]);
  return {...Object.fromEntries(global), ...byPlace(permissions)};
}

/**
 * The result names manage_jobs even if it is false. Iggy's clients do not know that permission, so the server keeps it after a
 * request that leaves it out.
 */
function asPermissions(fields) {
  const streams = {};
  for (const [place, names] of Object.entries(fields).filter(([, value]) => Array.isArray(value))) {
    const [streamId, topicId] = place.split('/');
    const rights = Object.fromEntries(names.map((name) => [name, true]));
    const stream = streams[streamId];
    streams[streamId] =
      topicId === undefined ? {...stream, ...rights} : {...stream, topics: {...stream?.topics, [topicId]: rights}};
  }
  return {
    global: Object.fromEntries(EVERYWHERE.map(([key]) => [key, fields[key]])),
    streams: Object.keys(streams).length > 0 ? streams : null,
  };
}
