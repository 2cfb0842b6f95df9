// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.workers;

import io.keptlog.domain.catalog.CatalogState;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.claims.ClaimId;
import io.keptlog.service.CatalogLookup;
import io.keptlog.service.CatalogLookup.Missing;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.storage.Catalog;
import java.io.IOException;
import java.io.UncheckedIOException;
import org.jspecify.annotations.Nullable;

/** A group as the catalog has it now. */
record NamedGroup(TopicEntry topic, GroupEntry entry) {
    static NamedGroup find(CatalogState state, GroupName name) {
        TopicEntry topic = CatalogLookup.topic(state, name.stream(), name.topic(), Missing.SPECIFIC);
        return new NamedGroup(topic, CatalogLookup.group(topic, name.group(), Missing.SPECIFIC));
    }

    ClaimId.Group id() {
        return new ClaimId.Group(topic.streamId(), topic.id(), entry.id(), entry.createdAtMicros());
    }

    /** Returns null if the group was deleted. */
    static @Nullable NamedGroup find(CatalogState state, int streamId, int topicId, int groupId) {
        TopicEntry topic = state.findTopic(streamId, topicId);
        GroupEntry entry = topic == null ? null : topic.groups().get(groupId);
        return topic == null || entry == null ? null : new NamedGroup(topic, entry);
    }

    /** The group's name in {@link DetailFiles}. A purge gives the first partition a new incarnation, and so the group a new name. */
    String fileName() {
        long incarnation = topic.partitions().isEmpty()
                ? 0
                : CatalogLookup.partition(topic, 0).incarnation();
        return topic.streamId() + "-" + topic.id() + "-" + entry.id() + "-" + entry.createdAtMicros() + "-"
                + Long.toUnsignedString(incarnation);
    }

    /** Deletes the details of deleted groups and purged topics, and old ones. */
    static void cleanUp(DetailFiles files, Catalog catalog, long nowMillis) {
        if (catalog.damage() != null) {
            return;
        }
        try {
            files.cleanUp(name -> !exists(catalog.state(), name), nowMillis);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static boolean exists(CatalogState state, String fileName) {
        String[] ids = fileName.split("-");
        NamedGroup group = fileName.matches("(\\d{1,9}-){3}.*")
                ? find(state, Integer.parseInt(ids[0]), Integer.parseInt(ids[1]), Integer.parseInt(ids[2]))
                : null;
        return group != null && group.fileName().equals(fileName);
    }
}
