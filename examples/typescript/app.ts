// SPDX-License-Identifier: Apache-2.0
import { Hono } from "hono";
import { html } from "hono/html";
import { InvalidInput, JobNotFound } from "keptlog";
import { countPages, reindex, render, reports } from "./tasks.ts";

export const app = new Hono();

const button = (text: string, url: string) => html`<form method="post" action="${url}"><button>${text}</button></form>`;

app.get("/", (c) => c.html(button("Render a report", "/reports?customer=acme&pages=100")));

app.post("/reports", async (c) => {
  const { customer = "", pages } = c.req.query();
  const job = await render.send({ customer, pages }, { key: customer });
  return c.redirect(`/jobs/${job.id}`, 303);
});

app.post("/batches", async (c) => {
  const jobs = (c.req.queries("customer") ?? []).map((customer) => render.prepare({ customer, pages: 2 }));
  const { last } = await reports.sendMany(jobs, { last: countPages.prepare() });
  return c.redirect(`/jobs/${last.id}`, 303);
});

app.put("/customers/:customer", async (c) => {
  const customer = c.req.param("customer");
  await reindex.send({ customer }, { replace: customer, delay: "5s" }); // Many changes give one run.
  return c.body(null, 204);
});

app.get("/customers/:customer/index", async (c) => {
  const { id } = await reindex.named(c.req.param("customer")).status();
  return c.redirect(`/jobs/${id}`, 303);
});

app.get("/jobs/:id", async (c) => {
  const { id, state, ended, result, progress, batch, reason } = await reports.job(c.req.param("id")).status();
  if (!ended) c.header("Refresh", "1");
  const cancel = ended ? "" : button("Cancel", `/jobs/${id}/cancel`);
  return c.html(html`<h1>${state}</h1>${JSON.stringify(result ?? progress ?? batch ?? reason)}${cancel}`);
});

app.post("/jobs/:id/cancel", async (c) => {
  const { id } = await reports.job(c.req.param("id")).cancel();
  return c.redirect(`/jobs/${id}`, 303);
});

app.onError((error, c) => {
  if (error instanceof JobNotFound) return c.text("There is no such job.", 404);
  if (error instanceof InvalidInput) return c.text(error.message, 400);
  throw error;
});
