// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.model.server.Thresholds;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Checks {@code rate_limit} and {@code max_in_flight} at each delivery, and has the operations that press on them and on {@code fair}. */
final class GroupLimits {
    private static final int BUSY_JOBS = 8;

    /** A fair group sees so many jobs ahead. */
    private static final int JOBS_IN_SIGHT = 110_000;

    /** After so many failures, a job waits behind at most so many others. */
    private static final int FAILURES = 3;

    private static final int AHEAD_OF_A_FAILING_JOB = 1_000;

    private GroupLimits() {}

    /** @param begunMillis when the request was sent */
    static void check(Delivery delivery, long begunMillis) {
        Group group = delivery.group();
        long now = group.topic.model.now();
        KeyLimits.check(delivery, begunMillis);
        if (group.options.containsKey("rate_limit")) {
            String[] rate = group.options.get("rate_limit").split("/", 2);
            delivery.jobs().forEach(job -> job.limitedDeliveries.add(begunMillis));
            long recent = group.jobs()
                    .flatMap(job -> job.limitedDeliveries.stream())
                    .filter(millis -> millis > now - group.rateSpanMillis())
                    .count();
            Rule.OPTIONS_HOLD.require(
                    recent <= Integer.parseInt(rate[0]), "%s has made %s deliveries within %s", group, recent, rate[1]);
        }
        if (group.options.containsKey("max_in_flight")) {
            List<Job> leased = group.jobs()
                    .filter(job -> job.delivery != null && job.leasedUntilMillis > now)
                    .filter(job -> job.isOwed() && !job.mayBeLost && !job.message.copy)
                    .toList();
            Rule.OPTIONS_HOLD.require(
                    leased.size() <= Integer.parseInt(group.options.get("max_in_flight")),
                    "too many are in flight: %s",
                    leased);
        }
    }

    /** Whatever has happened before, the limits must have room again. Workers then ask for more than that, also after a restart. */
    static void press(Model model, Dice dice) {
        Group group = prepare(
                model, dice, one -> one.options.containsKey("rate_limit") || one.options.containsKey("max_in_flight"));
        for (int i = 0; i < 4; i++) {
            send(group, "k" + i, 1);
        }
        Delivery first = Workers.poll(group, 1);
        for (int round = 0; first == null && round < 2; round++) {
            // Longer than any lease, and than the span of the rate.
            model.idle(Duration.ofHours(13).plusMillis(group.rateSpanMillis()));
            first = Workers.poll(group, 1);
        }
        Rule.EVERY_JOB_RUNS.require(first != null, "the limits of %s never have room again", group);
        for (int i = 0; i < 5; i++) {
            if (dice.oneIn(8)) {
                model.server.restart();
            }
            Optional.ofNullable(Workers.poll(group, 1 + dice.below(3))).ifPresent(model.unanswered::add);
            model.idle(Duration.ofMillis(dice.below(800)));
        }
    }

    /** A key's turn comes in this round or in the next, so another key has at most two before it. */
    static void workBehindABusyKey(Model model, Dice dice) {
        Group group = prepare(model, dice, GroupLimits::isFair);
        List<Job> busy = send(group, "busy", BUSY_JOBS);
        Job quiet = send(group, "quiet", 1).getFirst();
        if (group.jobs().filter(job -> !job.isFinished()).count() > Thresholds.of(JOBS_IN_SIGHT)) {
            return;
        }
        for (int i = 0; i < 5 * BUSY_JOBS && quiet.deliveries == 0; i++) {
            Delivery delivery = Workers.poll(group, 1);
            if (delivery == null) {
                return;
            }
            delivery.acknowledge();
            List<Job> before = busy.stream()
                    .filter(job -> job.deliveries > 0 && job.message.isIn(quiet.message.partition))
                    .toList();
            Rule.OPTIONS_HOLD.require(before.size() <= 2, "%s of one key have come before %s", before, quiet);
        }
    }

    /**
     * A job has failed three times, and another key stays busy. The job waits for its key's turn, or else for a limited
     * number of those that were ready. That also holds for a worker that comes only now and then, and across restarts.
     */
    static void failBesideABusyKey(Model model, Dice dice) {
        Group group = prepare(model, dice, one -> one.maxDeliveries() > FAILURES);
        List<Runnable> pauses = List.of(() -> {}, () -> model.idle(Duration.ofMinutes(7)), model.server::restart);
        // A server gives each partition its turn, but not if it answers only one claim in its life.
        failBesideABusyKey(group, pauses.get(dice.below(pauses.size() - (group.topic.partitions > 1 ? 1 : 0))));
    }

    static void failBesideABusyKey(Group group, Runnable between) {
        Groups.resume(group);
        Workers.work(group, null);
        if (!group.jobs().allMatch(Job::isFinished)) {
            return;
        }
        Job quiet = send(group, "quiet", 1).getFirst();
        for (int i = 0; i < FAILURES; i++) {
            Optional.ofNullable(Workers.poll(group, 1)).ifPresent(delivery -> delivery.retryIn(0));
        }
        if (quiet.deliveries != FAILURES) {
            return;
        }
        int allowed = 2 + (isFair(group) ? 0 : Math.min(BUSY_JOBS, Thresholds.of(AHEAD_OF_A_FAILING_JOB)));
        send(group, "busy", BUSY_JOBS);
        for (int passed = 0; passed <= allowed; passed++) {
            between.run();
            Delivery delivery = Workers.poll(group, 1);
            if (delivery == null) {
                return;
            }
            delivery.acknowledge();
            if (delivery.jobs().contains(quiet)) {
                return;
            }
            send(group, "busy", 1);
        }
        Rule.EVERY_JOB_RUNS.require(false, "%s still waits after %s jobs of another key", quiet, allowed + 1);
    }

    private static boolean isFair(Group group) {
        return group.has("fair", "true")
                || (!group.options.containsKey("fair") && group.isQueue() && !group.isFifo() && !group.topic.inherited);
    }

    static Group prepare(Model model, Dice dice, Predicate<Group> wanted) {
        Group group = dice.pick(
                model.groups().filter(wanted).filter(one -> !one.has("order", "partition") && one.delayMillis() == 0));
        model.calm();
        Groups.set(group, Map.of("paused", "false", "pause_after", "0"));
        return group;
    }

    /** The key is new, so that nothing holds its jobs. */
    static List<Job> send(Group group, String prefix, int count) {
        Model model = group.topic.model;
        String key = prefix + "-" + model.step;
        List<Message> messages = Stream.generate(() -> Sends.create(group.topic, key, 0, false))
                .limit(count)
                .toList();
        Sends.events(messages, 0, false, false);
        if (!messages.getFirst().stored) {
            throw new Dice.NoChoice();
        }
        return messages.stream().map(group::job).toList();
    }
}
