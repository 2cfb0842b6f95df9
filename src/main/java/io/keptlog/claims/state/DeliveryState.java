// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

/**
 * The state that a {@link Change.Transition} gives to a job. To build one, begin with a static method and then name
 * what differs, as in {@code waiting(job).uncounted().because(reason)}. {@link Job} explains the components.
 *
 * @param delayMillis the length of the back-off if the phase is {@link Phase#BACKOFF}, and otherwise 0
 */
public record DeliveryState(Phase phase, int deliveries, boolean alone, Mark mark, long delayMillis, Reason reason) {

    /** The job keeps its last reason while it runs, so that its claim can be sent again. */
    public static DeliveryState claimed(Job job, Mark ofClaim) {
        return new DeliveryState(Phase.CLAIMED, job.deliveries + 1, job.alone, ofClaim, 0, job.reason);
    }

    public static DeliveryState waiting(Job job) {
        Mark mark = job.mark.isUntouched() ? Mark.REQUEUED : job.mark;
        return new DeliveryState(Phase.WAITING, job.deliveries, job.alone, mark, 0, Reason.NONE);
    }

    /** Returns the state of a waiting job whose count of deliveries begins again at 0. */
    public static DeliveryState requeued() {
        return new DeliveryState(Phase.WAITING, 0, false, Mark.REQUEUED, 0, Reason.NONE);
    }

    public static DeliveryState dead(Job job) {
        return new DeliveryState(Phase.DEAD, job.deliveries, true, job.mark, 0, job.reason);
    }

    /** A quick test for the loops over many jobs. It compares reasons by identity, so only the answer true is certain. */
    @SuppressWarnings("ReferenceEquality")
    boolean isPlainlyEqualTo(DeliveryState other) {
        return phase == other.phase
                && deliveries == other.deliveries
                && alone == other.alone
                && mark.equals(other.mark)
                && delayMillis == other.delayMillis
                && reason == other.reason;
    }

    /** Returns this state with one delivery less, so that the job's last delivery does not count. */
    public DeliveryState uncounted() {
        return new DeliveryState(phase, deliveries - 1, alone, mark, delayMillis, reason);
    }

    public DeliveryState comingAlone() {
        return new DeliveryState(phase, deliveries, true, mark, delayMillis, reason);
    }

    /** Turns this waiting state into a back-off of the given length. A length of 0 leaves the state unchanged. */
    public DeliveryState after(long millis) {
        return millis == 0 ? this : new DeliveryState(Phase.BACKOFF, deliveries, alone, mark, millis, reason);
    }

    public DeliveryState because(Reason why) {
        return new DeliveryState(phase, deliveries, alone, mark, delayMillis, why);
    }
}
