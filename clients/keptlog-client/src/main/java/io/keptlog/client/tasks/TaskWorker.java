// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.Worker;
import io.keptlog.client.WorkerListener;
import io.keptlog.client.tasks.TaskDefinition.NoArguments;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadFactory;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the jobs of {@linkplain Task tasks}, together with the other workers of their queues in any language. Each queue has
 * threads of its own. The worker outlasts restarts of the server, and keeps the JVM alive until it is closed. Thread-safe.
 *
 * <pre>{@code
 * TaskWorker worker = jobs.newWorker()
 *         .task(Render.class, (task, job) -> new Invoice(task.order(), 950), options -> options.maxDeliveries(4))
 *         .scheduled("clean-up", Schedule.cron("0 3 * * *"), job -> files.deleteOld())
 *         .start();
 * }</pre>
 */
public final class TaskWorker implements AutoCloseable {
    private final List<QueueWorker> queues;
    private volatile boolean isRunning = true;
    private volatile boolean isPaused;

    private TaskWorker(List<QueueWorker> queues) {
        this.queues = queues;
    }

    /** The same as {@link Jobs#newWorker}. */
    public static Builder builder(Jobs jobs) {
        return new Builder(jobs);
    }

    /** The names of the queues that this worker works on. */
    public List<String> queues() {
        return queues.stream().map(one -> one.worked.queue.name()).toList();
    }

    /**
     * Completes when the server has accepted the declarations of all queues. It fails with a {@link KeptlogException} as soon as
     * one is refused, and is cancelled if the worker is stopped before.
     */
    public CompletableFuture<Void> started() {
        CompletableFuture<Void> all = allOf(one -> one.started);
        // The failure of one queue stops the others, whose cancellation must not hide it.
        return all.exceptionallyCompose(any -> termination().thenCompose(stopped -> all));
    }

    /** Completes when the worker has ended; with a {@link KeptlogException} if the server has refused one of its queues for good. */
    public CompletableFuture<Void> termination() {
        return allOf(one -> one.ended);
    }

    private CompletableFuture<Void> allOf(Function<QueueWorker, CompletableFuture<Void>> future) {
        return CompletableFuture.allOf(queues.stream().map(future).toArray(CompletableFuture<?>[]::new));
    }

    /** For each queue that the worker cannot work on now, the outage or the final refusal. It makes no request. */
    public Map<String, KeptlogException> problems() {
        Map<String, KeptlogException> problems = new TreeMap<>();
        for (QueueWorker one : queues) {
            KeptlogException problem = one.worked.listener.problem();
            if (problem != null) {
                problems.put(one.worked.queue.name(), problem);
            }
        }
        return problems;
    }

    /**
     * Whether only a restart would let the worker run jobs again, which is the question of a liveness probe. That is so if a
     * queue's worker {@linkplain Worker#isStuck is stuck}, or if the server has refused one for good. An outage, a pause and
     * a long handler within its time limit do not count. It makes no request.
     */
    public boolean isStuck() {
        return queues.stream().anyMatch(one -> {
            Worker worker = one.worker();
            return one.ended.isCompletedExceptionally() || (worker != null && worker.isStuck());
        });
    }

    /** False once the worker was stopped, or has stopped because the server refuses it. */
    public boolean isRunning() {
        return isRunning;
    }

    /** Starts no more handlers until {@link #resume}, and returns at once. The other workers of the queues go on. */
    public void pause() {
        setPaused(true);
    }

    public void resume() {
        setPaused(false);
    }

    private synchronized void setPaused(boolean paused) {
        isPaused = paused;
        queues.forEach(one -> one.setPaused(paused));
    }

    public boolean isPaused() {
        return isPaused;
    }

    /** Starts no more handlers, and returns at once. Running handlers finish, and jobs that have not started go back. */
    public void stop() {
        isRunning = false;
        queues.forEach(QueueWorker::stop);
    }

    /** Works like {@link Worker#close} for all queues at once. Called by a handler, it only stops. */
    @Override
    public void close() {
        stop();
        if (!CurrentJob.isRunning()) {
            List<Worker> workers = queues.stream()
                    .flatMap(one -> Stream.ofNullable(one.worker()))
                    .toList();
            workers.forEach(Worker::beginClose);
            workers.forEach(Worker::close);
        }
    }

    /** The tasks, schedules and settings of a worker. It can start several workers, and drain many times. Not thread-safe. */
    public static final class Builder {
        private static final int CONCURRENCY_MAX = 1_000;

        private final Jobs jobs;
        private final List<TaskDefinition<?>> tasks = new ArrayList<>();
        private final List<TaskHook> hooks = new CopyOnWriteArrayList<>();
        // These three have the names of queues as keys.
        private final Map<String, Map<String, Map<String, Object>>> schedules = new HashMap<>();
        private final Map<String, Map<String, String>> options = new HashMap<>();
        private final Map<String, Integer> concurrencies = new HashMap<>();

        private int concurrency = 8;
        private boolean logsJobs;
        private @Nullable Set<String> only;
        private UnaryOperator<Worker.Builder> settings = UnaryOperator.identity();
        private Function<String, WorkerListener> listeners = QueueListener::logging;

        private Builder(Jobs jobs) {
            this.jobs = jobs;
        }

        /** Handles the jobs of this task. Its name and its queue come from the class. */
        public <R extends @Nullable Object, T extends Task<R>> Builder task(Class<T> type, TaskHandler<T, R> handler) {
            return task(type, handler, usual -> {});
        }

        /** @throws IllegalArgumentException if the queue already has a task of this name */
        public <R extends @Nullable Object, T extends Task<R>> Builder task(
                Class<T> type, TaskHandler<T, R> handler, Consumer<TaskOptions<T>> options) {
            var own = new TaskOptions<T>();
            options.accept(own);
            TaskType task = TaskType.of(type);
            return add(new TaskDefinition<>(
                    task.queueOr(jobs.defaultQueue()), task.name(), type, Objects.requireNonNull(handler), own));
        }

        /** Works like {@link #task(Class, TaskHandler)} for a task without a result. */
        public <T extends Task<Void>> Builder action(Class<T> type, TaskAction<T> action) {
            return action(type, action, usual -> {});
        }

        public <T extends Task<Void>> Builder action(
                Class<T> type, TaskAction<T> action, Consumer<TaskOptions<T>> options) {
            return task(type, withoutResult(action), options);
        }

        // NullAway does not see that the type of a handler's result can be nullable.
        @SuppressWarnings("NullAway")
        private static <T> TaskHandler<T, Void> withoutResult(TaskAction<T> action) {
            Objects.requireNonNull(action);
            return (task, job) -> {
                action.run(task, job);
                return null;
            };
        }

        /**
         * Runs the action at the schedule's times, once for all workers together. It has one try unless its options give it more,
         * and never overlaps itself. Its jobs are in the default queue.
         *
         * @param name that of both the schedule and its task
         */
        public Builder scheduled(String name, Schedule schedule, ScheduledAction action) {
            return scheduled(name, schedule, action, usual -> {});
        }

        /** @param options their {@code onDead} gets null as its task */
        public Builder scheduled(
                String name, Schedule schedule, ScheduledAction action, Consumer<TaskOptions<@Nullable Void>> options) {
            return scheduled(jobs.defaultQueue(), name, schedule, action, options);
        }

        public Builder scheduled(
                String queue,
                String name,
                Schedule schedule,
                ScheduledAction action,
                Consumer<TaskOptions<@Nullable Void>> options) {
            Objects.requireNonNull(action);
            var given = new TaskOptions<@Nullable Void>().maxDeliveries(1);
            options.accept(given);
            TaskHandler<NoArguments, Void> handler = withoutResult((nothing, job) -> action.run(job));
            TaskOptions<NoArguments> own = given.withTask(nothing -> null);
            add(new TaskDefinition<>(Names.queue(queue), Names.task(name), NoArguments.class, handler, own));
            TaskCodec.Payload payload = jobs.codec().encode(new NoArguments(), true);
            return add(queue, name, schedule.withUnique().settings(name, payload));
        }

        /** Declares a schedule that sends this task to its queue. The server pauses the schedule when no worker declares it any more. */
        public Builder schedule(String name, Schedule schedule, Task<?> task) {
            TaskType type = TaskType.of(task.getClass());
            Map<String, Object> members =
                    schedule.settings(type.name(), jobs.codec().encode(task, true));
            return add(type.queueOr(jobs.defaultQueue()), name, members);
        }

        private Builder add(TaskDefinition<?> task) {
            if (tasks.stream()
                    .anyMatch(one ->
                            one.queue().equals(task.queue()) && one.name().equals(task.name()))) {
                throw new IllegalArgumentException(
                        "The queue \"" + task.queue() + "\" already has a task named \"" + task.name() + "\".");
            }
            tasks.add(task);
            if (jobs.inline != null) {
                jobs.inline.define(task, hooks);
            }
            return this;
        }

        private Builder add(String queue, String name, Map<String, Object> schedule) {
            if (schedules.computeIfAbsent(queue, first -> new HashMap<>()).putIfAbsent(Names.schedule(name), schedule)
                    != null) {
                throw new IllegalArgumentException(
                        "The queue \"" + queue + "\" already has a schedule named \"" + name + "\".");
            }
            return this;
        }

        /** Adds a hook around each handler. The first one is the outermost. */
        public Builder around(TaskHook hook) {
            hooks.add(Objects.requireNonNull(hook));
            return this;
        }

        /** How many handlers run at once for each queue, up to 1,000. The default is 8. */
        public Builder concurrency(int handlers) {
            concurrency = checked(handlers);
            return this;
        }

        /** The same for one queue. */
        public Builder concurrency(String queue, int handlers) {
            concurrencies.put(Names.queue(queue), checked(handlers));
            return this;
        }

        private static int checked(int handlers) {
            if (handlers < 1 || handlers > CONCURRENCY_MAX) {
                throw new IllegalArgumentException("concurrency must be from 1 to 1,000, not " + handlers + ".");
            }
            return handlers;
        }

        /** Declares these options of a queue, besides those from {@link Jobs.Builder#queueOptions}. They have the server's names. */
        public Builder queueOptions(String queue, Map<String, String> options) {
            this.options.put(Names.queue(queue), Map.copyOf(options));
            return this;
        }

        /**
         * Works on exactly these queues, in place of all that have a task. One without tasks of its own runs those of the others,
         * as a queue for urgent jobs does.
         */
        public Builder only(Collection<String> queues) {
            only = queues.stream().map(Names::queue).collect(Collectors.toSet());
            return this;
        }

        /** See {@link Worker.Builder#lease}. */
        public Builder lease(Duration lease) {
            return with(worker -> worker.lease(lease));
        }

        /** See {@link Worker.Builder#shutdownTimeout}. */
        public Builder shutdownTimeout(Duration timeout) {
            return with(worker -> worker.shutdownTimeout(timeout));
        }

        /** See {@link Worker.Builder#threadFactory}. */
        public Builder threadFactory(ThreadFactory factory) {
            return with(worker -> worker.threadFactory(factory));
        }

        private Builder with(UnaryOperator<Worker.Builder> setting) {
            // This refuses a bad value now, and not when the queue has been declared.
            var _ = setting.apply(jobs.client().newWorker(jobs.stream(), "any", "any"));
            UnaryOperator<Worker.Builder> earlier = settings;
            settings = worker -> setting.apply(earlier.apply(worker));
            return this;
        }

        /** Whether to log one line at the end of each try, with the job's id, its outcome and its duration. The default is false. */
        public Builder logJobs(boolean enabled) {
            logsJobs = enabled;
            return this;
        }

        /** Gives each queue a listener, by its name. The default logs with the queue, the task and the job's id. */
        public Builder listener(Function<String, WorkerListener> ofQueue) {
            listeners = Objects.requireNonNull(ofQueue);
            return this;
        }

        /**
         * Starts the worker and returns at once, also if the server is away. The worker of an inline client has no queues
         * and no threads, because each send runs its own job.
         *
         * @throws IllegalStateException if there is no task, or a queue without tasks could not tell two of the others apart
         */
        public TaskWorker start() {
            return start(workedQueues());
        }

        /**
         * Works like {@link #start()} for only one of the queues. With a worker for each queue, one that the server refuses
         * stops no other.
         *
         * @throws IllegalArgumentException if {@link #start()} would not work on this queue
         */
        public TaskWorker start(String queue) {
            Set<String> names = queueNames();
            if (!names.contains(queue)) {
                throw new IllegalArgumentException("The worker does not work on the queue \"" + queue + "\".");
            }
            return start(List.of(workedQueue(queue, new CurrentJob(jobs.stream(), names))));
        }

        private TaskWorker start(List<WorkedQueue> chosen) {
            UnaryOperator<Worker.Builder> common = settings;
            var worker = new TaskWorker(chosen.stream()
                    .filter(worked -> jobs.inline == null)
                    .map(worked -> {
                        int handlers = concurrencies.getOrDefault(worked.queue.name(), concurrency);
                        return new QueueWorker(worked, one -> common.apply(one).concurrency(handlers));
                    })
                    .toList());
            jobs.queue(jobs.defaultQueue()).remote().client.requireOpen();
            for (QueueWorker one : worker.queues) {
                var _ = one.ended.whenComplete((nothing, failure) -> worker.stop());
                one.start();
            }
            return worker;
        }

        /**
         * For tests. Runs the jobs of all queues one by one on this thread, until none is due. That includes the jobs that
         * handlers send. It sets no schedules, and a handler's failure does not make it throw.
         *
         * @throws KeptlogException if the server is away or refuses the worker
         */
        public void drain(Drain... also) {
            if (jobs.inline == null) {
                new Drainer(jobs, workedQueues(), settings).drain(Set.copyOf(List.of(also)));
            }
        }

        private Set<String> queueNames() {
            if (tasks.isEmpty()) {
                throw new IllegalStateException("A worker needs at least one task.");
            }
            Set<String> names = new TreeSet<>();
            if (only != null) {
                names.addAll(only);
            } else {
                tasks.forEach(task -> names.add(task.queue()));
                names.addAll(schedules.keySet());
            }
            return names;
        }

        private List<WorkedQueue> workedQueues() {
            Set<String> names = queueNames();
            var scope = new CurrentJob(jobs.stream(), names);
            return names.stream().map(name -> workedQueue(name, scope)).toList();
        }

        private WorkedQueue workedQueue(String name, CurrentJob scope) {
            Map<String, String> all = new HashMap<>(jobs.queue(name).remote().options());
            all.putAll(options.getOrDefault(name, Map.of()));
            var code = new WorkedQueue.Code(
                    List.copyOf(tasks),
                    Map.copyOf(schedules.getOrDefault(name, Map.of())),
                    all,
                    List.copyOf(hooks),
                    logsJobs,
                    scope);
            return new WorkedQueue(jobs, name, code, new QueueListener(listeners.apply(name)));
        }
    }
}
