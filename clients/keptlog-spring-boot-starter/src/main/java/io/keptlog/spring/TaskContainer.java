// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.tasks.Drain;
import io.keptlog.client.tasks.Jobs;
import io.keptlog.client.tasks.TaskWorker;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.core.task.VirtualThreadTaskExecutor;
import org.springframework.util.Assert;

/**
 * Starts and stops a worker for each queue of tasks with the application. If the server refuses one at the start, the
 * application's start fails. A worker that ends later, as when its user has lost its permissions, is started again, and
 * the other queues go on meanwhile.
 */
final class TaskContainer implements KeptlogWorker, SmartInitializingSingleton, SmartLifecycle {
    private static final Log LOG = LogFactory.getLog(TaskContainer.class);
    private static final long BACKOFF_MAX_SECONDS = 30;
    private static final long LIVENESS_SECONDS = 1;

    private final TaskWorker.Builder settings;
    private final TaskRegistrar registrar;
    private final KeptlogClientProperties properties;
    private final ListenerRegistry listeners;
    private final WorkerLiveness liveness;
    private final String stream;
    /** The newest worker of each queue, while this container runs. */
    private final Map<String, TaskWorker> workers = new ConcurrentSkipListMap<>();
    /** Empty if the application has no task. */
    private volatile Set<String> workedQueues = Set.of();

    private volatile CompletableFuture<Boolean> stop = CompletableFuture.completedFuture(true);
    private volatile CompletableFuture<Void> ended = CompletableFuture.allOf();

    TaskContainer(
            AnnotatedBeans beans,
            Jobs jobs,
            Observations observations,
            KeptlogClientProperties properties,
            ListenerRegistry listeners,
            WorkerLiveness liveness,
            boolean hasVirtualThreads) {
        this.properties = properties;
        this.listeners = listeners;
        this.liveness = liveness;
        stream = jobs.stream();
        settings = TaskWorker.builder(jobs)
                .concurrency(properties.worker().concurrency())
                .logJobs(properties.worker().logJobs())
                .shutdownTimeout(properties.shutdownTimeout());
        if (hasVirtualThreads) {
            settings.threadFactory(new VirtualThreadTaskExecutor("keptlog-task-").getVirtualThreadFactory());
        }
        registrar = new TaskRegistrar(beans, settings, observations, jobs.defaultQueue());
    }

    @Override
    public void afterSingletonsInstantiated() {
        Set<String> withMethods = registrar.register();
        Set<String> only = properties.worker().queues();
        Set<String> queues = only.isEmpty() ? withMethods : only;
        settings.only(queues);
        workedQueues = withMethods.isEmpty() ? Set.of() : queues;
        properties.queues().forEach((name, queue) -> {
            Integer concurrency = queue.concurrency();
            if (concurrency != null && queues.contains(name)) {
                settings.concurrency(name, concurrency);
            } else if (concurrency != null) {
                LOG.warn("keptlog.client.queues." + name + ".concurrency has no effect, because this instance"
                        + " works only on the queues " + queues + ".");
            }
        });
    }

    @Override
    public synchronized void start() {
        if (isRunning()) {
            return;
        }
        var signal = new CompletableFuture<Boolean>();
        try {
            workedQueues.forEach(queue -> workers.put(queue, settings.start(queue)));
            awaitDeclarations();
        } catch (RuntimeException e) {
            workers.values().forEach(TaskWorker::stop);
            workers.values().forEach(TaskWorker::close);
            workers.clear();
            throw e;
        }
        ended = CompletableFuture.allOf(workedQueues.stream()
                .map(queue -> CompletableFuture.runAsync(
                        () -> supervise(queue, signal),
                        task -> Thread.ofPlatform()
                                .daemon(false)
                                .name("keptlog-tasks-" + queue)
                                .start(task)))
                .toArray(CompletableFuture<?>[]::new));
        stop = signal;
    }

    /** A server that is away must not hold up the application's start for long. */
    private void awaitDeclarations() {
        CompletableFuture<?>[] declarations = workers.values().stream()
                .map(worker ->
                        worker.started().completeOnTimeout(null, ListenerRegistry.READY_WAIT_SECONDS, TimeUnit.SECONDS))
                .toArray(CompletableFuture<?>[]::new);
        try {
            CompletableFuture.allOf(declarations).join();
        } catch (CompletionException e) {
            Throwable why = e.getCause() instanceof KeptlogException refusal ? refusal : e;
            throw new IllegalStateException("Keptlog refuses the worker of tasks. " + why.getMessage(), why);
        }
    }

    private void supervise(String queue, CompletableFuture<Boolean> signal) {
        long pauseSeconds = 1;
        for (TaskWorker current = Objects.requireNonNull(workers.get(queue)); ; current = settings.start(queue)) {
            workers.put(queue, current);
            try (TaskWorker running = current) {
                watch(queue, running, CompletableFuture.anyOf(signal, running.termination()));
                // The application or its client is closing.
                return;
            } catch (CompletionException e) {
                boolean hadStarted = current.started().state() == Future.State.SUCCESS;
                pauseSeconds = hadStarted ? 1 : Math.min(BACKOFF_MAX_SECONDS, 2 * pauseSeconds);
                LOG.error("The worker of the queue " + queue + " has stopped, and will start again: "
                        + NestedExceptionUtils.getMostSpecificCause(e).getMessage());
            }
            if (!ListenerContainer.awaitRetry(signal, pauseSeconds)) {
                return;
            }
        }
    }

    /** Reports the worker's liveness until the future completes. A worker that has ended is not stuck, because another replaces it. */
    private void watch(String queue, TaskWorker worker, CompletableFuture<?> end) {
        try {
            while (!awaitEnd(end)) {
                liveness.report(queue, worker.isStuck() && worker.isRunning());
            }
        } finally {
            liveness.report(queue, false);
        }
    }

    /** Returns false after a timeout. Unlike a dependent future with a timeout, this leaves nothing behind in the future. */
    private static boolean awaitEnd(CompletableFuture<?> end) {
        try {
            var _ = end.get(LIVENESS_SECONDS, TimeUnit.SECONDS);
            return true;
        } catch (TimeoutException stillRunning) {
            return false;
        } catch (ExecutionException e) {
            throw new CompletionException(e.getCause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return true;
        }
    }

    /** Returns the queues whose jobs this instance cannot run now, each with the reason. */
    Map<String, String> problems() {
        Map<String, String> problems = new TreeMap<>();
        for (TaskWorker worker : workers.values()) {
            worker.problems().forEach((queue, why) -> problems.put(queue, String.valueOf(why.getMessage())));
        }
        return problems;
    }

    /** Returns the groups that the running workers' queues have if a library or a file has created them. */
    List<GroupName> groups() {
        return workers.keySet().stream()
                .map(queue -> new GroupName(stream, queue, queue))
                .toList();
    }

    @Override
    public void drain(Drain... also) {
        Assert.state(
                workers.values().stream().allMatch(worker -> worker.queues().isEmpty()),
                "The worker is running, and would take some of the jobs. Give the test the property keptlog.client.worker.auto-startup=false.");
        if (!workedQueues.isEmpty()) {
            settings.drain(also);
        }
    }

    /** Blocks, so that Spring's timeout for a phase cannot destroy beans under a running task. */
    @Override
    public synchronized void stop() {
        stop.complete(true);
        ended.join();
        workers.clear();
    }

    /** The application is stopping. Its listeners stop meanwhile, so that they share one shutdown timeout with the tasks. */
    @Override
    public void stop(Runnable callback) {
        stop.complete(true);
        listeners.stop();
        stop();
        callback.run();
    }

    @Override
    public boolean isRunning() {
        return !stop.isDone();
    }

    @Override
    public boolean isAutoStartup() {
        return properties.worker().autoStartup();
    }

    @Override
    public int getPhase() {
        return ListenerRegistry.PHASE + 1;
    }
}
