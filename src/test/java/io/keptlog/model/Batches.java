// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.model.server.Thresholds;
import io.keptlog.system.harness.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** Sends batches, and checks that their last jobs begin neither early nor never. */
final class Batches {
    private static final int JOBS_MAX = 10_000;

    private Batches() {}

    static void send(Model model, Dice dice) {
        Topic topic = dice.pick(model.topics());
        int total = Math.min(
                dice.oneIn(8) ? 12 : dice.below(4), model.swarm.simulated() ? Thresholds.of(JOBS_MAX) : JOBS_MAX);
        boolean hasOneKey = topic.partitions > 1 || dice.oneIn(3);
        String sharedKey = Sends.key(model, dice);
        var messages = new ArrayList<Message>();
        for (int i = 0; i <= total; i++) {
            messages.add(Sends.create(
                    topic, hasOneKey ? sharedKey : Sends.key(model, dice), Sends.delaySeconds(model, dice), false));
        }
        model.expiries.give(messages.subList(0, total), dice);
        send(messages);
    }

    /** The messages have one topic, and the last of them waits for the others. */
    static void send(List<Message> messages) {
        Message last = messages.getLast();
        last.batch = List.copyOf(messages.subList(0, messages.size() - 1));
        last.batch.forEach(message -> message.lastJob = last);
        Api.Call call = last.topic.model.api.http(
                "POST",
                last.topic.path + "/events?last=true",
                Map.of("events", messages.stream().map(Batches::event).toList()),
                "Content-Type",
                "application/vnd.keptlog.events+json",
                "Idempotency-Key",
                last.name);
        Reply reply = call.once();
        Sends.record(messages, reply.status() < 0 ? call.once() : reply, false);
    }

    private static Map<String, String> event(Message message) {
        var event = new TreeMap<>(Map.of("text", message.payload));
        if (message.key != null) {
            event.put("key", message.key);
        }
        if (message.dueMillis > 0) {
            event.put("deliver_after", Math.ceilDiv(message.dueMillis - message.sentMillis, 1_000) + "s");
        }
        Expiries.addTo(event, message);
        return event;
    }

    /** Returns the jobs for which this one may have to wait. */
    static Stream<Job> others(Job last) {
        return last.message.batch.stream().map(last.group::job);
    }

    /** Returns whether the job can only be the original, because a copy belongs to no batch. */
    static boolean isOriginal(Job job) {
        return !job.message.copy && job.appends() == 1 && job.message.addressedAppends == 0;
    }

    /** Returns whether the job belongs to a batch whose last job has certainly never ended. */
    static boolean isAwaited(Job job) {
        Job last = job.message.lastJob == null ? null : job.group.job(job.message.lastJob);
        return last != null && last.isOwed() && last.doubts == 0 && !last.mayBeLost && isOriginal(last);
    }

    /** Checks a job that has just been handed out. */
    static void requireNotEarly(Job last) {
        List<Job> open = others(last).filter(Batches::isCertainlyOpen).toList();
        Rule.LAST_JOB_FOLLOWS.require(open.isEmpty() || !isOriginal(last), "%s has begun before %s", last, open);
    }

    private static boolean isCertainlyOpen(Job job) {
        boolean isRunning = job.delivery != null && job.delivery.holds(job);
        return job.isOwed() && isOriginal(job) && !job.mayBeLost && (isRunning || !job.mayBeDead);
    }

    /** Checks what a claim tells of the batches of its last jobs. */
    static void requireCounts(Claim claim, JsonNode reply) {
        var told = new HashMap<Long, JsonNode>();
        reply.path("batches").forEach(batch -> told.put(batch.path("offset").asLong(), batch));
        for (int i = 0; i < claim.jobs().size(); i++) {
            Job last = claim.jobs().get(i);
            if (!last.message.batch.isEmpty() && isOriginal(last)) {
                JsonNode batch = told.get(claim.offsets().get(i));
                long certainlyDone = others(last)
                        .filter(job -> isOriginal(job) && job.countsAsDone)
                        .count();
                long possiblyDone = others(last)
                        .filter(job -> job.mayHaveEndedAs(Balance.End.DONE))
                        .count();
                int total = last.message.batch.size();
                int done = batch == null ? -1 : total - batch.path("failed").asInt();
                Rule.LAST_JOB_FOLLOWS.require(
                        done >= certainlyDone
                                && done <= possiblyDone
                                && batch.path("total").asInt() == total,
                        "%s is told %s, but %s to %s of its %s jobs are done",
                        last,
                        batch,
                        certainlyDone,
                        possiblyDone,
                        total);
            }
        }
    }

    /**
     * Checks that a last job waits only for open jobs. The end of a history retries all dead letters, and so would not
     * notice one that waits for those.
     */
    static void requireNoneWaitsInVain(Group group) {
        Model model = group.topic.model;
        if (model.isTroubled() || model.moveTask != null || group.jobs().allMatch(job -> job.message.batch.isEmpty())) {
            return;
        }
        int crashes = model.crashes;
        // Time alone brings no job back, so these lists lack no job that is open at the last one.
        Set<Job> dead = group.list("&state=dead").keySet();
        Set<Job> open = group.listAll();
        open.removeAll(dead);
        group.list("&state=held")
                .forEach((job, listed) -> Rule.LAST_JOB_FOLLOWS.require(
                        listed.has("held_by")
                                || model.crashes > crashes
                                || others(job)
                                        .anyMatch(
                                                other -> open.contains(other) || other.mayBeLost || !isOriginal(other)),
                        "%s waits, but no job of its batch is open",
                        job));
    }
}
