// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.util.List;

/** The rules that every history must keep. */
enum Rule {
    NOTHING_VANISHES(
            "For each group, an acknowledged message is finished, waits and is counted, was discarded by a call, or counts as lost."),
    PROTECTED_FROM_CREATION("A group that has options, or that asks for it, protects its jobs from its creation."),
    RESIZING_WAITS("No partition goes with unfinished jobs, and no key or name moves while jobs depend on its place."),
    EVERY_JOB_RUNS("With a healthy worker, every job that may run does run."),
    ONLY_DELIVERIES_COUNT("Only a delivery that the server has sent counts against a job."),
    OPTIONS_HOLD("An option holds whichever API has sent the message."),
    FINISHED_IS_GONE("What is finished and expired leaves the disk in time, and comes to nobody again."),
    HOLDER_PAYS("A waiting job keeps only itself, and the topic that holds the disk pays."),
    ONE_LETTER("Without a crash, a job becomes one dead letter, which returns to its own group once."),
    BALANCE_ADDS_UP("A group's balance adds up, and counts each end under its cause."),
    FIGURES_ADD_UP("A task's figures have each outcome since the server began to count, and no other."),
    STATE_IS_NO_GUESS(
            "A job shows the state that the clients' calls have given it, by its place, in its list and by its id."),
    RESULT_IS_THE_JOBS_OWN(
            "A job that is done shows the result of the acknowledgement that finished it, and no other, for its result_expiry and also beyond retention."),
    CANCELLED_STAYS_AWAY("A cancelled job is never handed out again, unless its group is reset."),
    RUN_FOLLOWS_SEND("A job of each name begins after that name's last send, unless somebody cancels it."),
    MANY_SENDS_ONE_RUN(
            "On a healthy server, the sends of a name that come before a claim give one run, and a replaced job gets no further try."),
    ONE_JOB_AT_A_TIME("Two jobs of one task, key and name never run at once."),
    LAST_JOB_FOLLOWS("A last job waits until the other jobs of its batch have ended or are dead, and no longer."),
    LATE_JOB_IS_SKIPPED("A job that has not begun when it expires is skipped, and no other job expires."),
    STUCK_NEEDS_ATTENTION("What is stuck needs attention, and nothing else does."),
    ACCESS_FOLLOWS_IDENTITY(
            "An outside token and its temporary key work until they expire or their identity is removed."),
    CHANGES_HOLD_AT_ONCE("A change that was answered holds for the next request, on every broker."),
    STALE_WRITE_IS_REFUSED("A write whose If-Match or If-None-Match does not hold is refused."),
    EACH_TIME_ONCE("Each time of a schedule makes exactly one job, or counts as missed."),
    REMOVED_STOPS(
            "A schedule or an option of code ends when its queue has had workers for 90 s, and none declares it."),
    DECLARED_RUNS("A schedule is paused only by a user, or while its declarer has dropped it."),
    SERVER_WORKS("A healthy server answers a valid request, and hands out only what was sent.");

    private static final List<String> OFF =
            List.of(System.getProperty("model.without", "").split(","));

    private final String text;

    Rule(String text) {
        this.text = text;
    }

    /** Whether {@code -Dmodel.without} names this rule, operation or option. */
    static boolean isOff(String name) {
        return OFF.contains(name);
    }

    /** @param problem with a {@code %s} for each value */
    @SuppressWarnings("AnnotateFormatMethod")
    void require(boolean holds, String problem, Object... values) {
        if (!holds && !isOff(name())) {
            throw new Broken(
                    problem,
                    this + ": " + com.google.common.base.Strings.lenientFormat(problem, values) + "\n(" + text + ")");
        }
    }

    static final class Broken extends AssertionError {
        /** The same for all failures of one check. */
        final String check;

        private Broken(String check, String message) {
            super(message);
            this.check = check;
        }
    }
}
