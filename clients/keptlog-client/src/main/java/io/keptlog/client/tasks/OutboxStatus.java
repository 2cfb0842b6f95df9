// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.tasks;

import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * What the last sweep of an {@link Outbox} has left in the table.
 *
 * @param refused the rows that the server has refused
 * @param oldest when the oldest row was written, by its sender's clock
 * @param error why the table cannot be read, or else why one of the rows is refused
 */
public record OutboxStatus(
        long rows,
        long refused,
        @Nullable Instant oldest,
        @Nullable String error) {
    static final OutboxStatus EMPTY = new OutboxStatus(0, 0, null, null);

    /** How long the oldest row has waited by now. */
    public Duration age() {
        Duration age = oldest == null ? Duration.ZERO : Duration.between(oldest, Instant.now());
        return age.isNegative() ? Duration.ZERO : age;
    }
}
