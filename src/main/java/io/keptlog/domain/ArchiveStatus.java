// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain;

import io.keptlog.domain.Durability.AtRisk;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What an archive is worth right now.
 *
 * @param behind the messages that are not in it
 * @param lastCommit the moment that a restore would bring back; null before the first upload is complete
 * @param lastVerified when it was last read whole and found intact
 * @param sameDevice whether it is on the device of the data directory
 * @param singleWriter whether only a setting, and not the store, keeps two servers from writing to it
 * @param damagedObjects found missing or damaged, and not replaced yet
 * @param holes ranges of messages that retention deleted before they were archived
 * @param problems one sentence for each
 */
public record ArchiveStatus(
        State state,
        AtRisk behind,
        @Nullable Instant lastCommit,
        @Nullable Instant lastVerified,
        boolean sameDevice,
        boolean singleWriter,
        int damagedObjects,
        int holes,
        List<String> problems) {
    /** What the server is doing about its archive. */
    public enum State {
        /** It is reading the archive, or the first upload is not complete. */
        STARTING,
        RUNNING,
        /** The last attempt failed, and it keeps trying. */
        FAILING,
        /** The archive is not this data directory's. Nothing is written or deleted there. */
        REFUSED
    }

    public ArchiveStatus {
        problems = List.copyOf(problems);
    }

    public boolean isStuck() {
        return state == State.FAILING || state == State.REFUSED;
    }

    /** Whether a restore after the loss of the disk would bring back everything except {@link #behind}. */
    public boolean protects() {
        return lastCommit != null && state != State.REFUSED && !sameDevice && damagedObjects == 0;
    }
}
