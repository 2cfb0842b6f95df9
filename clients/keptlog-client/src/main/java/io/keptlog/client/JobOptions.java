// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Tells the groups when to skip a message's job. Only the server may write these options into a record, so a message
 * that has any is sent as JSON.
 *
 * @param replaces whether the job replaces an older one of its name, instead of giving way to it
 */
record JobOptions(@Nullable Duration expires, @Nullable String name, boolean replaces) {
    static final JobOptions NONE = new JobOptions(null, null, false);

    private static final Duration EXPIRES_MAX = Duration.ofDays(366);
    private static final int NAME_MAX_BYTES = 255;

    JobOptions withExpires(@Nullable Duration time) {
        Require.that(
                time == null || (time.compareTo(EXPIRES_MAX) <= 0 && time.compareTo(Duration.ZERO) > 0),
                "An expiry must be more than 0 and at most " + EXPIRES_MAX.toDays() + " days.");
        return new JobOptions(time, name, replaces);
    }

    JobOptions withName(@Nullable String newName, boolean replacing) {
        Require.that(
                newName == null || (!newName.isEmpty() && newName.getBytes(UTF_8).length <= NAME_MAX_BYTES),
                "The name of a job must have 1 to " + NAME_MAX_BYTES + " bytes.");
        return new JobOptions(expires, newName, replacing);
    }

    boolean isEmpty() {
        return expires == null && name == null;
    }
}
