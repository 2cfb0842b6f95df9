// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyOrder;
import io.keptlog.domain.catalog.Declarer;
import io.keptlog.domain.catalog.ScheduleEntry;
import io.keptlog.domain.catalog.ScheduleEntry.Place;
import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import io.keptlog.domain.catalog.ScheduleEntry.TimeAndCount;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.util.StdConverter;

/**
 * A schedule in the catalog's JSON. The members {@code declarer} and {@code dropped} are left out unless they are set,
 * because release 0.8.0 refuses a member that it does not know.
 */
@JsonPropertyOrder({"name", "settings", "userId", "since", "lost", "newestId", "places"})
final class StoredSchedule {
    private final String name;
    private final Settings settings;
    private final int userId;
    private final TimeAndCount since;
    private final @Nullable TimeAndCount lost;
    private final long newestId;
    private final List<Place> places;

    @JsonInclude(JsonInclude.Include.NON_NULL)
    private @Nullable Declarer declarer;

    @JsonInclude(JsonInclude.Include.NON_DEFAULT)
    private boolean dropped;

    @JsonCreator
    StoredSchedule(
            String name,
            Settings settings,
            int userId,
            TimeAndCount since,
            @Nullable TimeAndCount lost,
            long newestId,
            List<Place> places) {
        this.name = name;
        this.settings = settings;
        this.userId = userId;
        this.since = since;
        this.lost = lost;
        this.newestId = newestId;
        this.places = places;
    }

    @JsonSerialize(converter = ToStored.class)
    @JsonDeserialize(converter = FromStored.class)
    interface Converted {}

    static final class ToStored extends StdConverter<ScheduleEntry, StoredSchedule> {
        @Override
        public StoredSchedule convert(ScheduleEntry schedule) {
            var stored = new StoredSchedule(
                    schedule.name(),
                    schedule.settings(),
                    schedule.userId(),
                    schedule.since(),
                    schedule.lost(),
                    schedule.newestId(),
                    schedule.places());
            stored.declarer = schedule.declarer() == Declarer.NONE ? null : schedule.declarer();
            stored.dropped = schedule.dropped();
            return stored;
        }
    }

    static final class FromStored extends StdConverter<StoredSchedule, ScheduleEntry> {
        @Override
        public ScheduleEntry convert(StoredSchedule stored) {
            return new ScheduleEntry(
                    stored.name,
                    stored.settings,
                    stored.userId,
                    stored.since,
                    stored.lost,
                    stored.newestId,
                    stored.places,
                    Objects.requireNonNullElse(stored.declarer, Declarer.NONE),
                    stored.dropped);
        }
    }
}
