// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.format;

import io.keptlog.archive.format.ArchivedLog.Pack;
import io.keptlog.domain.PartitionRef;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The difference between two manifests. A full manifest is the difference from the empty one.
 *
 * @param logs the partitions that have changed, each with only its new or longer segments and its new packs
 * @param removed partitions that are gone
 * @param mixed new mixed objects
 * @param dropped keys of objects that are no longer needed, apart from the packs of partitions that are gone or were uploaded again
 */
public record ManifestChange(
        Manifest.Summary summary,
        List<ArchivedLog> logs,
        List<PartitionRef> removed,
        List<DataObject> mixed,
        List<String> dropped,
        JournalCopy catalog,
        JournalCopy offsets) {
    public ManifestChange {
        Objects.requireNonNull(summary);
        Objects.requireNonNull(catalog);
        Objects.requireNonNull(offsets);
        logs = List.copyOf(logs);
        removed = List.copyOf(removed);
        mixed = List.copyOf(mixed);
        dropped = List.copyOf(dropped);
    }

    public static ManifestChange between(Manifest before, Manifest after) {
        List<ArchivedLog> logs = new ArrayList<>();
        List<String> dropped = new ArrayList<>();
        for (ArchivedLog log : after.logs().values()) {
            ArchivedLog old = before.logs().get(log.ref());
            if (old == null || old.copy() != log.copy()) {
                logs.add(log);
            } else if (!old.equals(log)) {
                logs.add(log.withSegments(added(old.segments(), log.segments()), log.end(), log.lastFramePosition())
                        .withObjects(added(old.packs(), log.packs()), log.mixed()));
                added(log.packs(), old.packs())
                        .forEach(pack -> dropped.add(pack.object().key()));
            }
        }
        added(after.mixed(), before.mixed()).forEach(object -> dropped.add(object.key()));
        List<PartitionRef> removed = before.logs().keySet().stream()
                .filter(ref -> !after.logs().containsKey(ref))
                .toList();
        return new ManifestChange(
                after.summary(),
                logs,
                removed,
                added(before.mixed(), after.mixed()),
                dropped,
                after.catalog().since(before.catalog()),
                after.offsets().since(before.offsets()));
    }

    /** Returns the elements that only the second list has. It is quick if the second list begins with the first. */
    private static <T> List<T> added(List<T> before, List<T> after) {
        int same = 0;
        while (same < before.size() && same < after.size() && before.get(same).equals(after.get(same))) {
            same++;
        }
        Set<T> known = new HashSet<>(before.subList(same, before.size()));
        return after.subList(same, after.size()).stream()
                .filter(element -> !known.contains(element))
                .toList();
    }

    public Manifest applyTo(Manifest before) {
        Set<String> gone = Set.copyOf(dropped);
        Map<PartitionRef, ArchivedLog> all = new HashMap<>(before.logs());
        removed.forEach(all::remove);
        logs.forEach(log -> all.merge(
                log.ref(), log, (old, change) -> old.copy() == change.copy() ? merged(old, change, gone) : change));
        List<DataObject> objects = Stream.concat(
                        before.mixed().stream().filter(object -> !gone.contains(object.key())), mixed.stream())
                .toList();
        return new Manifest(
                summary,
                all,
                objects,
                before.catalog().plus(catalog),
                before.offsets().plus(offsets));
    }

    private static ArchivedLog merged(ArchivedLog old, ArchivedLog change, Set<String> gone) {
        long changedFrom = change.segments().isEmpty()
                ? Long.MAX_VALUE
                : change.segments().getFirst().baseOffset();
        Stream<ArchivedLog.Segment> segments = old.segments().stream()
                .filter(segment -> segment.baseOffset() >= change.firstOffset() && segment.baseOffset() < changedFrom);
        Stream<Pack> packs =
                old.packs().stream().filter(pack -> !gone.contains(pack.object().key()));
        return change.withSegments(
                        Stream.concat(segments, change.segments().stream()).toList(),
                        change.end(),
                        change.lastFramePosition())
                .withObjects(Stream.concat(packs, change.packs().stream()).toList(), change.mixed());
    }

    /** The objects that this change names for the first time; all of them if it is a full manifest. */
    public Stream<DataObject> objects() {
        return Stream.concat(logs.stream().flatMap(log -> log.packs().stream()).map(Pack::object), mixed.stream());
    }
}
