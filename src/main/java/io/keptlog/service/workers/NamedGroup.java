// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimId;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.groups.ClaimService.GroupName;

/** A group as the catalog has it now. */
record NamedGroup(TopicEntry topic, GroupEntry entry) {
    static NamedGroup find(CatalogState state, GroupName name) {
        TopicEntry topic = CatalogLookup.topic(state, name.stream(), name.topic(), Missing.SPECIFIC);
        return new NamedGroup(topic, CatalogLookup.group(topic, name.group(), Missing.SPECIFIC));
    }

    ClaimId.Group id() {
        return new ClaimId.Group(topic.streamId(), topic.id(), entry.id(), entry.createdAtMicros());
    }
}
