// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.restore;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.IssuerKeys;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.domain.claims.QueueEntry;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RestoredCatalogTest {
    @Test
    void aQueueThatIsRestoredAloneKnowsWhichTopicsWereLeftOut() throws IOException {
        var queue = new GroupEntry(0, 1, "jobs", GroupOptions.QUEUE_DEFAULT.withQueue(new QueueEntry("jobs", 1)), true);
        CatalogState catalog = CatalogState.EMPTY
                .apply(new CatalogChange.StreamCreated(0, 1, "shop", Map.of()))
                .apply(new CatalogChange.TopicCreated(0, 0, 1, "jobs", TopicOptions.DEFAULT, List.of()))
                .apply(new CatalogChange.TopicCreated(0, 1, 1, "dead", TopicOptions.DEFAULT, List.of()))
                .apply(new CatalogChange.GroupCreated(0, 0, queue));
        var only = new RestoreRequest.Topic(new Identifier.Name("shop"), new Identifier.Name("jobs"));

        QueueEntry alone = queueIn(RestoredCatalog.of(catalog, only, 0, Instant.EPOCH));

        assertThat(alone.wasRestoredWithout(1)).isTrue();
        assertThat(alone.wasRestoredWithout(2)).isFalse();
        assertThat(queueIn(RestoredCatalog.of(catalog, null, 0, Instant.EPOCH)).wasRestoredWithout(1))
                .isFalse();
    }

    @Test
    void aRestoredServerNeedsNoIssuerToCheckTokens() throws IOException {
        var keys = new IssuerKeys("https://login.example.com", "{}");
        CatalogState catalog = CatalogState.EMPTY.apply(new CatalogChange.IssuerKeysFetched("company", keys));

        assertThat(RestoredCatalog.of(catalog, null, 0, Instant.EPOCH).issuerKeys())
                .containsEntry("company", keys);
    }

    private static QueueEntry queueIn(CatalogState state) {
        return state.findTopic(0, 0).groups().get(0).options().queue();
    }
}
