// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** A user cancels jobs in any state. */
final class Cancellations {
    private Cancellations() {}

    static void cancel(Model model, Dice dice) {
        if (dice.oneIn(2)) {
            Workers.take(model, dice);
        }
        Delivery running = dice.find(model.unanswered.stream())
                .filter(any -> !dice.oneIn(3))
                .orElse(null);
        Group group = running == null ? dice.pick(model.groups()) : running.group();
        JsonNode event = dice.pick(group.topic.events().stream()
                .filter(one -> running == null || running.jobs().contains(group.job(group.topic.identify(one)))));
        if (dice.oneIn(2)) {
            cancelWithOthers(group, event, dice);
            return;
        }
        Job job = group.job(group.topic.identify(event));
        boolean withBatch = !job.message.batch.isEmpty() && !dice.oneIn(3);
        int crashes = model.crashes;
        // With shrunk thresholds, a group may be at its limit of jobs.
        int[] refusals = model.swarm.has("small thresholds") ? new int[] {404, 503} : new int[] {404};
        Reply reply = model.api
                .http(
                        "POST",
                        group.path + "/jobs/" + States.place(event) + "/cancel?id="
                                + event.path("id").asString() + (withBatch ? "&batch=true" : ""),
                        "")
                .once(refusals);
        if (withBatch) {
            Batches.others(job).forEach(Cancellations::mayBeSkipped);
        }
        if (!Api.isDone(reply)) {
            // A 404 can also come afterwards, if retention deletes the message as soon as its job has ended.
            mayBeSkipped(job);
            return;
        }
        cancelled(job, reply.json(), reply);
        if (withBatch) {
            requireBatchCancelled(job, crashes);
        }
    }

    private static void cancelWithOthers(Group group, JsonNode event, Dice dice) {
        List<JsonNode> all = group.topic.events();
        List<JsonNode> events = Stream.concat(
                        Stream.of(event), IntStream.range(0, dice.below(3)).mapToObj(i -> dice.pick(all.stream())))
                .toList();
        List<Job> lastJobs = events.stream()
                .map(one -> group.job(group.topic.identify(one)))
                .filter(job -> !job.message.batch.isEmpty())
                .toList();
        boolean withBatches = !lastJobs.isEmpty() && !dice.oneIn(3);
        int crashes = group.topic.model.crashes;
        Reply reply = group.topic
                .model
                .api
                .http(
                        "POST",
                        group.path + "/jobs/cancel",
                        Map.of("jobs", events.stream().map(Lookups::position).toList(), "batch", withBatches))
                .once();
        if (withBatches) {
            lastJobs.stream().flatMap(Batches::others).forEach(Cancellations::mayBeSkipped);
        }
        Map<Integer, JsonNode> answers = Api.isDone(reply) ? Lookups.answers(group, reply, events.size()) : Map.of();
        for (int i = 0; i < events.size(); i++) {
            Job job = group.job(group.topic.identify(events.get(i)));
            JsonNode answer = answers.get(i);
            if (answer == null || answer.has("error")) {
                mayBeSkipped(job);
            } else {
                cancelled(job, answer, reply);
            }
        }
        if (withBatches
                && answers.size() == events.size()
                && answers.values().stream().noneMatch(answer -> answer.has("error"))) {
            lastJobs.forEach(last -> requireBatchCancelled(last, crashes));
        }
    }

    /** @param crashes their number before the call. A crash may undo it, and a move task may retry a dead job after it */
    private static void requireBatchCancelled(Job last, int crashes) {
        Model model = last.group.topic.model;
        if (!Batches.isOriginal(last) || last.mayBeLost || model.moveTask != null) {
            return;
        }
        for (Job job : Batches.others(last).toList()) {
            if (Batches.isOriginal(job) && job.message.stored && job.message.offset != Message.UNKNOWN) {
                Reply reply = model.api
                        .http("GET", job.group.path + "/jobs/" + job.message.partition + "/" + job.message.offset, "")
                        .insist(404);
                if (reply.status() == 200 && model.crashes == crashes) {
                    cancelled(job, reply.json(), reply);
                }
            }
        }
    }

    private static void cancelled(Job job, JsonNode shown, Reply reply) {
        boolean isSingle = job.appends() == 1 && job.message.addressedAppends == 0;
        switch (shown.path("state").asString()) {
            case "skipped" -> {
                mayBeSkipped(job);
                if (isSingle) {
                    job.finish(job.group.syncsAnswers());
                    job.skipped = true;
                }
            }
            case "running" -> {
                Rule.CANCELLED_STAYS_AWAY.require(
                        shown.path("cancelled").asBoolean(false), "%s runs on, and is not marked as cancelled", job);
                mayBeSkipped(job);
                job.cancel(isSingle);
            }
            case "ready", "retrying", "scheduled", "held" ->
                Rule.CANCELLED_STAYS_AWAY.require(false, "%s still waits: %s", job, reply);
            default -> job.results.require(shown, reply);
        }
    }

    static void mayBeSkipped(Job job) {
        job.decided = true;
        job.mayBeCancelled = true;
        job.mayEndAs(Balance.End.SKIPPED);
        job.mayBeFinished();
    }
}
