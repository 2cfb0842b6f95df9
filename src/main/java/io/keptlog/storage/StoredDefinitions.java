// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.keptlog.domain.catalog.AppliedDefinitions;
import io.keptlog.domain.catalog.CatalogChange;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.UserEntry;
import java.util.List;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.util.StdConverter;

/** The change {@code definitions_applied} in the catalog's JSON. SNS topics are left out unless it has some, as in earlier formats. */
final class StoredDefinitions {
    private final transient CatalogChange.DefinitionsApplied rest;

    @JsonProperty
    private List<CatalogChange.SnsTopicSaved> snsTopics = List.of();

    @JsonCreator
    StoredDefinitions(
            List<CatalogChange.StreamCreated> streams,
            List<TopicEntry> topics,
            List<UserEntry> users,
            AppliedDefinitions applied) {
        rest = new CatalogChange.DefinitionsApplied(streams, topics, users, applied);
    }

    @JsonDeserialize(converter = FromStored.class)
    interface Converted {
        @JsonProperty
        @JsonInclude(JsonInclude.Include.NON_EMPTY)
        List<CatalogChange.SnsTopicSaved> snsTopics();
    }

    static final class FromStored extends StdConverter<StoredDefinitions, CatalogChange.DefinitionsApplied> {
        @Override
        public CatalogChange.DefinitionsApplied convert(StoredDefinitions stored) {
            CatalogChange.DefinitionsApplied rest = stored.rest;
            return new CatalogChange.DefinitionsApplied(
                    rest.streams(), rest.topics(), rest.users(), rest.applied(), stored.snsTopics);
        }
    }
}
