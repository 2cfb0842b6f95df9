// SPDX-License-Identifier: Apache-2.0
// Places one order with the guide's set-up, and ends at once in the way that its argument names.
import { outbox, placeOrder, pool, ship } from "../recipes/orders.js";

const [, , end, n] = process.argv;
if (end === "caller") {
  const client = await pool.connect();
  await client.query("BEGIN");
  await ship.send({ n: Number(n) }, { transaction: client });
  await client.query("COMMIT");
  client.release(true);
} else {
  await placeOrder(Number(n));
}
if (end === "exit") {
  await outbox.close();
  process.exit(0);
}
if (end === "kill") process.kill(process.pid, "SIGKILL");
if (end === "pool") await pool.end();
