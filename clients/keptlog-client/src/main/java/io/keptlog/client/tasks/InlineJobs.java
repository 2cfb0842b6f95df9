// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.RunningJob;
import io.keptlog.client.internal.ClientAccess;
import io.keptlog.client.tasks.JobAddress.Position;
import java.math.BigInteger;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * Takes the server's place if the client's URL is {@code inline}. It runs each job once in its sender's thread, and keeps
 * the statuses of the newest jobs in the server's form. Thread-safe, because each status has its own monitor.
 */
final class InlineJobs {
    /** This is enough for the largest batch, and for as many jobs that its handlers send. */
    private static final int KEPT_MAX = 25_000;

    private final ClientAccess client;
    /** The handlers by the name of their task, and then by its queue. */
    private final Map<String, Map<String, Handler>> handlers = new ConcurrentHashMap<>();
    // This object's monitor guards these.
    private final SequencedMap<Long, ObjectNode> byOffset = new LinkedHashMap<>();
    private final SequencedMap<UUID, ObjectNode> byId = new LinkedHashMap<>();
    private long nextOffset;

    private record Handler(TaskDefinition<?> task, List<TaskHook> hooks) {}

    InlineJobs(ClientAccess client) {
        this.client = client;
    }

    /** Replaces an earlier handler of the same task. The list of hooks can still grow. */
    void define(TaskDefinition<?> task, List<TaskHook> hooks) {
        handlers.computeIfAbsent(task.name(), first -> new ConcurrentHashMap<>())
                .put(task.queue(), new Handler(task, hooks));
    }

    /** Runs the jobs that are due in their order, and throws the first failure. */
    List<JobAddress> send(JobQueue queue, List<SendRequest> requests) {
        List<JobAddress> sent = new ArrayList<>();
        for (SendRequest request : requests) {
            List<ObjectNode> jobs = store(queue, request);
            int done = 0;
            for (int index = 0; index < jobs.size(); index++) {
                ObjectNode job = jobs.get(index);
                boolean isLast = request.isBatch() && index == jobs.size() - 1;
                boolean isDue;
                synchronized (job) {
                    sent.add(JobAddress.of(job));
                    if (isLast) {
                        job.putObject("batch")
                                .put("from_offset", job.path("offset").asLong() - index)
                                .put("total", index)
                                .put("done", done)
                                .put("failed", 0)
                                .put("open", index - done);
                    }
                    isDue = JobState.of(job) == JobState.READY;
                }
                if (isDue && isLast && done < index) {
                    move(job, JobState.HELD);
                } else if (isDue) {
                    run(queue, request.jobs().get(index).task(), job);
                    done++;
                }
            }
        }
        return sent;
    }

    /** The jobs get consecutive offsets, by which a last job finds the others. */
    private synchronized List<ObjectNode> store(JobQueue queue, SendRequest request) {
        List<ObjectNode> stored = new ArrayList<>();
        Instant now = Instant.now();
        for (PreparedJob<?> job : request.jobs()) {
            UUID id = Objects.requireNonNullElseGet(request.idOf(stored.size()), () -> JobIds.next(now));
            SendOptions options = job.options();
            Instant due = options.delay != null ? now.plus(options.delay) : Objects.requireNonNullElse(options.at, now);
            ObjectNode status = JsonMapper.shared()
                    .createObjectNode()
                    .put("queue", queue.name())
                    .put("partition_id", 0)
                    .put("offset", nextOffset)
                    .put("message_id", id.toString())
                    .put("id", new BigInteger(id.toString().replace("-", ""), 16).toString())
                    .put("task", job.task())
                    .put("key", options.key)
                    .put("content_type", "application/json")
                    .put(
                            "base64",
                            Base64.getEncoder().encodeToString(job.payload().json()))
                    .put("time", now.toString())
                    .put("due", due.isAfter(now) ? due.toString() : null)
                    .put("state", (due.isAfter(now) ? JobState.SCHEDULED : JobState.READY).wireName());
            request.headersOf(job).forEach(status.putObject("headers").put("keptlog-task", job.task())::put);
            stored.add(status);
            byOffset.put(nextOffset++, status);
            byId.put(id, status);
            if (byOffset.size() > KEPT_MAX) {
                byOffset.pollFirstEntry();
                byId.pollFirstEntry();
            }
        }
        return stored;
    }

    private void run(JobQueue queue, String task, ObjectNode job) {
        Handler handler = handlerOf(queue.name(), task);
        RunningJob running;
        synchronized (job) {
            job.put("state", JobState.RUNNING.wireName()).put("delivery_count", 1);
            running = client.inlineJob(job.put("started", Instant.now().toString()));
        }
        try {
            handler.task.deliver(new TaskJob(queue, running.event()), handler.hooks);
            move(job, JobState.DONE);
        } catch (RuntimeException | Error failure) {
            fail(job, failure);
            throw failure;
        } catch (Exception failure) {
            if (failure instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            fail(job, failure);
            throw new JobFailedException(running.id(), JobState.DEAD, failure.toString(), null, failure);
        }
    }

    /** As in a worker, a job in another queue runs if only one queue has its task. */
    private Handler handlerOf(String queue, String task) {
        Map<String, Handler> known = handlers.getOrDefault(task, Map.of());
        Handler found = known.size() == 1 ? known.values().iterator().next() : known.get(queue);
        if (found == null) {
            throw new IllegalStateException("The client's URL is inline, so a send runs its job, but the queue \""
                    + queue + "\" has no handler for the task \"" + task
                    + "\". Give one to a worker of the same Jobs first.");
        }
        return found;
    }

    private static void fail(ObjectNode job, Throwable failure) {
        synchronized (job) {
            job.put("reason", failure.toString()).remove(List.of("result", "result_error"));
            move(job, JobState.DEAD);
        }
    }

    private static void move(ObjectNode job, JobState state) {
        synchronized (job) {
            job.put("state", state.wireName()).remove(List.of("progress", "due"));
            if (state.hasEnded()) {
                job.put("ended", Instant.now().toString());
            }
        }
    }

    /**
     * Returns a copy of a job's status.
     *
     * @param cancels whether to skip the job first, if it waits for its time or for its batch
     */
    JsonNode lookUp(String queue, JobAddress address, boolean cancels) {
        Position position = address.position;
        ObjectNode job;
        synchronized (this) {
            job = position != null ? byOffset.get(position.offset()) : byId.get(address.requireId());
        }
        if (job != null) {
            synchronized (job) {
                if (job.path("queue").asString().equals(queue)) {
                    if (cancels && List.of(JobState.SCHEDULED, JobState.HELD).contains(JobState.of(job))) {
                        move(job, JobState.SKIPPED);
                    }
                    return job.deepCopy();
                }
            }
        }
        throw new JobNotFoundException("The queue \"" + queue + "\" has no job " + address + ".");
    }
}
