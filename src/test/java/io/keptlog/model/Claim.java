// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.util.RawValue;

/** Jobs that a worker has claimed. */
record Claim(Group group, String path, List<Job> jobs, List<Long> offsets, List<Long> failedForGood)
        implements Delivery {
    /** So many of the largest results fit into one request. */
    private static final int RESULTS_MAX = 100;

    static @Nullable Delivery take(Group group, String query) {
        Model model = group.topic.model;
        long begun = model.now();
        Reply reply =
                model.api.http("POST", group.path + "/claims?" + query, "").once();
        if (reply.status() != 200 || model.api.hangsUp) {
            Delivery.missed(group, reply);
            if (reply.status() == 204 && !model.api.hangsUp) {
                group.protect();
            }
            return null;
        }
        return received(group, reply.json(), begun);
    }

    /** Checks a claim that the server has granted to a request that was sent at this time. */
    static Claim received(Group group, JsonNode json, long begun) {
        List<JsonNode> events = json.path("events").valueStream().toList();
        var claim = new Claim(
                group,
                group.path + "/claims/" + json.path("claim_id").asString(),
                events.stream().map(group.topic::identify).map(group::job).toList(),
                events.stream().map(event -> event.path("offset").asLong()).toList(),
                json.path("failed_for_good").valueStream().map(JsonNode::asLong).toList());
        claim.begin(
                events.stream()
                        .map(event -> event.path("delivery_count").asInt())
                        .toList(),
                begun + json.path("lease_ms").asLong() - 2);
        GroupLimits.check(claim, begun);
        Batches.requireCounts(claim, json);
        group.claimed = true;
        group.protect();
        return claim;
    }

    @Override
    public boolean isForHook(int index) {
        return failedForGood.contains(offsets.get(index));
    }

    @Override
    public void acknowledge() {
        acknowledge(jobs, Map.of());
        Model model = group.topic.model;
        if (Results.areUsed(model) && model.swarm.below("repeat " + model.results, 5) == 0) {
            // A repeat must not replace the results.
            acknowledge(jobs, Map.of());
        }
    }

    private void acknowledge(List<Job> some, Map<String, ?> body) {
        Model model = group.topic.model;
        List<String> results = some.stream()
                .map(job -> some.size() > RESULTS_MAX ? null : Results.next(model))
                .toList();
        var members = new TreeMap<String, Object>(body);
        List<Map<String, ?>> listed = values("result", results);
        if (!listed.isEmpty()) {
            members.put("results", listed);
        }
        long begun = model.now();
        int crashes = model.crashes;
        Reply reply = post("/ack", members);
        if (!Api.isDone(reply) && !Api.isInDoubt(reply)) {
            return;
        }
        for (int i = 0; i < some.size(); i++) {
            noteAcknowledgement(some.get(i), results.get(i), begun, reply);
        }
        if (Api.isDone(reply) && some.size() == 1) {
            requireDone(0, crashes);
        }
    }

    /**
     * Checks that an accepted acknowledgement has been applied.
     *
     * @param crashes their number before that call
     */
    void requireDone(int index, int crashes) {
        Model model = group.topic.model;
        int partition = jobs.get(index).message.partition;
        if (!model.swarm.has("lookups after outcomes", 2)
                || model.isTroubled()
                || partition == Message.UNKNOWN
                || jobs.get(index).appends() != 1) {
            return;
        }
        Reply shown = model.api
                .http("GET", group.path + "/jobs/" + partition + "/" + offsets.get(index), "")
                .insist(404);
        Rule.STATE_IS_NO_GUESS.require(
                model.crashes > crashes
                        || shown.status() == 404
                        || List.of("done", "finished").contains(shown.text("/state")),
                "the acknowledgement of %s was accepted, but it is %s",
                jobs.get(index),
                shown);
    }

    /** @param reply is a success or in doubt */
    void noteAcknowledgement(Job job, @Nullable String result, long begun, Reply reply) {
        Model model = group.topic.model;
        // A result that is too deep is not dropped, but replaced by its error.
        boolean warned = reply.headers().allValues("Keptlog-Warning").stream()
                .anyMatch(warning -> warning.contains("result_not_kept") && !warning.contains("levels"));
        Rule.RESULT_IS_THE_JOBS_OWN.require(
                !warned || model.isTroubled() || model.diskWasShort,
                "a healthy server has dropped the result of %s",
                job);
        job.results.acknowledged(
                this, result, begun, Api.isDone(reply), warned || (Api.isInDoubt(reply) && model.fenced));
        acknowledged(job, Api.isDone(reply));
    }

    String id() {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    /** Pairs the first offsets of the claim with these JSON texts, and leaves out those that are null. */
    private List<Map<String, ?>> values(String member, List<String> json) {
        return IntStream.range(0, json.size())
                .filter(i -> json.get(i) != null)
                .<Map<String, ?>>mapToObj(
                        i -> new TreeMap<>(Map.of("offset", offsets.get(i), member, new RawValue(json.get(i)))))
                .toList();
    }

    /** A late one ends the job too, even as a dead letter, unless something else has ended it. */
    @Override
    @SuppressWarnings("ReferenceEquality")
    public void acknowledged(Job job, boolean confirmed) {
        if (!holds(job)) {
            Job letter = job.copies.letter();
            job.lettersMayBeTakenAway();
            if (confirmed && job.delivery == this && job.appends() == 1 && job.isOwed() && !job.mayBeLost) {
                if (letter != null) {
                    letter.end(false);
                }
                job.finish(group.syncsAnswers());
            }
        }
        Delivery.super.acknowledged(job, confirmed);
    }

    @Override
    public void retryIn(int seconds) {
        release(Map.of("delay", seconds + "s"));
    }

    @Override
    public void fail(Dice dice) {
        if (dice.oneIn(3) && jobs.size() > 1) {
            acknowledge(jobs.subList(0, 1), Map.of("offsets", offsets.subList(0, 1)));
        }
        switch (dice.below(6)) {
            case 0 -> release(Map.of("outcome", dice.oneIn(2) ? "return" : "unstarted"));
            case 1 -> retryIn(group.topic.model.swarm.seconds(dice, Swarm.LONGEST_SECONDS));
            case 2, 3 -> release(Map.of("reason", "failed", "detail", "a stack trace"));
            default -> {
                jobs.forEach(Job::mayBeRejected);
                release(Map.of("outcome", "reject"));
            }
        }
    }

    void giveBack() {
        release(Map.of("outcome", "return"));
    }

    private void release(Map<String, String> body) {
        List<Job> held = jobs.stream().filter(this::holds).toList();
        int crashes = group.topic.model.crashes;
        jobs.forEach(Job::endLease);
        if ("unstarted".equals(body.get("outcome"))) {
            jobs.forEach(job -> job.names.mayBeUnstarted());
        }
        Reply reply = post("/release", body);
        // A lower count says that the server had taken some of the jobs from the claim.
        if (Api.isDone(reply) && reply.number("/messages") == jobs.size() && group.topic.model.crashes == crashes) {
            held.forEach(job -> job.ended(body.getOrDefault("outcome", "retry")));
        }
    }

    @Override
    public void extend(int seconds) {
        long until = group.topic.model.now() + 1_000L * seconds - 2;
        jobs.forEach(job -> job.leasedUntilMillis = Math.min(job.leasedUntilMillis, until));
        Model model = group.topic.model;
        int crashes = model.crashes;
        String progress = Integer.toString(model.step);
        Reply reply =
                post("/extend", Map.of("lease", seconds + "s", "progress", values("progress", List.of(progress))));
        if (!Api.isDone(reply)) {
            return;
        }
        List<Long> cancelled =
                reply.at("/cancelled").valueStream().map(JsonNode::asLong).toList();
        for (int i = 0; i < jobs.size(); i++) {
            Job job = jobs.get(i);
            Rule.CANCELLED_STAYS_AWAY.require(
                    cancelled.contains(offsets.get(i)) ? job.mayBeCancelled : !job.cancelled || !holds(job),
                    "the worker of %s is told that %s are cancelled",
                    job,
                    cancelled);
        }
        if (model.swarm.has("progress", 3) && !model.isTroubled()) {
            JsonNode shown = model.api
                    .http("GET", group.path + "/jobs/" + reply.number("/partition_id") + "/" + offsets.getFirst(), "")
                    .insist(404)
                    .json();
            Rule.STATE_IS_NO_GUESS.require(
                    model.crashes > crashes
                            || !holds(jobs.getFirst())
                            || !shown.path("state").asString("").equals("running")
                            || shown.path("progress").toString().equals(progress),
                    "%s does not show its progress: %s",
                    jobs.getFirst(),
                    shown);
        }
    }

    private Reply post(String action, Map<String, ?> body) {
        return group.topic.model.api.http("POST", path + action, body).once(404, 409);
    }

    @Override
    public String toString() {
        return jobs.toString();
    }
}
