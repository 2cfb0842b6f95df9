// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import com.google.common.collect.Streams;
import com.google.common.graph.Traverser;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** The state of one message in one group. Where a reply leaves the outcome open, so does the model. */
final class Job {
    enum State {
        /** It must come. */
        OWED,
        /** It may come. */
        IN_DOUBT,
        /** It must not come. */
        FINISHED
    }

    final Group group;
    final Message message;

    /** Where it may be as a dead letter. */
    final Set<Message> copies = new LinkedHashSet<>();
    /** The times of its deliveries that the rate limit must remember. */
    final List<Long> limitedDeliveries = new ArrayList<>();

    /** A move task has taken a message to this job or to one of the others, so one of them must come. Shared among them. */
    Set<Job> oneMustCome = new HashSet<>();

    State state = State.IN_DOUBT;
    boolean untouched = true;
    boolean sentBeforeFirstClaim;
    boolean mayBeDead;
    boolean acknowledged;

    /** An operator may have changed its place in the order. */
    boolean decided;

    /** If it does not come, the group must count it as lost. */
    boolean mayBeLost;

    /** The server has sent at most so many deliveries. */
    int deliveries;

    /** Deliveries that the server must have taken back, which a power cut may undo. */
    int unsent;

    long notBeforeMillis;
    long longestDelayMillis;
    /** The delay that a standard queue had at the send. Raising it affects only later messages. */
    private long queueDelayMillis;

    long leasedUntilMillis;

    @Nullable
    Delivery delivery;

    private boolean synced = true;
    private boolean seenMoved;
    private boolean copiedTwice;
    private boolean copyDiscarded;
    private boolean endedInItsQueue;

    Job(Group group, Message message) {
        this.group = group;
        this.message = message;
        this.notBeforeMillis = message.dueMillis;
        this.longestDelayMillis = group.delayMillis();
    }

    boolean isOwed() {
        return state == State.OWED;
    }

    boolean isFinished() {
        return state == State.FINISHED;
    }

    void sent() {
        queueDelayMillis = group.millis(Group.DELAY_SECONDS);
        notBeforeMillis = message.dueMillis > 0 ? message.dueMillis : message.sentMillis + group.delayMillis();
        sentBeforeFirstClaim = !group.claimed && !group.isQueue();
        if (message.stored && group.protects) {
            owe(true);
        }
    }

    /** @param durably whether a power cut cannot undo the call that brought it back */
    void owe(boolean durably) {
        if (!isOwed() && !isDecidedInASource()) {
            state = State.OWED;
            synced = durably;
        }
        review();
    }

    /** A source that has retried or skipped a letter may take it out of the queue at any later time. */
    private boolean isDecidedInASource() {
        return reachable(job -> job.group.isQueue() ? job.message.origins.stream() : Stream.empty())
                .anyMatch(origin -> origin.decided);
    }

    /** Its possible copies in dead letter queues, and their own copies. */
    Stream<Job> lettersDownTheChain() {
        return reachable(job -> job.copies.stream().flatMap(Message::jobs).filter(other -> other.group.isQueue()));
    }

    private Stream<Job> reachable(Function<Job, Stream<Job>> next) {
        return Streams.stream(Traverser.<Job>forGraph(job -> next.apply(job).toList())
                .breadthFirst(next.apply(this).toList()));
    }

    void finish(boolean durably) {
        if (isFinished()) {
            return;
        }
        Job origin = message.origins.stream()
                .filter(one -> one.letter() == this)
                .findAny()
                .orElse(null);
        mayBeFinished();
        if (!message.copy) {
            finishAllCopies(durably);
        } else if (origin != null) {
            finishAllCopies(durably);
            origin.finishAllCopies(false);
            origin.endedInItsQueue = true;
        }
    }

    /** For a caller who knows that the topic has the message only once. */
    void finishAllCopies(boolean durably) {
        state = State.FINISHED;
        synced = durably;
    }

    void mayBeFinished() {
        mayBeTakenBack();
        if (group.isQueue()) {
            message.origins.forEach(Job::mayBeFinished);
        }
    }

    /** It may be finished here, but that does not end the job of which it is the dead letter. */
    void mayBeTakenBack() {
        untouched = false;
        oneMustCome.clear();
        if (isOwed()) {
            state = State.IN_DOUBT;
        }
    }

    void mayComeAgain() {
        if (isFinished()) {
            state = State.IN_DOUBT;
            review();
        }
    }

    /** Its dead letter queue has lost the copy, perhaps before this group asked whether that was finished. */
    void mayNotLearnOfItsEnd() {
        if (endedInItsQueue) {
            mayComeAgain();
        }
    }

    void mayBeLost() {
        mayBeLost = true;
        oneMustCome.clear();
    }

    /** A call has removed its copy from a topic without a queue. The group counts a loss, unless it is a queue by the time it notices. */
    void copyDiscarded() {
        copyDiscarded = true;
        mayBeLost();
        mayEndWithItsCopy();
    }

    private void mayEndWithItsCopy() {
        if (copyDiscarded && group.isQueue()) {
            mayBeFinished();
        }
    }

    void endLease() {
        delivery = null;
        leasedUntilMillis = 0;
    }

    /** The group has been moved, so it may have forgotten the lease, and that this is a dead letter in another topic. */
    void mayBeMoved() {
        limitedDeliveries.clear();
        endLease();
        oneMustCome.clear();
        mayBeCopiedTwice();
        if (mayBeLost || !copies.isEmpty()) {
            mayBeFinished();
        }
        for (Job origin : message.origins) {
            origin.mayBeCopiedTwice();
            origin.mayComeAgain();
        }
    }

    void mayBeCopiedTwice() {
        copiedTwice |= mayBeDead;
    }

    /** The job in a dead letter queue that is certainly the other side of this one, or null. */
    @Nullable
    Job letter() {
        if (!seenMoved || copiedTwice || message.copy || copies.size() != 1) {
            return null;
        }
        Message copy = copies.iterator().next();
        return copy.origins.size() == 1 && copy.topic.queuesEver == 1
                ? copy.jobs()
                        .filter(job -> job.group.isQueue() && !job.mayBeDead)
                        .findAny()
                        .orElse(null)
                : null;
    }

    void mayBeDelivered() {
        if (!isFinished()) {
            mayBeCopiedTwice();
            deliveries++;
            delivery = null;
            review();
        }
    }

    void mayBeRejected() {
        mayBeDead = true;
        review();
    }

    void delivered(int count) {
        long now = group.topic.model.now();
        Rule.FINISHED_IS_GONE.require(!isFinished(), "%s is finished, but has come again", this);
        Rule.OPTIONS_HOLD.require(
                message.copy || now >= notBeforeMillis, "%s has come %s ms early", this, notBeforeMillis - now);
        Rule.OPTIONS_HOLD.require(message.copy || now >= leasedUntilMillis, "%s has come during its lease", this);
        oneMustCome.clear();
        message.origins.forEach(origin -> origin.seenMoved = true);
        owe(false);
        mayBeDelivered();
        Rule.ONLY_DELIVERIES_COUNT.require(
                count <= deliveries, "%s has the count %s after %s deliveries", this, count, deliveries);
    }

    /** A group that cannot write, or cannot ask the dead letter queue, still shows a letter that has ended there. It must not run it. */
    boolean mayStillShow() {
        return endedInItsQueue && group.topic.model.disturbed;
    }

    void listed(JsonNode event) {
        if (isFinished() && mayStillShow() && event.path("moved").asBoolean(false)) {
            return;
        }
        Rule.FINISHED_IS_GONE.require(!isFinished(), "%s is finished, but is listed as %s", this, event.path("state"));
        Rule.ONLY_DELIVERIES_COUNT.require(
                mayBeDead || !event.path("state").asString().equals("dead"),
                "%s is dead after %s deliveries",
                this,
                deliveries);
        seenMoved |= event.path("moved").asBoolean(false);
        Job letter = letter();
        if (letter != null && letter.untouched && !mayBeLost) {
            letter.owe(true);
        }
    }

    void groupBecameAQueue() {
        if (isDecidedInASource()) {
            mayBeTakenBack();
            lettersDownTheChain().forEach(Job::mayBeTakenBack);
        }
    }

    void optionsChanged() {
        mayEndWithItsCopy();
        longestDelayMillis = Math.max(longestDelayMillis, group.delayMillis());
        if (message.dueMillis == 0) {
            notBeforeMillis = Math.min(
                    notBeforeMillis,
                    message.sentMillis
                            + Math.max(
                                    group.millis("delay"),
                                    Math.min(queueDelayMillis, group.millis(Group.DELAY_SECONDS))));
        }
        review();
    }

    /** Allows what the options let the server do with a dead letter. */
    private void review() {
        mayBeDead |= deliveries >= group.maxDeliveries();
        if (isFinished() || !mayBeDead) {
            return;
        }
        Topic target = group.deadLetterTopic();
        if (target != null) {
            Message copy = target.expectCopy(message);
            copy.origins.add(this);
            copies.add(copy);
            message.origins.forEach(Job::mayBeFinished);
            if (target.groups.stream().noneMatch(Group::isQueue)) {
                mayBeLost();
            }
        } else if (group.has("on_dead_letter", "skip")) {
            mayBeFinished();
        }
    }

    void synced() {
        synced = true;
        unsent = 0;
    }

    void powerCut() {
        limitedDeliveries.clear();
        endLease();
        deliveries += unsent;
        if (!synced || !message.synced) {
            mayBeFinished();
        }
        if (!synced) {
            mayComeAgain();
        }
        review();
    }

    @Override
    public String toString() {
        return message + " of " + group;
    }
}
