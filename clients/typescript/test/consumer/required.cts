// SPDX-License-Identifier: Apache-2.0
import keptlog = require("keptlog");
import testing = require("keptlog/testing");

const queue = new keptlog.Queue("required");

async function main() {
  const job = await queue.task("double", ({ n }: { n: number }) => 2 * n).send({ n: 21 });
  await testing.drain(queue);
  console.log((await job.result()).toFixed());
}

void main();
