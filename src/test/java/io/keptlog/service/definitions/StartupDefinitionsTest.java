// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.definitions;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Finding;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.service.definitions.StartupDefinitions.State;
import io.keptlog.storage.StoreNode;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;

/** Nodes that start with files, on one catalog. */
class StartupDefinitionsTest extends DefinitionsFixture {
    private static final String NEWER = FILE.replace("60s", "2m");

    @Autowired
    private DefinitionsService definitions;

    private StartupDefinitions start(String node, String text) {
        try (var start = new StartupDefinitions(definitions, catalog, CatalogLease.OF_ONE_NODE)) {
            start.apply(() -> file(text), shop + node);
            return start;
        }
    }

    @Test
    void nodesMayStartAtOnce() {
        List<CompletableFuture<StartupDefinitions>> starts = Stream.of("a", "b", "c")
                .map(node -> CompletableFuture.supplyAsync(() -> start(node, FILE), Thread::startVirtualThread))
                .toList();
        assertThat(starts)
                .allSatisfy(one -> assertThat(one.join().status().state()).isEqualTo(State.APPLIED));
        sqs().send("mails", "hello");
    }

    @Test
    void aFileThatAnEarlierReleaseHasAppliedProtectsItsGroupsWithoutOptions() {
        String text = "streams: {shop: {topics: {orders: {groups: {bare: }}}}}";
        start("a", text);
        TopicEntry topic = ordersTopic();
        catalog.change(state ->
                new CatalogChange.GroupUpdated(topic.streamId(), topic.id(), new TopicEntry.GroupEntry(0, 1, "bare")));

        start("a", text);

        assertThat(ordersTopic().groups().get(0).protectsJobs()).isTrue();
    }

    @Test
    void anUnchangedFileUndoesNothingButARollbackDoes() {
        start("a", FILE);
        start("b", FILE);
        start("a", NEWER);
        withToken().delete("/access-keys/main").expect(204);

        start("b", "# a comment\n" + FILE);
        start("new", FILE);
        assertThat(optionOfMails("lease")).isEqualTo("2m");

        apply("streams: {shop: {queues: {mails: {lease: 3m}}}}");
        start("b", NEWER);
        assertThat(optionOfMails("lease")).isEqualTo("3m");

        assertThat(start("a", FILE).status().problems())
                .singleElement()
                .asString()
                .contains("revoked");
        assertThat(optionOfMails("lease")).isEqualTo("1m");
        assertThat(withToken().get("/access-keys").json()).isEmpty();
    }

    @Test
    void warningsAreFindingsAlsoWhenTheFileIsNotAppliedAgain() {
        root.post("/streams", "{'name': '" + shop + "'}").expect(200);
        root.post("/streams/" + shop + "/topics", "{'name': '{{dead}}', 'partitions_count': 1}")
                .expect(200);
        String text = FILE.replace("0x1F", "'{{dead}}'");
        for (String node : List.of("a", "a", "b")) {
            assertThat(start(node, text).findings()).anySatisfy(finding -> {
                assertThat(finding.reason()).isEqualTo(Finding.Reason.DEFINITIONS_WARNING);
                assertThat(finding.text()).contains("taken literally");
            });
        }
        assertThat(start("a", FILE).findings()).isEmpty();
    }

    @Test
    void aNewValueOfAVariableIsAChange() {
        start("a", FILE);
        password = "another long password";
        start("a", FILE);
        root.as(web, password).get("/access-keys").expect(200);
        secret = UUID.randomUUID().toString();
        start("a", FILE);
        sqs().send("mails", "hello");
    }

    @Test
    void aStartDoesNotBringADeletedUserBack() {
        start("a", FILE);
        root.delete("/users/" + web).expect(204);
        for (int i = 0; i < 2; i++) {
            assertThat(start("a", NEWER).findings()).singleElement().asString().contains("not created again");
            root.get("/users/" + web).expect(404);
        }
        assertThat(optionOfMails("lease")).isEqualTo("2m");
    }

    @Test
    void aBadFileStopsOnlyAServerWithoutData() {
        start("a", FILE);
        for (String bad : List.of(NEWER.replace("persisted", "replicated"), "streams: [")) {
            assertThat(start("a", bad).findings()).singleElement().asString().contains("was not applied. Line");
        }
        assertThat(optionOfMails("lease")).isEqualTo("1m");
        try (var node = StoreNode.simulated();
                var empty = new StartupDefinitions(definitions, node.catalog, CatalogLease.OF_ONE_NODE)) {
            assertThatThrownBy(() -> empty.apply(() -> file("streams: ["), "")).hasMessageContaining("Line 1");
        }
    }

    @Test
    void aSubscriptionNeedsAttentionOnlyWhileItsQueueIsMissing() {
        String text = "streams: {shop: {queues: {late: }, sns_topics: {news: {subscriptions: {late: {}}}}}}";
        start("a", text);
        root.delete("/streams/" + shop + "/queues/late").expect(204);
        StartupDefinitions start = start("a", text);
        assertThat(findings()).singleElement().asString().contains("queue late");

        root.post("/streams/" + shop + "/queues", "{'name': 'late'}").expect(200, 201);
        assertThat(findings()).isEmpty();
        assertThat(start.findings()).isEmpty();
    }

    @Test
    void aPassingFailureIsTriedAgain() {
        start("a", FILE);
        var start = new StartupDefinitions(definitions, catalog, CatalogLease.OF_ONE_NODE);
        try (start) {
            start.apply(
                    () -> {
                        throw KeptlogException.retryable(ErrorCode.UPGRADE_IN_PROGRESS, "Not yet.", 1);
                    },
                    shop);
        }
        assertThat(start.status().state()).isEqualTo(State.RETRYING);
        start.retry(() -> file(NEWER), shop);
        assertThat(start.findings()).isEmpty();
        assertThat(optionOfMails("lease")).isEqualTo("2m");
    }
}
