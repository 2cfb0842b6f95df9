// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogClient;
import io.keptlog.client.Producer;
import io.keptlog.client.SendException;
import io.keptlog.client.internal.ClientAccess;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/**
 * Sends the jobs of {@linkplain Task tasks}, and finds, cancels and schedules them. An application needs one, which
 * {@link KeptlogClient#jobs} returns. Thread-safe, and concurrent calls share requests.
 *
 * <pre>{@code
 * Invoice invoice = jobs.send(new Render(7)).result(Duration.ofSeconds(30));
 * }</pre>
 */
public final class Jobs {
    /** An application that makes up more names of queues looks the further ones up at each use. */
    private static final int QUEUES_KEPT_MAX = 10_000;

    final @Nullable SendObserver observer;
    final List<SendHook> hooks;
    /** An inline client ignores its outbox, so that jobs also run in a transaction that never commits. */
    final @Nullable Outbox outbox;

    final @Nullable InlineJobs inline;

    private final KeptlogClient client;
    private final ClientAccess access;
    private final String stream;
    private final String defaultQueue;
    private final TaskCodec codec;
    private final Map<String, Map<String, String>> queueOptions;
    private final Map<String, JobQueue> queues = new ConcurrentHashMap<>();
    /** The queues of other streams, whose rows the outbox's relay sends too. */
    private final Map<List<String>, RemoteQueue> foreignQueues = new ConcurrentHashMap<>();

    private volatile @Nullable Producer producer;

    private Jobs(Builder settings) {
        client = settings.client;
        access = settings.access;
        stream = settings.stream;
        defaultQueue = settings.defaultQueue;
        codec = new TaskCodec(settings.jsonMapper);
        queueOptions = Map.copyOf(settings.queueOptions);
        observer = settings.observer;
        hooks = List.copyOf(settings.hooks);
        inline = access.isInline() ? new InlineJobs(access) : null;
        outbox = inline == null ? settings.outbox : null;
    }

    /**
     * Stores a job in its task's queue, and returns when the server has confirmed it. A lost reply stores no second job.
     * With an {@link Outbox}, a call inside a transaction only inserts a row, which is sent after the commit.
     *
     * <p>If the client {@linkplain KeptlogClient#isInline is inline}, this call runs the job, and throws what its handler
     * throws. A checked exception becomes the cause of a {@link JobFailedException}.
     *
     * @throws IllegalArgumentException if the task cannot be written as a JSON object of up to 1 MiB
     * @throws SendException if the server refuses the job, or is away for longer than the client's retry timeout
     */
    public <R> JobHandle<R> send(Task<R> task) {
        return send(task, SendOptions.none());
    }

    /**
     * Works like {@link #send(Task)}.
     *
     * @throws JobFailedException if the idempotency key is that of a job that has been cancelled
     */
    public <R> JobHandle<R> send(Task<R> task, SendOptions options) {
        return queue(queueOf(task)).send(task, options);
    }

    /** Returns the task with options of its own, for {@link #sendMany}. It makes no request. */
    public <R> Task<R> prepare(Task<R> task, SendOptions options) {
        return prepared(task, options);
    }

    /**
     * Stores any number of jobs for one queue in their order, with one request for each 5,000 jobs or 1 MB.
     *
     * @throws SendManyException if only some of them are confirmed
     */
    public <R> SentJobs<R, Void> sendMany(List<? extends Task<? extends R>> tasks) {
        return sendMany(tasks, SendOptions.none());
    }

    /**
     * Works like {@link #sendMany(List)}.
     *
     * @param options hold for each job that has no such option of its own. An idempotency key is that of the whole call
     */
    public <R> SentJobs<R, Void> sendMany(List<? extends Task<? extends R>> tasks, SendOptions options) {
        return commonQueue(tasks.stream()).sendMany(tasks, options);
    }

    /**
     * Stores a batch of up to 10,000 jobs, and a last job that runs when all of them are done. Either all are stored or
     * none. If one of them fails, the last job becomes a dead letter, unless its task has {@code afterFailures}.
     */
    public <R, L> SentJobs<R, L> sendMany(List<? extends Task<? extends R>> tasks, Task<L> last) {
        return sendMany(tasks, last, SendOptions.none());
    }

    /** Works like {@link #sendMany(List, Task)}, with options as for {@link #sendMany(List, SendOptions)}. */
    public <R, L> SentJobs<R, L> sendMany(List<? extends Task<? extends R>> tasks, Task<L> last, SendOptions options) {
        return commonQueue(Stream.concat(tasks.stream(), Stream.of(last))).sendMany(tasks, last, options);
    }

    private JobQueue commonQueue(Stream<? extends Task<?>> tasks) {
        List<String> names = tasks.map(this::queueOf).distinct().toList();
        if (names.size() > 1) {
            throw new IllegalArgumentException("These tasks are for the queues " + names
                    + ". Call sendMany once for each queue, or send all to one with jobs.queue(name).sendMany.");
        }
        return queue(names.isEmpty() ? defaultQueue : names.getFirst());
    }

    /** Returns the handle of a job, without a request. */
    public <R> JobHandle<R> job(Class<? extends Task<R>> type, UUID id) {
        return queue(type).job(type, id);
    }

    /** Returns the job of a name from {@link SendOptions#withUnique} or {@link SendOptions#withReplace}, without a request. */
    public <R> NamedJob<R> named(Class<? extends Task<R>> type, String name) {
        return queue(type).named(type, name);
    }

    /**
     * Skips the task's waiting jobs that have this name, under any key. Running jobs and dead letters stay as they are.
     *
     * @return their number, or nothing if the call has gone into the outbox
     */
    public OptionalLong cancelWaiting(Class<? extends Task<?>> type, String name) {
        return queue(type).cancelWaiting(type, name);
    }

    /**
     * Creates or replaces a schedule at once, such as one for each customer. No worker's start changes it. A name that
     * another task or a worker's code has in this queue is refused with the code {@code schedule_name_taken}.
     */
    public void setSchedule(String name, Schedule schedule, Task<?> task) {
        queue(queueOf(task)).setSchedule(name, schedule, task);
    }

    /** Deletes a schedule from {@link #setSchedule}, and returns whether there was one. Its jobs stay. */
    public boolean deleteSchedule(Class<? extends Task<?>> type, String name) {
        return queue(type).deleteSchedule(type, name);
    }

    /** Returns a queue of this stream, without a request. */
    public JobQueue queue(String name) {
        JobQueue known = queues.get(name);
        if (known != null) {
            return known;
        }
        var remote = new RemoteQueue(access, stream, Names.queue(name), queueOptions.getOrDefault(name, Map.of()));
        var queue = new JobQueue(this, remote, new DirectSends(remote, this::producer));
        return queues.size() < QUEUES_KEPT_MAX ? queues.computeIfAbsent(name, first -> queue) : queue;
    }

    /** Returns the queue of a task, without a request. */
    public JobQueue queue(Class<? extends Task<?>> type) {
        return queue(TaskType.of(type).queueOr(defaultQueue));
    }

    /** Prepares a worker, which runs the jobs of the tasks that you give it. */
    public TaskWorker.Builder newWorker() {
        return TaskWorker.builder(this);
    }

    /** The stream that has the queues. */
    public String stream() {
        return stream;
    }

    /** The queue of the tasks without {@link OnQueue}. */
    public String defaultQueue() {
        return defaultQueue;
    }

    private String queueOf(Task<?> task) {
        return task instanceof PreparedJob<?> job
                ? job.queue()
                : TaskType.of(task.getClass()).queueOr(defaultQueue);
    }

    <R> PreparedJob<R> prepared(Task<R> task, SendOptions options) {
        if (!(task instanceof PreparedJob<R> job)) {
            return encoded(task, options, options.idempotencyKey != null);
        }
        if (!options.isNone() && !job.options().isNone()) {
            throw new IllegalArgumentException("This job of " + job.task() + " has got its options from prepare.");
        }
        return options.isNone() ? job : job.with(options);
    }

    <R> PreparedJob<R> preparedAmongMany(Task<R> task, SendOptions common, boolean isLast) {
        PreparedJob<R> job = task instanceof PreparedJob<R> given
                ? given
                : encoded(task, SendOptions.none(), common.idempotencyKey != null);
        return job.with(job.options().orElse(common, isLast));
    }

    private <R> PreparedJob<R> encoded(Task<R> task, SendOptions options, boolean isRepeatable) {
        TaskType type = TaskType.of(task.getClass());
        TaskCodec.Payload payload = codec.encode(task, isRepeatable);
        return new PreparedJob<>(type.queueOr(defaultQueue), type.name(), task, payload, type.resultType(), options);
    }

    private RemoteQueue remoteQueue(String ofStream, String name) {
        if (ofStream.equals(stream)) {
            return queue(name).remote();
        }
        if (foreignQueues.size() >= QUEUES_KEPT_MAX) {
            foreignQueues.clear();
        }
        return foreignQueues.computeIfAbsent(
                List.of(ofStream, name),
                first -> new RemoteQueue(access, Names.stream(ofStream), Names.queue(name), Map.of()));
    }

    private Producer producer() {
        Producer known = producer;
        return known != null ? known : firstProducer();
    }

    private synchronized Producer firstProducer() {
        Producer known = producer;
        if (known == null) {
            Duration time = Collections.max(List.of(access.retryTimeout(), RemoteQueue.FIRST_TRY_TIME));
            known = client.newProducer().maxBlock(time).deliveryTimeout(time).build();
            producer = known;
        }
        return known;
    }

    /** Sends what the outbox has now, including the rows of a test's open transaction. */
    void flushOutbox() {
        if (outbox != null) {
            outbox.flush();
        }
    }

    KeptlogClient client() {
        return client;
    }

    TaskCodec codec() {
        return codec;
    }

    /** The settings of {@link Jobs}, which {@link KeptlogClient#newJobs} returns. */
    public static final class Builder {
        private final KeptlogClient client;
        private final ClientAccess access;
        private final Map<String, Map<String, String>> queueOptions = new HashMap<>();
        private final List<SendHook> hooks = new ArrayList<>();
        private String stream = "tasks";
        private String defaultQueue = "default";
        private JsonMapper jsonMapper = JsonMapper.shared();
        private @Nullable SendObserver observer;
        private @Nullable Outbox outbox;

        /** Only the client calls this constructor, and any release may change it. */
        public Builder(KeptlogClient client, ClientAccess access) {
            this.client = client;
            this.access = access;
        }

        /** The stream that has the queues. The default is {@code tasks}, as in the other libraries. */
        public Builder stream(String name) {
            stream = Names.stream(name);
            return this;
        }

        /** The queue of the tasks without {@link OnQueue}. The default is {@code default}. */
        public Builder defaultQueue(String name) {
            defaultQueue = Names.queue(name);
            return this;
        }

        /** Writes and reads tasks and results. A member that a job lacks gets Java's default, whatever its settings are. */
        public Builder jsonMapper(JsonMapper mapper) {
            jsonMapper = Objects.requireNonNull(mapper, "mapper");
            return this;
        }

        /**
         * The options that a queue gets when its first use creates it, and that a worker declares.
         *
         * @param options have the server's names and units, such as {@code Map.of("rate_limit", "10/s")}
         */
        public Builder queueOptions(String queue, Map<String, String> options) {
            queueOptions.put(Names.queue(queue), Map.copyOf(options));
            return this;
        }

        /** Adds a hook that sees each job of any queue before it is stored. Hooks run in the order of these calls. */
        public Builder beforeSend(SendHook hook) {
            hooks.add(Objects.requireNonNull(hook, "hook"));
            return this;
        }

        /** Surrounds each send, to trace or measure it. */
        public Builder sendObserver(SendObserver observer) {
            this.observer = Objects.requireNonNull(observer, "observer");
            return this;
        }

        /** Lets each call that makes or cancels jobs join the caller's database transaction. */
        public Builder outbox(Outbox outbox) {
            this.outbox = Objects.requireNonNull(outbox, "outbox");
            return this;
        }

        /** Makes no request, but starts the outbox if there is one. */
        public Jobs build() {
            var jobs = new Jobs(this);
            if (jobs.outbox != null) {
                access.onClose(jobs.outbox::close);
                jobs.outbox.attach(jobs::remoteQueue);
            }
            return jobs;
        }
    }
}
