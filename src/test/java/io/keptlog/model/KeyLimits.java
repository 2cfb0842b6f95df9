// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Checks {@code rate_limit_per_key} and {@code max_in_flight_per_key} at each delivery, and that a key at its limit delays no other key. */
final class KeyLimits {
    private static final String RATE = "rate_limit_per_key";
    private static final String IN_FLIGHT = "max_in_flight_per_key";
    static final List<String> OPTIONS = List.of(RATE, IN_FLIGHT);

    /** A key is still shown as limited for 10 s after it has got room. */
    static final long SLACK_MILLIS = 15_000;

    private KeyLimits() {}

    /** A group with {@code order=partition} does not look at keys, so the server refuses these options for it. */
    static void dropIfOrderedByPartition(Map<String, ?> options, boolean orderedByPartition) {
        if (orderedByPartition) {
            options.keySet().removeAll(OPTIONS);
        }
    }

    /** @param begunMillis when the request was sent */
    static void check(Delivery delivery, long begunMillis) {
        Group group = delivery.group();
        long now = group.topic.model.now();
        if (group.options.containsKey(RATE)) {
            delivery.jobs().forEach(job -> job.deliveriesOfKey.add(begunMillis));
        }
        for (Job delivered : delivery.jobs()) {
            List<Job> ofKey = sharingItsLimits(delivered);
            if (group.options.containsKey(RATE)) {
                String[] rate = group.options.get(RATE).split("/", 2);
                long recent = ofKey.stream()
                        .flatMap(job -> job.deliveriesOfKey.stream())
                        .filter(millis -> millis > now - Options.millis(rate[1]))
                        .count();
                Rule.OPTIONS_HOLD.require(
                        recent <= Integer.parseInt(rate[0]),
                        "the key of %s has had %s deliveries within %s",
                        delivered,
                        recent,
                        rate[1]);
            }
            if (group.options.containsKey(IN_FLIGHT)) {
                List<Job> leased = ofKey.stream()
                        .filter(job ->
                                job.delivery != null && job.leasedUntilMillis > now && job.isOwed() && !job.mayBeLost)
                        .toList();
                Rule.OPTIONS_HOLD.require(
                        leased.size() <= Integer.parseInt(group.options.get(IN_FLIGHT)),
                        "too many jobs of one key are in flight: %s",
                        leased);
            }
        }
    }

    /** Returns the jobs that certainly have this job's key and partition. */
    private static List<Job> sharingItsLimits(Job job) {
        return isInOnePlace(job) && job.message.key != null
                ? job.group
                        .jobs()
                        .filter(other -> isInOnePlace(other)
                                && other.message.partition == job.message.partition
                                && job.message.key.equals(other.message.key))
                        .toList()
                : List.of();
    }

    private static boolean isInOnePlace(Job job) {
        return !job.message.copy && job.appends() == 1 && job.message.partition != Message.UNKNOWN;
    }

    /**
     * Returns whether the job's key may have used up its rate right now. Running jobs are no such excuse, because a key
     * that has had no delivery for minutes must be reported.
     *
     * @param quietMillis no job was delivered in this time before now
     */
    static boolean mayBeAtItsRate(Job job, long quietMillis) {
        if (!job.group.options.containsKey(RATE) || job.message.key == null) {
            return false;
        }
        String[] rate = job.group.options.get(RATE).split("/", 2);
        long spanMillis = Options.millis(rate[1]);
        // A delivery counts for as long as the later ones in its slice, which is a twentieth of the span.
        long expiredMillis = job.group.topic.model.now() - spanMillis - spanMillis / 20 - SLACK_MILLIS;
        long counting = job.group
                .jobs()
                .filter(other -> job.message.key.equals(other.message.key))
                .mapToLong(other -> Math.max(other.deliveries + other.unsent, other.deliveriesOfKey.size())
                        - other.deliveriesOfKey.stream()
                                .filter(millis -> millis < expiredMillis)
                                .count())
                .sum();
        return spanMillis + SLACK_MILLIS >= quietMillis && counting >= Integer.parseInt(rate[0]);
    }

    /** A key is kept at its limit, also across a restart. The next request must still get the job of another key behind its backlog. */
    static void workBehindALimitedKey(Model model, Dice dice) {
        Group group = GroupLimits.prepare(model, dice, any -> true);
        Groups.resume(group);
        Workers.work(group, null);
        if (!group.jobs().allMatch(Job::isFinished)) {
            return;
        }
        Groups.set(group, dice.oneIn(2) ? Map.of(RATE, "2/400s") : Map.of(IN_FLIGHT, "2"));
        List<Job> busy = GroupLimits.send(group, "busy", 12);
        Delivery running = Workers.poll(group, 10);
        if (running == null) {
            // The group may be waiting after a power cut.
            return;
        }
        model.unanswered.add(running);
        int crashes = model.crashes;
        if (dice.oneIn(2)) {
            model.server.restart();
        }
        Job quiet = GroupLimits.send(group, "quiet", 1).getFirst();
        Delivery next = Workers.poll(group, 10);
        Optional.ofNullable(next).ifPresent(model.unanswered::add);
        Rule.EVERY_JOB_RUNS.require(
                quiet.deliveries > 0 || model.crashes > crashes || model.isTroubled(),
                "%s waits behind %s",
                quiet,
                busy);
    }
}
