// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.status;

import java.time.Duration;

/** Numbers and times in the texts of findings. */
final class Wording {
    private Wording() {}

    static String count(long number, String noun) {
        return number + " " + noun + (number == 1 ? "" : "s");
    }

    /** Ends the text with a full stop, unless it already ends a sentence. */
    static String sentence(String text) {
        return text.endsWith(".") || text.endsWith("?") ? text : text + ".";
    }

    /** For a minute or more. */
    static String span(long millis) {
        Duration time = Duration.ofMillis(millis);
        if (time.toHours() < 2) {
            return time.toMinutes() + " min";
        }
        return time.toDays() < 2 ? time.toHours() + " h" : time.toDays() + " days";
    }
}
