// SPDX-License-Identifier: Apache-2.0
package io.keptlog.service.retention;

import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.storage.OffsetStore;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns of the consumers for which retention will not wait in added partitions, because they have no offset there.
 * Retention cannot assume that they will come, because a consumer may read only its old partitions. Thread-safe.
 */
public final class UnprotectedConsumers {
    private static final Logger LOG = LoggerFactory.getLogger(UnprotectedConsumers.class);

    /** A warning in a header has at most 256 characters, and the rest of its sentence needs about 170. */
    private static final int NAMES_MAX_CHARS = 80;

    private final OffsetStore offsets;

    public UnprotectedConsumers(OffsetStore offsets) {
        this.offsets = offsets;
    }

    /**
     * @param topic before partitions are added
     * @param options those that the topic has afterwards
     */
    public List<ChangeWarnings.Notice> ofAddedPartitions(TopicEntry topic, TopicOptions options) {
        if (!options.hasRetention()) {
            return List.of();
        }
        Set<String> names = new TreeSet<>();
        try {
            topic.specs().stream()
                    .flatMap(partition -> offsets.list(partition).stream())
                    .flatMap(stored -> nameIfUnprotected(topic, stored.consumer()))
                    .forEach(names::add);
        } catch (KeptlogException e) {
            // A broken partition can be the very reason to add others.
            LOG.debug("The consumers of the topic '{}' cannot all be listed: {}", topic.name(), e.reason());
            names.add("the consumers whose offsets cannot be read now");
        }
        return names.isEmpty()
                ? List.of()
                : List.of(new ChangeWarnings.Notice(
                        ChangeWarnings.Code.CONSUMERS_UNPROTECTED,
                        "Retention will not wait for " + firstOf(names)
                                + " in the new partitions until they store an offset there. Make sure that they read"
                                + " those partitions too."));
    }

    private static Stream<String> nameIfUnprotected(TopicEntry topic, ConsumerKey consumer) {
        if (consumer.kind() == ConsumerKey.Kind.CONSUMER) {
            return Stream.of("consumer '" + consumer.label() + "'");
        }
        GroupEntry group = topic.groups().get(consumer.id());
        return group == null || group.protectsJobs() ? Stream.empty() : Stream.of("group '" + group.name() + "'");
    }

    private static String firstOf(Set<String> names) {
        var text = new StringBuilder();
        int left = names.size();
        for (String name : names) {
            if (!text.isEmpty() && text.length() + name.length() > NAMES_MAX_CHARS) {
                return text + " and " + left + " more";
            }
            text.append(text.isEmpty() ? "" : ", ").append(name);
            left--;
        }
        return text.toString();
    }
}
