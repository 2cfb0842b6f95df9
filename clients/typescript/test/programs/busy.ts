// SPDX-License-Identifier: Apache-2.0
// A worker whose job blocks the event loop for a moment. Node runs it directly, with the installed package.
import { writeSync } from "node:fs";
import { Queue } from "keptlog";

const queue = new Queue("busy");

queue.task("block", () => {
  writeSync(1, "blocking\n");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
  return "finished";
});

await queue.work();
