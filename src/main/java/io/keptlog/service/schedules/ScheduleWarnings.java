// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.schedules;

import io.keptlog.domain.catalog.ScheduleEntry.Settings;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.service.ChangeWarnings.Code;
import io.keptlog.service.ChangeWarnings.Notice;
import java.util.ArrayList;
import java.util.List;

/** Warns of settings that are valid, but probably do not do what their author expects. */
public final class ScheduleWarnings {
    private ScheduleWarnings() {}

    /** @param settings those of a schedule that {@link ScheduleRules} has accepted */
    public static List<Notice> of(TopicEntry topic, Settings settings) {
        var found = new ArrayList<Notice>();
        String cron = settings.cron();
        if (cron != null) {
            CronSteps.uneven(cron).ifPresent(text -> found.add(new Notice(Code.UNEVEN_STEP, text)));
        }
        if (settings.key() != null) {
            topic.groups().values().stream()
                    .flatMap(group -> ChangeWarnings.ofScheduleKey(group).stream())
                    .findFirst()
                    .ifPresent(found::add);
        }
        return found;
    }
}
