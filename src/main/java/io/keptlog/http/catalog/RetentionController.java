// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.catalog;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.domain.catalog.TopicEntry.GroupEntry;
import io.keptlog.domain.catalog.TopicEntry.TopicOptions;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.WireValues.U64;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.TopicOption;
import io.keptlog.service.retention.Holder;
import io.keptlog.service.retention.RetentionPreview;
import io.keptlog.service.retention.RetentionPreview.Partition;
import io.keptlog.service.retention.RetentionPreview.Preview;
import io.keptlog.service.retention.RetentionPreview.Unprotected;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** What retention may delete from a topic, under its limits or under others. */
@Tag(name = "Topics")
@RestController
@ChecksExtras
class RetentionController {
    private static final String EXPIRY = "message_expiry";
    private static final String SIZE = "max_topic_size";
    private static final Extras.Known PARAMETERS = new Extras.Known(Set.of(EXPIRY, SIZE), List.of());
    private static final int HOLDERS_LISTED_MAX = 10;
    private static final int UNPROTECTED_LISTED_MAX = 100;

    private final CatalogService catalog;
    private final RetentionPreview previews;
    private final ResourceAccess resources;

    RetentionController(CatalogService catalog, RetentionPreview previews, ResourceAccess resources) {
        this.catalog = catalog;
        this.previews = previews;
        this.resources = resources;
    }

    @Operation(
            summary = "Count what retention may delete",
            description = "Needs read_topic; with other limits than the topic's own, manage_topic. It changes nothing."
                    + " The counts are upper bounds, because retention deletes only whole segments.")
    @GetMapping(ApiPaths.TOPIC + "/retention")
    RetentionReply previewRetention(
            HttpServletRequest http,
            @Parameter(description = "A time with its unit, or unlimited. Default: the topic's.", example = "7d")
                    @RequestParam(name = EXPIRY, required = false)
                    @Nullable
                    String expiry,
            @Parameter(description = "A size, or unlimited. Default: the topic's.", example = "10GiB")
                    @RequestParam(name = SIZE, required = false)
                    @Nullable
                    String size) {
        var changes = new HashMap<String, String>();
        if (expiry != null) {
            changes.put(EXPIRY, expiry);
        }
        if (size != null) {
            changes.put(SIZE, size);
        }
        // Other limits can make the topic's groups read far ahead, which a mere reader must not cause.
        Topic at = resources.topic(http, changes.isEmpty() ? AccessControl::readTopic : AccessControl::manageTopic);
        Extras.refuseAll(http, PARAMETERS);
        TopicEntry topic = catalog.topic(at.stream(), at.topic()).entry();
        TopicOptions limits = TopicOption.withTyped(topic.options(), changes);
        return RetentionReply.of(topic, limits, previews.of(topic, limits));
    }

    record RetentionReply(
            @Schema(description = "Microseconds. 18446744073709551615: unlimited.")
            U64 messageExpiry,

            @Schema(description = "Bytes. 18446744073709551615: unlimited.")
            U64 maxTopicSize,

            @Schema(description = "All messages of the topic.")
            long messages,

            @Schema(description = "The messages that are past these limits now.")
            long due,

            @Schema(
                    description = "Those of the due messages that no consumer or group protects. The jobs among"
                            + " them that wait or have a result are carried, and stay jobs.")
            long deletable,

            List<RetentionPartition> partitions,

            @Schema(description = "The IDs of the groups that protect their jobs even without a stored offset.")
            List<Integer> protectingGroups,

            @Schema(
                    description = "The other groups and consumers that lack a stored offset in some partitions."
                            + " Retention does not wait for them there.")
            List<UnprotectedReader> unprotected,

            @Schema(description = "Whether there are more unprotected readers than these 100.")
            boolean more) {
        static RetentionReply of(TopicEntry topic, TopicOptions limits, Preview preview) {
            return new RetentionReply(
                    new U64(limits.messageExpiryMicros()),
                    new U64(limits.maxTopicSizeBytes()),
                    sum(preview, Partition::messages),
                    sum(preview, Partition::due),
                    sum(preview, Partition::deletable),
                    preview.partitions().stream().map(RetentionPartition::of).toList(),
                    topic.groups().values().stream()
                            .filter(GroupEntry::protectsJobs)
                            .map(GroupEntry::id)
                            .toList(),
                    preview.unprotected().stream()
                            .limit(UNPROTECTED_LISTED_MAX)
                            .map(UnprotectedReader::of)
                            .toList(),
                    preview.unprotected().size() > UNPROTECTED_LISTED_MAX);
        }

        private static long sum(Preview preview, ToLongFunction<Partition> count) {
            return preview.partitions().stream().mapToLong(count).sum();
        }
    }

    record RetentionPartition(
            int partitionId,

            @Schema(description = "The offset of the oldest message.")
            U64 firstOffset,

            @Schema(description = "The messages before this offset are past the limits.")
            U64 dueEnd,

            @Schema(description = "The 10 slowest of those who protect some of these messages, the slowest first.")
            List<RetentionHolder> holders) {
        static RetentionPartition of(Partition partition) {
            return new RetentionPartition(
                    partition.id(),
                    new U64(partition.firstOffset()),
                    new U64(partition.dueEnd()),
                    partition.holders().stream()
                            .limit(HOLDERS_LISTED_MAX)
                            .map(RetentionHolder::of)
                            .toList());
        }
    }

    record RetentionHolder(
            long consumerId,

            @JsonInclude(JsonInclude.Include.NON_NULL) @Schema(example = "billing") @Nullable
            String consumerName,

            @Schema(description = "consumer or consumer_group.", example = "consumer")
            String consumerKind,

            @Schema(description = "It protects the messages from this offset on.")
            U64 offset) {
        static RetentionHolder of(Holder holder) {
            ConsumerKey key = Objects.requireNonNull(holder.consumer());
            return new RetentionHolder(
                    Integer.toUnsignedLong(key.id()),
                    key.name(),
                    WireValues.word(key.kind()),
                    new U64(holder.offset()));
        }
    }

    record UnprotectedReader(
            long consumerId,

            @JsonInclude(JsonInclude.Include.NON_NULL) @Schema(example = "billing") @Nullable
            String consumerName,

            @Schema(description = "consumer or consumer_group.", example = "consumer")
            String consumerKind,

            int partitionsWithoutOffset,

            @Schema(description = "The messages in those partitions.")
            long messages,

            @Schema(description = "Those of them that retention may delete now.")
            long deletable) {
        static UnprotectedReader of(Unprotected reader) {
            ConsumerKey key = reader.consumer();
            return new UnprotectedReader(
                    Integer.toUnsignedLong(key.id()),
                    key.name(),
                    WireValues.word(key.kind()),
                    reader.partitions(),
                    reader.messages(),
                    reader.deletable());
        }
    }
}
