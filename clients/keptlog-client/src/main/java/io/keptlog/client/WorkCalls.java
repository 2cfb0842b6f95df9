// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import io.keptlog.client.internal.Answer;
import io.keptlog.client.internal.Body;
import io.keptlog.client.internal.Request;
import io.keptlog.client.internal.ServerRefused;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Makes one worker's calls of {@code POST …/work}, which report outcomes, extend leases, and get a job for each thread
 * that is free. Thread-safe.
 */
final class WorkCalls {
    /** The server takes no more ids of unanswered calls in one request. */
    private static final int UNANSWERED_MAX = 16;
    /** A shutdown waits for at most this long to give back the events of lost replies. */
    private static final Duration GIVING_BACK_MAX = Duration.ofSeconds(2);

    final GroupRequests requests;
    final WorkerListener listener;
    final BooleanSupplier isStopping;

    private final ClaimFetcher fetcher;
    private final CallMerger merger;
    /** The ids of the calls whose jobs may have been claimed, but have not arrived. This object's monitor guards it. */
    private final Deque<String> unanswered = new ArrayDeque<>();

    /**
     * One thread's part of a request.
     *
     * @param claim null only for the kind {@code CLAIM}
     * @param progress the elements of the request's list of progress
     * @param jobs how many jobs the thread wants, including those to prefetch
     * @param bytes at least the size of the part's JSON
     */
    record Part(
            Kind kind,
            @Nullable Claim claim,
            List<Outcome> outcomes,
            List<Map<String, Object>> progress,
            int jobs,
            long bytes,
            Duration timeout) {
        enum Kind {
            CLAIM,
            REPORT,
            EXTENSION
        }

        int partition() {
            return claim == null ? PartitionOwners.ANY_PARTITION : claim.partition;
        }

        boolean wantsJob() {
            return jobs > 0;
        }
    }

    /**
     * The reply to a request.
     *
     * @param claims one for each thread that gets work
     * @param ifNoJob an empty claim if the request has waited in vain, so that its threads are idle, and otherwise null
     */
    record Verdict(Answer answer, JsonNode json, List<Claim> claims, @Nullable Claim ifNoJob) {
        /** Returns the elements of one of the reply's lists that are about this claim. */
        List<JsonNode> about(Claim claim, String list) {
            return json.path(list)
                    .valueStream()
                    .filter(one -> one.path("claim_id").asString("").equals(claim.id))
                    .toList();
        }
    }

    /** @param mayStart tells whether a thread may still begin a job */
    WorkCalls(
            GroupRequests requests,
            ClaimFetcher fetcher,
            WorkerListener listener,
            Predicate<Thread> mayStart,
            BooleanSupplier isStopping) {
        this.isStopping = isStopping;
        this.requests = requests;
        this.fetcher = fetcher;
        this.listener = listener;
        this.merger = new CallMerger(this::send, mayStart);
    }

    /**
     * Waits for a job.
     *
     * @param jobs is above 1 if the thread wants to prefetch
     * @return null if nothing was claimed, but the caller should try again at once
     */
    @Nullable
    Claim next(int jobs) throws IOException, InterruptedException {
        return merger.call(new Part(Part.Kind.CLAIM, null, List.of(), List.of(), jobs, 0, Duration.ZERO))
                .next();
    }

    /**
     * Reports outcomes, or tells the listener why it could not. The same request claims the thread's next jobs, if any
     * are ready.
     *
     * @param jobs how many jobs the thread wants, which can be 0
     * @return null if nothing was claimed
     */
    @Nullable
    Claim report(Claim claim, List<Outcome> outcomes, int jobs) throws InterruptedException {
        Part part = reportOf(claim, outcomes, jobs);
        if (part.bytes <= Outcome.REQUEST_MAX_BYTES) {
            try {
                CallMerger.Served served = merger.call(part);
                claim.heed(outcomes, Objects.requireNonNull(served.verdict()));
                return served.next();
            } catch (IOException e) {
                ClientContext.LOG.log(Level.DEBUG, "Outcomes are repeated in a request of their own.", e);
            }
        }
        claim.reportAlone(outcomes);
        return null;
    }

    /** Makes one attempt to report outcomes in a request that has nothing else. */
    Verdict reportAlone(Claim claim, List<Outcome> outcomes) throws IOException, InterruptedException {
        return send(List.of(reportOf(claim, outcomes, 0)), 0);
    }

    private Part reportOf(Claim claim, List<Outcome> outcomes, int jobs) {
        Duration timeout = requests.client.requestTimeout();
        return new Part(Part.Kind.REPORT, claim, outcomes, List.of(), jobs, Outcome.bytes(outcomes), timeout);
    }

    /** Makes one attempt to extend a lease. Without progress, the request has nothing that a proxy could refuse. */
    Verdict extend(Claim claim, List<Map<String, Object>> progress, long bytes, Duration limit, boolean alone)
            throws IOException, InterruptedException {
        Duration usual = requests.client.requestTimeout();
        Duration timeout = limit.compareTo(usual) < 0 ? limit : usual;
        var part = new Part(Part.Kind.EXTENSION, claim, List.of(), progress, 0, bytes, timeout);
        return alone
                ? send(List.of(part), 0)
                : Objects.requireNonNull(merger.call(part).verdict());
    }

    private Verdict send(List<Part> parts, int slots) throws IOException, InterruptedException {
        Map<String, Object> body = bodyOf(parts);
        Part first = parts.get(0);
        if (slots > 0) {
            return claim(body, slots, parts.stream().mapToInt(Part::jobs).max().orElseThrow(), first.kind);
        }
        Request request = new Request("POST", requests.groupPath + "/work", Reply.headers(), Body.NONE, first.timeout)
                .withJson(body);
        Answer answer = first.kind == Part.Kind.EXTENSION
                ? requests.extend(request, first.partition())
                : requests.settle(request, first.partition());
        return new Verdict(answer, Reply.of(answer).json(), List.of(), null);
    }

    private static Map<String, Object> bodyOf(List<Part> parts) {
        List<Map<String, Object>> outcomes = new ArrayList<>();
        List<Map<String, Object>> progress = new ArrayList<>();
        Set<String> extended = new LinkedHashSet<>();
        for (Part part : parts) {
            Claim claim = part.claim;
            if (claim != null && part.kind == Part.Kind.EXTENSION) {
                extended.add(claim.id);
                progress.addAll(part.progress);
            } else if (claim != null) {
                outcomes.addAll(Outcome.toJson(claim.id, part.outcomes));
            }
        }
        Map<String, Object> body = new HashMap<>();
        Map.of("outcomes", outcomes, "extend", extended, "progress", progress).forEach((name, list) -> {
            if (!list.isEmpty()) {
                body.put(name, list);
            }
        });
        return body;
    }

    /** @param jobs the most that one of the threads wants */
    private Verdict claim(Map<String, Object> body, int slots, int jobs, Part.Kind kind)
            throws IOException, InterruptedException {
        String callId = Long.toHexString(ThreadLocalRandom.current().nextLong());
        List<String> lost = unanswered();
        if (!lost.isEmpty()) {
            body.put("unanswered", lost);
        }
        String query = "&slots=" + slots + "&call_id=" + callId + (jobs > 1 ? "&prefetch=" + (jobs - 1) : "");
        try {
            ClaimFetcher.Sent sent = fetcher.post("/work", query, body, kind == Part.Kind.REPORT);
            Reply reply = Reply.of(sent.answer());
            List<Claim> claims = claimsOf(reply);
            forget(lost);
            if (!claims.isEmpty()) {
                // The share of one thread shows whether the worker keeps up.
                requests.claimed(
                        claims.get(0).events.size(), jobs, sent.answer().body().length);
            }
            // After the short wait of a shared request, the worker is not idle yet.
            boolean isIdle = claims.isEmpty() && kind == Part.Kind.CLAIM && !sent.wasShared();
            return new Verdict(sent.answer(), reply.json(), claims, isIdle ? Claim.empty(this) : null);
        } catch (IOException e) {
            // A 5xx tells only of the last partition that the server has tried. An earlier one may have granted jobs.
            if (!(e instanceof ServerRefused refused && !refused.code().isEmpty() && refused.status() < 500)) {
                noteUnanswered(callId);
            }
            throw e;
        }
    }

    /** A prefetched claim goes to one thread, which shares it. Each job of another claim goes to a thread of its own. */
    private List<Claim> claimsOf(Reply reply) throws IOException {
        Map<Integer, List<Event>> byPartition =
                reply.events().stream().collect(Collectors.groupingBy(Event::partition));
        String order = reply.json().path("order").asString("");
        int maxDeliveries = reply.json().path("max_deliveries").asInt(Integer.MAX_VALUE);
        List<Claim> claims = new ArrayList<>();
        for (JsonNode json : reply.json().path("claims")) {
            List<Event> events =
                    byPartition.getOrDefault(json.path("partition_id").asInt(0), List.of());
            List<Gap> gaps = Gap.allOf(json);
            if (events.isEmpty() || json.path("prefetched").asBoolean(false)) {
                claims.add(new Claim(this, json, events, gaps, order, maxDeliveries));
                continue;
            }
            for (Event event : events) {
                claims.add(new Claim(this, json, List.of(event), gaps, order, maxDeliveries));
                gaps = List.of();
            }
        }
        return claims;
    }

    /** Tries once to give back the events of unanswered calls, for a worker that makes no further claim for now. */
    void giveBackUnanswered() throws InterruptedException {
        List<String> lost = unanswered();
        if (lost.isEmpty()) {
            return;
        }
        try {
            Request request =
                    Request.json("POST", requests.groupPath + "/work", Map.of("unanswered", lost), GIVING_BACK_MAX);
            var unused = requests.client.send(request);
            forget(lost);
        } catch (IOException e) {
            ClientContext.LOG.log(Level.DEBUG, "The events of a lost reply may wait for the end of their lease.", e);
        }
    }

    private synchronized List<String> unanswered() {
        return List.copyOf(unanswered);
    }

    private synchronized void forget(List<String> reported) {
        unanswered.removeAll(reported);
    }

    /** In a long outage, the first calls are those that the server may have received, so later ones make way. */
    private synchronized void noteUnanswered(String callId) {
        if (unanswered.size() == UNANSWERED_MAX) {
            unanswered.removeLast();
        }
        unanswered.add(callId);
    }
}
