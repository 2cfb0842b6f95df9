// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.carry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.PartitionRef;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.archive.ArchiveService;
import io.keptlog.service.carry.CarryNode.Message;
import io.keptlog.service.retention.DiskSpace;
import io.keptlog.service.retention.PurgedMessages;
import io.keptlog.service.retention.SpaceGate;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The queue that holds the disk pays. It has 34 unread messages, a retention period of a minute, and no size limit. */
class ShortDiskTest {
    private static final String QUEUE = "jobs";

    private final CarryNode node = new CarryNode(1, 60_000_000, TopicOptions.UNLIMITED);
    private boolean isShort = true;
    private long diskBytes = 1L << 30;

    @BeforeEach
    void fillAQueue() {
        node.space = new DiskSpace() {
            @Override
            public boolean isShort() {
                return isShort;
            }

            @Override
            public long sizeBytes() {
                return diskBytes;
            }
        };
        node.store.catalog.change(state -> new CatalogChange.TopicUpdated(
                0, 0, QUEUE, node.topic().options().madeForQueue()));
        node.kill();
        node.group(QUEUE, "queue", QUEUE);
        IntStream.range(0, 34).forEach(i -> node.send("k", 0));
    }

    @AfterEach
    void stop() {
        node.close();
    }

    private void write(PartitionRef partition) {
        new SpaceGate(node.retention, node.space, ArchiveService.NONE).admit(partition, 1, Deadline.inMillis(1_000));
    }

    private void purge() {
        var attributes = new TreeMap<>(Map.of(PurgedMessages.PURGED_AT, Long.toString(node.wallMillis * 1_000)));
        node.resets.toEnd(CarryNode.name(QUEUE), 0);
        node.groups.update(
                CarryNode.name(QUEUE),
                Map.of(),
                Set.of(),
                0,
                entry -> new QueueEntry(QUEUE, 0, attributes, entry.tags()));
        node.passes(Duration.ofMillis(1));
    }

    @Test
    void aQueueThatIsHeldPastItsRetentionIsRefusedAndNamedUntilItIsPurged() {
        node.cleanUp();
        write(CarryNode.JOBS);
        node.passes(Duration.ofMinutes(2));
        node.send("young", 0);
        node.cleanUp();

        assertThatThrownBy(() -> write(CarryNode.JOBS)).hasMessageContainingAll("past its retention", "'jobs'");
        write(new PartitionRef(0, 1, 0));

        purge();
        node.retention.watch();
        write(CarryNode.JOBS);
        assertThat(node.log().status().messages()).isZero();
    }

    @Test
    void aBacklogOnMostOfTheDiskIsRefusedBeforeItExpires() {
        diskBytes = node.log().status().sizeBytes() + 1_000;

        node.retention.watch();

        assertThatThrownBy(() -> write(CarryNode.JOBS)).hasMessageContainingAll("half of the disk", "'jobs'");
    }

    @Test
    void purgedMessagesStayUntilTheDiskIsShortAndALaterOneKeepsOnlyItself() {
        isShort = false;
        while (node.log().status().endOffset()
                        - node.log().sealedSegments().getLast().endOffset()
                != 2) {
            node.send("k", 0);
        }
        purge();
        Message later = node.send("later", 0);
        node.cleanUp();
        assertThat(node.first()).isZero();

        isShort = true;
        node.kill();
        node.cleanUp();

        assertThat(node.work(QUEUE)).containsExactly(later);
        assertThat(node.progress(QUEUE).lost()).isZero();
        assertThat(node.log().status().messages()).isZero();
    }

    @Test
    void aPurgeDeletesNothingThatAConsumerOrAReplayStillNeeds() {
        var reader = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 7);
        node.store.offsets.store(node.log().spec(), reader, 5);
        purge();
        node.cleanUp();
        assertThat(node.first()).isZero();

        node.resets.reset(CarryNode.name(QUEUE), "first", false, false, 0);
        node.store.offsets.delete(node.log().spec(), reader);
        node.cleanUp();
        assertThat(node.work(QUEUE)).hasSize(34);
    }
}
