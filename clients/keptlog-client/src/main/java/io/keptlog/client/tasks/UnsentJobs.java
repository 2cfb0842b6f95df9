// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** Shows the jobs of one queue that are still in the outbox, in the form of the server's answers, and waits for them. */
final class UnsentJobs {
    private static final JsonMapper EXACT = JsonMapper.builder()
            .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS)
            .build();
    private static final int ROWS_ASKED_MAX = 1_000;
    private static final Duration FIRST_PAUSE = Duration.ofMillis(10);
    private static final Duration PAUSE_MAX = Duration.ofMillis(500);

    private final Outbox outbox;
    private final RemoteQueue queue;

    UnsentJobs(Outbox outbox, RemoteQueue queue) {
        this.outbox = outbox;
        this.queue = queue;
    }

    /** Returns an answer for each job that is in the table, and null for each other. */
    List<@Nullable JsonNode> find(List<JobAddress> jobs) {
        Map<String, OutboxRow> rows = rowsOf(jobs);
        Map<String, JsonNode> events = new HashMap<>();
        List<@Nullable JsonNode> answers = new ArrayList<>();
        for (JobAddress job : jobs) {
            UUID place = job.placeInOutbox();
            OutboxRow row = place == null ? null : rows.get(JobIds.rowOf(place));
            answers.add(
                    row == null || place == null
                            ? null
                            : answer(
                                    row, events.computeIfAbsent(row.id(), id -> eventsOf(row)), JobIds.indexOf(place)));
        }
        return answers;
    }

    @Nullable
    JsonNode find(JobName name) {
        OutboxRow row = rowOf(name);
        return row == null ? null : answer(row, eventsOf(row), 0);
    }

    private Map<String, OutboxRow> rowsOf(List<JobAddress> jobs) {
        Map<String, OutboxRow> rows = new HashMap<>();
        jobs.stream()
                .map(JobAddress::placeInOutbox)
                .filter(Objects::nonNull)
                .map(JobIds::rowOf)
                .distinct()
                .gather(Gatherers.windowFixed(ROWS_ASKED_MAX))
                .flatMap(ids -> outbox.read(table -> table.wholeRows(ids)).stream())
                .filter(row -> row.hasJobs()
                        && row.stream().equals(queue.stream)
                        && row.queue().equals(queue.name))
                .forEach(row -> rows.put(row.id(), row));
        return rows;
    }

    private @Nullable OutboxRow rowOf(JobName name) {
        String subject = OutboxRow.subjectOf(queue, name);
        return outbox.read(table -> Optional.ofNullable(table.newestJob(subject, OutboxRow.keyHashOf(name))))
                .orElse(null);
    }

    private static JsonNode eventsOf(OutboxRow row) {
        return EXACT.readTree(Objects.requireNonNull(row.body())).path("events");
    }

    private static @Nullable JsonNode answer(OutboxRow row, JsonNode events, int index) {
        if (!(events.path(index) instanceof ObjectNode event)) {
            return null;
        }
        ObjectNode job = event.objectNode().setAll(event).retain("task", "key", "data");
        Instant due = JobStatus.time(event, "deliver_at");
        JobState state = JobState.READY;
        if (row.is(OutboxRow.WITHDRAWN)) {
            state = JobState.SKIPPED;
        } else if (due != null && due.isAfter(Instant.now())) {
            state = JobState.SCHEDULED;
            job.put("due", due.toString());
        } else if (row.is(OutboxRow.BATCH) && index == events.size() - 1 && index > 0) {
            state = JobState.HELD;
        }
        return job.put("state", state.wireName())
                .put("message_id", event.path("id").stringValue(null))
                .put("time", JobIds.timeOf(UUID.fromString(row.id())).toString())
                .put("reason", row.error());
    }

    /** Returns when none of the jobs can still come from the outbox. */
    void awaitSent(List<JobAddress> jobs, Deadline deadline) {
        for (JobAddress job : jobs) {
            OutboxTransaction transaction = job.transaction;
            if (transaction != null) {
                refuseIf(transaction.isOpenInThisThread());
                // Usually this process's relay sends the job, and then says where it is.
                if (!await(transaction.relayed(), deadline.left()) && transaction.isOpen()) {
                    throw deadline.missed(job, "has not been committed", null);
                }
            }
        }
        poll(
                () -> {
                    Map<String, OutboxRow> rows = rowsOf(jobs);
                    refuseIf(rows.values().stream().anyMatch(row -> outbox.isOpenInThisThread(row.tx())));
                    return !rows.isEmpty();
                },
                jobs.size() == 1 ? jobs.getFirst() : "of a send",
                deadline);
    }

    void awaitSent(JobName name, Deadline deadline) {
        poll(
                () -> {
                    OutboxRow row = rowOf(name);
                    refuseIf(row != null && outbox.isOpenInThisThread(row.tx()));
                    return row != null;
                },
                name,
                deadline);
    }

    private static void poll(BooleanSupplier isUnsent, Object job, Deadline deadline) {
        for (Duration pause = FIRST_PAUSE; isUnsent.getAsBoolean(); pause = pause.multipliedBy(2)) {
            if (deadline.isOver()) {
                throw deadline.missed(job, "is still in the outbox", null);
            }
            pause = Collections.min(List.of(pause, PAUSE_MAX, deadline.left()));
            try {
                Thread.sleep(pause);
            } catch (InterruptedException e) {
                throw KeptlogException.interrupted(e);
            }
        }
    }

    private static boolean await(Future<?> done, Duration time) {
        try {
            done.get(time.toNanos(), TimeUnit.NANOSECONDS);
            return true;
        } catch (TimeoutException e) {
            return false;
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        } catch (InterruptedException e) {
            throw KeptlogException.interrupted(e);
        }
    }

    private static void refuseIf(boolean isOwnTransaction) {
        if (isOwnTransaction) {
            throw new IllegalStateException("The job is sent only when its transaction commits, so its result cannot be"
                    + " awaited inside that transaction. Wait after the commit, or send it with"
                    + " SendOptions.outsideTransaction(). In a test that never commits, call drain first.");
        }
    }
}
