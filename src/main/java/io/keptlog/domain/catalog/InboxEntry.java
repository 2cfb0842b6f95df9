// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A secret URL that sends events to one topic. Times in microseconds since the epoch.
 *
 * @param sha256Hex digest of the secret, which is not stored
 * @param creatorId the user with whose rights it sends; that user may have been deleted
 * @param dropped whether it is switched off, because its definitions file no longer declares it
 */
public record InboxEntry(
        String name,
        String sha256Hex,
        long createdAtMicros,
        int creatorId,
        Settings settings,
        Activity activity,
        boolean dropped) {
    public InboxEntry(
            String name, String sha256Hex, long createdAtMicros, int creatorId, Settings settings, Activity activity) {
        this(name, sha256Hex, createdAtMicros, creatorId, settings, activity, false);
    }

    public InboxEntry asDropped() {
        return new InboxEntry(name, sha256Hex, createdAtMicros, creatorId, settings, activity, true);
    }

    InboxEntry with(Activity newActivity) {
        return new InboxEntry(name, sha256Hex, createdAtMicros, creatorId, settings, newActivity, dropped);
    }

    /** The same URL with its history. It is switched on. */
    public InboxEntry with(int newCreatorId, Settings newSettings) {
        return new InboxEntry(name, sha256Hex, createdAtMicros, newCreatorId, newSettings, activity);
    }

    @Override
    public String toString() {
        return "InboxEntry[" + name + "]";
    }

    /** How a request becomes events. Each has the meaning of the parameter of that name for sending events. */
    public record Settings(
            @Nullable String keyFrom,
            @Nullable String idFrom,
            List<String> keepHeaders,
            @Nullable String split) {
        public Settings {
            keepHeaders = List.copyOf(keepHeaders);
        }
    }

    /** @param calledAtMicros 0 if it was never called */
    public record Activity(long calledAtMicros, @Nullable Refusal refusal) {
        public static final Activity NONE = new Activity(0, null);

        /** The later call and the later refusal of both. */
        public Activity and(Activity other) {
            boolean othersIsLater =
                    refusal == null || (other.refusal != null && other.refusal.atMicros >= refusal.atMicros);
            return new Activity(
                    Math.max(calledAtMicros, other.calledAtMicros), othersIsLater ? other.refusal : refusal);
        }
    }

    public record Refusal(long atMicros, String code, String reason) {}
}
