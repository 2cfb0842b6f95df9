// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.inboxes;

import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Limits;
import io.keptlog.domain.catalog.CatalogChange.InboxesCalled;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.InboxEntry.Activity;
import io.keptlog.domain.catalog.InboxEntry.Refusal;
import io.keptlog.service.Micros;
import io.keptlog.service.RefusalText;
import io.keptlog.service.inboxes.InboxService.Inbox;
import io.keptlog.storage.Catalog;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Knows when each inbox was last called, and why it last refused a request. A call only changes memory. {@link #store} copies that to the catalog,
 * for each inbox about once a minute, so that other brokers and the next start know it too. Thread-safe.
 */
public final class InboxActivity {
    private static final long STORE_EVERY_MICROS = TimeUnit.MINUTES.toMicros(1);

    private final Catalog catalog;
    private final InstantSource clock;
    /** What the catalog may lack; at most one entry for each inbox. */
    private final Map<Key, Activity> recent = new ConcurrentHashMap<>();
    /** How many events each inbox has stored without their key. These counts are only in memory. */
    private final Map<Key, Long> withoutKey = new ConcurrentHashMap<>();

    public InboxActivity(Catalog catalog, InstantSource clock) {
        this.catalog = catalog;
        this.clock = clock;
    }

    /** By digest, because the name of a deleted inbox can be used again. */
    private record Key(int streamId, int topicId, String sha256Hex) {
        static Key of(Inbox inbox) {
            return new Key(inbox.streamId(), inbox.topicId(), inbox.entry().sha256Hex());
        }

        @Nullable
        Inbox in(CatalogState state) {
            return InboxService.find(state, streamId, topicId, sha256Hex);
        }
    }

    /** @param error null if the request was accepted */
    public void called(Inbox inbox, @Nullable KeptlogException error) {
        long now = Micros.now(clock);
        Refusal refusal = error == null ? null : new Refusal(now, error.code().code(), RefusalText.of(error.reason()));
        recent.merge(Key.of(inbox), new Activity(now, refusal), (before, next) -> merged(before, next, now));
    }

    public void storedWithoutKey(Inbox inbox, long events) {
        if (events > 0) {
            withoutKey.merge(Key.of(inbox), events, Long::sum);
        }
    }

    /** Counts what this server has stored since its start. */
    public long eventsWithoutKey(Inbox inbox) {
        return withoutKey.getOrDefault(Key.of(inbox), 0L);
    }

    public Activity of(Inbox inbox) {
        Activity own = recent.get(Key.of(inbox));
        return own == null ? inbox.entry().activity() : merged(inbox.entry().activity(), own, Micros.now(clock));
    }

    /** Times from a clock that was far ahead would hide all later calls and refusals, so they are dropped. */
    private static Activity merged(Activity before, Activity next, long nowMicros) {
        long aheadMicros = before.calledAtMicros() - nowMicros;
        return aheadMicros > TimeUnit.SECONDS.toMicros(Limits.CLOCKS_APART_MAX_SECONDS) ? next : before.and(next);
    }

    /**
     * Stores what is due, as one change. After a failure it is still due.
     *
     * @throws KeptlogException the catalog cannot be changed
     */
    public void store() {
        long now = Micros.now(clock);
        withoutKey.keySet().removeIf(key -> key.in(catalog.state()) == null);
        Map<Key, Activity> due = new HashMap<>();
        recent.forEach((key, activity) -> {
            Inbox inbox = key.in(catalog.state());
            if (inbox == null) {
                recent.remove(key);
            } else if (Math.abs(now - inbox.entry().activity().calledAtMicros()) >= STORE_EVERY_MICROS) {
                due.put(key, activity);
            }
        });
        if (!due.isEmpty()) {
            catalog.change(state -> change(state, due, now));
            due.forEach(recent::remove);
        }
    }

    private static InboxesCalled change(CatalogState state, Map<Key, Activity> due, long nowMicros) {
        List<InboxesCalled.Called> called = new ArrayList<>();
        due.forEach((key, activity) -> {
            Inbox inbox = key.in(state);
            if (inbox != null) {
                called.add(new InboxesCalled.Called(
                        key.streamId(),
                        key.topicId(),
                        inbox.entry().name(),
                        merged(inbox.entry().activity(), activity, nowMicros)));
            }
        });
        return new InboxesCalled(called);
    }
}
