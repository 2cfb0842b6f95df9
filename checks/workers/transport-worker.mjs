// SPDX-License-Identifier: Apache-2.0
// The TypeScript sender of transport.py, which describes its calls. The argument is the URL of the library's module.
import { createInterface } from "node:readline";

const { Client, Queue, SendUnconfirmed } = await import(process.argv[2]);
const queues = new Map();
const lastJobs = new Map();

createInterface({ input: process.stdin }).on("line", async (line) => {
  const { call, url, stream, token, password, ca, seconds } = JSON.parse(line);
  const queue = queues.getOrInsertComputed(stream, () => {
    const login = password ? { username: "root", password } : { token };
    const client = new Client({ url, ...login, caFile: ca || undefined, retryTimeout: seconds * 1000 });
    return new Queue("rules", { stream, client });
  });
  try {
    if (call === "send") lastJobs.set(stream, await queue.send("act"));
    else await (call === "status" ? lastJobs.get(stream).status() : queue.counts());
    console.log(`@${stream} ok`);
  } catch (error) {
    const outcome = error instanceof SendUnconfirmed ? "unconfirmed" : "failed";
    console.log(`@${stream} ${outcome} ${JSON.stringify(error.message)}`);
  }
});
