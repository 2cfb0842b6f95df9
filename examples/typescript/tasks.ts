// SPDX-License-Identifier: Apache-2.0
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Reject } from "keptlog";
import { z } from "zod";

export const reports = new Queue("reports", { maxDeliveries: 5, backoff: "2s" });

const schema = z.object({ customer: z.string().min(1), pages: z.coerce.number().int().min(1) });

export const render = reports.task("render", { schema, timeLimit: "10m" }, async ({ customer, pages }, job) => {
  if (pages > 1000) throw new Reject("A report can have at most 1000 pages.");
  for (let page = 1; page <= pages; page++) {
    job.progress({ page, of: pages });
    await sleep(200, null, { signal: job.signal }); // The real work goes here.
  }
  await notify.send({ customer }, { idempotencyKey: job.id });
  return { customer, pages };
});

const notify = reports.task("notify", ({ customer }: { customer: string }, job) => {
  if (job.deliveryCount === 1) throw new Error("The mail server is busy."); // This shows a retry.
  console.log(`Told ${customer} that the report is ready.`);
});

export const countPages = reports.task("countPages", async (_, job) => {
  const rendered = (await job.batch?.results<{ pages: number }>()) ?? [];
  return rendered.reduce((sum, { pages }) => sum + pages, 0);
});

export const reindex = reports.task("reindex", ({ customer }: { customer: string }) => {
  console.log(`Read the present data of ${customer}, and indexed it.`);
});

const input = { customer: "ourselves", pages: 3 };
render.schedule("nightly", { cron: "0 3 * * *", zone: "Europe/Berlin", input, unique: true });
