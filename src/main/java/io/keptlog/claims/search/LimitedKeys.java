// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.search;

import com.google.common.collect.Comparators;
import io.keptlog.claims.state.Job;
import io.keptlog.claims.state.KeyLimits;
import io.keptlog.claims.state.KeyLines;
import io.keptlog.claims.state.Window;
import io.keptlog.domain.claims.Progress;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Divides the ready jobs of a group in one partition into those that wait for their key's limit, and those that wait for a worker. A key
 * that was at its limit in the last seconds counts as limited. This covers only the jobs in the {@link KeyLines}, and changes nothing.
 */
public final class LimitedKeys {
    private final Window window;

    /** The oldest job and the number of waiting jobs of each limited key. */
    private final Map<Long, Progress.Blocking> limited = new HashMap<>();

    /** The offset of the oldest job in line whose key is not limited, or is stalled. */
    private long oldestOther = Long.MAX_VALUE;

    private long stalledJobs;

    public LimitedKeys(Window window) {
        this.window = window;
        if (window.lines.limits.areOn()) {
            window.lines.fresh.forEachKey(this::add);
            window.lines.failing.forEachKey(this::add);
        }
    }

    private void add(long key, long oldestOffset, int jobs) {
        if (!window.lines.limits.isOrWasAtLimit(key)) {
            oldestOther = Math.min(oldestOther, oldestOffset);
            return;
        }
        // In an ordered group, only the first job of a key is in line. If that job is retrying, the later ones are held
        // instead.
        Job first = window.isOrdered() ? window.get(oldestOffset) : null;
        int waiting = jobs + (first == null || first.blocksItsKey() ? 0 : first.followers);
        if (window.lines.limits.isStalled(key)) {
            oldestOther = Math.min(oldestOther, oldestOffset);
            stalledJobs += waiting;
        }
        limited.merge(
                key,
                new Progress.Blocking(oldestOffset, waiting),
                (one, other) ->
                        new Progress.Blocking(Math.min(one.offset(), other.offset()), one.waiting() + other.waiting()));
    }

    public long jobs() {
        return limited.values().stream().mapToLong(Progress.Blocking::waiting).sum();
    }

    /** Returns how many of the {@link #jobs} have a key that {@link KeyLimits#isStalled is stalled}. */
    public long stalledJobs() {
        return stalledJobs;
    }

    /** Returns the limited keys with the most waiting jobs, each as its oldest job. */
    public List<Progress.Blocking> largest(int max) {
        return limited.values().stream()
                .collect(Comparators.greatest(max, Comparator.comparingInt(Progress.Blocking::waiting)));
    }

    /** Returns whether the job is meant to wait, so that its age needs no attention. */
    public boolean waitsForLimit(Job job) {
        KeyLimits limits = window.lines.limits;
        return limits.areOn() && limits.isOrWasAtLimit(job.key) && !limits.isStalled(job.key);
    }

    /** Returns the oldest ready job that waits for a worker, which may lie far behind the jobs of limited keys. It is empty if no key is limited. */
    public Stream<Job> oldestOther() {
        return limited.isEmpty() ? Stream.empty() : Stream.ofNullable(window.get(oldestOther));
    }
}
