// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import io.keptlog.system.harness.Reply;
import java.util.List;

/** Jobs in the hands of a worker: a {@link Claim} or a {@link Receive}. */
interface Delivery {
    Group group();

    List<Job> jobs();

    void acknowledge();

    /** The jobs have failed, and may come again after so long. */
    void retryIn(int seconds);

    /** Any of the ways in which a worker gives up. */
    void fail(Dice dice);

    void extend(int seconds);

    /** Returns whether the worker was told to run only the hook of this job. */
    default boolean isForHook(int index) {
        return false;
    }

    /** Checks what the server has handed out against the group's options. */
    @SuppressWarnings("ReferenceEquality")
    default void begin(List<Integer> counts, long leasedUntilMillis) {
        Group group = group();
        Rule.OPTIONS_HOLD.require(!group.has("paused", "true"), "%s is paused, but hands out %s", group, jobs());
        Rule.OPTIONS_HOLD.require(
                group.topic.model.now() >= group.pausedUntilMillis,
                "%s is paused for a time, but hands out %s",
                group,
                jobs());
        for (int i = 0; i < counts.size(); i++) {
            Job job = jobs().get(i);
            Rule.ONLY_DELIVERIES_COUNT.require(
                    isForHook(i) ? job.mayBeDead : !job.awaitsHook,
                    isForHook(i)
                            ? "%s has tries left, but comes for its hook"
                            : "%s has failed for good, but runs again",
                    job);
            job.delivered(counts.get(i), isForHook(i));
            job.delivery = this;
            job.leasedUntilMillis = leasedUntilMillis;
            Batches.requireNotEarly(job);
            if (keepsItsPlace(job)) {
                List<Job> passed = group.jobs()
                        .takeWhile(other -> other != job)
                        .filter(other -> other.isOwed() && other.delivery != this && keepsItsPlace(other))
                        .filter(other -> other.message.partition == job.message.partition
                                && group.orders(other.message, job.message))
                        .toList();
                Rule.OPTIONS_HOLD.require(passed.isEmpty(), "%s has overtaken %s", job, passed);
            }
        }
    }

    private static boolean keepsItsPlace(Job job) {
        Message message = job.message;
        return !message.copy
                && !message.mayHaveTime
                && message.batch.isEmpty()
                && message.partition != Message.UNKNOWN
                && !job.mayBeLost
                && !job.copies.mayExist()
                && !job.decided;
    }

    @SuppressWarnings("ReferenceEquality")
    default boolean holds(Job job) {
        return job.delivery == this && group().topic.model.now() < job.leasedUntilMillis;
    }

    /** An acknowledgement is certain only while nobody else can have had the job. */
    default void acknowledged(Job job, boolean confirmed) {
        job.mayEndAs(Balance.End.DONE);
        if (confirmed && holds(job)) {
            job.ended("done");
            job.countsAsDone |= job.isOwed() && job.appends() == 1 && !job.mayBeLost;
            job.finish(group().syncsAnswers());
            job.acknowledged = true;
        } else {
            job.mayBeFinished();
        }
    }

    /** A request that got no answer may have taken any job. */
    static void missed(Group group, Reply reply) {
        Model model = group.topic.model;
        group.mayProtect |= model.api.hangsUp || Api.isInDoubt(reply);
        if (model.api.hangsUp && !model.isTroubled()) {
            group.jobs().forEach(job -> job.unsent++);
            group.jobs().forEach(job -> job.names.mayBeClaimed());
        } else if (model.api.hangsUp || Api.isInDoubt(reply)) {
            group.jobs().forEach(Job::mayBeDelivered);
        }
    }
}
