// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import io.keptlog.client.KeptlogException;
import io.keptlog.client.tasks.Lookups.Kind;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Makes all calls that create or cancel the jobs of one queue, at once or through the outbox. Thread-safe. */
final class JobSender {
    private final JobQueue queue;
    private final RemoteQueue remote;
    private final @Nullable SendObserver observer;
    private final SendRequest.Hooks hooks;
    private final DirectSends direct;
    private final @Nullable Outbox outbox;
    private final @Nullable InlineJobs inline;

    JobSender(Jobs jobs, JobQueue queue, RemoteQueue remote, DirectSends direct) {
        this.queue = queue;
        this.remote = remote;
        this.observer = jobs.observer;
        this.hooks = new SendRequest.Hooks(remote.name, jobs.hooks);
        this.direct = direct;
        this.outbox = jobs.outbox;
        this.inline = jobs.inline;
    }

    /**
     * Returns the addresses of the jobs, in their order.
     *
     * @param isBatch whether the last of the jobs waits for the others
     * @param whole has the idempotency key of the whole call, if there is one
     */
    List<JobAddress> send(List<PreparedJob<?>> jobs, boolean isBatch, SendOptions whole) {
        remote.client.requireOpen();
        if ((isBatch || whole.idempotencyKey != null)
                && jobs.stream().anyMatch(job -> job.options().idempotencyKey != null)) {
            throw new IllegalArgumentException(
                    "With a last job or an idempotency key for all jobs, none of them can have a key of its own.");
        }
        if (jobs.isEmpty()) {
            return List.of();
        }
        if (observer == null) {
            return store(jobs, isBatch, whole, Map.of());
        }
        String first = jobs.getFirst().task();
        String task = jobs.stream().allMatch(job -> job.task().equals(first)) ? first : null;
        var send = new SendObserver.Send(remote.stream, remote.name, task, jobs.size(), new HashMap<>());
        return observer.around(send, () -> {
            send.headers().keySet().forEach(Names::header);
            return store(jobs, isBatch, whole, send.headers());
        });
    }

    private List<JobAddress> store(
            List<PreparedJob<?>> jobs, boolean isBatch, SendOptions whole, Map<String, String> headers) {
        Outbox taking = outbox != null && !staysOutside(jobs) && outbox.takes(subjectsOf(jobs)) ? outbox : null;
        List<SendRequest> requests = isBatch
                ? List.of(SendRequest.ofBatch(jobs, whole.idempotencyKey, headers, hooks))
                : SendRequest.of(jobs, whole.idempotencyKey, headers, hooks, /* namesGoAlone= */ taking != null);
        if (inline != null) {
            return inline.send(queue, requests);
        }
        if (taking != null) {
            return write(taking, requests);
        }
        @Nullable JobAddress[] stored = new JobAddress[jobs.size()];
        try {
            direct.store(requests, stored);
        } catch (KeptlogException e) {
            boolean isPartial = !isBatch && Arrays.stream(stored).anyMatch(Objects::nonNull);
            throw isPartial ? new SendManyException(e, handlesOf(jobs, stored)) : e;
        }
        return Arrays.stream(stored).map(Objects::requireNonNull).toList();
    }

    private static boolean staysOutside(List<PreparedJob<?>> jobs) {
        boolean first = jobs.getFirst().options().isOutsideTransaction;
        if (jobs.stream().anyMatch(job -> job.options().isOutsideTransaction != first)) {
            throw new IllegalArgumentException("Give outsideTransaction to all jobs of a send, or to none.");
        }
        return first;
    }

    private List<String> subjectsOf(List<PreparedJob<?>> jobs) {
        return jobs.stream()
                .map(PreparedJob::name)
                .filter(Objects::nonNull)
                .map(name -> OutboxRow.subjectOf(remote, name))
                .toList();
    }

    private List<JobAddress> write(Outbox taking, List<SendRequest> requests) {
        Instant now = Instant.now();
        List<OutboxRow> rows = new ArrayList<>();
        Map<String, List<JobAddress>> jobs = new LinkedHashMap<>();
        for (SendRequest request : requests) {
            OutboxRow row = OutboxRow.of(remote, request, now);
            rows.add(row);
            jobs.put(
                    row.id(),
                    IntStream.range(0, request.jobs().size())
                            .mapToObj(index -> JobAddress.in(row, index))
                            .toList());
        }
        taking.write(rows, jobs);
        return jobs.values().stream().flatMap(List::stream).toList();
    }

    private List<@Nullable JobHandle<?>> handlesOf(List<PreparedJob<?>> jobs, @Nullable JobAddress[] stored) {
        List<@Nullable JobHandle<?>> handles = new ArrayList<>();
        for (int index = 0; index < stored.length; index++) {
            JobAddress address = stored[index];
            handles.add(
                    address == null
                            ? null
                            : new JobHandle<>(queue, address, jobs.get(index).resultType()));
        }
        return Collections.unmodifiableList(handles);
    }

    /** Returns the job after the call, unless the call has gone into the outbox. */
    Optional<JsonNode> cancel(JobAddress job) {
        UUID id = job.requireId();
        UUID place = job.placeInOutbox();
        if (outbox != null && outbox.takes(place == null ? List.of() : List.of(JobIds.rowOf(place)))) {
            outbox.write(List.of(OutboxRow.cancelling(remote, id)), Map.of());
            return Optional.empty();
        }
        return Optional.of(queue.finder()
                .lookUp(Kind.CANCEL, List.of(job), remote.client.retryTimeout())
                .getFirst());
    }

    /** Returns the number of cancelled jobs, unless the call has gone into the outbox. */
    OptionalLong cancelWaiting(JobName name) {
        if (outbox != null && outbox.takes(List.of(OutboxRow.subjectOf(remote, name)))) {
            outbox.write(List.of(OutboxRow.cancelling(remote, name)), Map.of());
            return OptionalLong.empty();
        }
        Map<String, String> body = Map.of("task", name.task(), "name", name.name());
        return OptionalLong.of(remote.change("POST", at -> at.groupPath() + "/jobs/cancel-waiting", body)
                .path("count")
                .asLong(0));
    }
}
