// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.history;

import io.keptlog.claims.steps.ClaimEnvironment;
import io.keptlog.claims.steps.GroupPartition;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.JobLabel;
import io.keptlog.domain.claims.JobResult;
import io.keptlog.storage.Format;
import io.keptlog.storage.results.ResultIndex;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * Gives results their {@link JobLabel} on the way into the result log. From then on, retention need not keep their
 * messages. It reads those messages, so call it outside a step. Thread-safe.
 */
final class ResultLabels {
    private static final int MESSAGES_AT_ONCE = 64;

    /** Large messages can take long to read, and acknowledgements may be waiting for the write that follows. */
    private static final int READING_MAX_MILLIS = 500;

    private final GroupPartition partition;
    private final ClaimEnvironment environment;

    ResultLabels(GroupPartition partition, ClaimEnvironment environment) {
        this.partition = partition;
        this.environment = environment;
    }

    /** Returns whether new results get labels, which all brokers must be able to read. */
    boolean areUsed(ResultIndex index) {
        return index.hasLabels() || partition.catalog().uses(Format.BEGUN_JOBS);
    }

    /**
     * Returns the first of these results with their labels, and at least one. A result whose message is deleted or
     * damaged has none.
     *
     * @param base the index to which they will be added
     */
    NavigableMap<Long, JobResult> add(NavigableMap<Long, JobResult> results, ResultIndex base) {
        if (!areUsed(base)) {
            return results;
        }
        long[] offsets = results.entrySet().stream()
                .filter(one -> one.getValue().wasKept() && one.getValue().label() == null)
                .mapToLong(Map.Entry::getKey)
                .toArray();
        var labelled = new TreeMap<>(results);
        var enough = Deadline.inMillis(READING_MAX_MILLIS);
        for (int from = 0; from < offsets.length; from += MESSAGES_AT_ONCE) {
            if (from > 0 && enough.passed()) {
                return labelled.headMap(offsets[from], false);
            }
            read(Arrays.copyOfRange(offsets, from, Math.min(offsets.length, from + MESSAGES_AT_ONCE)))
                    .forEach((offset, label) ->
                            labelled.computeIfPresent(offset, (same, result) -> result.withLabel(label)));
        }
        return labelled;
    }

    private Map<Long, JobLabel> read(long[] offsets) {
        try {
            return environment.actions().get().labels(partition.log(), offsets);
        } catch (KeptlogException e) {
            if (e.code() != ErrorCode.PARTITION_DAMAGED) {
                throw e;
            }
            // The store reports the damage. It must cost only the labels of the damaged messages.
            Map<Long, JobLabel> labels = new HashMap<>();
            if (offsets.length > 1) {
                Arrays.stream(offsets).forEach(offset -> labels.putAll(read(new long[] {offset})));
            }
            return labels;
        }
    }
}
