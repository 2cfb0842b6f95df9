// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** The jobs of one partition that have come in one reply, and share a lease. */
final class Claim {
    final String id;
    final int partition;
    final long leaseMillis;
    final boolean isPrefetched;
    /** Whether the job's last lease has run out. Such a job is the only one of its claim. */
    final boolean leaseExpired;
    /** The order that the worker itself must keep among the jobs: {@code none}, {@code key}, or else that of the claim. */
    final String order;

    final List<Gap> gaps;
    final List<ClaimedJob> jobs;
    final long arrivedNanos = System.nanoTime();

    /** Set when the server says that the lease has ended. */
    volatile boolean isLost;

    // The dispatcher's lock guards these.
    int withoutOutcome;
    int unconfirmed;
    /** Whether a call has outcomes of this claim that the next ones must not overtake. */
    boolean isReporting;
    /** Set when a thread begins the first of its jobs. */
    @Nullable
    Start start;

    /** @param handledBefore how many jobs the worker had handled by then */
    record Start(long nanos, long handledBefore) {}

    /** @param queueLimit the delivery count from which a failure makes a job a dead letter */
    Claim(WorkerContext worker, JsonNode json, List<Event> events, String groupOrder, int queueLimit) {
        id = json.path("claim_id").asString("");
        partition = json.path("partition_id").asInt(PartitionOwners.ANY_PARTITION);
        leaseMillis = json.path("lease_ms").asLong(0);
        isPrefetched = json.path("prefetched").asBoolean(false);
        leaseExpired = json.path("lease_expired").asBoolean(false);
        order = isPrefetched || worker.takesWholeClaims() ? groupOrder : "none";
        gaps = Gap.allOf(json);
        withoutOutcome = events.size();
        unconfirmed = events.size();
        JsonNode reasons = json.path("last_reasons");
        List<Long> failedForGood =
                json.path("failed_for_good").valueStream().map(JsonNode::asLong).toList();
        jobs = new ArrayList<>(events.size());
        for (Event event : events) {
            var tries = new Tries(
                    worker.rules().apply(event),
                    event.deliveryCount(),
                    queueLimit,
                    !failedForGood.isEmpty() && failedForGood.contains(event.offset()),
                    reasons.isEmpty()
                            ? ""
                            : reasons.path(Long.toString(event.offset())).asString(""));
            var job = new ClaimedJob(this, event, tries, worker.isStopping());
            event.markClaimed(job);
            jobs.add(job);
        }
        for (JsonNode batch : json.path("batches")) {
            jobsAt(batch).forEach(last -> last.setBatch(new JobBatch(worker.requests(), partition, batch)));
        }
    }

    /** Whether the server takes the outcomes of this claim only in their order. */
    boolean isOrdered() {
        return !order.equals("none");
    }

    /** Returns the job that has the {@code offset} of this element of a reply, if there is one. */
    List<ClaimedJob> jobsAt(JsonNode element) {
        long offset = element.path("offset").asLong(-1);
        return jobs.stream().filter(job -> job.event.offset() == offset).toList();
    }
}
