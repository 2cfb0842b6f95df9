// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.PartitionRef;
import io.keptlog.service.TopicOption.TopicSettings;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class RetentionServiceTest {
    private static final String MEBIBYTE = "x".repeat(1 << 20);
    private final ServiceFixture server = new ServiceFixture();

    /** Three sealed segments of two messages, an hour apart, and an active one. */
    private void aLogOfThreeHours(Map<String, String> options) {
        server.aTopic(1, options);
        for (int i = 0; i < 3; i++) {
            server.produce("a", "b");
            server.log(0).roll();
            server.passes(Duration.ofHours(1));
        }
        server.produce("active");
    }

    private long first() {
        return server.log(0).status().firstOffset();
    }

    // Reported elsewhere: KAFKA-6482, openmeter #5005.
    @Test
    void segmentsAreDeletedWhenTheirNewestMessageHasExpired() {
        aLogOfThreeHours(Map.of("message_expiry", "90 min"));
        server.retention.round();
        assertThat(first()).isEqualTo(4);
        assertThat(server.log(0).status().endOffset()).isEqualTo(7);
    }

    @Test
    void nothingIsDeletedWhileTheCatalogIsDamaged() {
        aLogOfThreeHours(Map.of("message_expiry", "1 min"));
        server.catalogStore.damage("both copies are damaged");
        server.retention.round();
        assertThat(first()).isZero();
    }

    @Test
    void aDamagedPartitionDoesNotStopTheRetentionOfOthers() {
        aLogOfThreeHours(Map.of("message_expiry", "1 min"));
        server.log(0).refuseDeletions();
        server.catalog.createTopic(id(0), "later", 1, ServiceFixture.settings(Map.of("message_expiry", "1 min")));
        var later = server.logs.find(new PartitionRef(0, 1, 0));
        later.append(ServiceFixture.batch("old"), Deadline.inMillis(1_000));
        later.roll();
        server.passes(Duration.ofHours(1));

        server.retention.round();

        assertThat(later.status().firstOffset()).isEqualTo(1);
    }

    @Test
    void theActiveSegmentIsNeverDeleted() {
        aLogOfThreeHours(Map.of("message_expiry", "1 min"));
        server.passes(Duration.ofDays(30));
        server.retention.round();
        assertThat(first()).isEqualTo(6);
        assertThat(server.log(0).status().segments()).isEqualTo(1);
    }

    @Test
    void withoutALimitEverythingIsKept() {
        aLogOfThreeHours(Map.of());
        server.passes(Duration.ofDays(3650));
        server.retention.round();
        assertThat(first()).isZero();
    }

    @Test
    void aSegmentThatAStoredOffsetStillNeedsIsKept() {
        aLogOfThreeHours(Map.of("message_expiry", "1 min"));
        server.offsetStore.store(server.log(0).spec(), ConsumerKey.DEFAULT, 2);
        server.retention.round();
        assertThat(first()).isEqualTo(2);
        server.offsetStore.store(server.log(0).spec(), ConsumerKey.DEFAULT, 3);
        server.retention.round();
        assertThat(first()).isEqualTo(4);
        server.offsetStore.delete(server.log(0).spec(), ConsumerKey.DEFAULT);
        server.retention.round();
        assertThat(first()).isEqualTo(6);
    }

    @Test
    void sealedSegmentsAboveThePartitionsShareAreDeleted() {
        server.aTopic(2, Map.of("max_topic_size", "4 MiB", "segment_size", "1 MiB"));
        for (int i = 0; i < 3; i++) {
            server.produce(MEBIBYTE);
            server.log(0).roll();
        }
        server.produce(MEBIBYTE);
        server.retention.round();
        assertThat(first()).isEqualTo(2);
        assertThat(server.log(1).status().firstOffset()).isZero();
    }

    @Test
    void anUpdatedLimitAppliesFromTheNextRound() {
        aLogOfThreeHours(Map.of());
        server.catalog.updateTopic(
                id(0), id(0), "events", new TopicSettings(Map.of(), Map.of("message_expiry", "30 min")));
        server.retention.round();
        assertThat(first()).isEqualTo(6);
    }

    @Test
    void aRequestDeletesTheOldestSegmentsThatAllConsumersHaveRead() {
        aLogOfThreeHours(Map.of());
        server.retention.deleteOldest(id(0), id(0), 0, 1);
        assertThat(first()).isEqualTo(2);
        server.offsetStore.store(server.log(0).spec(), ConsumerKey.DEFAULT, 3);
        server.retention.deleteOldest(id(0), id(0), 0, 4294967295L);
        assertThat(first()).isEqualTo(4);
        Refusal.expect(ErrorCode.PARTITION_NOT_FOUND, () -> server.retention.deleteOldest(id(0), id(0), 1, 1));
    }

    @Test
    void aConsumerThatHoldsBackRetentionIsReportedOnceAnHour() {
        var logger = (Logger) LoggerFactory.getLogger(RetentionService.class);
        var seen = new ListAppender<ILoggingEvent>();
        seen.start();
        logger.addAppender(seen);
        try {
            aLogOfThreeHours(Map.of("message_expiry", "1 min"));
            server.offsetStore.store(server.log(0).spec(), new ConsumerKey(ConsumerKey.Kind.CONSUMER, -1), 5);
            server.retention.round();
            assertThat(warnings(seen)).isEmpty();
            server.produce("more");
            server.log(0).roll();
            server.passes(Duration.ofHours(1));
            server.retention.round();
            server.passes(Duration.ofMinutes(59));
            server.retention.round();
            assertThat(warnings(seen))
                    .singleElement()
                    .asString()
                    .contains("partition 0/0/0", "consumer 4294967295", "offset 5");
            server.passes(Duration.ofMinutes(1));
            server.retention.round();
            assertThat(warnings(seen)).hasSize(2);
        } finally {
            logger.detachAppender(seen);
        }
    }

    private static List<String> warnings(ListAppender<ILoggingEvent> seen) {
        return seen.list.stream()
                .filter(event -> event.getLevel() == Level.WARN)
                .map(ILoggingEvent::getFormattedMessage)
                .toList();
    }
}
