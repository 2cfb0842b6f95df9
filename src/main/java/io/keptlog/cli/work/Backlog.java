// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import io.keptlog.cli.client.ServerClient;
import io.keptlog.cli.terminal.Impossible;
import io.keptlog.cli.terminal.Output;
import io.keptlog.client.internal.Outage;
import io.keptlog.client.internal.Retry;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import tools.jackson.databind.JsonNode;

/**
 * Finds out whether a group has work left. An empty claim does not tell: messages may wait for a retry, or be with another worker that can
 * still fail. For one thread.
 */
final class Backlog {
    private static final long MOVING = -1;
    private static final String SEE_MORE = " 'keptlog group show' tells more.";

    private final ServerClient client;
    private final String groupPath;
    private final Outage outage = new Outage(System::nanoTime);
    private long lookedAt;
    /** The lag with which the group first seemed to be blocked, and the count of empty claims at that time. */
    private long blockedLag = MOVING;

    private long blockedAt;

    Backlog(ServerClient client, String groupPath) {
        // The command has ended at its start if it may not read the group.
        outage.succeeded();
        this.client = client;
        this.groupPath = groupPath;
    }

    /**
     * Asks the server only if there was an empty claim since the last call.
     *
     * @param emptyClaims of this worker so far
     * @throws Impossible messages are left, but the group cannot go on without an operator
     */
    boolean isFinished(long emptyClaims) throws IOException {
        if (emptyClaims == lookedAt) {
            return false;
        }
        lookedAt = emptyClaims;
        JsonNode group;
        try {
            group = client.get(groupPath);
            outage.succeeded();
        } catch (IOException e) {
            if (e instanceof ServerRefused refused && !refused.isTransient() && !outage.toleratesDenial(e)) {
                throw e;
            }
            // The worker reports other outages, but may still be allowed to claim.
            if (Retry.isRefusal(e) && outage.shouldReport(e, false)) {
                Output.warn(Output.reason(e) + " Retrying.");
            }
            return false;
        }
        long lag = group.path("lag_messages").asLong();
        // Messages that wait for the group's delay are work that is left. Those with a time of their own may be a year
        // ahead.
        boolean delayed = !group.at("/options/delay/value").asString("0s").equals("0s")
                && group.path("scheduled").asLong(0) > 0
                && group.path("partitions")
                        .valueStream()
                        .anyMatch(one -> one.path("waits_for_delay").asBoolean(false));
        if (delayed && group.path("paused").asBoolean()) {
            throw stuck(lag + group.path("scheduled").asLong(), "it is paused");
        }
        boolean quiet = !delayed
                && group.path("complete").asBoolean()
                && group.path("open_claims").asLong() == 0;
        if (quiet && lag == 0) {
            return true;
        }
        if (quiet && group.path("paused").asBoolean()) {
            throw stuck(lag, "it is paused");
        }
        long blocked = group.path("blocked").asLong();
        // While jobs wait for a rate, empty claims do not mean that a dead letter holds them.
        boolean paced = lag > blocked && group.path("at_limit").asBoolean(false);
        if (!quiet || paced || blocked == 0 || group.path("retrying").asLong() > 0) {
            blockedLag = MOVING;
        } else if (lag != blockedLag) {
            blockedLag = lag;
            blockedAt = emptyClaims;
        } else if (lag == blocked) {
            throw new Impossible("The group has only " + Output.count(blocked, "dead letter") + " left." + SEE_MORE);
        } else if (emptyClaims - blockedAt > 1) {
            // The worker has waited for a whole second since then and got nothing, so the group was not just between
            // two claims.
            throw stuck(lag, "it is blocked by " + Output.count(blocked, "dead letter"));
        }
        return false;
    }

    private static Impossible stuck(long lag, String why) {
        return new Impossible("The group has " + Output.count(lag, "message") + " left, but " + why + "." + SEE_MORE);
    }
}
