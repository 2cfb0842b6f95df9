// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.Commit;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.JournalCopy;
import io.keptlog.archive.format.LineageFile;
import io.keptlog.archive.format.Manifest;
import io.keptlog.archive.format.ManifestChange;
import io.keptlog.archive.store.ObjectStore;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;

/**
 * Failover: makes a restored data directory or cluster the archive's writer. One commit fences the old server, and a second one starts the new {@link
 * Lineage}. After a crash between them, the archive has no writer and can be taken over again.
 */
public final class TakeOver {
    /**
     * How often to try the next commit number. The old server may win each race, but it needs far longer for a commit
     * than this class does.
     */
    private static final int TRIES = 100;

    private final Commits commits;
    private final CommitWriter sender;
    private final InstantSource clock;
    private final String id = ArchiveMarker.randomId();
    private long fence;
    private String fenceHash = "";

    public TakeOver(ObjectStore store, ArchiveMarker marker, InstantSource clock) throws IOException {
        this.commits = new Commits(store);
        this.sender = CommitWriter.probe(store, marker);
        this.clock = clock;
    }

    /** Whether the store guarantees that the old server cannot commit afterwards. */
    public boolean isSafe() {
        return sender.isConditional();
    }

    /**
     * Stops the old server from archiving, by writing an empty commit under the number that it would use next.
     *
     * @return the number of the old server's last commit, which has everything that the old server has confirmed as
     *     archived
     */
    public long fence(long newest) throws IOException {
        for (long last = newest; last < newest + TRIES; last++) {
            while (commits.exists(last + 1)) {
                last = ++newest;
            }
            Commits.Stored before = commits.readIfIntact(last);
            var header = new Commit.Header(
                    last + 1,
                    before == null ? "" : before.hash(),
                    clock.millis(),
                    before == null ? last : before.header().base(),
                    before == null ? 0 : before.header().baseTimeMillis(),
                    id,
                    last + 1);
            var unchanged = new JournalCopy(null, List.of());
            Manifest.Summary summary = before == null
                    ? Manifest.EMPTY.summary()
                    : before.commit().change().summary();
            byte[] bytes = new Commit(
                            header,
                            new ManifestChange(
                                    summary, List.of(), List.of(), List.of(), List.of(), unchanged, unchanged))
                    .encode();
            if (Arrays.equals(bytes, sender.send(last + 1, bytes))) {
                fence = last + 1;
                fenceHash = Commit.hash(bytes);
                return last;
            }
        }
        throw new IOException("The old server commits faster than it can be fenced. Stop it, and try again.");
    }

    /**
     * Writes a commit that makes the restored state the archive's newest state. Call this after {@link #fence}.
     *
     * @return the proof of ownership, which the new writer must keep
     */
    public LineageFile.Content begin(Manifest restored) throws IOException {
        long number = fence + 1;
        long now = clock.millis();
        byte[] bytes = new Commit(
                        new Commit.Header(number, fenceHash, now, number, now, id, number),
                        ManifestChange.between(Manifest.EMPTY, restored))
                .encode();
        if (!Arrays.equals(bytes, sender.send(number, bytes))) {
            throw new IOException("Another restore is taking this archive over at the same time.");
        }
        return new LineageFile.Content(id, number, Commit.hash(bytes), Commit.hash(bytes), 0);
    }
}
