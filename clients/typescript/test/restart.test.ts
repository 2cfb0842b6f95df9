// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import { Fixture, gate, temporaryDirectory } from "./support/fixture.js";
import { Program } from "./support/program.js";

test("a running job, a waiting result and a send all outlast a server that is killed and started again", async (t) => {
  const f = new Fixture(t);
  const command = [process.env.KEPTLOG_TEST_COMMAND ?? "", "dev", "--data-dir", temporaryDirectory(t), "--port"];
  const first = new Program(f, [...command, "0"]);
  const [, url = "", port = ""] = await first.printed(/KEPTLOG_CLIENT_URL=(\S+:(\d+))\s/);
  const queue = f.queue({ client: f.client({ url }) });
  const [started, end] = [gate(), gate()];
  let runs = 0;
  const task = queue.task("wait", async () => {
    started.open();
    await end.opened;
    return ++runs;
  });
  f.work(queue);
  const running = (await task.send()).result();
  await started.opened;

  first.child.kill("SIGKILL");
  await first.exited;
  end.open();
  const sent = task.send().then((job) => job.result());
  new Program(f, [...command, port]);
  assert.deepEqual(await Promise.all([running, sent]), [1, 2]);
  assert.ok(f.warningsWith(`No reply from ${url}`).length > 0);
});
