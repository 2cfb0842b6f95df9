// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * A thread that stands still.
 *
 * @param seconds without those in which the whole process was held up
 * @param essential whether the server cannot do its work without this thread
 * @param stack also has the stacks of the threads whose locks it waits for
 */
public record Stall(String thread, Cause cause, int seconds, boolean essential, String stack) {
    private static final int LISTED_MAX = 5;

    /** A metric has these names in lower case, so they must not change. */
    public enum Cause {
        DISK,
        LOG,
        /** It waits without a deadline, and no thread that could end the wait is known to be working. */
        BLOCKED,
        /** It waits with a deadline, for the network or a processor, or for a thread that is working. */
        BUSY
    }

    /** Never waits for a thread that stands still. */
    public interface Source {
        /** The longest first. */
        List<Stall> stalls();

        /** A stalled disk stops many threads, which make one finding together. */
        default List<Finding> findings() {
            List<Stall> all = stalls();
            Stream<Stall> disk =
                    all.stream().filter(one -> one.cause == Cause.DISK).limit(1);
            Stream<Stall> others = all.stream()
                    .filter(one -> one.cause == Cause.BLOCKED || one.cause == Cause.BUSY)
                    .sorted(Comparator.comparing(one -> !one.essential))
                    .limit(LISTED_MAX);
            return Stream.concat(
                            Stream.concat(disk, others).map(Stall::finding),
                            LogQueue.all().stream().map(LogQueue::finding).filter(Objects::nonNull))
                    .toList();
        }

        default boolean isDiskStalled() {
            return stalls().stream().anyMatch(one -> one.cause == Cause.DISK);
        }
    }

    public Finding finding() {
        if (cause == Cause.DISK) {
            return Finding.critical(
                    Finding.Reason.DISK_STALLED,
                    "A disk has not answered for " + seconds + " s. Work goes on when it does.\n" + stack);
        }
        String text = thread + " has made no progress for " + seconds + " s.\n" + stack;
        return essential
                ? Finding.critical(Finding.Reason.THREAD_STALLED, text)
                : Finding.warning(Finding.Reason.THREAD_STALLED, text);
    }
}
