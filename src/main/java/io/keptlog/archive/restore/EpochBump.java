// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.format.Manifest;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.StreamEntry;
import io.keptlog.domain.catalog.TopicEntry;
import java.io.IOException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * How far a restore advances the epoch and the id counters, so that none is used twice. The lost server may have used
 * further epochs and ids after the restored commit. Later commits show some of them, and a margin covers the rest.
 *
 * @param epoch the lowest epoch that the restored server may have
 * @param ids how far each counter of stream, topic, group and user ids is advanced
 */
record EpochBump(long epoch, int ids) {
    /** Each start uses one epoch, and this is more starts than the lost server can have had since its last commit. */
    private static final long EPOCHS_MARGIN = 1_000_000;

    private static final int IDS_MARGIN = 1_000;

    static EpochBump from(Commits.State restored, Commits commits, Commits.Span span, Instant now) throws IOException {
        long epoch = restored.manifest().summary().epoch();
        int given = 0;
        Commits.Stored newest =
                restored.header().number() < span.newest() ? commits.readableUpTo(span.oldest(), span.newest()) : null;
        if (newest != null) {
            epoch = Math.max(epoch, newest.commit().change().summary().epoch());
            CatalogState later = newestCatalog(commits, span);
            given = later == null ? 0 : idsGiven(restored.manifest().catalogState(), later);
        }
        return new EpochBump(Math.max(now.getEpochSecond(), epoch + EPOCHS_MARGIN), given + IDS_MARGIN);
    }

    private static @Nullable CatalogState newestCatalog(Commits commits, Commits.Span span) throws IOException {
        try {
            return commits.state(span.newest()).manifest().catalogState();
        } catch (DamagedArchiveException e) {
            Commits.State intact = commits.intactUpTo(span, span.newest());
            return intact == null ? null : intact.manifest().catalogState();
        }
    }

    /**
     * Compares the counters of stream, topic, group and user ids in two catalogs, and returns the largest number of ids
     * that one counter has given out between them.
     */
    private static int idsGiven(CatalogState before, CatalogState later) {
        int given = Math.max(later.nextStreamId() - before.nextStreamId(), later.nextUserId() - before.nextUserId());
        for (StreamEntry stream : before.streams().values()) {
            StreamEntry laterStream = later.streams().getOrDefault(stream.id(), stream);
            given = Math.max(given, laterStream.nextTopicId() - stream.nextTopicId());
            for (TopicEntry topic : stream.topics().values()) {
                TopicEntry laterTopic = laterStream.topics().getOrDefault(topic.id(), topic);
                given = Math.max(given, laterTopic.nextGroupId() - topic.nextGroupId());
            }
        }
        return Math.max(0, given);
    }

    /**
     * Returns the manifest with the new epoch in it. A take-over commits that, so that a later restore knows the epoch
     * even if the new server never commits.
     */
    Manifest recordedIn(Manifest manifest) {
        Manifest.Summary was = manifest.summary();
        return new Manifest(
                new Manifest.Summary(was.momentMillis(), epoch, was.holes(), was.incomplete()),
                manifest.logs(),
                manifest.mixed(),
                manifest.catalog(),
                manifest.offsets());
    }
}
