// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * The promises about one job that has a name. A job that may give way is no longer owed itself, but its send is still
 * owed a run of some job of that name.
 */
final class Names {
    record Name(String text, boolean replaces) {}

    private final Job job;

    /** A job of its name must still begin. */
    private boolean awaitsRun;

    /** A claim has had the job, and nothing can have made the group forget that. */
    private boolean claimed;

    /** A claim may have had the job at some time. */
    private boolean mayBeClaimed;

    private boolean mayHaveGivenWay;

    /** An older job of its name has begun since it was sent, so it must not run. */
    private boolean hasGivenWay;

    /** Something may have ended it since its last delivery, although that lease has not run out. */
    private boolean mayHaveStopped;

    Names(Job job) {
        this.job = job;
    }

    /** Sends a few jobs of two names, in one request or in several. */
    static void send(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics());
        for (int requests = 1 + dice.below(3); requests > 0; requests--) {
            String task = task(dice);
            // A request has one key, because a receipt for several partitions would not tell the offsets.
            String text = text(dice);
            String key = dice.oneIn(3) ? dice.of("a", "c") : null;
            var messages = new ArrayList<Message>();
            for (int left = 1 + dice.below(2); left > 0; left--) {
                Message message = Sends.create(topic, key, Sends.delaySeconds(model, dice), false);
                message.task = task;
                message.jobName = new Name(text, dice.oneIn(2));
                model.expiries.give(List.of(message), dice);
                messages.add(message);
            }
            send(messages, dice.oneIn(3));
        }
    }

    static void send(List<Message> messages, boolean persisted) {
        Topic topic = messages.getFirst().topic;
        var headers = new ArrayList<>(List.of("Content-Type", "application/vnd.keptlog.events+json"));
        headers.addAll(persisted ? List.of("Keptlog-Durability", "persisted") : List.of());
        Reply reply = topic.model
                .api
                .http(
                        "POST",
                        topic.path + "/events",
                        Map.of("events", messages.stream().map(Names::event).toList()),
                        headers.toArray(String[]::new))
                .once();
        Sends.record(messages, reply, persisted);
    }

    private static Map<String, String> event(Message message) {
        Name name = message.jobName;
        var event = new TreeMap<>(Map.of("text", message.payload, name.replaces ? "replace" : "unique", name.text));
        if (message.key != null) {
            event.put("key", message.key);
        }
        if (message.task != null) {
            event.put("task", message.task);
        }
        if (message.dueMillis > 0) {
            event.put("deliver_after", Math.ceilDiv(message.dueMillis - message.sentMillis, 1_000) + "s");
        }
        Expiries.addTo(event, message);
        return event;
    }

    private static String text(Dice dice) {
        return dice.of("x", "x", "y");
    }

    private static @Nullable String task(Dice dice) {
        return dice.oneIn(5) ? "reindex" : null;
    }

    static void cancel(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        Job any = dice.pick(group.jobs().filter(one -> one.message.jobName != null));
        var body = new TreeMap<>(Map.of("name", any.message.jobName.text));
        if (any.message.task != null) {
            body.put("task", any.message.task);
        }
        Reply bound = model.swarm.has("outbox")
                ? model.api.http("GET", group.path + "/jobs/bound", "").once()
                : null;
        int crashes = model.crashes;
        if (bound == null || !Api.isDone(bound)) {
            cancel(any, body, null);
            return;
        }
        body.put("bound", bound.text("/bound"));
        cancel(any, body, null);
        // A power cut could give an offset within the bound to the next job.
        if (model.crashes == crashes) {
            Message later = Sends.create(group.topic, any.message.key, 0, false);
            later.task = any.message.task;
            later.jobName = any.message.jobName;
            send(List.of(later), false);
            cancel(any, body, later);
        }
    }

    /** @param spared was sent after the body's bound was read */
    @SuppressWarnings("ReferenceEquality")
    private static void cancel(Job any, Map<String, String> body, @Nullable Message spared) {
        Group group = any.group;
        Model model = group.topic.model;
        Reply reply = model.api
                .http("POST", group.path + "/jobs/cancel-waiting", body)
                .once(model.swarm.has("small thresholds") ? new int[] {503} : new int[0]);
        List<Job> notRunning = any.names
                .ofAllKeys()
                .filter(one -> one.message != spared)
                .filter(one -> !one.names.isOriginal() || one.delivery == null || !one.delivery.holds(one))
                .toList();
        List<Job> waiting = notRunning.stream()
                .filter(one -> Api.isDone(reply) && one.names.isWaiting())
                .toList();
        for (Job one : notRunning) {
            boolean wasOwed = one.isOwed();
            Cancellations.mayBeSkipped(one);
            if (waiting.contains(one)) {
                one.finish(group.syncsAnswers());
                one.skipped = wasOwed;
            }
        }
    }

    /** Asks for the job of a name, and for the survivor of one of its jobs. */
    static void lookUp(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        Job any = dice.pick(group.jobs()
                .filter(one -> one.message.jobName != null && one.names.isOriginal() && one.message.stored));
        Message message = any.message;
        int crashes = model.crashes;
        Reply named = model.api
                .http(
                        "GET",
                        group.path + "/jobs/named?name=" + message.jobName.text
                                + (message.task == null ? "" : "&task=" + message.task)
                                + (message.key == null ? "" : "&key=" + message.key),
                        "")
                .once(404);
        if (model.crashes > crashes || model.disturbed) {
            return;
        }
        Rule.STATE_IS_NO_GUESS.require(
                named.status() != 404 || any.names.namesakes().noneMatch(one -> one.isOwed() && !one.mayBeLost),
                "the name of %s has no job: %s",
                any,
                named);
        if (named.status() == 200) {
            any.names.requireSurvivor(named.json());
            Rule.STATE_IS_NO_GUESS.require(
                    named.text("/state").equals("running")
                            || any.names.namesakes().anyMatch(one -> one.message.partition != message.partition)
                            || any.names.namesakes().noneMatch(one -> one.names.isRunning()),
                    "the name of %s hides its running job: %s",
                    any,
                    named);
        }
        if (message.id != null && message.offset != Message.UNKNOWN) {
            String place = "/jobs/" + message.partition + "/" + message.offset;
            Reply followed = model.api
                    .http("GET", group.path + place + "?follow=true&id=" + message.id, "")
                    .once(404);
            if (followed.status() == 200 && model.crashes == crashes) {
                any.names.requireSurvivor(followed.json());
            }
        }
    }

    private void requireSurvivor(JsonNode shown) {
        Rule.STATE_IS_NO_GUESS.require(!shown.has("gave_way_to"), "%s does not lead to its run: %s", job, shown);
        if (shown.has("time")) {
            Job survivor = job.group.job(job.group.topic.identify(shown));
            Rule.STATE_IS_NO_GUESS.require(
                    namesakes().anyMatch(survivor::equals), "%s leads to %s, which has another name", job, survivor);
            States.require(job.group, survivor, shown);
        }
    }

    /** Returns the jobs with this task, key and name in the order of their sends, including this one. */
    private Stream<Job> namesakes() {
        return ofAllKeys().filter(other -> Objects.equals(other.message.key, job.message.key));
    }

    private Stream<Job> ofAllKeys() {
        Message message = job.message;
        return message.jobName == null
                ? Stream.empty()
                : job.group
                        .jobs()
                        .filter(other -> other.message.jobName != null
                                && other.message.jobName.text.equals(message.jobName.text)
                                && Objects.equals(other.message.task, message.task));
    }

    /** A copy of the message has no name. */
    private boolean isOriginal() {
        return !job.message.copy && job.appends() == 1 && job.message.addressedAppends == 0;
    }

    private boolean isRunning() {
        return isOriginal()
                && job.delivery != null
                && job.delivery.holds(job)
                && !job.isFinished()
                && !job.mayBeLost
                && !mayHaveStopped;
    }

    /** Returns whether this job may have to wait until the other one has ended. */
    boolean mayWaitFor(Job other) {
        return namesakes().anyMatch(other::equals);
    }

    /** Returns the sends that may have given way to this job although they are later, and whose times it then has. */
    Stream<Job> mayCarry() {
        return namesakes()
                .filter(other -> !other.equals(job) && other.names.mayHaveGivenWay && !other.message.jobName.replaces)
                .filter(other -> !job.message.stored
                        || !other.message.stored
                        || job.message.partition != other.message.partition
                        || other.message.offset > job.message.offset);
    }

    boolean hasCertainlyGivenWay() {
        return hasGivenWay && isOriginal();
    }

    /** Runs a decision that must not end these jobs' sends, even if they have given way to jobs that it covers. */
    static void sparing(Stream<Job> jobs, Runnable decision) {
        List<Job> awaiting = jobs.filter(one -> one.names.isWaiting()).toList();
        decision.run();
        awaiting.forEach(one -> one.names.awaitsRun = true);
    }

    private boolean isUntouched() {
        return !mayBeClaimed && !job.decided && !job.mayBeLost && job.message.stored && isOriginal();
    }

    /** Returns whether the job certainly waits for its first run, unless it has given way. */
    private boolean isWaiting() {
        return awaitsRun && isUntouched();
    }

    void sent() {
        awaitsRun = job.message.jobName != null && job.isOwed();
        review();
    }

    /** Allows the jobs of this name to give way where the rules let them. */
    void review() {
        List<Job> all = namesakes().toList();
        for (int i = 0; i < all.size(); i++) {
            for (int k = 0; k < all.size(); k++) {
                Job one = all.get(i);
                Job other = all.get(k);
                // A send without a receipt may have been stored late.
                boolean isOrdered = one.message.stored && other.message.stored;
                boolean isReplaced = (k > i || !isOrdered) && other.message.jobName.replaces;
                boolean isDuplicate = (k < i || !isOrdered)
                        && !one.message.jobName.replaces
                        && !one.names.claimed
                        && !other.names.claimed
                        && !other.isFinished();
                if (k != i && !one.isFinished() && (isReplaced || isDuplicate)) {
                    one.names.mayHaveGivenWay = true;
                    one.mayGiveWay();
                }
            }
        }
    }

    void mayBeClaimed() {
        mayBeClaimed = true;
    }

    /** Its worker says that no handler has started it, so later sends may give way to it again. */
    void mayBeUnstarted() {
        claimed = false;
        review();
    }

    /** Checks a job that has just been handed out. */
    void delivered(boolean isForHook) {
        Rule.MANY_SENDS_ONE_RUN.require(!hasGivenWay || !isOriginal(), "%s runs although an older job has", job);
        Model model = job.group.topic.model;
        List<Job> running = namesakes()
                .filter(other -> !other.equals(job) && other.message.partition == job.message.partition)
                .filter(other -> other.names.isRunning())
                .toList();
        Rule.ONE_JOB_AT_A_TIME.require(running.isEmpty() || !isOriginal(), "%s runs beside %s", job, running);
        mayHaveStopped = false;
        if (isOriginal() && job.message.stored && !job.mayBeLost && !isForHook && isHealthy(model)) {
            namesakes()
                    .filter(later -> later.names.isWaiting()
                            && later.message.partition == job.message.partition
                            && later.message.offset > job.message.offset)
                    .forEach(this::requireDecided);
        }
        claimed = isOriginal();
        if (!isForHook) {
            namesakes().forEach(other -> other.names.awaitsRun = false);
        }
    }

    private static boolean isHealthy(Model model) {
        return !model.disturbed && !model.shortOfMemory && !model.swarm.has("small thresholds");
    }

    private void requireDecided(Job later) {
        Rule.MANY_SENDS_ONE_RUN.require(!later.message.jobName.replaces, "%s runs although %s replaces it", job, later);
        later.names.hasGivenWay =
                later.names.hasGivenWay || (isUntouched() && !job.message.mayHaveTime && job.longestDelayMillis == 0);
    }

    /** Something may end the job without a run, which also ends the sends that have given way to it. */
    void mayEndWithoutARun() {
        mayHaveStopped = true;
        if (!claimed) {
            namesakes().forEach(other -> other.names.awaitsRun = false);
        }
    }

    /** An expiry excuses the job's own send and those that it has replaced. A later send that has given way to it lends it its own expiry. */
    void mayExpire() {
        awaitsRun = false;
        if (job.message.jobName != null && job.message.jobName.replaces()) {
            namesakes().takeWhile(older -> !older.equals(job)).forEach(older -> older.names.awaitsRun = false);
        }
    }

    /** A power cut excuses only the sends that it may have taken. */
    void mayBeCutOff() {
        awaitsRun = false;
    }

    /** The group may have forgotten what it did with the job. */
    void mayBeReadAgain() {
        claimed = false;
        hasGivenWay = false;
        review();
    }

    /** For a job that an earlier release has stored together with a namesake that takes its place. */
    void mayHaveGivenWayEarlier() {
        mayHaveGivenWay = true;
        job.mayGiveWay();
    }

    void requireReason(JsonNode shown) {
        Rule.STATE_IS_NO_GUESS.require(
                mayHaveGivenWay || !shown.path("skip_reason").asString("").equals("gave_way"),
                "%s cannot have given way",
                job);
    }

    /** Call this when the group has no job left. */
    static void requireAllHaveRun(Group group) {
        List<Job> missing = group.jobs().filter(one -> one.names.awaitsRun).toList();
        Rule.RUN_FOLLOWS_SEND.require(missing.isEmpty(), "no job of their name has begun after %s", missing);
    }
}
