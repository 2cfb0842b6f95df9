// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.service.groups.JobMessages;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A job that has waited longer than its topic's retention can still be looked up for a while after it has run. */
class FinishedJobsStayTest {
    private static final String GROUP = "billing";

    private CarryNode node;

    @AfterEach
    void stop() {
        node.close();
    }

    private void topicWith(Duration expiry) {
        node = new CarryNode(1, expiry.toMillis() * 1_000, TopicOptions.UNLIMITED);
        node.group(GROUP, "lease", "1m");
        // A group that has never claimed holds its segments instead of having its jobs carried.
        assertThat(node.work(GROUP)).isEmpty();
    }

    private boolean isKnown(long offset) {
        return new JobMessages(node.store.catalog, node.openLogs, node.log(), new long[] {offset}, Map.of())
                .missing()
                .isEmpty();
    }

    /** Reminders run one after another, between others that still wait, while the cleaner checks at a fixed interval. */
    @ParameterizedTest
    @CsvSource({"PT80M, PT10M, PT1M", "PT10H, PT1H, PT5M", "PT48H, PT1H, PT20M"})
    void eachReminderStaysForItsGracePeriodAndLeavesWithinAQuarterOfTheExpiry(
            Duration expiry, Duration grace, Duration check) {
        topicWith(expiry);
        long firstDueMillis = node.wallMillis + 2 * expiry.toMillis();
        for (int i = 0; i < 12; i++) {
            node.send("soon" + i, firstDueMillis + (i * 5L % 12) * 3 * check.toMillis());
            node.send("later" + i, firstDueMillis + 10 * expiry.toMillis());
        }
        node.passes(expiry.multipliedBy(2).minus(check));
        node.cleanUp();
        assertThat(node.log().status().messages()).isZero();

        long leaveMillis = expiry.dividedBy(4).plus(check).toMillis();
        var ranAtMillis = new HashMap<Long, Long>();
        while (node.wallMillis < firstDueMillis + 36 * check.toMillis() + leaveMillis) {
            node.passes(check);
            node.work(GROUP).forEach(message -> ranAtMillis.put(message.offset(), node.wallMillis));
            node.cleanUp();
            ranAtMillis.forEach((offset, millis) -> {
                long age = node.wallMillis - millis;
                assertThat(isKnown(offset) ? age < leaveMillis : age >= grace.toMillis())
                        .as("job %d, %d ms after it ran", offset, age)
                        .isTrue();
            });
        }

        assertThat(ranAtMillis).hasSize(12);
        assertThat(node.carryLog().status().messages())
                .as("a directory and the waiting jobs")
                .isEqualTo(13);
    }

    private void runTheOnlyReminder() {
        node.send("reminder", node.wallMillis + Duration.ofDays(3).toMillis());
        node.passes(Duration.ofDays(2));
        node.cleanUp();
        node.passes(Duration.ofDays(1));
        assertThat(node.work(GROUP)).hasSize(1);
    }

    @Test
    void aRestartDoesNotShortenTheGracePeriod() {
        topicWith(Duration.ofDays(1));
        runTheOnlyReminder();
        node.cleanUp();
        node.kill();

        node.cleanUpAfter(Duration.ofMinutes(59));
        assertThat(isKnown(0)).isTrue();
        node.cleanUpAfter(Duration.ofMinutes(1));
        assertThat(isKnown(0)).isFalse();
    }

    private void runABacklog() {
        node.send("first", 0);
        node.passes(Duration.ofDays(2));
        node.cleanUp();
        assertThat(node.work(GROUP)).hasSize(1);
    }

    @Test
    void aBacklogThatWasHeldPastItsExpiryHasTheGracePeriodTooButLaterJobsDoNot() {
        topicWith(Duration.ofDays(1));
        runABacklog();

        node.cleanUpAfter(Duration.ofMinutes(59));
        assertThat(isKnown(0)).isTrue();
        node.cleanUpAfter(Duration.ofMinutes(1));
        assertThat(isKnown(0)).isFalse();

        node.send("prompt", 0);
        assertThat(node.work(GROUP)).hasSize(1);
        node.passes(Duration.ofHours(25));
        node.cleanUp();
        assertThat(isKnown(1)).isFalse();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aShortDiskEndsTheGracePeriod(boolean carried) {
        topicWith(Duration.ofDays(1));
        var isShort = new AtomicBoolean();
        node.space = isShort::get;
        node.kill();
        if (carried) {
            runTheOnlyReminder();
        } else {
            runABacklog();
        }
        node.cleanUp();
        assertThat(isKnown(0)).isTrue();

        isShort.set(true);
        node.cleanUp();

        assertThat(isKnown(0)).isFalse();
    }
}
