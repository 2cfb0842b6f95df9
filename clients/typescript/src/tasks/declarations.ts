// SPDX-License-Identifier: Apache-2.0
import { statSync } from "node:fs";
import { fileURLToPath } from "node:url";

/** The code that has made a declaration. */
interface Origin {
  /** The files of the calls that led to it. */
  readonly files: string;
  /** The times at which those files were last changed. */
  readonly versions: string;
  /** The lines and columns of those calls. */
  readonly positions: string;
  /** Whether that code has not yet returned to the event loop or awaited anything. */
  isRunning: boolean;
}

/** A frame of a stack, without those of callers that merely await. A loader may add a query to a file's URL. */
const FRAME = /^ +at (?!async )(?:.*? \()?(.+?)(?:\?.*)?:(\d+:\d+)\)?$/gm;
const FOREIGN_FILE = /^node:|[\\/]node_modules[\\/]/;

/**
 * The names of a queue's tasks, or of its schedules. Two declarations with one name are a mistake, unless a development
 * server such as Vite has loaded the declaring module again and has kept the module with the queue.
 */
export class Declarations {
  readonly #origins = new Map<string, Origin>();

  /** Returns false if the name is taken. */
  tryAdd(name: string): boolean {
    const [earlier, origin] = [this.#origins.get(name), currentOrigin()];
    if (earlier !== undefined && !isReload(earlier, origin)) return false;
    this.#origins.set(name, origin);
    void Promise.resolve().then(() => (origin.isRunning = false));
    return true;
  }
}

/** After a reload, the same code runs again, and it is at the same place unless somebody has edited its file. */
function isReload(earlier: Origin, later: Origin): boolean {
  if (earlier.isRunning || earlier.files === "" || earlier.files !== later.files) return false;
  return earlier.positions === later.positions || earlier.versions !== later.versions;
}

function currentOrigin(): Origin {
  const frames = [...(new Error().stack ?? "").matchAll(FRAME)]
    .map(([, file = "", position]) => ({ file, position }))
    .filter(({ file }) => !FOREIGN_FILE.test(file));
  const files = [...new Set(frames.map(({ file }) => pathOf(file)))];
  const positions = frames.map(({ position }) => position).join();
  return { files: files.join(), versions: files.map(versionOf).join(), positions, isRunning: true };
}

function pathOf(file: string): string {
  return file.startsWith("file:///") ? fileURLToPath(file) : file;
}

function versionOf(path: string): number {
  try {
    return statSync(path).mtimeMs;
  } catch {
    // Code from a bundle or from eval has no file that this process can see.
    return 0;
  }
}
