// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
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

    final Copies copies = new Copies(this);
    final Results results = new Results(this);
    final Names names = new Names(this);

    /** The jobs whose letter it may ever have been. */
    final Set<Job> sources = new LinkedHashSet<>();

    /** The times of its deliveries that the rate limit must remember. */
    final List<Long> limitedDeliveries = new ArrayList<>();

    /** The same for the rate limit of its key. */
    final List<Long> deliveriesOfKey = new ArrayList<>();

    private final Set<Balance.End> possibleEnds = EnumSet.noneOf(Balance.End.class);

    State state = State.IN_DOUBT;

    /** How often something may have ended it. */
    int doubts;

    boolean sentBeforeFirstClaim;
    boolean mayBeDead;
    boolean acknowledged;

    /** The group certainly knows that a handler may have started it, so it cannot expire. */
    boolean hasBegun;
    /** So many of its deliveries have certainly gone back unstarted. */
    int unstarted;
    /** A reset may have taken it for begun, because its end was forgotten. */
    boolean mayCountAsBegun;
    /** It has certainly failed for good, so it may come only for its hook. */
    boolean awaitsHook;

    /** The group's present balance has it, and has it as done. */
    boolean countsAsGiven;

    boolean countsAsDone;

    /** It was done before a reset that has not repeated it, so it is still shown as done. */
    boolean staysDone;

    /** A call has certainly ended it as skipped. */
    boolean skipped;

    /** A move task may take it, or retry it, at any moment. */
    boolean moving;

    /** The group's start passes it, or may do so. That decides whenever the group has no offset. */
    boolean beforeStart;

    boolean mayBeBeforeStart;

    /** An operator may have changed its place in the order. */
    boolean decided;

    /** A call has cancelled it while it ran, or may have done so. */
    boolean cancelled;

    boolean mayBeCancelled;
    private boolean cancellingIsSynced;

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

    /** How far the clock has gone back since the send. */
    private long setBackMillis;

    long leasedUntilMillis;

    @Nullable
    Delivery delivery;

    private boolean synced = true;

    /** A move task may have appended the message so often for this group alone. */
    private int ownAppends;

    /** So many of the message's appends are certainly finished here. */
    private int ends;

    private boolean endsAreSynced = true;

    /** The group was reading the topic when the last copy was made, and nothing may have ended that since. */
    private boolean awaitsCopy;

    /** Its source may have been retried or skipped, which takes it out of the queue then or later. */
    private boolean mayBeTakenAway;

    private boolean endedInItsQueue;

    Job(Group group, Message message) {
        this.group = group;
        this.message = message;
        this.notBeforeMillis = message.copy ? 0 : message.dueMillis;
        this.longestDelayMillis = group.delayMillis();
        this.state = message.appends == 0 ? State.FINISHED : State.IN_DOUBT;
    }

    /** The group was given the message at most so often. */
    int appends() {
        return message.appends + ownAppends;
    }

    /** At most so many of them are unfinished. */
    int open() {
        return appends() - ends;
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
        names.sent();
    }

    /** @param durably whether a power cut cannot undo the call that brought it back */
    void owe(boolean durably) {
        if (!isOwed() && !mayBeTakenAway && !mayBeLeaving() && open() > 0) {
            state = State.OWED;
            synced = durably;
            countsAsGiven = !mayBeLost;
        }
        review();
    }

    /** A move task also takes the messages that are in flight. */
    private boolean mayBeLeaving() {
        MoveTask task = group.topic.model.moveTask;
        return moving && (!sources.isEmpty() || (task != null && task.takesFrom(group)));
    }

    /** The topic may get the message again. */
    void mayGetMore() {
        awaitsHook = false;
        cancelled = false;
        awaitsCopy = group.protects;
        notBeforeMillis = 0;
        if (isFinished()) {
            state = State.IN_DOUBT;
        }
        review();
    }

    void mayBeAppended(int times) {
        ownAppends += times;
        message.addressedAppends += times;
        mayGetMore();
        awaitsCopy = false;
    }

    /** A new message may end this one and take its place. */
    void mayBeReplaced() {
        ends++;
        endsAreSynced = false;
        mayEndAs(Balance.End.HANDED_OVER);
        mayBeAppended(1);
    }

    void copyHasArrived() {
        if (awaitsCopy) {
            owe(true);
        }
    }

    /** The job whose letter it certainly is, or null. */
    @Nullable
    Job source() {
        return sources.stream()
                .filter(one -> one.copies.letter() == this)
                .findAny()
                .orElse(null);
    }

    /** The jobs whose letter it may be now. */
    List<Job> possibleSources() {
        return sources.stream()
                .filter(one -> one.copies.letters().anyMatch(this::equals))
                .toList();
    }

    boolean isOnlyACopyFrom(Group source) {
        // Lost offsets bring back a message that was sent to the queue itself, beside the letter that it has become.
        return ownAppends == 0
                && (!message.sentHere || open() <= 1)
                && !message.origins.isEmpty()
                && message.origins.stream().allMatch(origin -> origin.group == source);
    }

    /** A call has finished one append of the message here, and with it the job whose letter that is. */
    void finish(boolean durably) {
        if (isFinished()) {
            return;
        }
        Job source = source();
        mayBeFinished();
        end(durably);
        // In a queue that has lost messages, an expired one no longer shows whose letter it was.
        if (source != null && !(group.topic.mayHaveGaps && group.topic.expiryMillis() > 0)) {
            source.endInItsQueue();
        }
    }

    /** A call has finished all that the topic has. It may get a copy later. */
    void finishAll(boolean durably) {
        if (!message.copy || source() != null) {
            finish(durably);
        } else {
            mayBeFinished();
        }
    }

    /** One append of the message is finished here, but that does not end the job of which it is the letter. */
    void end(boolean durably) {
        if (isFinished()) {
            return;
        }
        mayBeTakenBack();
        ends++;
        endsAreSynced &= durably;
        if (open() == 0) {
            state = State.FINISHED;
            synced = true;
        }
    }

    void endInItsQueue() {
        finish(false);
        endedInItsQueue = true;
    }

    void mayBeFinished() {
        if (!isFinished()) {
            for (Job source : possibleSources()) {
                source.mayEndAs(Balance.End.DISCARDED);
                source.mayBeFinished();
            }
        }
        mayBeTakenBack();
    }

    /** It may be finished here, but that does not end the job of which it is the letter. */
    void mayBeTakenBack() {
        names.mayEndWithoutARun();
        doubt();
    }

    /** Another job of its name may run in its place. */
    void mayGiveWay() {
        mayEndAs(Balance.End.SKIPPED);
        doubt();
    }

    void mayExpire() {
        mayEndAs(Balance.End.SKIPPED);
        names.mayExpire();
        if (isOwed()) {
            doubt();
        }
    }

    private void doubt() {
        doubts++;
        awaitsCopy = false;
        if (isOwed()) {
            state = State.IN_DOUBT;
        }
    }

    void cancel(boolean certainly) {
        cancellingIsSynced = (cancelled && cancellingIsSynced) || group.syncsAnswers();
        cancelled = certainly;
    }

    void mayBeRetried() {
        awaitsHook = false;
        decided = true;
        notBeforeMillis = 0;
        copies.mayBeRetried();
    }

    void lettersMayBeTakenAway() {
        copies.letters().forEach(letter -> {
            letter.mayBeTakenAway = true;
            letter.mayEndAs(Balance.End.HANDED_OVER);
            letter.mayBeTakenBack();
            letter.lettersMayBeTakenAway();
        });
    }

    void mayComeAgain() {
        awaitsHook = false;
        hasBegun = false;
        results.mayRunAgain();
        cancelled = false;
        skipped = false;
        staysDone = false;
        ends = 0;
        if (isFinished() && appends() > 0) {
            state = State.IN_DOUBT;
            review();
        }
        names.mayBeReadAgain();
    }

    /** Its dead letter queue has lost the letter or its end, perhaps before this group learnt of that end. */
    void mayNotLearnOfItsEnd() {
        copies.mayBeNotices();
        if (endedInItsQueue) {
            mayComeAgain();
            sources.forEach(Job::mayNotLearnOfItsEnd);
        }
    }

    void mayBeLost() {
        mayBeLost = true;
        names.mayEndWithoutARun();
    }

    void mayEndAs(Balance.End end) {
        possibleEnds.add(end);
    }

    boolean mayHaveEndedAs(Balance.End end) {
        return possibleEnds.contains(end) || (end == Balance.End.LOST && mayBeLost);
    }

    /** Leases, limits and delays may go on by either clock. A job that was not yet due must wait for its own time. */
    void clockWentBack(long latestMillis, long byMillis) {
        setBackMillis += byMillis;
        leasedUntilMillis -= byMillis;
        limitedDeliveries.replaceAll(millis -> millis - byMillis);
        deliveriesOfKey.replaceAll(millis -> millis - byMillis);
        if (notBeforeMillis <= latestMillis) {
            notBeforeMillis = 0;
        } else if (message.dueMillis == 0) {
            notBeforeMillis -= byMillis;
        }
    }

    void forgetDeliveries() {
        awaitsHook = false;
        unstarted = 0;
        hasBegun = false;
        limitedDeliveries.clear();
        deliveriesOfKey.clear();
    }

    void endLease() {
        delivery = null;
        leasedUntilMillis = 0;
    }

    /** The group has been moved. It begins a new balance, and may have left its letter to the queue that has it. */
    void mayBeMoved() {
        names.mayBeReadAgain();
        results.mayRunAgain();
        forgetDeliveries();
        endLease();
        mayLeaveTheBalance();
        if (mayBeLost) {
            mayBeFinished();
        }
        mayBeLeftToItsQueue();
        sources.forEach(Job::mayNotLearnOfItsEnd);
        if (ends > 0 || doubts > 0) {
            sources.forEach(source -> source.copies.letterMayBeReplayed());
        }
    }

    /** Whether only a reset that includes skipped jobs may run it. A cancelled job is done if its worker has finished it. */
    boolean isCertainlySkipped() {
        return appends() == 1
                && ((skipped && isFinished())
                        || (cancelled
                                && !mayHaveEndedAs(Balance.End.DONE)
                                && !mayHaveEndedAs(Balance.End.DISCARDED)
                                && !mayHaveEndedAs(Balance.End.HANDED_OVER)
                                && !mayBeLost));
    }

    /** Whether the group may have passed its message without ever making it a job. */
    boolean mayHaveBeenPassed() {
        return deliveries == 0 && !skipped;
    }

    /** A reset ends its lease and begins a new balance, but changes neither its state nor its result. */
    void staysThroughAReset() {
        boolean done = countsAsDone || staysDone;
        forgetDeliveries();
        endLease();
        mayLeaveTheBalance();
        staysDone = done;
        if (mayBeLost) {
            mayBeFinished();
        }
    }

    void mayLeaveTheBalance() {
        staysDone = false;
        countsAsGiven = false;
        countsAsDone = false;
    }

    void mayBeLeftToItsQueue() {
        if (copies.letters().findAny().isPresent()) {
            mayEndAs(Balance.End.HANDED_OVER);
            mayBeFinished();
        }
        mayBeCopiedAgain();
    }

    void mayBeCopiedAgain() {
        copies.mayBeForgottenNow();
        review();
    }

    void crashed() {
        copies.crashed();
        review();
    }

    void mayBeDelivered() {
        names.mayBeClaimed();
        if (!isFinished()) {
            copies.delivered();
            deliveries++;
            delivery = null;
            review();
        }
    }

    /** Call this when the server has accepted an outcome under the job's lease. */
    void ended(String outcome) {
        if (appends() == 1 && !mayBeCancelled) {
            group.topic.model.figures.accepted(this, outcome);
            unstarted += outcome.equals("unstarted") ? 1 : 0;
            hasBegun |= !outcome.equals("unstarted") && isOwed() && !mayBeLost;
        }
    }

    void mayBeRejected() {
        mayBeDead = true;
        review();
    }

    void delivered(int count, boolean isForHook) {
        long now = group.topic.model.now();
        Rule.FINISHED_IS_GONE.require(!isFinished(), "%s is finished, but has come again", this);
        Rule.CANCELLED_STAYS_AWAY.require(!cancelled, "%s is cancelled, but has come again", this);
        Rule.LATE_JOB_IS_SKIPPED.require(!group.topic.model.expiries.hasExpired(this), "%s has begun too late", this);
        hasBegun |= count > 1 && appends() == 1;
        Rule.OPTIONS_HOLD.require(now >= notBeforeMillis, "%s has come %s ms early", this, notBeforeMillis - now);
        Rule.OPTIONS_HOLD.require(appends() > 1 || now >= leasedUntilMillis, "%s has come during its lease", this);
        if (open() == 1 && ownAppends == 0 && message.origins.size() == 1) {
            message.origins.forEach(origin -> origin.copies.copyDelivered());
        }
        names.delivered(isForHook);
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
        Model model = group.topic.model;
        Rule.LATE_JOB_IS_SKIPPED.require(
                !model.expiries.hasExpired(this) || model.isTroubled(),
                "%s has expired, but is listed as %s",
                this,
                event.path("state"));
        Rule.FINISHED_IS_GONE.require(!isFinished(), "%s is finished, but is listed as %s", this, event.path("state"));
        Rule.ONLY_DELIVERIES_COUNT.require(
                mayBeDead || !event.path("state").asString().equals("dead"),
                "%s is dead after %s deliveries",
                this,
                deliveries);
        Rule.CANCELLED_STAYS_AWAY.require(
                !cancelled || event.path("cancelled").asBoolean(false),
                "%s is cancelled, but is listed as %s",
                this,
                event.path("state"));
        if (event.path("moved").asBoolean(false)) {
            copies.listedAsMoved();
        }
    }

    void optionsChanged() {
        longestDelayMillis = Math.max(longestDelayMillis, group.delayMillis());
        if (message.dueMillis == 0) {
            notBeforeMillis = Math.min(
                    notBeforeMillis,
                    message.sentMillis
                            - setBackMillis
                            + Math.max(
                                    group.millis("delay"),
                                    Math.min(queueDelayMillis, group.millis(Group.DELAY_SECONDS))));
        }
        review();
    }

    /** Allows what its name lets the server do, and what the options let it do with a dead letter. */
    private void review() {
        names.review();
        mayBeDead |= deliveries >= group.maxDeliveries();
        if (isFinished() || !mayBeDead) {
            return;
        }
        Topic target = group.deadLetterTopic();
        if (target != null) {
            copies.expectIn(target);
        } else if (group.has("on_dead_letter", "skip")) {
            mayEndAs(Balance.End.SKIPPED);
            mayBeFinished();
        }
    }

    void synced() {
        results.synced();
        cancellingIsSynced = true;
        synced = true;
        endsAreSynced = true;
        unsent = 0;
        mayBeTakenAway &= !isFinished();
        copies.synced();
    }

    void powerCut() {
        results.powerCut();
        cancelled &= cancellingIsSynced;
        forgetDeliveries();
        endLease();
        deliveries += unsent;
        names.mayBeReadAgain();
        if (!synced || !message.synced) {
            mayLeaveTheBalance();
            names.mayBeCutOff();
            doubt();
        }
        if (!endsAreSynced) {
            countsAsDone = false;
            mayComeAgain();
        }
        review();
    }

    @Override
    public String toString() {
        return message + " of " + group;
    }
}
