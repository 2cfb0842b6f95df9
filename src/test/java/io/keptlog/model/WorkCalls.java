// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.util.RawValue;

/** Workers that report the outcomes of many jobs and fill their slots with one call. */
final class WorkCalls {
    private static final int CLAIMS_PER_CALL_MAX = 3;
    private static final String WITH_HOOKS = "&on_dead=true";
    private static final String TOO_DEEP = "[".repeat(101) + "]".repeat(101);

    private WorkCalls() {}

    /** @param result null unless the job is done with a result */
    private record Outcome(
            Claim claim,
            int index,
            Map<String, Object> members,
            @Nullable String result) {
        Job job() {
            return claim.jobs().get(index);
        }

        long offset() {
            return claim.offsets().get(index);
        }

        String name() {
            return members.get("outcome").toString();
        }

        boolean finishes() {
            return name().equals("done");
        }

        boolean asksForHook() {
            return members.containsKey("on_dead");
        }

        @Nullable
        String storedResult() {
            return TOO_DEEP.equals(result)
                    ? Results.error("The result has 101 levels, but can have at most 100.")
                    : result;
        }

        Map<String, Object> json() {
            var all = new TreeMap<>(members);
            all.put("claim_id", claim.id());
            all.put("offset", offset());
            String error = Results.errorIn(result);
            if (error != null) {
                all.put("result_error", error);
            } else if (result != null) {
                all.put("result", new RawValue(result));
            }
            return all;
        }

        /** Returns the code with which the reply refuses this outcome, or an empty text. */
        String refusalIn(Reply reply) {
            return reply.at("/refused")
                    .valueStream()
                    .filter(one -> one.path("claim_id").asString().equals(claim.id())
                            && one.path("offset").asLong(-1) == offset())
                    .map(one -> one.path("code").asString())
                    .findAny()
                    .orElse("");
        }
    }

    /** Gives each job of some claims an outcome of its own, and may repeat the call, as after a lost reply. */
    static void report(Model model, Dice dice) {
        Group group = dice.pick(Workers.busyGroups(model));
        if (claimsOf(group).findAny().isEmpty() || dice.oneIn(2)) {
            model.unanswered.addAll(call(group, Wish.of(model, dice), Map.of(), List.of()));
        }
        List<Claim> claims = claimsOf(group).limit(CLAIMS_PER_CALL_MAX).toList();
        model.unanswered.removeIf(claims::contains);
        List<Outcome> outcomes = new ArrayList<>();
        claims.forEach(claim -> outcomes.addAll(outcomesOf(claim, dice)));
        var body = new TreeMap<String, Object>(
                Map.of("outcomes", outcomes.stream().map(Outcome::json).toList()));
        if (dice.oneIn(4)) {
            body.put("extend", claims.stream().map(Claim::id).toList());
        }
        if (model.swarm.simulated() && model.swarm.has("crashes in reports", 4) && dice.oneIn(4)) {
            Workers.crashSoon(model, dice);
        }
        for (int attempts = dice.oneIn(4) ? 2 : 1; attempts > 0; attempts--) {
            model.unanswered.addAll(call(group, Wish.of(model, dice), body, outcomes));
        }
    }

    /**
     * The worker never sees the jobs of a reply, and says so. They must come back without waiting for their lease.
     * Or a proxy repeats the call, and the repeat must get the same claims.
     */
    static void loseReply(Model model, Dice dice) {
        Group group = dice.pick(Workers.busyGroups(model));
        String callId = "call-" + model.step;
        int crashes = model.crashes;
        var wish = new Wish(1 + dice.below(4), 0, "&lease=1h&call_id=" + callId + WITH_HOOKS);
        List<Claim> lost = call(group, wish, Map.of(), List.of());
        if (model.swarm.simulated() && dice.oneIn(4)) {
            model.server.restart();
        }
        if (!lost.isEmpty() && dice.oneIn(2)) {
            repeat(group, wish, lost, crashes);
            return;
        }
        lost.forEach(claim -> claim.jobs().forEach(Job::endLease));
        Reply reply = post(group, "", Map.of("unanswered", List.of(callId)));
        if (!Api.isDone(reply) || model.isTroubled() || model.crashes > crashes) {
            return;
        }
        for (Claim claim : lost) {
            Reply extended = post(group, "", Map.of("extend", List.of(claim.id())));
            Rule.ONLY_DELIVERIES_COUNT.require(
                    !Api.isDone(extended) || !extended.at("/refused").isEmpty(),
                    "%s is still leased, although its reply was lost",
                    claim);
        }
    }

    /** @param crashes their number before the first call */
    private static void repeat(Group group, Wish wish, List<Claim> first, int crashes) {
        Model model = group.topic.model;
        boolean wasTroubled = model.isTroubled();
        Reply reply = post(group, "?slots=" + wish.slots + wish.rest, Map.of());
        // A move task takes running letters too.
        if (!Api.isDone(reply)
                || wasTroubled
                || model.isTroubled()
                || model.crashes > crashes
                || model.moveTask != null) {
            group.jobs().forEach(Job::mayBeDelivered);
            first.forEach(claim -> claim.jobs().forEach(Job::endLease));
            return;
        }
        Map<String, List<Long>> expected = new TreeMap<>();
        first.forEach(claim -> expected.put(claim.id(), claim.offsets()));
        Map<String, List<Long>> repeated = new TreeMap<>();
        for (JsonNode claim : reply.at("/claims")) {
            repeated.put(
                    claim.path("claim_id").asString(),
                    claim.path("events")
                            .valueStream()
                            .map(event -> event.path("offset").asLong())
                            .toList());
        }
        Rule.ONLY_DELIVERIES_COUNT.require(
                repeated.equals(expected), "a repeated call has got %s instead of %s", repeated, expected);
        model.unanswered.addAll(first);
    }

    private static Stream<Claim> claimsOf(Group group) {
        return group.topic.model.unanswered.stream()
                .filter(delivery -> delivery.group().equals(group))
                .filter(Claim.class::isInstance)
                .map(Claim.class::cast);
    }

    private static List<Outcome> outcomesOf(Claim claim, Dice dice) {
        Group group = claim.group();
        Model model = group.topic.model;
        List<Outcome> outcomes = new ArrayList<>();
        for (int i = 0; i < claim.jobs().size(); i++) {
            Message message = claim.jobs().get(i).message;
            boolean mayStart = outcomes.stream()
                    .allMatch(earlier -> earlier.finishes() || !group.orders(earlier.job().message, message));
            outcomes.add(
                    switch (mayStart ? dice.below(14) : 0) {
                        case 0 -> new Outcome(claim, i, Map.of("outcome", "unstarted"), null);
                        case 10 -> new Outcome(claim, i, Map.of("outcome", "return", "delay", "1s"), null);
                        case 11 -> new Outcome(claim, i, Map.of("outcome", "reject", "on_dead", true), null);
                        case 12 -> new Outcome(claim, i, Map.of("outcome", "retry", "on_dead", true), null);
                        case 13 ->
                            new Outcome(claim, i, Map.of("outcome", "done"), Results.error("no " + model.results++));
                        case 1, 2 ->
                            new Outcome(
                                    claim,
                                    i,
                                    Map.of("outcome", "retry", "reason", "failed " + i, "detail", "a trace"),
                                    null);
                        case 3 -> new Outcome(claim, i, Map.of("outcome", "retry", "delay", "0s"), null);
                        case 4 ->
                            dice.oneIn(2)
                                    ? new Outcome(claim, i, Map.of("outcome", "reject"), null)
                                    : new Outcome(claim, i, Map.of("outcome", "done"), TOO_DEEP);
                        default -> new Outcome(claim, i, Map.of("outcome", "done"), Results.next(model));
                    });
        }
        return outcomes;
    }

    private record Wish(int slots, int prefetch, String rest) {
        static Wish of(Model model, Dice dice) {
            boolean ownLease = dice.oneIn(3) || !model.swarm.simulated();
            return new Wish(
                    dice.below(6),
                    dice.oneIn(4) ? dice.below(5) : 0,
                    (ownLease ? "&lease=" + model.swarm.seconds(dice, 3_600) + "s" : "")
                            + (dice.oneIn(3) ? "" : WITH_HOOKS)
                            + (dice.oneIn(8) ? "&wait=1s" : "")
                            + (dice.oneIn(4) ? "&prefer_partition=" + dice.below(4) : ""));
        }
    }

    private static List<Claim> call(Group group, Wish wish, Map<String, ?> body, List<Outcome> outcomes) {
        Model model = group.topic.model;
        List<Outcome> held =
                outcomes.stream().filter(one -> one.claim.holds(one.job())).toList();
        int crashes = model.crashes;
        for (Outcome one : outcomes) {
            if (one.name().equals("reject")) {
                one.job().mayBeRejected();
            }
            if (one.name().equals("unstarted")) {
                one.job().names.mayBeUnstarted();
            }
            if (!one.finishes()) {
                one.job().endLease();
            }
        }
        long begun = model.now();
        Reply reply = post(group, "?slots=" + wish.slots + "&prefetch=" + wish.prefetch + wish.rest, body);
        for (Outcome one : outcomes) {
            String refusal = Api.isDone(reply) ? one.refusalIn(reply) : "";
            if (one.finishes() && refusal.isEmpty()) {
                one.claim.noteAcknowledgement(one.job(), one.storedResult(), begun, reply);
            } else if (Api.isDone(reply) && refusal.isEmpty() && held.contains(one) && model.crashes == crashes) {
                noteRelease(one);
            }
        }
        if (!Api.isDone(reply)) {
            Delivery.missed(group, reply);
            return List.of();
        }
        List<JsonNode> granted = reply.at("/claims").valueStream().toList();
        // If the server cannot confirm a claim, a reply with outcomes leaves it out instead of failing.
        if (model.isTroubled() && wish.slots > 0) {
            group.jobs().forEach(Job::mayBeDelivered);
        }
        List<Claim> claims =
                granted.stream().map(json -> Claim.received(group, json, begun)).toList();
        requireAllCanStart(wish, granted, claims);
        if (wish.slots > 0) {
            group.protect();
        }
        for (Outcome one : outcomes) {
            if (one.finishes() && one.refusalIn(reply).isEmpty()) {
                one.claim.requireDone(one.index, crashes);
            }
        }
        return claims;
    }

    private static void noteRelease(Outcome one) {
        Job job = one.job();
        // An operator's retry of an earlier job of the key takes the job from its claim, and it then counts as begun.
        if (!one.name().equals("unstarted") || job.group.jobs().noneMatch(other -> other.decided)) {
            job.ended(one.name());
        }
        boolean mayBeRetried = job.moving || job.group.topic.model.moveTask != null;
        job.awaitsHook |= one.asksForHook() && one.name().equals("reject") && job.appends() == 1 && !mayBeRetried;
    }

    private static void requireAllCanStart(Wish wish, List<JsonNode> granted, List<Claim> claims) {
        int jobs = claims.stream().mapToInt(claim -> claim.jobs().size()).sum();
        boolean prefetched = granted.stream().anyMatch(json -> json.has("prefetched"));
        Rule.OPTIONS_HOLD.require(
                wish.rest.contains(WITH_HOOKS) || granted.stream().noneMatch(json -> json.has("failed_for_good")),
                "a worker without hooks has got %s for a hook",
                claims);
        Rule.OPTIONS_HOLD.require(jobs <= wish.slots + (prefetched ? wish.prefetch : 0), "%s has got %s", wish, claims);
        Rule.OPTIONS_HOLD.require(
                granted.stream().noneMatch(json -> json.has("lease_expired")) || (jobs <= 1 && !prefetched),
                "a job whose lease has run out does not come alone: %s",
                claims);
        for (Claim claim : prefetched ? List.<Claim>of() : claims) {
            List<Message> messages = claim.jobs().stream()
                    .map(job -> job.message)
                    .filter(message -> !message.copy)
                    .toList();
            for (int i = 1; i < messages.size(); i++) {
                Message later = messages.get(i);
                Rule.OPTIONS_HOLD.require(
                        !claim.group().has("order", "key")
                                || messages.subList(0, i).stream()
                                        .noneMatch(earlier -> claim.group().orders(earlier, later)),
                        "the slots have got two jobs of one key: %s",
                        claim);
            }
        }
    }

    private static Reply post(Group group, String query, Map<String, ?> body) {
        return group.topic
                .model
                .api
                .http("POST", group.path + "/work" + query, body)
                .once();
    }
}
