// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The calls that move a group. */
final class Resets {
    private Resets() {}

    /** To the first message, or to the time of one. */
    static void back(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        Stream<Message> past = group.topic.messages().filter(one -> !one.copy && one.sentMillis < model.now());
        back(group, dice.oneIn(2) ? 0 : dice.pick(past).sentMillis, dice.oneIn(3));
    }

    static void back(Group group, long time) {
        back(group, time, false);
    }

    /** @param time 0 for the first message */
    static void back(Group group, long time, boolean includeSkipped) {
        Model model = group.topic.model;
        Set<Message> inPlace = group.topic.read();
        boolean byOffsets = !group.claimed && !group.isQueue();
        int crashes = model.crashes;
        boolean troubled = model.isTroubled();
        // The message before it may have been stored in the millisecond in which this one was sent.
        Reply reply = reset(
                group, time == 0 ? "first" : Instant.ofEpochMilli(time + 1).toString(), includeSkipped);
        boolean calm = !troubled && model.crashes == crashes;
        Set<Message> readable = group.topic.readForAll();
        boolean done = Api.isDone(reply);
        if (!done && calm) {
            requireCause(
                    group,
                    reply,
                    includeSkipped,
                    job -> isSince(job.message, time)
                            && inPlace.contains(job.message)
                            && readable.contains(job.message));
            return;
        }
        boolean certain = done && !(group.mayMeetADeletion() && byOffsets);
        group.wasReset = true;
        for (Job job : group.jobs().toList()) {
            Message message = job.message;
            boolean since = isSince(message, time);
            boolean hasBegun = job.hasBegun;
            job.mayCountAsBegun |= group.mayHaveForgottenEnds();
            // The message by which a move task has replaced a job is newer than the job.
            boolean before = !message.copy && message.addressedAppends == 0 && message.latestMillis <= time;
            boolean carries = before && job.names.mayCarry().anyMatch(send -> send.message.latestMillis > time);
            if (before || (!includeSkipped && (job.isCertainlySkipped() || job.names.hasCertainlyGivenWay()))) {
                job.staysThroughAReset();
                if (carries && !job.isCertainlySkipped()) {
                    job.mayBeMoved();
                    job.mayComeAgain();
                }
                if (before && message.mayHaveTime && (byOffsets || job.mayBeBeforeStart) && job.mayHaveBeenPassed()) {
                    job.mayComeAgain();
                }
                job.hasBegun = hasBegun;
                continue;
            }
            boolean runs = certain && since && readable.contains(message) && (includeSkipped || !mayBeSkipped(job));
            // A job that runs again leaves its dead letter queue.
            Job letter = job.copies.letter();
            job.lettersMayBeTakenAway();
            if (letter != null && group.isQueue() && runs && calm) {
                letter.end(false);
            }
            job.mayBeMoved();
            job.beforeStart = false;
            job.mayBeBeforeStart &= !(since && done);
            if ((message.mayHaveTime && !group.isQueue())
                    || inPlace.contains(message)
                    || !job.acknowledged
                    || message.copy) {
                job.mayComeAgain();
            }
            job.hasBegun = hasBegun;
            if (runs && group.protects) {
                job.owe(group.syncsAnswers());
            }
        }
    }

    /** A letter that is skipped in its queue discards the job of its source. */
    private static boolean mayBeSkipped(Job job) {
        return job.mayHaveEndedAs(Balance.End.SKIPPED)
                || (job.copies.mayExist() && job.mayHaveEndedAs(Balance.End.DISCARDED));
    }

    private static boolean isSince(Message message, long time) {
        return message.copy ? message.sentMillis > time : message.sentMillis >= time;
    }

    /** @param isRepeated whether the reset's time and the log cover the job's message */
    private static void requireCause(Group group, Reply refusal, boolean includeSkipped, Predicate<Job> isRepeated) {
        if (refusal.text("/code").equals("job_ends_forgotten")) {
            Rule.SERVER_WORKS.require(
                    !includeSkipped && group.mayHaveForgottenEnds(), "%s has forgotten ends: %s", group, refusal);
            return;
        }
        List<Job> done = group.jobs()
                .filter(job -> job.countsAsDone && job.appends() == 1)
                .filter(isRepeated)
                .toList();
        Rule.SERVER_WORKS.require(done.isEmpty(), "a reset does not repeat %s: %s", done, refusal);
    }

    /** A reset ends no job, so this one is refused. */
    static void toNow(Model model, Dice dice) {
        Reply reply = reset(dice.pick(model.groups()), "now", dice.oneIn(2));
        Rule.NOTHING_VANISHES.require(reply.status() == 409, "a reset has moved a group forward: %s", reply);
    }

    /** The group's start is now behind all that its topic has. */
    static void startHere(Group group) {
        group.jobs().forEach(job -> {
            job.mayBeBeforeStart = true;
            job.beforeStart = job.isFinished() && !job.message.copy && !job.message.mayHaveTime;
        });
    }

    private static Reply reset(Group group, String to, boolean includeSkipped) {
        return group.topic
                .model
                .api
                .http("POST", group.path + "/reset", Map.of("to", to, "include_skipped", includeSkipped))
                .insist(409);
    }

    static void purgeQueue(Model model, Dice dice) {
        purge(dice.pick(model.queues()));
    }

    static void purge(Group queue) {
        queue.mayHaveStoredAnOffset |= queue.topic.model.isTroubled() || queue.topic.mayHaveGaps;
        queue.topic.model.api.sqs("PurgeQueue", queue, Map.of()).insist();
        if (Checks.mayNotReadAll(queue, queue.jobs().mapToInt(Job::open).sum())) {
            queue.purgedUnread = queue.topic
                    .messages()
                    .mapToInt(message -> message.addressedAppends)
                    .sum();
        }
        queue.jobs().filter(job -> !job.isFinished()).forEach(job -> {
            job.mayEndAs(Balance.End.DISCARDED);
            job.mayBeLeftToItsQueue();
        });
        passAll(queue, false, queue.syncsAnswers());
    }

    static void passAll(Group group, boolean keepScheduled, boolean durably) {
        for (Job job : group.jobs().toList()) {
            job.endLease();
            job.forgetDeliveries();
            if (keepScheduled && job.message.mayHaveTime) {
                job.mayComeAgain();
                if (job.message.dueMillis <= group.topic.model.now()) {
                    job.mayBeFinished();
                }
            } else if (job.message.stored || job.message.copy) {
                job.finishAll(durably);
            } else {
                job.mayBeFinished();
            }
        }
    }

    static void storeOffset(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        Message last = dice.pick(group.topic.read().stream().filter(message -> message.synced && !message.copy));
        boolean _ = storeOffset(group, last);
    }

    /** Returns whether the group has taken the offset. */
    static boolean storeOffset(Group group, Message last) {
        Model model = group.topic.model;
        Reply reply = model.api
                .http(
                        "PUT",
                        group.topic.path + "/consumer-offsets",
                        Map.of(
                                "consumer_kind",
                                "consumer_group",
                                "consumer_id",
                                group.name,
                                "partition_id",
                                last.partition,
                                "offset",
                                last.offset))
                .insist(409);
        if (isRefused(group, reply)) {
            return false;
        }
        group.mayHaveStoredAnOffset = true;
        Set<Message> readable = group.topic.readForAll();
        group.mayMissExpired |= !readable.contains(last) || group.mayMeetADeletion();
        group.forgetLost();
        group.jobs().filter(job -> job.message.mayBeIn(last.partition)).forEach(job -> {
            Message message = job.message;
            job.mayBeMoved();
            // The offset of a message in another partition says nothing about a copy that it may have in this one.
            if (message.copy
                    || message.offset == Message.UNKNOWN
                    || message.partition != last.partition
                    || !message.stored) {
                job.mayComeAgain();
                job.mayBeFinished();
            } else if (message.offset <= last.offset) {
                job.finish(group.syncsAnswers());
            } else if (readable.contains(message) && group.protects && !group.mayMeetADeletion()) {
                job.mayComeAgain();
                job.owe(group.syncsAnswers());
            } else {
                job.mayComeAgain();
            }
        });
        return true;
    }

    /** The model does not know of every call that counts as a group's first claim, so other groups may refuse too. */
    private static boolean isRefused(Group group, Reply reply) {
        boolean refused = reply.status() == 409;
        Rule.NOTHING_VANISHES.require(
                refused || !(group.claimed || group.isQueue()) || group.topic.inherited,
                "%s has jobs, but takes an offset: %s",
                group,
                reply);
        return refused;
    }

    static void deleteOffset(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        int partition = dice.below(group.topic.partitions);
        Reply reply = model.api
                .http(
                        "DELETE",
                        group.topic.path + "/consumer-offsets/" + group.name
                                + "?consumer_kind=consumer_group&partition_id=" + partition,
                        "")
                .insist(404, 409);
        if (isRefused(group, reply)) {
            return;
        }
        group.forgetLost();
        group.jobs().filter(job -> job.message.mayBeIn(partition)).forEach(Resets::startOver);
    }

    /** The group has no record of the job, and begins where its options say. */
    static void startOver(Job job) {
        job.mayBeMoved();
        if (!job.beforeStart) {
            job.mayComeAgain();
        }
        if (job.mayBeBeforeStart) {
            job.mayBeFinished();
        }
    }
}
