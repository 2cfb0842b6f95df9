// SPDX-License-Identifier: Apache-2.0
// Builds elements. Text only ever becomes a text node: nothing the server says is read as markup.

const SVG = 'http://www.w3.org/2000/svg';
let counter = 0;

/** An id that nothing else in the page has. */
export function uniqueId(prefix) {
  counter += 1;
  return `${prefix}-${counter}`;
}

/**
 * An element. Properties: `class`, `on` (listeners by event), `data` (data attributes); `value`, `checked` and the like are set as
 * properties; everything else is an attribute. Null, undefined and false are left out.
 */
export function h(tag, properties = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(properties)) {
    set(element, name, value);
  }
  return append(element, children);
}

const AS_PROPERTY = new Set(['value', 'checked', 'selected', 'disabled', 'open', 'required', 'autofocus', 'hidden', 'htmlFor']);

function set(element, name, value) {
  if (value === null || value === undefined || value === false) {
    return;
  }
  if (name === 'on') {
    Object.entries(value).forEach(([event, listener]) => element.addEventListener(event, listener));
  } else if (name === 'data') {
    Object.assign(element.dataset, value);
  } else if (name === 'class') {
    element.className = value;
  } else if (AS_PROPERTY.has(name)) {
    element[name] = value;
  } else {
    element.setAttribute(name, value === true ? '' : String(value));
  }
}

function append(element, children) {
  for (const child of children.flat(Infinity)) {
    if (child !== null && child !== undefined && child !== false) {
      element.append(child instanceof Node ? child : String(child));
    }
  }
  return element;
}

/** Replaces everything in an element. */
export function fill(element, ...children) {
  element.replaceChildren();
  return append(element, children);
}

/** Like fill, for a newer version of the same content: the focus stays on the button or link of the same name, or else moves to the heading. */
export function refill(element, ...children) {
  const name = (control) => control.ariaLabel ?? control.getAttribute('href') ?? control.textContent;
  const focused = element.contains(document.activeElement) ? name(document.activeElement) : null;
  fill(element, children);
  if (focused !== null) {
    const same = [...element.querySelectorAll('a, button, summary, [type=checkbox]')].find((control) => name(control) === focused && control.checkVisibility());
    (same ?? document.querySelector('h1'))?.focus({preventScroll: true});
  }
}

/** Like refill, but only if the text has changed, so that a page that refreshes itself does not take away what the user is pointing at. */
export function update(element, ...children) {
  const next = h('div', {}, children);
  if (next.textContent !== element.textContent) {
    refill(element, [...next.childNodes]);
  }
}

/** A picture of one path, for decoration beside text. */
export function svg(path, attributes) {
  const picture = document.createElementNS(SVG, 'svg');
  Object.entries({...attributes, 'aria-hidden': 'true'}).forEach(([name, value]) => picture.setAttribute(name, value));
  const shape = document.createElementNS(SVG, 'path');
  shape.setAttribute('d', path);
  picture.append(shape);
  return picture;
}

export const icon = (path) => svg(path, {viewBox: '0 0 24 24', class: 'icon'});
