// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.keptlog.archive.format.ArchiveMarker;
import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.Commits;
import io.keptlog.archive.format.DamagedArchiveException;
import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.format.Parallel;
import io.keptlog.archive.store.ObjectStore;
import io.keptlog.storage.log.format.SegmentHeader;
import io.keptlog.storage.tools.Verifier.ProgressListener;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** Verifies a whole archive on request: reads every commit and every object that a commit needs, and checks each frame. Changes nothing. */
public final class ArchiveCheck {
    private static final int FINDINGS_MAX = 1_000;
    private static final int THREADS_MAX = 4;
    private static final int FETCHES = 32;

    /**
     * @param newestRestorable whether the newest commit can be restored without loss
     * @param findings one sentence for each damage that was found, up to 1,000
     */
    public record Report(
            long oldestCommit,
            long newestCommit,
            int objects,
            long bytes,
            boolean newestRestorable,
            List<String> findings) {}

    private final ObjectStore store;
    private final Commits commits;
    private final Set<DataObject> objects = new LinkedHashSet<>();
    private final List<String> findings = new ArrayList<>();

    /**
     * The byte ranges that the newest commit needs, and that have not been found in an intact object yet. The key is
     * the log's {@link ArchivedLog#copy} and the segment's base offset.
     */
    private final Map<List<Long>, RangeSet<Long>> unseen = new HashMap<>();

    private ArchiveCheck(ObjectStore store) {
        this.store = store;
        this.commits = new Commits(store);
    }

    /**
     * Checks the archive, which a server may be writing to. If that server has deleted old commits meanwhile, findings
     * could be false, so the check runs once more.
     */
    public static Report run(ObjectStore store, ProgressListener progress) throws IOException {
        var _ = ArchiveMarker.read(store);
        Report report = new ArchiveCheck(store).check(progress);
        boolean cleaned =
                !report.findings.isEmpty() && new Commits(store).span().oldest() > report.oldestCommit;
        return cleaned ? new ArchiveCheck(store).check(progress) : report;
    }

    private Report check(ProgressListener progress) throws IOException {
        Commits.Span span = commits.span();
        Commits.State newest = readCommits(span);
        Collection<ArchivedLog> logs =
                newest == null ? List.of() : newest.manifest().logs().values();
        Set<DataObject> needed =
                newest == null ? Set.of() : newest.manifest().objects().collect(Collectors.toSet());
        for (ArchivedLog log : logs) {
            for (ArchivedLog.Segment segment : log.segments()) {
                unseen.put(
                        List.of(log.copy(), segment.baseOffset()),
                        TreeRangeSet.create(
                                List.of(Range.closedOpen(SegmentHeader.FIRST_FRAME_POSITION, segment.endPosition()))));
            }
        }
        long bytes = objects.stream().mapToLong(DataObject::sizeBytes).sum();
        progress.begins(bytes);
        Parallel.forEach(List.copyOf(objects), Math.min(THREADS_MAX, store.parallelism()), object -> {
            check(object, needed.contains(object));
            synchronized (this) {
                progress.advanced(object.sizeBytes());
            }
        });
        boolean restorable = newest != null;
        for (ArchivedLog log : logs) {
            if (log.segments().stream()
                    .anyMatch(segment -> !Objects.requireNonNull(unseen.get(List.of(log.copy(), segment.baseOffset())))
                            .isEmpty())) {
                found("The newest commit lacks messages of partition " + log.ref() + ".");
                restorable = false;
            }
        }
        return new Report(span.oldest(), span.newest(), objects.size(), bytes, restorable, findings);
    }

    /** @return the newest state; null when it cannot be read */
    private Commits.@Nullable State readCommits(Commits.Span span) throws IOException {
        Commits.State state = null;
        for (long from = Math.max(1, span.oldest()); from <= span.newest(); from += FETCHES) {
            List<Long> numbers = LongStream.range(from, Math.min(span.newest() + 1, from + FETCHES))
                    .boxed()
                    .toList();
            for (Optional<Commits.Stored> stored : Parallel.map(numbers, store.parallelism(), this::read)) {
                state = stored.isEmpty() ? null : after(state, stored.get());
            }
        }
        if (state != null) {
            try {
                var _ = state.manifest().catalogState();
                var _ = state.manifest().offsets().decompress();
            } catch (DamagedArchiveException e) {
                found(e.getMessage());
                return null;
            }
        } else if (span.newest() > 0) {
            found("The newest commit cannot be restored, because a commit that it builds on is missing or damaged.");
        }
        return state;
    }

    private Optional<Commits.Stored> read(long number) throws IOException {
        try {
            return Optional.of(commits.read(number));
        } catch (DamagedArchiveException e) {
            found(e.getMessage());
            return Optional.empty();
        }
    }

    /**
     * Applies a commit to the state before it. It returns null without a finding if the commit has only changes and
     * that state is unknown. The cause is then a damaged commit, which was already reported, or an interrupted
     * clean-up.
     */
    private Commits.@Nullable State after(Commits.@Nullable State before, Commits.Stored next)
            throws DamagedArchiveException {
        String previous = next.header().previous();
        boolean follows = before != null && before.hash().equals(previous);
        if (before != null && !follows && !(previous.isEmpty() && next.header().hasFullManifest())) {
            found("Commit " + next.header().number() + " does not follow the commit before it.");
        }
        if (!follows && !next.header().hasFullManifest()) {
            return null;
        }
        next.commit().change().objects().forEach(objects::add);
        return Commits.after(before, next);
    }

    private void check(DataObject object, boolean needed) throws IOException {
        try {
            object.verify(store, piece -> {
                RangeSet<Long> ranges = unseen.get(List.of(piece.copy(), piece.segment()));
                if (needed && ranges != null) {
                    synchronized (this) {
                        ranges.remove(Range.closedOpen(piece.position(), piece.endPosition()));
                    }
                }
            });
        } catch (DamagedArchiveException e) {
            found(e.getMessage() + (needed ? "" : " Only earlier moments need it."));
        }
    }

    private synchronized void found(@Nullable String damage) {
        if (findings.size() < FINDINGS_MAX) {
            findings.add(String.valueOf(damage));
        }
    }
}
