// SPDX-License-Identifier: Apache-2.0
package io.keptlog.model;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What one job may have put into dead letter topics. Each death makes one copy, and only a crash makes more. If the
 * group had named a queue, that queue's job for the copy is the <em>letter</em>, and ending either ends both. Any other
 * copy is a notice, and nothing that happens to it concerns the job.
 */
final class Copies {
    private enum Phase {
        /** It was retried, and has not been delivered since. */
        ALIVE,
        MAY_MOVE,
        MOVED
    }

    /** @param letter null for a notice */
    private record Place(Message copy, @Nullable Job letter) {}

    private final Job job;

    /** How many copies each topic expects. */
    private final Map<Message, Integer> expected = new HashMap<>();

    /** Where the job may be now. */
    private final Set<Place> places = new LinkedHashSet<>();

    private Phase phase = Phase.MAY_MOVE;
    private boolean phaseIsSynced;
    private int furtherDeaths;
    private boolean mayDieAgain;

    /** The group may no longer know the job, although its letter is still in the queue. */
    private boolean mayBeForgotten;

    Copies(Job job) {
        this.job = job;
    }

    boolean mayExist() {
        return !expected.isEmpty();
    }

    boolean mayBeForgotten() {
        return mayBeForgotten;
    }

    /** The job may be dead, so its group may copy it to this topic. */
    void expectIn(Topic target) {
        if (phase != Phase.MAY_MOVE) {
            return;
        }
        Message copy = target.copyOf(job.message);
        copy.origins.add(job);
        Group queue = job.group.deadLetterQueue();
        if (queue != null) {
            places.add(new Place(copy, queue.job(copy)));
            queue.job(copy).sources.add(job);
        }
        if (queue == null || job.group.mayHaveNamedNoQueue) {
            places.add(new Place(copy, null));
        }
        int wanted = job.appends() + furtherDeaths;
        int more = wanted - Objects.requireNonNullElse(expected.put(copy, wanted), 0);
        if (more > 0) {
            copy.mayBeAppended(more);
        }
    }

    /** Its possible letters. */
    Stream<Job> letters() {
        return places.stream().map(Place::letter).filter(Objects::nonNull).toList().stream();
    }

    /** The letter that is certainly the other side of the job, or null. */
    @Nullable
    Job letter() {
        Job letter = place() == null ? null : place().letter;
        return letter != null && letter.open() == 1 && !letter.moving ? letter : null;
    }

    private @Nullable Place place() {
        Place place = places.size() == 1 ? places.iterator().next() : null;
        return phase == Phase.MOVED && place != null && job.open() == 1 && place.copy.origins.size() == 1
                ? place
                : null;
    }

    /** The group lists the job as moved. Those who were reading the topic before are then owed the copy. */
    void listedAsMoved() {
        if (phase == Phase.MAY_MOVE && job.open() == 1 && !job.moving) {
            phase = Phase.MOVED;
        }
        Place place = place();
        // Without another delivery, this may still be the death whose copy they have finished.
        if (place != null && !mayDieAgain) {
            place.copy.jobs().filter(other -> other.open() == 1).forEach(Job::copyHasArrived);
        }
    }

    /** A group has handed out the only copy that it may have. */
    void copyDelivered() {
        if (!mayDieAgain) {
            listedAsMoved();
        }
    }

    void delivered() {
        if (mayDieAgain) {
            furtherDeaths++;
            mayDieAgain = false;
        }
        mayMove();
    }

    private void mayMove() {
        phase = Phase.MAY_MOVE;
        phaseIsSynced = false;
    }

    void mayBeRetried() {
        mayDieAgain |= mayExist();
        if (phase == Phase.MOVED) {
            mayMove();
        }
    }

    /** The job runs again, so nothing that happens to its earlier copies can end it. */
    void retried() {
        mayBeRetried();
        if (job.open() == 1) {
            places.clear();
            phase = Phase.ALIVE;
            phaseIsSynced = false;
        }
    }

    /** The group may have lost its record of the move, and so may make it again. */
    void mayBeForgottenNow() {
        if (mayExist()) {
            mayBeForgotten = true;
            furtherDeaths++;
            mayDieAgain = true;
            if (phase == Phase.ALIVE) {
                // The retry may be undone.
                expected.keySet()
                        .forEach(copy -> copy.jobs()
                                .filter(other -> other.sources.contains(job))
                                .forEach(letter -> places.add(new Place(copy, letter))));
            }
        }
        mayMove();
    }

    /** An operator has asked the dead letter queue for a finished letter again, which is then a job of that queue alone. */
    void letterMayBeReplayed() {
        mayBeForgotten = true;
    }

    /** Its letter may no longer be one, and then the group owns the job. */
    void mayBeNotices() {
        Set.copyOf(places).forEach(place -> places.add(new Place(place.copy, null)));
    }

    void synced() {
        phaseIsSynced = phase != Phase.MAY_MOVE;
    }

    void crashed() {
        if (!phaseIsSynced) {
            mayBeForgottenNow();
        }
    }
}
