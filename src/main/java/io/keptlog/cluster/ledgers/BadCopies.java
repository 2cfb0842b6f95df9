// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.ledgers;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.keptlog.cluster.metadata.ChangeWatch;
import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.domain.KeptlogException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Notes of the bad copies that any broker has met, one for each ledger, in the metadata store. A partition's owner repairs the
 * noted entries and removes the note, so a restart or a hand-over forgets none. Thread-safe.
 */
public final class BadCopies {
    private static final String PATH = ClusterMetadata.ROOT + "/bad-copies";
    /** Their names must fit into one answer of ZooKeeper. The scrub finds further ones again. */
    private static final int NOTES_MAX = 10_000;

    private final ClusterMetadata metadata;
    private final Map<Long, Span> unstored = new ConcurrentHashMap<>();
    private final ChangeWatch changes;
    private List<String> watched = List.of();

    BadCopies(ClusterMetadata metadata) {
        this.metadata = metadata;
        this.changes = metadata.watch(PATH);
    }

    /** The entries from the first bad one to the last. Stored as {@code first,last}. */
    public record Span(long first, long last) {
        public Span union(Span other) {
            return new Span(Math.min(first, other.first), Math.max(last, other.last));
        }

        private static Span parse(ClusterMetadata.Value stored) {
            String[] parts = stored.text().split(",", -1);
            return new Span(Long.parseLong(parts[0]), Long.parseLong(parts[1]));
        }

        private byte[] bytes() {
            return (first + "," + last).getBytes(UTF_8);
        }
    }

    /** @param version changes whenever somebody meets a bad copy in this ledger */
    public record Note(long ledgerId, Span entries, long version) {}

    private static String path(long ledgerId) {
        return PATH + "/" + ledgerId;
    }

    /** Never waits. The next call of {@link #store} or {@link #ledgers} stores it. */
    public void met(long ledgerId, Span entries) {
        if (unstored.size() < NOTES_MAX) {
            unstored.merge(ledgerId, entries, Span::union);
        }
    }

    /** @throws KeptlogException QUORUM_UNAVAILABLE, SYNC_FAILED: the next call tries again */
    public void store() {
        if (unstored.isEmpty()) {
            return;
        }
        int stored = metadata.children(PATH).size();
        for (Map.Entry<Long, Span> met : Map.copyOf(unstored).entrySet()) {
            String path = path(met.getKey());
            ClusterMetadata.Value before = metadata.getLatest(path);
            Span all = before == null ? met.getValue() : met.getValue().union(Span.parse(before));
            if ((before != null || stored++ < NOTES_MAX)
                    && metadata.replace(path, all.bytes(), before == null ? -1 : before.version())
                            .isPresent()) {
                unstored.remove(met.getKey(), met.getValue());
            }
        }
    }

    /** Those with a note. May miss what other brokers have just stored. Only the audit's thread may call this. */
    public Set<Long> ledgers() {
        store();
        changes.readIfChanged(() -> watched = metadata.children(PATH));
        return withUnstored(watched);
    }

    /** Those with a note, including every note that was stored before this call. */
    public Set<Long> latestLedgers() {
        var _ = metadata.getLatest(PATH);
        store();
        return withUnstored(metadata.children(PATH));
    }

    private Set<Long> withUnstored(List<String> stored) {
        return Stream.concat(stored.stream().map(Long::valueOf), unstored.keySet().stream())
                .collect(Collectors.toUnmodifiableSet());
    }

    public @Nullable Note find(long ledgerId) {
        ClusterMetadata.Value stored = metadata.get(path(ledgerId));
        return stored == null ? null : new Note(ledgerId, Span.parse(stored), stored.version());
    }

    /** Does nothing if somebody has met a bad copy since the note was read. */
    public void remove(Note note) {
        metadata.deleteUnlessChanged(path(note.ledgerId()), note.version());
    }
}
