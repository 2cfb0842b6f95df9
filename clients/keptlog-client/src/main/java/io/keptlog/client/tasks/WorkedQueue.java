// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.Event;
import io.keptlog.client.RejectException;
import io.keptlog.client.UnknownEventException;
import io.keptlog.client.Worker;
import io.keptlog.client.internal.DurationText;
import io.keptlog.client.internal.LogText;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.TaskRules;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** One of a worker's queues. It declares the queue on the server, and finds the task and the rules of each job. Thread-safe. */
final class WorkedQueue {
    /** A job that always fails would otherwise spin in a queue without a back-off. */
    private static final Duration RETRY_DELAY_MIN = Duration.ofSeconds(1);

    final JobQueue queue;
    final QueueListener listener;

    private final Jobs jobs;
    private final Code code;
    /** The tasks of each name: the queue's own, or else those of all other queues. */
    private final Map<String, List<TaskDefinition<?>>> tasks;

    /** The server's last reply to a declaration has made these. The worker claims nothing before the first. */
    private volatile Rules rules = new Rules(Map.of(), TaskRules.ofQueue(Duration.ofMinutes(1)), 0);

    /**
     * What the application's code says.
     *
     * @param tasks those of all queues
     * @param schedules the settings of this queue's schedules, by their names
     */
    record Code(
            List<TaskDefinition<?>> tasks,
            Map<String, Map<String, Object>> schedules,
            Map<String, String> options,
            List<TaskHook> hooks,
            boolean logsJobs,
            CurrentJob scope) {}

    /** @param queueLimit the queue's {@code max_deliveries}, or 0 if it has none */
    private record Rules(Map<String, TaskRules> byTask, TaskRules ofOthers, int queueLimit) {}

    WorkedQueue(Jobs jobs, String name, Code code, QueueListener listener) {
        this.jobs = jobs;
        this.queue = jobs.queue(name);
        this.code = code;
        this.listener = listener;
        tasks = new HashMap<>(code.tasks.stream().collect(Collectors.groupingBy(TaskDefinition::name)));
        ownTasks().forEach(task -> tasks.put(task.name(), List.of(task)));
        // A queue with tasks of its own is never refused for jobs that it may never get.
        if (ownTasks().findAny().isEmpty()) {
            tasks.keySet().stream().filter(task -> find(task) == null).findAny().ifPresent(task -> {
                throw new IllegalStateException("A worker of \"" + name + "\" cannot start. " + whyUnknown(task));
            });
        }
    }

    private Stream<TaskDefinition<?>> ownTasks() {
        return code.tasks.stream().filter(task -> task.queue().equals(queue.name()));
    }

    /**
     * Tries once to create the queue if it is missing, and to send all that the code says about it. The server compares that
     * with its own, and says what it has done.
     *
     * @param mode {@code start}, {@code repeat}, or {@code once}, which leaves the schedules alone
     * @return when to repeat the declaration
     */
    Duration declare(String mode) throws IOException, InterruptedException {
        RemoteQueue remote = queue.remote();
        if (!mode.equals("repeat")) {
            remote.forget();
        }
        Map<String, Object> declared = new HashMap<>();
        ownTasks().forEach(task -> {
            Map<String, Object> members = new HashMap<>(Map.of("on_dead", task.options().onDead != null));
            if (task.options().maxDeliveries > 0) {
                members.put("max_deliveries", task.options().maxDeliveries);
            }
            declared.put(task.name(), members);
        });
        Map<String, Object> schedules = mode.equals("once") ? Map.of() : Map.copyOf(code.schedules);
        Map<String, Object> body =
                Map.of("mode", mode, "options", code.options, "tasks", declared, "schedules", schedules);
        Duration timeout = remote.client.requestTimeout();
        String path = remote.place(timeout).groupPath() + "/declare";
        JsonNode reply =
                remote.client.send(Request.json("POST", path, body, timeout)).json();
        Duration repeatAfter = DurationText.parse(reply.path("repeat_after").asString(""))
                .orElseThrow(
                        () -> new IOException("The reply is no declaration. Is this the address of a Keptlog server?"));
        // A schedule that runs as the code says is no news.
        reply.path("changes")
                .valueStream()
                .filter(change -> !change.path("to").asString("").equals("running"))
                .forEach(change -> log(Level.INFO, change.path("text")));
        reply.path("warnings").forEach(warning -> log(Level.WARNING, warning));
        follow(reply);
        if (!mode.equals("repeat") && ownTasks().findAny().isEmpty()) {
            tasks.keySet().stream().filter(task -> find(task) == null).findAny().ifPresent(task -> {
                throw new CannotStartException(whyUnknown(task), null);
            });
        }
        return repeatAfter;
    }

    private static void log(Level level, JsonNode text) {
        QueueListener.LOG.log(level, LogText.escaped(text.asString("")));
    }

    private void follow(JsonNode reply) {
        Duration backoffMax = Objects.requireNonNullElse(positive(reply.at("/options/backoff_max")), Duration.ZERO);
        Duration minDelay = positive(reply.at("/options/backoff")) == null ? RETRY_DELAY_MIN : null;
        // The queue does not enforce these two, so the worker must, for each task without a value of its own.
        Duration backoff = positive(reply.at("/task_defaults/backoff"));
        int limit = reply.at("/task_defaults/max_deliveries").asInt(0);
        Map<String, TaskRules> byTask = new HashMap<>();
        tasks.forEach((name, candidates) -> {
            TaskOptions<?> own = candidates.getFirst().options();
            boolean hasOnDead = own.onDead != null;
            int usual = limit == 0 ? 0 : Math.max(1, limit - (hasOnDead ? 1 : 0));
            byTask.put(
                    name,
                    new TaskRules(
                            true,
                            own.timeLimit,
                            own.maxDeliveries > 0 ? own.maxDeliveries : usual,
                            hasOnDead,
                            own.backoff != null ? own.backoff : backoff,
                            backoffMax,
                            minDelay,
                            Objects.requireNonNullElse(own.retries, failure -> true)));
        });
        var ofOthers = new TaskRules(
                false, Duration.ofMinutes(1), limit, false, backoff, backoffMax, minDelay, failure -> true);
        rules = new Rules(byTask, ofOthers, reply.at("/options/max_deliveries").asInt(0));
    }

    private static @Nullable Duration positive(JsonNode text) {
        return DurationText.parse(text.asString(""))
                .filter(Duration::isPositive)
                .orElse(null);
    }

    /** Prepares the worker that claims this queue's jobs. Call it after the first declaration. */
    Worker.Builder newWorker() {
        RemoteQueue.Place place = queue.remote().place();
        return jobs.client()
                .newWorker(jobs.stream(), place.topic(), place.group())
                .createGroup(false)
                .listener(listener)
                .taskRules(this::rulesOf)
                .logJobs(code.logsJobs ? queue.name() : null)
                .afterFailures(last -> {
                    // Newer code may know the task, and must then decide.
                    TaskDefinition<?> task = find(last.task());
                    return task == null || task.options().afterFailures;
                });
    }

    private TaskRules rulesOf(Event event) {
        Rules now = rules;
        TaskDefinition<?> task = find(event.task());
        TaskRules ofTask = task == null ? now.ofOthers : now.byTask.getOrDefault(task.name(), now.ofOthers);
        JobLimits own = JobLimits.of(event);
        return own == null ? ofTask : own.applyTo(ofTask);
    }

    private @Nullable TaskDefinition<?> find(@Nullable String name) {
        List<TaskDefinition<?>> found = tasks.get(name);
        if (found == null || found.size() > 1) {
            return null;
        }
        // A crash would leave no delivery for the hook of another queue's task.
        TaskDefinition<?> task = found.getFirst();
        boolean isUnsafe = task.options().onDead != null
                && rules.queueLimit == 1
                && !task.queue().equals(queue.name());
        return isUnsafe ? null : task;
    }

    private String whyUnknown(String name) {
        List<String> queues = tasks.getOrDefault(name, List.of()).stream()
                .map(TaskDefinition::queue)
                .toList();
        return switch (queues.size()) {
            case 0 -> "The worker does not know the task \"" + name + "\".";
            case 1 ->
                "The task \"" + name + "\" needs 2 deliveries, of which one is for onDead, but the queue \""
                        + queue.name()
                        + "\" allows only 1. Raise its max_deliveries, and give the task maxDeliveries(1).";
            default -> "The task \"" + name + "\" is ambiguous, because the queues " + queues + " have it. Rename one.";
        };
    }

    void handle(Event event) throws Exception {
        String name = event.task();
        if (name == null) {
            throw new RejectException("The job names no task, because it has no header keptlog-task.");
        }
        TaskDefinition<?> task = find(name);
        if (task == null) {
            throw new UnknownEventException(whyUnknown(name));
        }
        ScopedValue.where(CurrentJob.SCOPE, code.scope).call(() -> {
            task.deliver(new TaskJob(queue, event), code.hooks);
            return null;
        });
    }
}
