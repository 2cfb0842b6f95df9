// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Predicate;
import tools.jackson.databind.JsonNode;

/** An operator retries and skips jobs. */
final class Decisions {
    private Decisions() {}

    static void one(Model model, Dice dice) {
        one(dice.pick(model.groups()), dice);
    }

    static void one(Group group, Dice dice) {
        Model model = group.topic.model;
        Map<Job, JsonNode> listed = group.list("");
        Job job = dice.pick(listed.keySet().stream());
        JsonNode event = listed.get(job);
        String action = dice.of("retry", "skip");
        boolean dead = event.path("state").asString().equals("dead");
        boolean blocked = dice.oneIn(2) && dead && !event.path("moved").asBoolean(false);
        if (!blocked && dice.oneIn(2)) {
            asShown(group, job, event, action, dice);
            return;
        }
        Reply reply = blocked
                ? model.api
                        .http(
                                "POST",
                                group.path + "/blocked/" + event.path("partition_id") + "/" + event.path("offset") + "/"
                                        + action,
                                "")
                        .once(404)
                : model.api
                        .http(
                                "POST",
                                group.path + "/jobs/" + action,
                                Map.of(
                                        "jobs",
                                        List.of(new TreeMap<>(Map.of(
                                                "partition_id",
                                                event.path("partition_id"),
                                                "offset",
                                                event.path("offset"),
                                                "id",
                                                event.path("message_id"))))))
                        .once();
        decided(job, action, dead, Api.isDone(reply) && (blocked || reply.number("/count") == 1));
    }

    /** An operator decides about a job in the state that a list has shown. Meanwhile, a colleague may retry it. */
    private static void asShown(Group group, Job job, JsonNode event, String action, Dice dice) {
        Model model = group.topic.model;
        String shown = event.path("state").asString();
        Map<String, ?> body = new TreeMap<>(Map.of(
                "state",
                shown,
                "jobs",
                List.of(new TreeMap<>(Map.of(
                        "partition_id",
                        event.path("partition_id"),
                        "offset",
                        event.path("offset"),
                        "id",
                        event.path("message_id"))))));
        boolean dead = shown.equals("dead");
        boolean hasMovedOn = false;
        if (dead && dice.oneIn(2)) {
            Reply retried =
                    model.api.http("POST", group.path + "/jobs/retry", body).once();
            boolean isRetried = Api.isDone(retried) && retried.number("/count") == 1;
            decided(job, "retry", true, isRetried);
            hasMovedOn = isRetried && !model.isTroubled();
        }
        Reply reply =
                model.api.http("POST", group.path + "/jobs/" + action, body).once();
        boolean hasActed = Api.isDone(reply) && reply.number("/count") == 1;
        Rule.STALE_WRITE_IS_REFUSED.require(
                !hasActed || !hasMovedOn || model.isTroubled(), "a decision has hit a job that was no longer dead");
        if (hasActed || !Api.isDone(reply)) {
            decided(job, action, dead, hasActed);
        }
    }

    static void byState(Model model, Dice dice) {
        String state = dice.of(
                "dead", "dead", "dead", "retrying", "scheduled", "held", Rule.isOff("ready") ? "dead" : "ready");
        byState(dice.pick(model.groups()), state.equals("ready") || dice.oneIn(3) ? "skip" : "retry", state);
    }

    static void byState(Group group, String action, String state) {
        Set<Job> listed = group.list("&state=" + state).keySet();
        Reply reply = group.topic
                .model
                .api
                .http("POST", group.path + "/jobs/" + action, Map.of("state", state))
                .once();
        boolean asListed = Api.isDone(reply)
                && reply.number("/count") == listed.size()
                && !group.topic.model.isTroubled()
                && group.topic.model.moveTask == null;
        group.jobs()
                .filter(job -> asListed ? listed.contains(job) : job.mayBeDead || !state.equals("dead"))
                .forEach(job -> decided(job, action, state.equals("dead"), asListed));
    }

    /** An operator counts jobs, perhaps those of one task, and confirms later. Meanwhile, other jobs are sent or die. */
    static void asCounted(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        String state = dice.of("dead", "dead", "scheduled", Rule.isOff("ready") ? "dead" : "ready");
        String action = state.equals("ready") || dice.oneIn(2) ? "skip" : "retry";
        String task = model.swarm.has("tasks", 3) && !dice.oneIn(3) ? dice.of("task-0", "task-1", "task") : null;
        var filter = new TreeMap<String, Object>(Map.of("state", state, "dry_run", true));
        if (task != null) {
            filter.put("task", task);
        }
        Map<Job, JsonNode> listed = group.list("&state=" + state + (task == null ? "" : "&exact_task=" + task));
        Rule.STATE_IS_NO_GUESS.require(
                task == null
                        || listed.values().stream()
                                .allMatch(job -> task.equals(job.path("task").asString(""))),
                "the list for %s has other tasks",
                task);
        int[] refusals = model.swarm.has("small thresholds") ? new int[] {503} : new int[0];
        Reply counted =
                model.api.http("POST", group.path + "/jobs/" + action, filter).once(refusals);
        if (!Api.isDone(counted)) {
            return;
        }
        boolean isKnown = counted.number("/count") == listed.size() && !model.isTroubled() && model.moveTask == null;
        List<Job> candidates = group.jobs()
                .filter(job -> isKnown
                        ? listed.containsKey(job)
                        : task == null || job.message.copy || task.equals(job.message.task))
                .toList();
        int crashes = model.crashes;
        if (state.equals("dead")) {
            Workers.fail(model, dice);
        } else {
            Sends.events(model, dice);
        }
        filter.remove("dry_run");
        filter.put("bound", counted.text("/bound"));
        Reply reply =
                model.api.http("POST", group.path + "/jobs/" + action, filter).once(refusals);
        Rule.NOTHING_VANISHES.require(
                !Api.isDone(reply) || reply.number("/count") <= counted.number("/count"),
                "a bound has let more jobs through than were counted: %s",
                reply);
        boolean asListed =
                isKnown && Api.isDone(reply) && reply.number("/count") == listed.size() && !model.isTroubled();
        // After a power cut, a counted offset can belong to a new message.
        (model.crashes == crashes ? candidates : group.jobs().toList())
                .forEach(job -> decided(job, action, state.equals("dead"), asListed && model.crashes == crashes));
    }

    /** The id is that of another message, as after a purge, so the job must stay as it is. */
    static void withAnotherId(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        JsonNode event = dice.pick(group.topic.events().stream());
        var job = new TreeMap<>(Map.of(
                "partition_id",
                event.path("partition_id"),
                "offset",
                event.path("offset"),
                "id",
                new UUID(1, model.step)));
        Reply reply = model.api
                .http("POST", group.path + "/jobs/" + dice.of("retry", "skip"), Map.of("jobs", List.of(job)))
                .once(404);
        if (Api.isDone(reply)) {
            Rule.NOTHING_VANISHES.require(
                    !group.topic.events().contains(event), "a decision has hit another message: %s", reply);
            // Retention has deleted the message meanwhile.
            group.job(group.topic.identify(event)).mayBeRetried();
            decided(group.job(group.topic.identify(event)), "skip", false, false);
        }
    }

    static void skipBacklog(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        if (dice.oneIn(2)) {
            skipBacklog(group);
            return;
        }
        Message end = dice.pick(group.topic.read().stream().filter(message -> message.synced && !message.copy));
        skipBacklog(
                group,
                Map.of("partition_id", end.partition, "before_offset", end.offset),
                event -> event.path("partition_id").asInt() == end.partition
                        && event.path("offset").asLong() < end.offset,
                message -> message.mayBeIn(end.partition)
                        && (message.copy
                                || message.appends != 1
                                || message.addressedAppends > 0
                                || message.offset < end.offset));
    }

    static void skipBacklog(Group group) {
        skipBacklog(group, Map.of("before", "now"), event -> true, message -> true);
    }

    /** Jobs for later stay, unless the group only stores offsets, which cannot leave them out. */
    private static void skipBacklog(
            Group group, Map<String, ?> limit, Predicate<JsonNode> isBefore, Predicate<Message> mayBeBefore) {
        Model model = group.topic.model;
        boolean byOffsets = group.mayHaveStoredAnOffset && !group.claimed && !group.isQueue();
        var listed = new LinkedHashMap<>(group.list(""));
        listed.putAll(group.list("&state=ready"));
        listed.values()
                .removeIf(event -> !isBefore.test(event)
                        || event.path("moved").asBoolean(false)
                        || Set.of("running", "scheduled")
                                .contains(event.path("state").asString()));
        Reply reply = model.api
                .http("POST", group.path + "/jobs/skip", limit)
                .once(model.swarm.has("small thresholds") ? new int[] {503} : new int[0]);
        boolean asListed = Api.isDone(reply)
                && reply.number("/count") == listed.size()
                && !byOffsets
                && !model.isTroubled()
                && model.moveTask == null;
        Names.sparing(group.jobs().filter(job -> !mayBeBefore.test(job.message)), () -> {
            for (Job job : group.jobs().toList()) {
                boolean isForLater = job.message.dueMillis > model.latest()
                        && !job.message.wasDue
                        && !job.decided
                        && !job.message.copy;
                if (asListed ? listed.containsKey(job) : mayBeBefore.test(job.message) && (byOffsets || !isForLater)) {
                    decided(job, "skip", false, asListed);
                }
            }
        });
    }

    static void clearLost(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        model.api.http("POST", group.path + "/jobs/clear-lost", "").once();
        group.forgetLost();
    }

    private static void decided(Job job, String action, boolean dead, boolean certainly) {
        Job letter = job.copies.letter();
        job.lettersMayBeTakenAway();
        if (certainly && letter != null) {
            letter.end(false);
        }
        if (action.equals("retry")) {
            job.mayBeRetried();
            if (certainly && dead) {
                job.copies.retried();
            }
            return;
        }
        job.decided = true;
        job.mayEndAs(Balance.End.SKIPPED);
        if (certainly) {
            job.finish(job.group.syncsAnswers());
            job.skipped = true;
        } else {
            job.mayBeFinished();
        }
    }
}
