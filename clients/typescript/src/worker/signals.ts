// SPDX-License-Identifier: Apache-2.0
import { constants } from "node:os";

const SIGNALS = ["SIGTERM", "SIGINT"] as const;
/** How long an application may clean up after its workers have ended, before the signal ends the process after all. */
const CLEANUP_TIME = 5_000;
/** Under npm, one Ctrl-C reaches a program twice, so only a later signal counts as a second one. */
const ECHO_TIME = 500;

/** The functions that stop the running workers. */
const stoppers = new Set<() => void>();
/** A signal that would have ended the process, if the workers had not listened for it. */
let intercepted: NodeJS.Signals | undefined;
let echoTimer: NodeJS.Timeout | undefined;

/**
 * Calls `stop` when the process gets SIGTERM or SIGINT. A second signal has its usual effect.
 *
 * @returns a function to call when the worker has ended
 */
export function stopOnSignals(stop: () => void): () => void {
  // This listener goes first, so that it still counts the application's listeners that were added with `once`.
  if (stoppers.size === 0) SIGNALS.forEach((signal) => process.prependListener(signal, onSignal));
  stoppers.add(stop);
  return () => {
    stoppers.delete(stop);
    if (stoppers.size > 0) return;
    stopListening();
    // Something else may keep the process alive, such as a web server or a handler that ignores its signal.
    const signal = intercepted;
    intercepted = undefined;
    if (signal !== undefined) setTimeout(endProcess, CLEANUP_TIME, signal).unref();
  };
}

function onSignal(signal: NodeJS.Signals): void {
  // An application that listens too has taken charge of ending the process.
  if (process.listenerCount(signal) - signalExitListeners() === 1) intercepted = signal;
  echoTimer ??= setTimeout(stopListening, ECHO_TIME);
  stoppers.forEach((stop) => stop());
}

/**
 * Many packages load signal-exit. Its listeners end the process only if there are no others, so they take charge of
 * nothing. Its versions 3 and 4 publish their numbers here, to recognize each other.
 */
function signalExitListeners(): number {
  const emitters = [
    Reflect.get(process, "__signal_exit_emitter__"),
    Reflect.get(globalThis, Symbol.for("signal-exit emitter")),
  ] as ({ count?: number } | undefined)[];
  return emitters.reduce((sum, emitter) => sum + (emitter?.count ?? 0), 0);
}

function endProcess(signal: NodeJS.Signals): void {
  // The kernel ignores a signal for which process 1 has no handler. The code is the one that a shell would report.
  if (process.pid === 1) process.exit(128 + constants.signals[signal]);
  process.kill(process.pid, signal);
}

function stopListening(): void {
  clearTimeout(echoTimer);
  echoTimer = undefined;
  SIGNALS.forEach((signal) => process.off(signal, onSignal));
}
