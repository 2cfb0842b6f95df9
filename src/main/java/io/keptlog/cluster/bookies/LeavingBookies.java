// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cluster.bookies;

import io.keptlog.cluster.metadata.ClusterMetadata;
import io.keptlog.domain.KeptlogException;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.type.TypeReference;
import tools.jackson.databind.json.JsonMapper;

/**
 * The bookies that are being removed, and get no new ledgers. A mark ends unless it is renewed, so an abandoned removal
 * leaves nothing to undo. Nothing is deleted because of a mark, so a wrong clock only delays a removal. Thread-safe.
 */
public final class LeavingBookies {
    public static final String PATH = ClusterMetadata.ROOT + "/leaving-bookies";
    private static final Logger LOG = LoggerFactory.getLogger(LeavingBookies.class);
    private static final Duration LASTS = Duration.ofMinutes(5);

    private final ClusterMetadata metadata;
    private volatile Map<String, Mark> marks = Map.of();

    /** Stored as JSON by bookie, so the names of the components must not change. */
    record Mark(long sinceMillis, long untilMillis) {
        boolean holds() {
            return System.currentTimeMillis() < untilMillis;
        }
    }

    public LeavingBookies(ClusterMetadata metadata) {
        this.metadata = metadata;
    }

    /** Asks nobody. */
    public Set<String> now() {
        Map<String, Mark> known = marks;
        return known.isEmpty()
                ? Set.of()
                : known.entrySet().stream()
                        .filter(mark -> mark.getValue().holds())
                        .map(Map.Entry::getKey)
                        .collect(Collectors.toUnmodifiableSet());
    }

    /** Reads the stored marks. If that fails, the known ones stay in use. */
    public synchronized void reload() {
        try {
            ClusterMetadata.Value stored = metadata.get(PATH);
            marks = stored == null ? Map.of() : parse(stored.bytes());
        } catch (KeptlogException e) {
            LOG.warn("the bookies that are being removed could not be read: {}", e.reason());
        }
    }

    /** Sets or renews a mark, and returns for how long the bookie has had it. */
    public Duration mark(String bookie) {
        long now = System.currentTimeMillis();
        Map<String, Mark> all = change(stored -> stored.merge(
                bookie,
                new Mark(now, now + LASTS.toMillis()),
                (before, next) -> new Mark(before.sinceMillis(), next.untilMillis())));
        return Duration.ofMillis(now - Objects.requireNonNull(all.get(bookie)).sinceMillis());
    }

    public void unmark(String bookie) {
        var _ = change(stored -> stored.remove(bookie));
    }

    private synchronized Map<String, Mark> change(Consumer<Map<String, Mark>> change) {
        metadata.create(PATH, JsonMapper.shared().writeValueAsBytes(Map.of()));
        Map<String, Mark> changed = parse(metadata.update(PATH, stored -> {
            Map<String, Mark> all = parse(stored);
            all.values().removeIf(mark -> !mark.holds());
            change.accept(all);
            return JsonMapper.shared().writeValueAsBytes(all);
        }));
        marks = changed;
        return changed;
    }

    private static Map<String, Mark> parse(byte[] stored) {
        return JsonMapper.shared().readValue(stored, new TypeReference<TreeMap<String, Mark>>() {});
    }
}
