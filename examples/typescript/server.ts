// SPDX-License-Identifier: Apache-2.0
import { serve } from "@hono/node-server";
import { app } from "./app.ts";

serve({ fetch: app.fetch, hostname: "127.0.0.1", port: Number(process.env.PORT ?? 8000) }, ({ port }) => {
  console.log(`Open http://127.0.0.1:${port}`);
});
