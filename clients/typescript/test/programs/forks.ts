// SPDX-License-Identifier: Apache-2.0
// Sends a job, forks two children that send one each, and prints the three ids. No process closes anything.
import cluster from "node:cluster";
import { Queue } from "keptlog";

console.log((await new Queue("jobs").send("quick", { n: process.pid })).id);
if (cluster.isPrimary) [1, 2].forEach(() => cluster.fork());
else cluster.worker?.disconnect();
