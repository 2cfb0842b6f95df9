// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import io.keptlog.claims.ClaimRouter;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.Grant;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.OpenLogs;
import io.keptlog.service.groups.WorkFinder.Taken;
import io.keptlog.service.send.ParallelTasks;
import io.keptlog.storage.PartitionLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the claims that an earlier attempt of a {@code POST …/work} has got, through whichever broker. All attempts
 * first ask the same partition, which their token chooses. Only if that partition may have seen the token do they ask
 * the others, so a request that is no repeat costs one call. Thread-safe.
 */
final class EarlierClaims {
    /** A partition that is away holds up the claims in the others for at most this time. */
    private static final Duration AMONG_SEVERAL_MAX = Duration.ofSeconds(1);

    private final OpenLogs openLogs;
    private final ClaimRouter router;
    private final Duration writeTimeout;

    EarlierClaims(OpenLogs openLogs, ClaimRouter router, Duration writeTimeout) {
        this.openLogs = openLogs;
        this.router = router;
        this.writeTimeout = writeTimeout;
    }

    /** Exactly one of {@code taken} and {@code failure} is set. */
    private record Reply(
            PartitionSpec partition,
            @Nullable Taken taken,
            @Nullable RuntimeException failure) {
        boolean rulesOutRepeat() {
            return taken != null && taken.grant().isEmpty() && taken.grant().repeat() == null;
        }
    }

    /**
     * Returns the earlier claims that are still open, or null if no earlier attempt is known to have claimed. In both
     * cases, the earlier attempts can claim nothing more.
     *
     * @param silent is told of each of several partitions that has not answered, and so may have such a claim
     */
    @Nullable
    List<Taken> find(WorkFinder.Request request, long token, long attempt, Consumer<PartitionSpec> silent) {
        int[] ids = request.only() == ClaimWaiters.ANY_PARTITION
                ? IntStream.range(0, request.group().topic().partitions().size())
                        .toArray()
                : new int[] {request.only()};
        boolean triesAtOnce =
                request.waitFor().isZero() && !request.group().entry().options().hasLimits();
        if (ids.length == 0 || (ids.length == 1 && triesAtOnce)) {
            // The claim itself is sure to reach the only partition, which then finds the token.
            return null;
        }
        Duration timeout = ids.length == 1 ? writeTimeout : AMONG_SEVERAL_MAX;
        int first = Math.floorMod(token, ids.length);
        var replies = new Reply[ids.length];
        replies[first] =
                ask(request, ids[first], new ClaimCall.Reclaim(request.userId(), token, attempt, false), timeout);
        if (replies[first].rulesOutRepeat()) {
            return null;
        }
        var call = new ClaimCall.Reclaim(request.userId(), token, attempt, true);
        // The end of the tasks publishes their replies.
        ParallelTasks.start(ids.length - 1, index -> {
                    int other = (first + 1 + index) % ids.length;
                    replies[other] = ask(request, ids[other], call, timeout);
                    return true;
                })
                .close();
        return claimsIn(replies, silent);
    }

    private Reply ask(WorkFinder.Request request, int partitionId, ClaimCall.Reclaim call, Duration timeout) {
        PartitionSpec partition = CatalogLookup.partition(request.group().topic(), partitionId);
        var deadline = Deadline.in(timeout);
        try {
            PartitionLog log = openLogs.require(partition, deadline, ErrorCode.TRANSIENT_NOT_ACCEPTED);
            Grant grant = router.call(partition, request.group().entry().id(), call, deadline);
            return new Reply(partition, new Taken(request.group(), partition, log, grant), null);
        } catch (RuntimeException e) {
            return new Reply(partition, null, e);
        }
    }

    private static @Nullable List<Taken> claimsIn(Reply[] replies, Consumer<PartitionSpec> silent) {
        var open = new ArrayList<Taken>();
        boolean hasEnded = false;
        for (Reply reply : replies) {
            if (reply.taken != null) {
                hasEnded |= reply.taken.grant().repeat() == Grant.Repeat.OVER;
                if (!reply.taken.grant().isEmpty()) {
                    open.add(reply.taken);
                }
            } else if (reply.failure != null && !isPurged(reply.failure)) {
                silent.accept(reply.partition);
                if (replies.length == 1 || !(reply.failure instanceof KeptlogException)) {
                    throw reply.failure;
                }
            }
        }
        return hasEnded || !open.isEmpty() ? open : null;
    }

    private static boolean isPurged(RuntimeException failure) {
        return failure instanceof KeptlogException e && e.code() == ErrorCode.PARTITION_NOT_FOUND;
    }
}
