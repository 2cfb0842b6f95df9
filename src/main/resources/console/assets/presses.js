// SPDX-License-Identifier: Apache-2.0
// Makes one press of a button act once.

/**
 * Makes a button ignore presses until the promise that its listener has returned is settled.
 *
 * @param {HTMLButtonElement} control
 * @param {(event: MouseEvent) => unknown} listener
 */
export function onPress(control, listener) {
  control.addEventListener('click', async (event) => {
    if (isBusy(control)) {
      return;
    }
    const result = listener(event);
    if (result instanceof Promise) {
      await whileBusy(control, () => result);
    }
  });
}

/** @param {HTMLButtonElement} control */
export const isBusy = (control) => control.ariaDisabled === 'true';

/**
 * Marks a button as busy while the action runs. A button that is really disabled would lose the focus.
 *
 * @param {HTMLButtonElement} control
 * @param {() => unknown} action
 */
export async function whileBusy(control, action) {
  control.ariaDisabled = 'true';
  try {
    await action();
  } finally {
    control.ariaDisabled = null;
  }
}

/**
 * Drops the second click of a double click on a button, and the repeats of an Enter key that is held down. The whole document is guarded,
 * because the first press may have put another button or a dialog in that place. A button with the attribute `data-repeatable`, such as
 * "Next", takes every click.
 */
export function ignoreRepeatedPresses() {
  let beganOnButton = false;
  const guard = (/** @type {MouseEvent} */ event) => {
    const isOnButton = event.target.closest?.('button:not([data-repeatable])') instanceof Element;
    if (event.detail === 1) {
      beganOnButton = isOnButton;
    } else if (event.detail > 1 && (beganOnButton || isOnButton)) {
      drop(event);
    }
  };
  // The second mousedown would take the focus from the dialog that the first click has opened.
  document.addEventListener('mousedown', guard, {capture: true});
  document.addEventListener('click', guard, {capture: true});
  document.addEventListener(
    'keydown',
    (event) => {
      if (
        event.repeat &&
        event.key === 'Enter' &&
        event.target.matches('input, select, button:not([data-repeatable])')
      ) {
        drop(event);
      }
    },
    {capture: true},
  );
}

/** @param {Event} event */
function drop(event) {
  event.preventDefault();
  event.stopPropagation();
}
