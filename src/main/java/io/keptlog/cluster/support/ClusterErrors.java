// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.support;

import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.apache.zookeeper.KeeperException;

/** The errors that most operations of a cluster can end with. All of them are worth a retry after a second. */
public final class ClusterErrors {
    private static final int RETRY_SECONDS = 1;

    private ClusterErrors() {}

    /** Another broker may own the partition; nothing was done. */
    public static KeptlogException notPrimary(String reason) {
        return KeptlogException.retryable(ErrorCode.NOT_PRIMARY, reason, RETRY_SECONDS);
    }

    public static KeptlogException notPrimary() {
        return notPrimary("Another broker owns this partition.");
    }

    public static KeptlogException unavailable(String reason) {
        return KeptlogException.retryable(ErrorCode.QUORUM_UNAVAILABLE, reason, RETRY_SECONDS);
    }

    /**
     * @param what what cannot be done, as a sentence without its full stop
     * @param failure from {@link Deadline#get}
     */
    public static KeptlogException unavailable(String what, Exception failure) {
        Throwable cause = failure.getCause();
        String why = cause == null ? "no answer in time" : cause.getMessage();
        if (cause != null && cause.getCause() instanceof KeeperException zooKeeper) {
            why = switch (zooKeeper.code()) {
                case CONNECTIONLOSS -> "no connection to ZooKeeper";
                case SESSIONEXPIRED -> "the session with ZooKeeper has ended";
                default -> why;};
        }
        return new KeptlogException(
                ErrorCode.QUORUM_UNAVAILABLE, what + ": " + why + ".", null, RETRY_SECONDS, Map.of(), failure);
    }

    /**
     * Waits for BookKeeper or the metadata store.
     *
     * @throws KeptlogException QUORUM_UNAVAILABLE: it failed, or the deadline passed and the operation goes on
     */
    public static <T> T await(CompletableFuture<T> answer, Deadline deadline, String whatFails) {
        try {
            return deadline.get(answer);
        } catch (ExecutionException | TimeoutException e) {
            throw unavailable(whatFails, e);
        }
    }

    /**
     * The error to report when something fails after an append. Other codes say that nothing was stored, and a client that believes this sends
     * the batch again.
     */
    public static KeptlogException afterAppend(KeptlogException e) {
        return switch (e.code()) {
            case PRODUCE_TIMEOUT, SYNC_FAILED, PARTITION_DAMAGED -> e;
            default -> KeptlogException.causedBy(
                    e,
                    ErrorCode.PRODUCE_TIMEOUT,
                    "The write may have been stored; the server cannot tell: " + e.reason());
        };
    }
}
