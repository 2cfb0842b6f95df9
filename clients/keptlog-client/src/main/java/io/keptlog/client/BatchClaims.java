// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.util.RawValue;

/**
 * Requests the claims of a worker whose threads each take several events at once, and acknowledges the previous claim
 * in the same request. Thread-safe.
 */
final class BatchClaims {
    private final ClaimFetcher fetcher;
    private final WorkCalls calls;
    private final int maxMessages;

    BatchClaims(ClaimFetcher fetcher, WorkCalls calls, int maxMessages) {
        this.fetcher = fetcher;
        this.calls = calls;
        this.maxMessages = maxMessages;
    }

    /** Waits for events. Returns null if nothing was claimed, but the caller should try again at once. */
    @Nullable
    Claim next() throws IOException, InterruptedException {
        return claimOf(fetcher.post("/claims", "&max_messages=" + maxMessages, Map.of(), false));
    }

    /**
     * Does the same after a claim whose events all have an outcome. Even if this method fails, it reports them, or tells
     * the listener why it could not.
     */
    @Nullable
    Claim next(Claim done, List<Outcome> outcomes) throws IOException, InterruptedException {
        // The gaps of a claim may be messages that could not be read, which must not be acknowledged with its events.
        if (!done.gaps.isEmpty()
                || outcomes.size() < done.events.size()
                || !outcomes.stream().allMatch(one -> one.isDone() && one.resultError() == null)
                || Outcome.bytes(outcomes) > Outcome.REQUEST_MAX_BYTES) {
            done.report(outcomes);
            return null;
        }
        String query = "&max_messages=" + maxMessages + "&ack=" + Request.encoded(done.id);
        ClaimFetcher.Sent sent;
        try {
            sent = fetcher.post("/claims", query, results(outcomes), true);
        } catch (IOException e) {
            // Either part may have failed. Separate requests tell which.
            if (reportIfOpen(done, outcomes, e instanceof ServerRefused refused ? refused.answer() : null)) {
                return null;
            }
            throw e;
        }
        boolean unused = reportIfOpen(done, outcomes, sent.answer());
        return claimOf(sent);
    }

    private static Map<String, Object> results(List<Outcome> outcomes) {
        List<Map<String, Object>> results = new ArrayList<>();
        for (Outcome one : outcomes) {
            ClaimedJob.Json result = one.result();
            if (result != null) {
                results.add(Map.of("offset", one.event().offset(), "result", new RawValue(result.text())));
            }
        }
        return results.isEmpty() ? Map.of() : Map.of("results", results);
    }

    /** Reports the outcomes in a request of their own unless the response confirms them. Returns whether that was needed. */
    private static boolean reportIfOpen(Claim done, List<Outcome> outcomes, @Nullable Answer answer)
            throws InterruptedException {
        if (answer != null && !answer.header("Keptlog-Ack").isEmpty()) {
            done.reportWarnings(answer);
            return false;
        }
        done.report(outcomes);
        return true;
    }

    private @Nullable Claim claimOf(ClaimFetcher.Sent sent) throws IOException {
        Reply reply = Reply.of(sent.answer());
        List<Event> events = reply.events();
        // The reply says only that some of its events are in their last delivery, so those have the highest count.
        int lastDelivery = reply.json().path("last_delivery").asBoolean(false)
                ? events.stream().mapToInt(Event::deliveryCount).max().orElse(0)
                : Integer.MAX_VALUE;
        var claim = new Claim(calls, reply.json(), events, Gap.allOf(reply.json()), "", lastDelivery);
        if (claim.events.isEmpty()) {
            // After so short a wait, the worker is not idle yet.
            return sent.wasShared() && claim.gaps.isEmpty() ? null : claim;
        }
        calls.requests.claimed(claim.events.size(), maxMessages, sent.answer().body().length);
        return claim;
    }
}
