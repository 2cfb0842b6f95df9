// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import io.keptlog.archive.commit.Committer;
import io.keptlog.archive.store.ArchiveUrl;
import java.time.Duration;

/**
 * The settings under {@code keptlog.archive}.
 *
 * @param interval the usual time between two commits
 * @param keep how far back a restore can go
 * @param uploadBytesPerSecond 0 for no limit
 * @param verifyBytesPerSecond 0 turns the background verification off
 * @param singleWriter whether a store without conditional writes is accepted
 * @param writeTimeout how long an {@code archived} write waits
 */
public record ArchiveSettings(
        ArchiveUrl url,
        Duration interval,
        Duration keep,
        long uploadBytesPerSecond,
        long verifyBytesPerSecond,
        Duration verifyEvery,
        boolean singleWriter,
        Duration writeTimeout) {
    private static final int OBJECT_MIN_BYTES = 256 << 10;
    private static final int SECONDS_PER_OBJECT = 2;

    /**
     * Returns the settings for commits, with smaller objects if the upload limit is low. The limit is enforced by a
     * pause between objects, and a large object would cause a pause that delays the next commit.
     */
    Committer.Settings forCommits() {
        long bytes = uploadBytesPerSecond == 0
                ? Committer.OBJECT_BYTES
                : SECONDS_PER_OBJECT * Math.min(uploadBytesPerSecond, Committer.OBJECT_BYTES);
        return new Committer.Settings(keep, singleWriter, Math.clamp(bytes, OBJECT_MIN_BYTES, Committer.OBJECT_BYTES));
    }
}
