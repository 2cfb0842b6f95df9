// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.model.server.Server;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Workers that succeed, fail, take their time, or die. */
final class Workers {
    private Workers() {}

    static void take(Model model, Dice dice) {
        model.unanswered.add(next(model, dice).orElseThrow(Dice.NoChoice::new));
    }

    static void succeed(Model model, Dice dice) {
        next(model, dice).ifPresent(Delivery::acknowledge);
    }

    static void fail(Model model, Dice dice) {
        next(model, dice).ifPresent(delivery -> delivery.fail(dice));
    }

    /** Fails what comes until it is a dead letter. */
    static void exhaust(Model model, Dice dice) {
        exhaust(dice.pick(busyGroups(model).filter(one -> one.maxDeliveries() <= 2)), 1 + dice.below(3));
    }

    static void exhaust(Group group, int count) {
        for (int i = 0; i <= Math.min(group.maxDeliveries(), 10); i++) {
            Optional.ofNullable(poll(group, count)).ifPresent(delivery -> delivery.retryIn(0));
        }
    }

    static Stream<Group> busyGroups(Model model) {
        return model.groups().filter(group -> !group.jobs().allMatch(Job::isFinished));
    }

    static void answerLater(Model model, Dice dice) {
        Delivery delivery = dice.pick(model.unanswered.stream());
        if (dice.oneIn(4)) {
            delivery.extend(model.swarm.seconds(dice, 3_600));
            return;
        }
        model.unanswered.remove(delivery);
        if (dice.oneIn(2)) {
            delivery.acknowledge();
        } else {
            delivery.fail(dice);
        }
    }

    /** The job takes longer than its lease, which may be its last one. */
    static void succeedLate(Model model, Dice dice) {
        Group group = dice.pick(busyGroups(model));
        Delivery claim = Claim.take(group, "lease=1s&max_messages=" + (1 + dice.below(3)));
        if (claim != null) {
            model.idle(Duration.ofMillis(1_000 + dice.below(1_500)));
            if (dice.oneIn(2)) {
                var _ = group.list("&state=dead");
            }
            claim.acknowledge();
        }
    }

    /** The server crashes in the middle of the acknowledgement, or soon after it. */
    static void succeedInACrash(Model model, Dice dice) {
        Delivery delivery = next(model, dice).orElseThrow(Dice.NoChoice::new);
        crashSoon(model, dice);
        delivery.acknowledge();
        Results.check(delivery.group());
    }

    static void crashSoon(Model model, Dice dice) {
        model.node().crashAfter(dice.below(4), dice.oneIn(2) ? Server.Ending.KILL : Server.Ending.POWER_CUT);
    }

    static void hangUp(Model model, Dice dice) {
        Group group = dice.pick(model.groups().filter(any -> model.swarm.simulated()));
        int crashes = model.crashes;
        model.api.hangsUp = true;
        var _ = next(group, dice);
        model.api.hangsUp = false;
        if (model.crashes > crashes) {
            group.jobs().forEach(Job::mayBeDelivered);
        }
    }

    private static Optional<Delivery> next(Model model, Dice dice) {
        return Optional.ofNullable(next(dice.pick(dice.oneIn(4) ? model.groups() : busyGroups(model)), dice));
    }

    private static @Nullable Delivery next(Group group, Dice dice) {
        Swarm swarm = group.topic.model.swarm;
        int count = dice.oneIn(2) ? 1 : 1 + dice.below(5);
        int lease = swarm.seconds(dice, 3_600);
        boolean ownLease = dice.oneIn(3) || !swarm.simulated();
        if (group.isQueue() && !(swarm.has("claims on queues", 3) && dice.oneIn(2))) {
            return Receive.take(group, count, ownLease ? Map.of("VisibilityTimeout", lease) : Map.of());
        }
        if (swarm.has("waiting for work", 3) && dice.oneIn(4)) {
            // It must change no job.
            group.topic
                    .model
                    .api
                    .http("POST", group.path + "/claims?wait_only=true&wait=200ms", "")
                    .once();
        }
        return Claim.take(
                group,
                (dice.oneIn(5) ? "prefetch=" : "max_messages=")
                        + count
                        + (ownLease ? "&lease=" + lease + "s" : "")
                        + (dice.oneIn(8) ? "&wait=1s" : "")
                        + (dice.oneIn(4) ? "&prefer_partition=" + dice.below(4) : ""));
    }

    /** As the group's usual workers ask, without waiting. */
    static @Nullable Delivery poll(Group group, int count) {
        return group.isQueue()
                ? Receive.take(group, Math.min(10, count), Map.of("WaitTimeSeconds", 0, "VisibilityTimeout", 5))
                : Claim.take(group, "lease=5s&max_messages=" + count);
    }

    /** Does every job that comes, except one that fails each time and asks to come again at once. */
    static void work(Group group, @Nullable Job failing) {
        long unfinished = group.jobs().filter(job -> !job.isFinished()).count();
        int failuresInARow = 0;
        for (int i = 0; i < 50 + 10 * unfinished && failuresInARow < 8; i++) {
            Delivery delivery = poll(group, failing == null ? 100 : 1);
            if (delivery == null) {
                return;
            } else if (delivery.jobs().contains(failing)) {
                failuresInARow++;
                delivery.retryIn(0);
            } else {
                failuresInARow = 0;
                delivery.acknowledge();
            }
        }
    }
}
