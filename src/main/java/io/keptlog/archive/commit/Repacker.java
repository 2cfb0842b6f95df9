// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.commit;

import io.keptlog.archive.format.ArchivedLog;
import io.keptlog.archive.format.ArchivedLog.Extent;
import io.keptlog.archive.format.ArchivedLog.Pack;
import io.keptlog.archive.format.DataObject;
import io.keptlog.archive.format.Manifest;
import io.keptlog.storage.frame.FrameChain;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Moves each partition's frames out of old mixed objects, which several partitions share, into packs, which belong to
 * one partition. Otherwise a mixed object could never be deleted while one partition needs it. The frames are read from
 * the source and uploaded again, and damaged objects are replaced in the same way. The old objects stay in the manifest
 * until the new ones are stored. For one thread.
 */
final class Repacker {
    /**
     * A partition is repacked when its oldest mixed object has this age. That leaves four hours until the object is a
     * day old.
     */
    private static final Duration MIXED_FOR = Duration.ofHours(20);

    /** Above this number of mixed objects, the oldest are repacked early, so that the manifest stays small. */
    private static final int MIXED_OBJECTS_MAX = 40_000;

    private static final Duration RETRY_AFTER = Duration.ofHours(1);

    private final PendingCommit pending;
    private final ObjectBuilder builder;

    /**
     * The partitions whose frames could not be read from the source, by {@link ArchivedLog#copy}. They keep their old
     * objects.
     */
    private final Map<Long, Failure> failures = new HashMap<>();

    private record Failure(long atMillis, String text) {}

    Repacker(PendingCommit pending, ObjectBuilder builder) {
        this.pending = pending;
        this.builder = builder;
    }

    List<String> problems() {
        return pending.logs().stream()
                .map(log -> failures.get(log.copy()))
                .filter(Objects::nonNull)
                .map(Failure::text)
                .toList();
    }

    /**
     * Uploads at most one object.
     *
     * @param damaged keys of objects to replace
     * @return whether anything was due
     */
    boolean step(Set<String> damaged, long nowMillis) throws IOException {
        failures.values().removeIf(failure -> Math.abs(nowMillis - failure.atMillis) >= RETRY_AFTER.toMillis());
        List<DataObject> mixed = pending.mixed();
        long tooMany = mixed.size() > MIXED_OBJECTS_MAX
                ? DataObject.commitOf(
                        mixed.get(mixed.size() - MIXED_OBJECTS_MAX).key())
                : 0;
        List<DataObject> damagedMixed = damaged.isEmpty()
                ? List.of()
                : mixed.stream()
                        .filter(object -> damaged.contains(object.key()))
                        .toList();
        for (ArchivedLog log : pending.logs()) {
            if (!pending.matches(log) || failures.containsKey(log.copy())) {
                continue;
            }
            Pack broken = damaged.isEmpty()
                    ? null
                    : log.packs().stream()
                            .filter(pack -> damaged.contains(pack.object().key()))
                            .findFirst()
                            .orElse(null);
            ArchivedLog.Mixed range = log.mixed();
            boolean due = range != null
                    && (Math.abs(nowMillis - range.sinceMillis()) >= MIXED_FOR.toMillis()
                            || range.firstCommit() < tooMany
                            || (!damagedMixed.isEmpty()
                                    && !Manifest.neededBy(List.of(log), damagedMixed)
                                            .isEmpty()));
            if (broken != null || due) {
                try {
                    repack(log, broken);
                } catch (Source.UnreadableException | Source.FrameMismatchException e) {
                    if (e instanceof Source.FrameMismatchException) {
                        pending.requestRenewal(log);
                    }
                    failures.put(
                            log.copy(),
                            new Failure(
                                    nowMillis,
                                    "Partition " + log.ref() + " cannot be repacked: " + e.getMessage()
                                            + ". The archive keeps what it has."));
                } catch (Source.SourceChangedException e) {
                    // Retention has deleted the segment meanwhile, and the next commit will drop it. Go on with the
                    // other partitions.
                    continue;
                }
                return true;
            }
        }
        return false;
    }

    private void repack(ArchivedLog log, @Nullable Pack broken) throws IOException {
        builder.clear();
        List<Extent> wanted = broken == null
                ? log.unpacked()
                : broken.extents().stream()
                        .filter(extent -> extent.segment() >= log.firstOffset())
                        .toList();
        List<Extent> taken = new ArrayList<>();
        boolean all = true;
        for (Extent extent : wanted) {
            FrameChain chain = null;
            long at = extent.from();
            while (at < extent.to() && (broken != null || !builder.isFull())) {
                ObjectBuilder.Added added = builder.add(log, new Extent(extent.segment(), at, extent.to()), chain);
                PendingCommit.join(taken, added.extent());
                chain = added.end();
                at = added.extent().to();
            }
            all &= at == extent.to();
        }
        List<Pack> packs = new ArrayList<>(log.packs());
        packs.remove(broken);
        if (!taken.isEmpty()) {
            packs.add(new Pack(pending.upload(builder), taken));
        }
        pending.put(log.withObjects(packs, broken == null && all ? null : log.mixed()));
    }
}
