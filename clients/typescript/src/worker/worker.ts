// SPDX-License-Identifier: Apache-2.0
import { once } from "node:events";
import { KeptlogError, RequestFailed } from "../base/errors.js";
import { isOutage } from "../http/replies.js";
import { retrying } from "../http/retry.js";
import type { Transport } from "../http/transport.js";
import type { DeclaredQueue } from "../tasks/declared-queue.js";
import { taskListeners } from "../tasks/task-registry.js";
import { refuseDuplicates } from "./duplicates.js";
import type { ExecutionListener } from "./execution.js";
import { Keeper } from "./keeper.js";
import type { FromKeeper, PoolSettings } from "./messages.js";
import type { Pools } from "./pools.js";
import { type Declared, keepDeclaring, setUp } from "./set-up.js";
import { Slots } from "./slots.js";
import { WorkedQueue } from "./worked-queue.js";

export interface WorkerSettings {
  readonly pools: Pools;
  /** In milliseconds. */
  readonly shutdownTimeout: number;
  readonly onFailure: ExecutionListener["onFailure"];
  readonly logsJobs: boolean;
  readonly healthPort: number | undefined;
  /** Makes the worker end when no job is due, and leave the schedules alone. This is for tests. */
  readonly drains: boolean;
}

/** How long the requests that give jobs back may take after the shutdown timeout. */
const GRACE = 5_000;
const CONCURRENCY_INTERVAL = 1_000;

/** The workers of this process. */
const workers = new Set<Worker>();

/**
 * The main thread's half of a worker. It sets the queues up, starts the keeper, passes the keeper's jobs to its slots,
 * and shuts both down. dispatcher.ts has the other half, and shows a job's whole path.
 */
export class Worker {
  readonly #queues: readonly DeclaredQueue[];
  readonly #settings: WorkerSettings;
  readonly #slots: Slots;
  readonly #worked: WorkedQueue[] = [];
  /** Aborted when the worker takes no more jobs. */
  readonly #stopping = new AbortController();
  /** Aborted when the worker waits for nothing any more, not even for its requests. */
  readonly #ended = new AbortController();
  #transports: Transport[] = [];
  /** Set when the keeper has got the queues. */
  #keeper: Keeper | undefined;
  #failure: Error | undefined;
  #shutdownTimer: NodeJS.Timeout | undefined;
  #concurrencyTimer: NodeJS.Timeout | undefined;

  constructor(queues: readonly DeclaredQueue[], settings: WorkerSettings) {
    this.#queues = queues;
    this.#settings = settings;
    this.#slots = new Slots({
      post: (message) => this.#keeper?.post(message),
      ended: (job, outcome) => this.#keeper?.ended(job, outcome),
      onFailure: settings.onFailure,
      logsJobs: settings.logsJobs,
    });
  }

  /** Returns after the shutdown. If the server refuses the worker for good, it shuts down and throws that refusal. */
  async run(): Promise<void> {
    const others = [...workers].flatMap((other) => (other.#isStopping ? [] : other.#queues));
    refuseDuplicates(this.#queues, others);
    const scheduled = this.#settings.drains ? [] : this.#queues;
    const { healthPort } = this.#settings;
    const keeper = new Keeper({ healthPort }, { receive: this.#receive, died: this.#keeperDied });
    workers.add(this);
    for (const queue of scheduled) queue.workerCount++;
    try {
      await this.#start(keeper);
      if (!this.#isStopping) {
        // The keeper begins to claim when it knows the tasks.
        this.#passTasksOn();
        taskListeners.add(this.#passTasksOn);
        this.#concurrencyTimer = setInterval(this.#passConcurrencyOn, CONCURRENCY_INTERVAL);
        await once(this.#ended.signal, "abort");
      }
    } catch (error) {
      if (error !== this.#stopping.signal.reason) throw error;
    } finally {
      this.stop();
      clearTimeout(this.#shutdownTimer);
      taskListeners.delete(this.#passTasksOn);
      for (const queue of scheduled) queue.workerCount--;
      workers.delete(this);
      await keeper.close();
    }
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Takes no more jobs, and gives the running ones until the shutdown timeout. */
  readonly stop = (): void => {
    if (this.#isStopping) return;
    this.#stopping.abort();
    clearInterval(this.#concurrencyTimer);
    this.#slots.stop();
    this.#keeper?.post({ type: "stop" });
    this.#shutdownTimer = setTimeout(() => {
      this.#slots.abandon();
      this.#shutdownTimer = setTimeout(() => {
        const warning = "The worker has stopped without an answer from the server, so its last jobs may run again.";
        this.#queues[0]?.remote.transport.log.warn(warning);
        this.#ended.abort();
      }, GRACE);
    }, this.#settings.shutdownTimeout);
  };

  get #isStopping(): boolean {
    return this.#stopping.signal.aborted;
  }

  async #start(keeper: Keeper): Promise<void> {
    const { signal } = this.#stopping;
    const { pools, drains, shutdownTimeout } = this.#settings;
    // A test should fail soon if its server is away. A real worker waits for it.
    const policy = { deadline: drains ? performance.now() + GRACE : Infinity, mayPass: isOutage, signal };
    const remotes = this.#queues.map((queue) => queue.remote);
    for (const [index, queue] of this.#queues.entries()) {
      const { remote } = queue;
      const first = await retrying(remote.transport.log, policy, () => setUp(queue, drains ? "once" : "start", signal));
      const { groupPath } = await remote.place(signal);
      const worked = new WorkedQueue(queue, groupPath, first, pools.ofQueues[index] as PoolSettings, remotes);
      this.#worked.push(worked);
      const follow = (declared: Declared): void => {
        worked.follow(declared);
        this.#passTasksOn();
      };
      if (!drains) void keepDeclaring(queue, first, follow, signal);
    }
    const transports = (this.#transports = [...new Set(this.#worked.map(({ remote }) => remote.transport))]);
    const queues = this.#worked.map(({ remote, groupPath, pool }) => {
      return { name: remote.name, client: transports.indexOf(remote.transport), groupPath, pool };
    });
    const start = () => keeper.start(transports, { queues, stopTimeout: shutdownTimeout, drains });
    await retrying((transports[0] as Transport).log, policy, start);
    this.#keeper = keeper;
  }

  readonly #passTasksOn = (): void => {
    const tasks = this.#worked.map((queue) => ({ rules: queue.rules, tasks: queue.findTasks() }));
    this.#keeper?.post({ type: "tasks", tasks });
  };

  readonly #passConcurrencyOn = (): void => {
    const { pools } = this.#settings;
    if (!pools.update((this.#transports[0] as Transport).log)) return;
    this.#keeper?.post({ type: "concurrency", pools: pools.ofQueues });
  };

  readonly #receive = (message: FromKeeper): void => {
    switch (message.type) {
      case "jobs":
        return this.#slots.add(this.#worked[message.queue] as WorkedQueue, message);
      case "interrupt":
        return this.#slots.interrupt(message.job, message.why);
      case "givenUp":
        return this.#slots.giveUp(message.job);
      case "ping":
        return this.#keeper?.post({ type: "pong" });
      case "warning":
        return this.#transports[message.client]?.log.warn(message.message);
      case "refused":
        this.#failure ??= new RequestFailed(message.message, message.refusal);
        return this.stop();
      case "failed":
        return this.#keeperDied(new KeptlogError(message.message));
      case "stopped":
        return this.#ended.abort();
    }
  };

  readonly #keeperDied = (error: Error): void => {
    this.#failure = error;
    this.stop();
    this.#slots.abandon();
    this.#ended.abort();
  };
}
