// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.catalog;

import static io.keptlog.service.ServiceFixture.batch;
import static io.keptlog.service.ServiceFixture.id;
import static io.keptlog.service.ServiceFixture.settings;
import static io.keptlog.storage.TestLogs.soon;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.service.Refusal;
import io.keptlog.service.ServiceFixture;
import io.keptlog.service.catalog.CatalogService.PartitionView;
import io.keptlog.service.catalog.CatalogService.TopicView;
import io.keptlog.service.send.ProduceService.Partitioning;
import io.keptlog.storage.file.InterceptedFiles.Call;
import io.keptlog.system.harness.Await;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CatalogServiceTest {
    @AutoClose
    private final ServiceFixture server = new ServiceFixture();

    @Test
    void idsStartAtZeroAndAreNeverReused() {
        assertThat(server.catalog.createStream("a", Map.of()).entry().id()).isZero();
        assertThat(server.catalog.createStream("b", Map.of()).entry().id()).isEqualTo(1);
        server.catalog.deleteStream(new Identifier.Name("b"));
        assertThat(server.catalog.createStream("b", Map.of()).entry().id()).isEqualTo(2);
    }

    @Test
    void namesAreUniqueAmongStreamsAndWithinAStream() {
        server.catalog.createStream("a", Map.of());
        server.catalog.createStream("b", Map.of());
        KeptlogException refusal =
                Refusal.expect(ErrorCode.STREAM_NAME_ALREADY_EXISTS, () -> server.catalog.createStream("a", Map.of()));
        assertThat(refusal.field()).isEqualTo("name");
        assertThat(refusal.reason()).contains("'a'");
        Refusal.expect(
                ErrorCode.STREAM_NAME_ALREADY_EXISTS,
                () -> server.catalog.updateStream(id(1), "a", Map.of(), Set.of()));
        server.catalog.updateStream(id(1), "b", Map.of(), Set.of());
        server.catalog.createTopic(id(0), "t", 1, settings(Map.of()));
        server.catalog.createTopic(id(1), "t", 1, settings(Map.of()));
        Refusal.expect(
                ErrorCode.TOPIC_NAME_ALREADY_EXISTS,
                () -> server.catalog.createTopic(id(0), "t", 1, settings(Map.of())));
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "tab\there", "nul\0", "\u0085", "\ud800"})
    void invalidNamesAreRefused(String name) {
        Refusal.expect(ErrorCode.INVALID_STREAM_NAME, () -> server.catalog.createStream(name, Map.of()));
    }

    @ParameterizedTest
    @ValueSource(strings = {"..", "a/b", "%2F", ";x", " trailing ", "7", "\u00e9", "e\u0301", "\ud83d\ude00"})
    void anyOtherNameFindsItsStreamUnchanged(String name) {
        server.catalog.createStream(name, Map.of());
        assertThat(server.catalog.stream(new Identifier.Name(name)).entry().name())
                .isEqualTo(name);
    }

    @Test
    void namesHaveAtMost255Bytes() {
        server.catalog.createStream("é".repeat(127), Map.of());
        Refusal.expect(ErrorCode.INVALID_STREAM_NAME, () -> server.catalog.createStream("é".repeat(128), Map.of()));
    }

    @Test
    void clusterOptionsAreRefusedOnASingleNodeWithTheReason() {
        KeptlogException refusal = Refusal.expect(
                ErrorCode.UNSUPPORTED_OPTION_KEY, () -> server.catalog.createStream("a", Map.of("ack_quorum", "2")));
        assertThat(refusal.reason()).contains("ack_quorum").contains("keptlog.cluster.metadata-uri");
        assertThat(server.catalog.streams()).isEmpty();
    }

    @Test
    void changesReportWhatIsMissingAndReadsReportNotFound() {
        assertThat(Refusal.expect(ErrorCode.STREAM_ID_NOT_FOUND, () -> server.catalog.deleteStream(id(9)))
                        .field())
                .isEqualTo("stream_id");
        Refusal.expect(ErrorCode.NOT_FOUND, () -> server.catalog.stream(id(9)));
        assertThat(server.catalog.topics(id(9))).isEmpty();
        server.catalog.createStream("a", Map.of());
        assertThat(Refusal.expect(ErrorCode.TOPIC_ID_NOT_FOUND, () -> server.catalog.deleteTopic(id(0), id(9)))
                        .field())
                .isEqualTo("topic_id");
        Refusal.expect(ErrorCode.NOT_FOUND, () -> server.catalog.topic(id(0), id(9)));
    }

    @Test
    void aRefusedUpdateChangesNothing() {
        server.aTopic(1, Map.of());
        CatalogState before = server.catalogStore.state();
        Refusal.expect(
                ErrorCode.UNSUPPORTED_OPTION_KEY,
                () -> server.catalog.updateTopic(
                        id(0),
                        id(0),
                        "renamed",
                        settings(Map.of("message_expiry", "7 days", "durability", "replicated"))));
        assertThat(server.catalogStore.state()).isSameAs(before);
    }

    @Test
    void aNewTopicCanBeUsedAtOnceAndEachPartitionHasItsOwnIncarnation() {
        TopicView topic = server.aTopic(3, Map.of());
        assertThat(topic.entry().specs())
                .extracting(PartitionSpec::incarnation)
                .doesNotContain(0L)
                .doesNotHaveDuplicates();
        assertThat(topic.partitions()).extracting(PartitionView::segments).containsExactly(1, 1, 1);
        for (int p = 0; p < 3; p++) {
            assertThat(server.log(p)).isNotNull();
        }
    }

    @Test
    void aRequestForATopicWaitsUntilItsLogIsOpen() throws ExecutionException, InterruptedException, TimeoutException {
        server.catalog.createStream("orders", Map.of());
        var opening = server.files.hold(Call.RENAME, server.directory(0)::equals);
        var created =
                CompletableFuture.runAsync(() -> server.catalog.createTopic(id(0), "events", 1, settings(Map.of())));
        opening.awaitArrival();
        PartitionSpec spec = server.catalogStore.state().findTopic(0, 0).specs().getFirst();
        ErrorCode timeout = ErrorCode.PARTITION_READ_TIMEOUT;
        Refusal.expect(timeout, () -> server.openLogs.find(spec, Deadline.inMillis(1), timeout));
        opening.release();
        assertThat(server.openLogs.find(spec, soon(), timeout)).isNotNull().isSameAs(server.log(0));
        created.get(30, TimeUnit.SECONDS);
    }

    @Test
    void partitionsThatTheCatalogRefusesAreDiscarded() {
        server.catalog.createStream("orders", Map.of());
        server.catalog.createTopic(id(0), "events", 1, settings(Map.of()));
        Refusal.expect(
                ErrorCode.TOPIC_NAME_ALREADY_EXISTS,
                () -> server.catalog.createTopic(id(0), "events", 1, settings(Map.of())));
        assertThat(server.catalog.topics(id(0))).hasSize(1);
        assertThat(server.logs.all()).hasSize(1);
    }

    @Test
    void partitionCountsAreLimited() {
        server.catalog.createStream("orders", Map.of());
        Refusal.expect(
                ErrorCode.TOO_MANY_PARTITIONS, () -> server.catalog.createTopic(id(0), "t", 1001, settings(Map.of())));
        server.catalog.createTopic(id(0), "t", 0, settings(Map.of()));
        Refusal.expect(
                ErrorCode.TOO_MANY_PARTITIONS,
                () -> server.catalog.addPartitions(id(0), id(0), 0, (resized, newCount) -> {}));
        Refusal.expect(
                ErrorCode.TOO_MANY_PARTITIONS,
                () -> server.catalog.addPartitions(id(0), id(0), 1001, (resized, newCount) -> {}));
        server.catalog.addPartitions(id(0), id(0), 2, (resized, newCount) -> {});
        Refusal.expect(
                ErrorCode.INVALID_PARTITIONS_COUNT,
                () -> server.catalog.removePartitions(id(0), id(0), 3, (resized, newCount) -> {}));
        server.catalog.removePartitions(id(0), id(0), 1, (resized, newCount) -> {});
        assertThat(server.catalog.topic(id(0), id(0)).partitions()).hasSize(1);
    }

    @Test
    void aPartitionThatIsAddedAgainIsEmptyAndHasNoOffsets() {
        server.aTopic(2, Map.of());
        server.produce.produce(id(0), id(0), new Partitioning.PartitionId(1), batch("old"), null);
        PartitionSpec old = server.log(1).spec();
        server.offsetStore.store(old, new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1), 0);
        server.catalog.removePartitions(id(0), id(0), 1, (resized, newCount) -> {});
        server.catalog.addPartitions(id(0), id(0), 1, (resized, newCount) -> {});
        assertThat(server.log(1).spec().incarnation()).isNotEqualTo(old.incarnation());
        assertThat(server.log(1).status().endOffset()).isZero();
        server.removals.sweep();
        assertThat(server.log(1)).isNotNull();
        assertThat(server.offsetStore.list(old)).isEmpty();
        assertThat(server.catalogStore.state().removals()).isEmpty();
    }

    @Test
    void purgingATopicDeletesItsMessagesAndOffsets() {
        server.aTopic(1, Map.of());
        server.produce("a", "b");
        var consumer = new ConsumerKey(ConsumerKey.Kind.CONSUMER, 1);
        server.offsetStore.store(server.log(0).spec(), consumer, 1);
        server.catalog.purgeTopic(id(0), id(0));
        assertThat(server.catalog.topic(id(0), id(0)).messages()).isZero();
        assertThat(server.offsetStore.get(server.log(0).spec(), consumer)).isEmpty();
        server.produce("c");
        assertThat(server.log(0).status().endOffset()).isEqualTo(1);
    }

    @Test
    void purgingAStreamEmptiesAllTopicsInOneChange() {
        server.aTopic(2, Map.of());
        server.catalog.createTopic(id(0), "other", 1, settings(Map.of()));
        var journal = server.node.catalog.feed();
        journal.take();
        server.catalog.purgeStream(id(0), topics -> {});
        assertThat(journal.take().records()).hasSize(1);
        assertThat(server.catalogStore.state().removals()).hasSize(3);
    }

    @Test
    void aDeletionIsRecordedFirstAndTheFilesAreRemovedLater() {
        server.aTopic(2, Map.of());
        var directories = List.of(server.directory(0), server.directory(1));
        server.catalog.deleteTopic(id(0), id(0));
        assertThat(server.catalogStore.state().removals()).hasSize(2);
        assertThat(server.logs.all()).hasSize(2);
        assertThat(directories).allMatch(server.disk::exists);
        server.removals.sweep();
        assertThat(server.logs.all()).isEmpty();
        assertThat(server.catalogStore.state().removals()).isEmpty();
        assertThat(directories).noneMatch(server.disk::exists);
    }

    @Test
    void deletedPartitionsAreRemovedInTheBackground() throws InterruptedException {
        server.aTopic(1, Map.of());
        server.removals.start();
        server.catalog.deleteStream(id(0));
        Await.until(
                "the partitions are removed",
                ServiceFixture.TIMEOUT,
                () -> server.catalogStore.state().removals().isEmpty());
        server.removals.close();
        assertThat(server.logs.all()).isEmpty();
    }
}
