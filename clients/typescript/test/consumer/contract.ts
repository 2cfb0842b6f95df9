// SPDX-License-Identifier: Apache-2.0
import { Queue, Reject } from "keptlog";

const photos = new Queue("photos", { maxDeliveries: 5, backoff: "2s" });

const resize = photos.task("resize", async (input: { url: string }, job) => {
  job.progress({ step: "download" });
  if (!input.url.endsWith(".png")) throw new Reject("not a photo");
  return { url: `${input.url}?w=200` };
});

const stop = new AbortController();
const working = photos.work({ concurrency: 8, signal: stop.signal });
const job = await resize.send({ url: "cat.png" }, { key: "acme", delay: "1s" });
console.log(job.id, await job.result({ timeout: "30s" }), (await photos.job(job.id).status()).state);
stop.abort();
await working;
