// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import tools.jackson.databind.JsonNode;

/** Follows the jobs that can expire. None may be skipped before its time, and none may begin after it. */
final class Expiries {
    /** The server rounds each time and each delay up. */
    private static final long ROUNDING_MILLIS = 5;

    private final Model model;
    private final List<Message> messages = new ArrayList<>();

    /** The time at which the latest request was sent. */
    private long askedMillis;

    Expiries(Model model) {
        this.model = model;
    }

    /** Gives these messages an expiry, or none. */
    void give(List<Message> some, Dice dice) {
        if (model.swarm.has("expires", 3) && !dice.oneIn(3)) {
            int seconds = model.swarm.seconds(dice, Swarm.LONGEST_SECONDS);
            some.forEach(message -> message.expiresMillis = 1_000L * seconds);
            messages.addAll(some);
            // A time of its own would replace a queue's delay, which the rest of the model does not expect here.
            if (dice.oneIn(3) && some.stream().noneMatch(message -> message.mayHaveTime)) {
                long meantForMillis = model.now() - 1_000L * model.swarm.seconds(dice, Swarm.LONGEST_SECONDS);
                for (Message message : some) {
                    message.meantForMillis = meantForMillis;
                    message.mayHaveTime = true;
                }
            }
        }
    }

    /** A withdrawn job has expired before it is stored. */
    void withdraw(Message message) {
        message.expiresMillis = 1;
        message.meantForMillis = 1;
        message.dueMillis = 0;
        message.mayHaveTime = true;
        messages.add(message);
    }

    static void addTo(Map<String, String> event, Message message) {
        if (message.expiresMillis > 0) {
            event.put("expires", message.expiresMillis + "ms");
        }
        if (message.meantForMillis > 0) {
            event.put("deliver_at", Instant.ofEpochMilli(message.meantForMillis).toString());
        }
    }

    void requestBegins() {
        askedMillis = model.now();
    }

    /** Call this whenever time has passed. A job that a worker holds, or that has begun, cannot expire. */
    void review() {
        for (Message message : messages) {
            if (mayHaveExpired(message) && message.topic.has(message)) {
                message.jobs()
                        .filter(job -> !job.hasBegun && (job.delivery == null || !job.delivery.holds(job)))
                        .forEach(Job::mayExpire);
            }
        }
    }

    boolean mayHaveExpired(Message message) {
        return message.expiresMillis > 0
                && model.latest()
                        >= Math.max(message.sentMillis, message.dueMillis)
                                + message.expiresMillis
                                - latenessMillis(message);
    }

    private static long latenessMillis(Message message) {
        return message.meantForMillis == 0 ? 0 : message.sentMillis - message.meantForMillis;
    }

    /** Returns whether the job had certainly expired when the latest request was sent. */
    boolean hasExpired(Job job) {
        return isPastItsOwnExpiry(job) && job.names.mayCarry().allMatch(this::isPastItsOwnExpiry);
    }

    private boolean isPastItsOwnExpiry(Job job) {
        Message message = job.message;
        if (message.expiresMillis == 0
                || message.copy
                || job.appends() != 1
                || job.deliveries + job.unsent > job.unstarted
                || job.mayCountAsBegun) {
            return false;
        }
        long delayMillis = Math.max(0, message.dueMillis - message.sentMillis)
                + Math.max(job.longestDelayMillis, message.queueDelayMillis);
        return Math.min(askedMillis, model.now()) - message.latestMillis
                > delayMillis + Math.max(0, message.expiresMillis - latenessMillis(message)) + ROUNDING_MILLIS;
    }

    /** Checks the reason that the server gives for a skip. */
    void requireReason(Job job, JsonNode shown) {
        Rule.LATE_JOB_IS_SKIPPED.require(
                !shown.path("skip_reason").asString("").equals("expired") || mayHaveExpired(job.message),
                "%s is shown as expired before its time",
                job);
        Rule.LATE_JOB_IS_SKIPPED.require(
                !shown.path("skip_reason").asString("").equals("expired") || !job.hasBegun || job.appends() != 1,
                "%s has begun, but is shown as expired",
                job);
    }
}
