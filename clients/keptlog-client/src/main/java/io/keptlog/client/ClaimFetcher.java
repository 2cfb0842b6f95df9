// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static io.keptlog.client.PartitionOwners.ANY_PARTITION;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Requests one worker's claims, and acknowledges the previous claim in the same request. Thread-safe.
 */
final class ClaimFetcher {
    /** A shutdown lets a waiting claim end, because cancelling it could lose a reply and delay its events by a lease. */
    static final Duration WAIT = Duration.ofSeconds(1);
    /** Of a request that only waits. Some proxies end a request after 15 s. */
    private static final Duration IDLE_WAIT = Duration.ofSeconds(10);

    /** For so long after a failed wait, as behind a proxy with a short timeout, the worker claims instead of waiting. */
    private static final Duration AFTER_FAILED_WAIT = Duration.ofMinutes(1);

    private static final String PREFETCH_MAX_BYTES = "1MiB";

    private final ClientContext context;
    private final String groupPath;
    private final GroupRequests requests;
    private final int maxMessages;
    private final String parameters;

    private final int onlyPartition;
    private final PartitionOwners owners;
    private final @Nullable Request createGroup;
    private final WorkerListener listener;
    private volatile boolean groupExisted;
    private volatile long noIdleWaitUntilNanos = System.nanoTime();

    /** @param parameters further query parameters of every claim request, each starting with an ampersand */
    ClaimFetcher(
            GroupRequests requests,
            int maxMessages,
            String parameters,
            int onlyPartition,
            PartitionOwners owners,
            @Nullable Request createGroup,
            WorkerListener listener) {
        this.context = requests.client;
        this.groupPath = requests.groupPath;
        this.requests = requests;
        this.maxMessages = maxMessages;
        this.parameters = "&max_messages=" + maxMessages + parameters
                + (onlyPartition == ANY_PARTITION ? "" : "&partition_id=" + onlyPartition);

        this.onlyPartition = onlyPartition;
        this.owners = owners;
        this.createGroup = createGroup;
        this.listener = listener;
    }

    /**
     * Waits for events.
     *
     * @param done a claim whose events are all done. Even if this method fails, it acknowledges them or tells the listener why it could not
     * @param prefetch how many events to take beyond the first
     * @return null if nothing was claimed, but the caller should try again at once
     */
    @Nullable
    Claim next(@Nullable Claim done, int prefetch) throws IOException, InterruptedException {
        if (done != null && (!done.isWhole() || !Claim.fitOneRequest(done.events))) {
            done.acknowledge(done.events);
            return null;
        }
        // An idle worker stays with one broker, so that only this one watches the partitions for it. That is their
        // owner, if they all have the same.
        int partition = onlyPartition == ANY_PARTITION && done != null ? owners.nextPartition() : onlyPartition;
        String extras = (partition == onlyPartition ? "" : "&prefer_partition=" + partition)
                + (done == null ? "" : "&ack=" + Request.encoded(done.id))
                + (prefetch == 0 ? "" : "&prefetch=" + prefetch + "&max_bytes=" + PREFETCH_MAX_BYTES);
        Map<String, Object> results = done == null ? Map.of() : Claim.results(done.events);
        int owner = owners.serverOf(partition);
        Answer shared;
        Answer answer;
        try {
            shared = tryShared(extras, results, owner);
            answer = shared != null ? shared : send(request(WAIT, extras, results), owner);

        } catch (IOException e) {
            Answer refusal = e instanceof ServerRefused refused ? refused.answer() : null;
            // Either part may have failed. Separate requests tell which.
            if (acknowledgeIfOpen(done, refusal)) {
                return null;
            }
            throw e;
        }
        boolean unused = acknowledgeIfOpen(done, answer);
        var claim = new Claim(requests, answer, listener);
        if (claim.events.isEmpty()) {
            // After so short a wait, the worker is not idle yet.
            return shared != null && claim.isWhole() ? null : claim;
        }
        requests.claimed(claim.events.size(), maxMessages + prefetch, answer.body().length);
        return claim;
    }

    /** @param members those of the JSON body, which is left out if there are none */
    private Request request(Duration wait, String extras, Map<String, Object> members) {
        var request = new Request(
                "POST",
                groupPath + "/claims?wait=" + wait.toMillis() + "ms" + parameters + extras,
                Reply.headers(),
                Body.NONE,
                context.requestTimeout().plus(wait));
        return members.isEmpty() ? request : request.withJson(members);
    }

    /** Null if the claim needs a request of its own. It is safe to repeat the acknowledgement there. */
    private @Nullable Answer tryShared(String extras, Map<String, Object> members, int owner)
            throws IOException, InterruptedException {
        if (!requests.shouldShare()) {
            return null;
        }
        try {
            return context.workerCalls().share(request(SharedRequests.WAIT, extras, members), owner);
        } catch (ServerRefused refused) {
            if (refused.status() == HttpURLConnection.HTTP_ENTITY_TOO_LARGE) {
                return null;
            }
            throw refused;
        }
    }

    /** Whether the worker keeps up, and its last call was for a shared request. */
    boolean isSharing() {
        return requests.isSharing();
    }

    /** False for a while after {@link #awaitWork} has failed. */
    boolean canAwaitWork() {
        return System.nanoTime() - noIdleWaitUntilNanos >= 0;
    }

    /**
     * Waits until a claim is worth trying. It claims nothing, so an interrupt may end it at any time. After a failure it
     * returns too, and the next claim reports what is wrong.
     */
    void awaitWork() throws InterruptedException {
        try {
            long startNanos;
            do {
                startNanos = System.nanoTime();
                var unused = context.sendToOwner(
                        request(IDLE_WAIT, "&wait_only=true", Map.of()), owners.serverOf(onlyPartition), IDLE_WAIT);
            } while (System.nanoTime() - startNanos >= IDLE_WAIT.toNanos());
        } catch (IOException e) {
            ClientContext.LOG.log(Level.DEBUG, "Waiting for work has failed, so the worker claims every second.", e);
            noIdleWaitUntilNanos = System.nanoTime() + AFTER_FAILED_WAIT.toNanos();
        }
    }

    /** Acknowledges the claim in a request of its own unless the response confirms it. Returns whether that was needed. */
    private static boolean acknowledgeIfOpen(@Nullable Claim done, @Nullable Answer answer)
            throws InterruptedException {
        if (done == null) {
            return false;
        }
        if (answer != null && !answer.header("Keptlog-Ack").isEmpty()) {
            done.reportWarnings(answer);
            return false;
        }
        done.acknowledge(done.events);
        return true;
    }

    private Answer send(Request request, int owner) throws IOException, InterruptedException {
        // A group that is deleted later stays deleted: a new one would handle the whole topic again.
        boolean mayCreate = !groupExisted;
        Answer answer;
        try {
            answer = context.sendToOwner(request, owner, WAIT);
        } catch (ServerRefused e) {
            if (createGroup == null
                    || !mayCreate
                    || !e.code().startsWith("consumer_group_")
                    || e.status() != HttpURLConnection.HTTP_NOT_FOUND) {
                throw e;
            }
            Admin.createIfAbsent(context, createGroup);
            answer = context.send(request);
        }
        groupExisted = true;
        return answer;
    }
}
