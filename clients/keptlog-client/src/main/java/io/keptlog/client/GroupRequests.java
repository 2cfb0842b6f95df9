// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Request;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Sends one worker's calls to the owner of their partition, and decides which of them may wait for a shared request.
 * Waiting slows down a worker that has a backlog. One that keeps up only gets larger claims from it. Thread-safe.
 */
final class GroupRequests {
    private static final long KEEPS_UP_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    /** A group with limits hands out one at a time whatever its backlog, and two also come together at a low rate. */
    private static final int BUSY_FROM_EVENTS = 3;
    /** A larger reply gains nothing from sharing, and the server would have to hold it in memory. */
    private static final int SHARED_REPLY_MAX_BYTES = 128 << 10;

    private static final long WARNING_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(1);

    final ClientContext client;
    final String groupPath;
    final String topic;
    final String group;
    private final PartitionOwners owners;
    private volatile boolean clientIsBusy;
    private volatile long keepsUpUntilNanos = System.nanoTime();

    private final Map<String, Long> warnedNanos = new HashMap<>();

    GroupRequests(ClientContext client, String groupPath, String topic, String group, PartitionOwners owners) {
        this.client = client;
        this.groupPath = groupPath;
        this.topic = topic;
        this.group = group;
        this.owners = owners;
    }

    /** Notes how many events a claim had. */
    synchronized void claimed(int events, int asked, int replyBytes) {
        if (events >= asked || replyBytes > SHARED_REPLY_MAX_BYTES) {
            keepsUpUntilNanos = System.nanoTime();
        } else if (events >= BUSY_FROM_EVENTS) {
            keepsUpUntilNanos = System.nanoTime() + KEEPS_UP_NANOS;
        } else if (events == 1) {
            // When the load ends, jobs should soon come at once again.
            keepsUpUntilNanos -= KEEPS_UP_NANOS / 4;
        }
    }

    /** Allows one warning a minute about each of a few fixed subjects. Such a cause usually affects every job for a while. */
    synchronized boolean mayWarnOf(String subject) {
        Long lastNanos = warnedNanos.get(subject);
        boolean isDue = lastNanos == null || System.nanoTime() - lastNanos >= WARNING_PAUSE_NANOS;
        if (isDue) {
            warnedNanos.put(subject, System.nanoTime());
        }
        return isDue;
    }

    /** Counts a call that holds up a slot, and says whether it should share a request. */
    boolean shouldShare() {
        clientIsBusy = client.workerCalls().shouldShare(groupPath);
        return isSharing();
    }

    boolean isSharing() {
        return clientIsBusy && System.nanoTime() - keepsUpUntilNanos < 0;
    }

    /** One attempt to report outcomes. */
    Answer settle(Request request, int partition) throws IOException, InterruptedException {
        return send(request, partition, shouldShare());
    }

    /** One attempt to extend a lease, which holds up no handler. */
    Answer extend(Request request, int partition) throws IOException, InterruptedException {
        return send(request, partition, client.workerCalls().shouldShare(groupPath));
    }

    private Answer send(Request request, int partition, boolean shared) throws IOException, InterruptedException {
        int owner = owners.serverOf(partition);
        Answer answer = shared ? client.workerCalls().share(request, owner) : null;
        return answer != null ? answer : client.sendToOwner(request, owner, Duration.ZERO);
    }
}
