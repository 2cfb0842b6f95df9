// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.groups;

import static io.keptlog.service.ServiceFixture.id;
import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.claims.steps.LetterOwner;
import io.keptlog.domain.PartitionSpec;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.Permissions;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.domain.claims.DeadLetterCopy;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.service.ServiceFixture;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The letters of releases before 0.5.0 have no stored owner, and yet keep the one that they had at the upgrade. */
class LetterOwnersTest {
    @AutoClose
    private final ServiceFixture fixture = new ServiceFixture();

    @BeforeEach
    void twoDeadLetterQueues() {
        fixture.catalogStore.change(state -> new CatalogChange.UserCreated(
                new UserEntry(0, 1, "root", "hash", true, 0, null, Permissions.ROOT, new TreeMap<>())));
        fixture.aTopic(1, Map.of());
        for (String name : List.of("dead", "other")) {
            int topicId = fixture.catalog
                    .createTopic(id(0), name, 1, ServiceFixture.settings(Map.of()))
                    .entry()
                    .id();
            fixture.groups.create(id(0), id(topicId), name, Map.of("queue", name), 0);
        }
    }

    @Test
    void aQueueKeepsThemWhenItsSourceNamesAnotherOneOrNone() {
        createSource("dead");

        redirect("other", "other");
        assertThat(ownerIn("dead")).isEqualTo(asOwner("dead"));
        assertThat(ownerIn("other")).isEqualTo(new LetterOwner.Source());

        redirect("", "");
        assertThat(ownerIn("dead")).isEqualTo(asOwner("dead"));
    }

    @Test
    void aQueueDoesNotGetThemByBeingNamedLater() {
        createSource("");

        redirect("dead", "dead");

        assertThat(ownerIn("dead")).isEqualTo(new LetterOwner.Source());
    }

    @Test
    void settingTheSameTargetAgainStoresNothing() {
        createSource("dead");

        redirect("dead", "dead");

        assertThat(queue("jobs").entry().attributes()).containsOnlyKeys(QueueEntry.DEAD_LETTER_QUEUE);
        assertThat(ownerIn("dead")).isEqualTo(asOwner("dead"));
    }

    private void createSource(String named) {
        fixture.groups.create(
                id(0), id(0), "jobs", Map.of("queue", "jobs", "dead_letter_topic", "dead"), 0, naming(named));
    }

    private void redirect(String topic, String named) {
        fixture.groups.update(
                queue("jobs").groupName(), Map.of("dead_letter_topic", topic), Set.of(), 0, naming(named));
    }

    private static UnaryOperator<QueueEntry> naming(String queue) {
        return entry -> entry.withAttribute(QueueEntry.DEAD_LETTER_QUEUE, queue);
    }

    private LetterOwner ownerIn(String name) {
        PartitionSpec partition = queue(name).topic().specs().getFirst();
        var place = new DeadLetterCopy.Partition(partition.ref().topicId(), 0, partition.incarnation());
        return LetterOwners.find(fixture.catalogStore, 0, queue("jobs").group(), place);
    }

    private LetterOwner asOwner(String name) {
        Queue queue = queue(name);
        return new LetterOwner.Queue(
                queue.topic().specs().getFirst(), queue.group().id());
    }

    private Queue queue(String name) {
        return Objects.requireNonNull(Queue.find(fixture.catalogStore.state(), 0, name));
    }
}
