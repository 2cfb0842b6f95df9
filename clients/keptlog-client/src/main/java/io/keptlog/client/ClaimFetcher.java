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
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends the requests with which one worker claims events or waits for them, and creates its group if that is missing.
 * Thread-safe.
 */
final class ClaimFetcher {
    /** A shutdown lets a waiting claim end, because cancelling it could lose a reply and delay its events by a lease. */
    static final Duration WAIT = Duration.ofSeconds(1);
    /** Of a request that only waits. Some proxies end a request after 15 s. */
    private static final Duration IDLE_WAIT = Duration.ofSeconds(10);

    /** For so long after a failed wait, as behind a proxy with a short timeout, the worker claims instead of waiting. */
    private static final Duration AFTER_FAILED_WAIT = Duration.ofMinutes(1);

    private final ClientContext context;
    private final String groupPath;
    private final GroupRequests requests;
    private final String parameters;

    private final int onlyPartition;
    private final PartitionOwners owners;
    private final @Nullable Request createGroup;
    private volatile boolean groupExisted;
    private volatile long noIdleWaitUntilNanos = System.nanoTime();

    /** @param parameters further query parameters of every claim request, each starting with an ampersand */
    ClaimFetcher(
            GroupRequests requests,
            String parameters,
            int onlyPartition,
            PartitionOwners owners,
            @Nullable Request createGroup) {
        this.context = requests.client;
        this.groupPath = requests.groupPath;
        this.requests = requests;
        this.parameters = parameters + (onlyPartition == ANY_PARTITION ? "" : "&partition_id=" + onlyPartition);

        this.onlyPartition = onlyPartition;
        this.owners = owners;
        this.createGroup = createGroup;
    }

    /** @param wasShared whether the call was part of a shared request, in which it waits only briefly */
    record Sent(Answer answer, boolean wasShared) {}

    /**
     * Makes one attempt at a call that claims events.
     *
     * @param query further parameters, each starting with an ampersand
     * @param members those of the JSON body, which is left out if there are none
     * @param waits whether the server may wait for an event
     */
    Sent post(String route, String query, Map<String, Object> members, boolean waits)
            throws IOException, InterruptedException {
        // An idle worker stays with one broker, so that only this one watches the partitions for it. That is their
        // owner, if they all have the same.
        int partition = onlyPartition == ANY_PARTITION && !waits ? owners.nextPartition() : onlyPartition;
        String extras = (partition == onlyPartition ? "" : "&prefer_partition=" + partition) + query;
        int owner = owners.serverOf(partition);
        Duration wait = waits ? WAIT : Duration.ZERO;
        Answer shared = requests.shouldShare()
                ? tryShared(request(route, waits ? SharedRequests.WAIT : wait, extras, members), owner)
                : null;
        return shared != null
                ? new Sent(shared, true)
                : new Sent(send(request(route, wait, extras, members), owner), false);
    }

    private Request request(String route, Duration wait, String extras, Map<String, Object> members) {
        var request = new Request(
                "POST",
                groupPath + route + "?wait=" + wait.toMillis() + "ms" + parameters + extras,
                Reply.headers(),
                Body.NONE,
                context.requestTimeout().plus(wait));
        return members.isEmpty() ? request : request.withJson(members);
    }

    /** Returns null if the call needs a request of its own. It is safe to repeat its outcomes there. */
    private @Nullable Answer tryShared(Request request, int owner) throws IOException, InterruptedException {
        try {
            return context.workerCalls().share(request, owner);
        } catch (ServerRefused refused) {
            if (refused.status() == HttpURLConnection.HTTP_ENTITY_TOO_LARGE) {
                return null;
            }
            throw refused;
        }
    }

    /**
     * Waits until a claim is worth trying. It claims nothing, so an interrupt may end it at any time. After a failure it
     * returns too, and the next claim reports what is wrong.
     */
    void awaitWork(Runnable everySecond) throws InterruptedException {
        var answered = new CountDownLatch(1);
        var request = new FutureTask<Void>(() -> requestWait(answered), null);
        try {
            if (System.nanoTime() - noIdleWaitUntilNanos >= 0 && context.tryInBackground(request)) {
                while (!answered.await(1, TimeUnit.SECONDS)) {
                    everySecond.run();
                }
            }
        } finally {
            request.cancel(true);
        }
    }

    private void requestWait(CountDownLatch answered) {
        try {
            long startNanos;
            do {
                startNanos = System.nanoTime();
                var _ = context.sendToOwner(
                        request("/claims", IDLE_WAIT, "&wait_only=true", Map.of()),
                        owners.serverOf(onlyPartition),
                        IDLE_WAIT);
            } while (System.nanoTime() - startNanos >= IDLE_WAIT.toNanos());
        } catch (IOException e) {
            ClientContext.LOG.log(Level.DEBUG, "Waiting for work has failed, so the worker claims every second.", e);
            noIdleWaitUntilNanos = System.nanoTime() + AFTER_FAILED_WAIT.toNanos();
        } catch (InterruptedException cancelled) {
            Thread.currentThread().interrupt();
        } finally {
            answered.countDown();
        }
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
