// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.model.server.Thresholds;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Compares the server with the model. Looking at a group loads it, so this is an operation like any other, and not done after each step. */
final class Checks {
    /** Together they are longer than any lease, delay and back-off that can follow one another. */
    private static final List<Duration> LAST_PAUSES = Stream.of(
                    "PT1M", "PT2H", "P3D", "P3D", "P366D", "P3D", "P3D", "P3D")
            .map(Duration::parse)
            .toList();

    /** To count its jobs, a group reads until so many are ready. */
    private static final int COUNTED_BACKLOG = 10_000;

    private Checks() {}

    static void count(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        count(group);
        if (group.topic.messages().anyMatch(message -> message.copy)) {
            Set<Message> _ = group.topic.read();
        }
        if (model.swarm.has("ready", 1) && !model.isTroubled()) {
            Set<Job> listed = group.listAll();
            List<Job> missing = group.jobs()
                    .filter(job -> job.isOwed() && !job.mayBeLost && !listed.contains(job))
                    .toList();
            Rule.NOTHING_VANISHES.require(missing.isEmpty(), "%s are in no list of jobs", missing);
        } else {
            Map<Job, JsonNode> _ = group.list("");
        }
        Batches.requireNoneWaitsInVain(group);
        States.check(group, dice);
    }

    /** What a group has not read is counted by its offsets, even if it is addressed to another group. */
    static boolean mayNotReadAll(Group group, long waiting) {
        return group.millis("delay") > 0 || waiting >= Thresholds.of(COUNTED_BACKLOG);
    }

    /** Returns how many jobs the server says wait. */
    private static long count(Group group) {
        Model model = group.topic.model;
        JsonNode counts = model.api.get(group.path);
        long waiting = counts.path("lag_messages").asLong()
                + counts.path("scheduled").asLong()
                + counts.path("dead").asLong()
                - counts.path("blocked").asLong();
        if (!counts.path("complete").asBoolean()) {
            return 1;
        }
        Attention.check(group, counts, waiting);
        List<Job> owed = group.jobs().filter(Job::isOwed).toList();

        long lost = Math.min(
                counts.path("lost").asLong(),
                owed.stream().filter(job -> job.mayBeLost).count());
        ruleFor(owed).require(waiting + lost >= owed.size(), "only %s are counted of %s", waiting + lost, owed);
        Rule.NOTHING_VANISHES.require(
                group.mayCountLosses() || counts.path("lost").asLong() == 0, "%s counts losses without a cause", group);
        boolean mayHaveUnread = !group.claimed || mayNotReadAll(group, waiting);
        long possible = group.jobs()
                .filter(job -> mayHaveUnread || model.isTroubled() || !model.expiries.hasExpired(job))
                .mapToInt(job -> (job.mayStillShow() ? job.appends() : job.open())
                        + (mayHaveUnread ? job.message.addressedAppends : 0))
                .sum();
        Rule.FINISHED_IS_GONE.require(waiting <= possible, "%s counts finished jobs as waiting", group);
        Balance.check(group, counts, waiting);
        model.figures.check(group);
        if (group.isQueue() && !model.isTroubled()) {
            JsonNode attributes = model.api
                    .sqs(
                            "GetQueueAttributes",
                            group,
                            Map.of(
                                    "AttributeNames",
                                    Stream.of("", "NotVisible", "Delayed")
                                            .map("ApproximateNumberOfMessages"::concat)
                                            .toList()))
                    .insist()
                    .at("/Attributes");
            long messages = attributes.valueStream().mapToLong(JsonNode::asLong).sum();
            List<Job> inQueue = owed.stream()
                    .filter(job -> job.isOwed() && !job.mayBeLost && !job.copies.mayExist())
                    .toList();
            Rule.NOTHING_VANISHES.require(messages >= inQueue.size(), "SQS counts only %s of %s", messages, inQueue);
        }
        return waiting;
    }

    private static Rule ruleFor(List<Job> missing) {
        return missing.stream().anyMatch(job -> job.sentBeforeFirstClaim && job.deliveries == 0)
                ? Rule.PROTECTED_FROM_CREATION
                : Rule.NOTHING_VANISHES;
    }

    static void workBesideAFailingJob(Model model, Dice dice) {
        Group group = dice.pick(model.groups());
        Job failing = group.jobs().filter(Job::isOwed).findFirst().orElseThrow(Dice.NoChoice::new);
        model.calm();
        Groups.resume(group);
        Set<Job> ready = ready(group, failing);
        for (int round = 0; round < 3; round++) {
            Workers.work(group, failing);
            ready.removeIf(job -> job.deliveries > 0);
            if (ready.isEmpty()) {
                return;
            }
            // After a power cut, a group waits for its longest lease.
            model.idle(Duration.ofHours(2));
        }
        Rule.EVERY_JOB_RUNS.require(false, "%s do not run while %s fails", ready, failing.message);
    }

    /** The jobs that have never run, and that neither a time nor another job holds back. */
    static Set<Job> ready(Group group, @Nullable Job except) {
        var ready = new LinkedHashSet<>(
                group.jobs().filter(job -> job != except && isReady(job)).toList());
        List<Job> others = group.jobs()
                .filter(job -> !job.isFinished() && !ready.contains(job))
                .toList();
        ready.removeIf(job -> others.stream()
                .anyMatch(other -> group.orders(other.message, job.message) || job.names.mayWaitFor(other)));
        return ready;
    }

    private static boolean isReady(Job job) {
        Message message = job.message;
        long now = job.group.topic.model.now();
        long delayMillis = Math.max(job.longestDelayMillis, message.queueDelayMillis);
        return job.isOwed()
                && job.deliveries + job.unsent == 0
                && !job.mayBeLost
                && message.expiresMillis == 0
                && Batches.others(job).allMatch(Job::isFinished)
                && message.dueMillis < now
                && (delayMillis == 0 || message.latestMillis < now - delayMillis);
    }

    /** Ends every history: healthy workers and an operator who retries dead letters must get each job that is owed. */
    static void drain(Model model) {
        model.begin(model.step + 1, "END");
        model.calm();
        model.schedules.end();
        List<Group> groups = model.groups().toList();
        groups.forEach(Checks::count);
        groups.forEach(Batches::requireNoneWaitsInVain);
        groups.forEach(Groups::resume);
        for (Duration pause : LAST_PAUSES) {
            for (Group group : groups) {
                if (!model.swarm.simulated()) {
                    Decisions.byState(group, "retry", "retrying");
                }
                if (group.jobs().anyMatch(job -> job.mayBeDead)) {
                    Decisions.byState(group, "retry", "dead");
                }
                Workers.work(group, null);
            }
            if (groups.stream().allMatch(group -> count(group) == 0)) {
                groups.forEach(Names::requireAllHaveRun);
                model.topics().forEach(Topic::read);
                groups.forEach(group -> States.check(group, new Dice(model.swarm.seed())));
                return;
            }
            model.idle(pause);
        }
        for (Group group : groups) {
            Rule.EVERY_JOB_RUNS.require(
                    count(group) == 0,
                    "%s counts jobs that do not come; it owes %s",
                    group,
                    group.jobs().filter(Job::isOwed).toList());
        }
    }
}
