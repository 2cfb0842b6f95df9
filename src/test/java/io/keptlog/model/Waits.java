// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.util.List;
import java.util.Map;
import java.util.Set;
import tools.jackson.databind.JsonNode;

/** Checks what the status of a job says about why it waits, and about the other jobs of its batch. */
final class Waits {
    private static final int LISTED_MAX = 20;

    private static final Map<String, Set<String>> CAUSES_BY_STATE = Map.of(
            "scheduled", Set.of("time"),
            "ready", Set.of("earlier_job", "key_limit", "worker"),
            "held", Set.of("earlier_job", "batch"),
            "retrying", Set.of("backoff", "put_off", "batch", "earlier_job", "key_limit", "worker"));

    private Waits() {}

    /** @param shown a status or an entry of a list. Lists, and a cluster with brokers of 0.9.0, leave these members out */
    static void require(Job job, JsonNode shown) {
        long offset = shown.path("offset").asLong();
        if (shown.has("waits_for")) {
            String cause = shown.path("waits_for").asString();
            boolean fitsTheJob = switch (cause) {
                case "put_off" -> shown.path("delivery_count").asInt() == 0;
                case "backoff" -> shown.path("delivery_count").asInt() > 0;
                case "batch" -> !job.message.batch.isEmpty();
                case "earlier_job" -> shown.path("waits_behind").asLong(offset) != offset;
                case "key_limit" -> job.message.key != null;
                default -> true;
            };
            Set<String> allowed =
                    CAUSES_BY_STATE.getOrDefault(shown.path("state").asString(), Set.of());
            Rule.STATE_IS_NO_GUESS.require(
                    fitsTheJob && allowed.contains(cause), "%s cannot wait for that: %s", job, shown);
        }
        if (shown.has("last_job")) {
            Message last = job.message.lastJob;
            Rule.LAST_JOB_FOLLOWS.require(
                    last != null
                            && shown.path("last_job").asLong() - offset
                                    == last.batch.size() - last.batch.indexOf(job.message),
                    "%s names another last job than its own: %s",
                    job,
                    shown);
        }
        requireListed(job, shown, "open");
        requireListed(job, shown, "failed");
    }

    private static void requireListed(Job last, JsonNode shown, String kind) {
        List<Long> listed = shown.path(kind + "_in_batch")
                .valueStream()
                .map(JsonNode::asLong)
                .toList();
        if (listed.isEmpty()) {
            return;
        }
        long first = shown.path("offset").asLong() - last.message.batch.size();
        Rule.LAST_JOB_FOLLOWS.require(
                Set.copyOf(listed).size()
                                == Math.min(
                                        LISTED_MAX,
                                        shown.path("batch").path(kind).asInt())
                        && listed.getFirst() >= first
                        && listed.getLast() < shown.path("offset").asLong(),
                "%s lists other %s jobs than it counts: %s",
                last,
                kind,
                shown);
        for (long offset : listed) {
            Job other = last.group.job(last.message.batch.get((int) (offset - first)));
            Rule.LAST_JOB_FOLLOWS.require(
                    !Batches.isOriginal(other) || !other.countsAsDone, "%s is done, but is listed as %s", other, kind);
        }
    }
}
