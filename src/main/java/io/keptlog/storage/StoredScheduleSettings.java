// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyOrder;
import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.util.StdConverter;

/**
 * A schedule's settings in the catalog's JSON. The member {@code task} is left out unless it is set, because release
 * 0.7.0 refuses a member that it does not know.
 */
@JsonPropertyOrder({"cron", "everyMillis", "zone", "payload", "key", "headers", "contentType", "paused"})
final class StoredScheduleSettings {
    private final @Nullable String cron;
    private final long everyMillis;
    private final String zone;
    private final String payload;
    private final @Nullable String key;
    private final SortedMap<String, String> headers;
    private final @Nullable String contentType;
    private final boolean paused;

    @JsonInclude(JsonInclude.Include.NON_NULL)
    private @Nullable String task;

    @JsonCreator
    StoredScheduleSettings(
            @Nullable String cron,
            long everyMillis,
            String zone,
            String payload,
            @Nullable String key,
            SortedMap<String, String> headers,
            @Nullable String contentType,
            boolean paused) {
        this.cron = cron;
        this.everyMillis = everyMillis;
        this.zone = zone;
        this.payload = payload;
        this.key = key;
        this.headers = headers;
        this.contentType = contentType;
        this.paused = paused;
    }

    @JsonSerialize(converter = ToStored.class)
    @JsonDeserialize(converter = FromStored.class)
    interface Converted {}

    static final class ToStored extends StdConverter<Settings, StoredScheduleSettings> {
        @Override
        public StoredScheduleSettings convert(Settings settings) {
            var stored = new StoredScheduleSettings(
                    settings.cron(),
                    settings.everyMillis(),
                    settings.zone(),
                    settings.payload(),
                    settings.key(),
                    settings.headers(),
                    settings.contentType(),
                    settings.paused());
            stored.task = settings.task();
            return stored;
        }
    }

    static final class FromStored extends StdConverter<StoredScheduleSettings, Settings> {
        @Override
        public Settings convert(StoredScheduleSettings stored) {
            return new Settings(
                    stored.cron,
                    stored.everyMillis,
                    stored.zone,
                    stored.task,
                    stored.payload,
                    stored.key,
                    stored.headers,
                    stored.contentType,
                    stored.paused);
        }
    }
}
