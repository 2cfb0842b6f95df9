// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.catalog;

import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.WireValues.OptionText;
import io.keptlog.http.WireValues.U64;
import io.keptlog.http.catalog.PartitionController.PartitionReply;
import io.keptlog.http.edge.LazyList;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.FlatUpdate;
import io.keptlog.http.extras.RouteExtras;
import io.keptlog.http.extras.SentByIggy;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.ChangeWarnings;
import io.keptlog.service.Micros;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.CatalogService.TopicView;
import io.keptlog.service.catalog.TopicOption.OptionValue;
import io.keptlog.service.catalog.TopicOption.TopicSettings;
import io.keptlog.service.groups.GroupService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.Valid;
import jakarta.validation.constraints.NotNull;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import tools.jackson.databind.JsonNode;

/** Topics of a stream. */
@Tag(name = "Topics")
@RestController
@RequestMapping("/streams/{stream_id}/topics")
public class TopicController {
    private static final String NOT_COMPRESSED = "none or gzip. It is only remembered; stored_compression compresses.";

    private final CatalogService catalog;
    private final GroupService groups;
    private final ResourceAccess resources;
    private final AccessControl access;
    private final InstantSource clock;

    TopicController(
            CatalogService catalog,
            GroupService groups,
            ResourceAccess resources,
            AccessControl access,
            InstantSource clock) {
        this.groups = groups;
        this.access = access;
        this.catalog = catalog;
        this.resources = resources;
        this.clock = clock;
    }

    @Operation(
            summary = "List the topics of a stream",
            description = "Needs read_topics. As in Iggy, the list is empty if the stream does not exist.")
    @GetMapping
    List<TopicReply> listTopics(@PathVariable("stream_id") String stream) {
        Identifier id = resources.stream(stream, AccessControl::readTopics);
        return LazyList.of(catalog.topics(id), TopicReply::of);
    }

    @Operation(
            summary = "Create a topic",
            description = "Needs manage_topics. The topic's durability and other storage options are set here and"
                    + " cannot be changed later; the reply lists all of them. The topic is on stable storage and"
                    + " ready for use when the reply arrives.")
    @PostMapping
    @ChecksExtras
    TopicDetailsReply createTopic(
            @PathVariable("stream_id") String stream,
            @Valid @RequestBody CreateTopic request,
            HttpServletRequest http,
            HttpServletResponse response) {
        Identifier id = resources.stream(stream, AccessControl::createTopic);
        TopicSettings settings = request.settings();
        RouteExtras.check(http, response, () -> CatalogExtras.ofTopic(catalog, settings, () -> catalog.copies(id)));
        TopicView created = catalog.createTopic(
                id, request.name(), Objects.requireNonNullElse(request.partitionsCount(), 1L), settings);
        warn(created, settings, http, response);
        Warning.addEach(response, ChangeWarnings.ofName(request.name()));
        return TopicDetailsReply.of(created, clock);
    }

    /** Says where the topic differs from what the request says, or probably means. */
    private static void warn(
            TopicView topic, TopicSettings settings, HttpServletRequest http, HttpServletResponse response) {
        JsonNode body = RouteExtras.body(http);
        if (differs(body.path("replication_factor"), topic.copies())) {
            Warning.IGNORED.add(
                    response,
                    "The member 'replication_factor' has no effect: the topic has " + topic.copies()
                            + (topic.copies() == 1 ? " copy" : " copies")
                            + " of each message. In a cluster, the stream's option write_quorum sets the number.");
        }
        if (differs(body.path("partitions_count"), topic.partitions().size())) {
            Warning.IGNORED.add(
                    response,
                    "The member 'partitions_count' has no effect here: the topic keeps "
                            + topic.partitions().size()
                            + ". Add or remove partitions at the topic's path /partitions.");
        }
        settings.members().forEach((key, value) -> {
            String option = settings.options().get(key);
            if (option != null
                    && !value.equals("0")
                    && !value.equals(option)
                    && topic.options().stream()
                            .noneMatch(o -> o.key().equals(key) && o.value().equals(value))) {
                Warning.IGNORED.add(response, "The member '" + key + "' has no effect, because 'options' sets it too.");
            }
        });
        Warning.addEach(
                response, ChangeWarnings.ofTopic(topic.entry().options(), settings.members(), settings.options()));
    }

    private static boolean differs(JsonNode sent, int effective) {
        return !sent.isMissingNode() && !sent.isNull() && sent.asInt(-1) != effective;
    }

    @Operation(summary = "Get a topic by id or name", description = "Needs read_topic or manage_jobs.")
    @GetMapping("/{topic_id}")
    TopicDetailsReply getTopic(HttpServletRequest http, HttpServletResponse response) {
        Topic at = resources.topic(http, AccessControl::readGroups);
        TopicView topic = catalog.topic(at.stream(), at.topic());
        ReplyHeader.PURGE_TAG.set(response, PurgeCondition.tag(List.of(topic.entry())));
        return TopicDetailsReply.of(topic, clock);
    }

    @Operation(
            summary = "Change a topic's name, expiry or size limit",
            description =
                    "Needs manage_topic. Absent members stay unchanged; reset returns options to their default. An"
                            + " option that can only be set on creation is refused, and nothing changes.")
    @PutMapping("/{topic_id}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void updateTopic(HttpServletRequest http, @Valid @RequestBody UpdateTopic request, HttpServletResponse response) {
        Topic at = resources.topic(http, AccessControl::manageTopic);
        TopicSettings settings = request.settings();
        if (request.name() != null) {
            groups.requireMayRenameTopic(
                    at.stream(), at.topic(), request.name(), access.caller().userId());
        }
        warn(catalog.updateTopic(at.stream(), at.topic(), request.name(), settings), settings, http, response);
        Warning.addEach(response, ChangeWarnings.ofName(request.name()));
    }

    @Operation(
            summary = "Delete a topic",
            description = "Needs manage_topic. The deletion is on stable storage when the reply arrives; disk space is"
                    + " freed in the background.")
    @DeleteMapping("/{topic_id}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    @ChecksExtras
    void deleteTopic(HttpServletRequest http, HttpServletResponse response) {
        Topic at = resources.topic(http, AccessControl::manageTopic);
        RouteExtras.check(
                http,
                response,
                () -> DeletionExtras.ofTopic(
                        catalog.topic(at.stream(), at.topic()).entry()));
        catalog.deleteTopic(at.stream(), at.topic());
    }

    @Operation(
            summary = "Delete all messages of a topic",
            description = "Needs manage_topic. Deletes all messages and stored offsets; offsets start at 0 again.")
    @DeleteMapping("/{topic_id}/purge")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    @ChecksExtras
    void purgeTopic(
            @Parameter(description = PurgeCondition.IF_MATCH)
                    @RequestHeader(name = HttpHeaders.IF_MATCH, required = false)
                    @Nullable
                    String ifMatch,
            HttpServletRequest http,
            HttpServletResponse response) {
        Topic at = resources.topic(http, AccessControl::manageTopic);
        RouteExtras.check(
                http,
                response,
                () -> DeletionExtras.ofTopic(
                        catalog.topic(at.stream(), at.topic()).entry()));
        catalog.purgeTopic(at.stream(), at.topic(), PurgeCondition.of("topic", ifMatch));
    }

    @Schema(description = "A new topic. Unknown options are refused.")
    @SentByIggy("replication_factor")
    public record CreateTopic(
            @NotNull @Schema(description = "1 to 255 bytes of UTF-8, without control characters.", example = "events")
            String name,

            @Schema(description = "0 to 1000. Default 1.", example = "1") @Nullable
            Long partitionsCount,

            @Schema(description = NOT_COMPRESSED, example = "none") @Nullable
            String compressionAlgorithm,

            @Schema(
                    description =
                            "Retention in microseconds. 0: the server's default. 18446744073709551615:" + " unlimited.",
                    example = "0")
            @Nullable
            U64 messageExpiry,

            @Schema(description = "Bytes. 0: the server's default. 18446744073709551615: unlimited.", example = "0")
            @Nullable
            U64 maxTopicSize,

            @Schema(
                    description =
                            "Options by key; see GET /options/topic. They take precedence over the members" + " above.",
                    example = "{\"durability\": \"persisted\", \"segment_size\": \"128 MiB\"}")
            @Nullable
            Map<String, @NotNull OptionText> options) {
        public TopicSettings settings() {
            Map<String, String> members = new HashMap<>();
            if (compressionAlgorithm != null) {
                members.put("compression_algorithm", compressionAlgorithm);
            }
            if (messageExpiry != null) {
                members.put("message_expiry", messageExpiry.value().toString());
            }
            if (maxTopicSize != null) {
                members.put("max_topic_size", maxTopicSize.value().toString());
            }
            return new TopicSettings(members, OptionText.texts(options));
        }
    }

    public record TopicDetailsReply(
            @JsonUnwrapped TopicReply topic,

            @Schema(
                    description =
                            "Microseconds. How far back retries are recognised: idempotency_window, or less if memory was short.")
            U64 idempotencyReach,

            List<PartitionReply> partitions) {
        public static TopicDetailsReply of(TopicView view, InstantSource clock) {
            return new TopicDetailsReply(
                    TopicReply.of(view),
                    new U64(view.idempotencyReachMicros(Micros.now(clock))),
                    LazyList.of(view.partitions(), PartitionReply::of));
        }
    }

    @Schema(description = "Changes, each a member of its own. Null or absent members stay unchanged.")
    @FlatUpdate
    @SentByIggy({"stream_id", "topic_id", "partitions_count", "replication_factor"})
    public record UpdateTopic(
            @Schema(example = "events") @Nullable String name,

            @Schema(description = NOT_COMPRESSED, example = "none") @Nullable
            String compressionAlgorithm,

            @Schema(description = "Microseconds or a time. 0: the server's default.", example = "604800000000")
            @Nullable
            OptionText messageExpiry,

            @Schema(description = "Bytes or a size. 0: the server's default.", example = "10737418240") @Nullable
            OptionText maxTopicSize,

            @Schema(description = "The same options once more, for older clients.", example = "{}") @Nullable
            Map<String, @NotNull OptionText> options,

            @Schema(description = "Keys of options that return to their default.", example = "[]") @Nullable
            Set<@NotNull String> reset,

            @Schema(hidden = true) @JsonAnySetter @Nullable Map<String, @Nullable OptionText> others) {
        /** @throws KeptlogException INVALID_COMMAND: there is nothing to change */
        public TopicSettings settings() {
            Map<String, String> members = OptionText.texts(others);
            List.of(UpdateTopic.class.getAnnotation(SentByIggy.class).value()).forEach(members::remove);
            if (compressionAlgorithm != null) {
                members.put("compression_algorithm", compressionAlgorithm);
            }
            if (messageExpiry != null) {
                members.put("message_expiry", messageExpiry.text());
            }
            if (maxTopicSize != null) {
                members.put("max_topic_size", maxTopicSize.text());
            }
            var settings = new TopicSettings(members, OptionText.texts(options), reset == null ? Set.of() : reset);
            if (name == null && settings.isEmpty()) {
                throw new KeptlogException(ErrorCode.INVALID_COMMAND, "The body names nothing to change.");
            }
            return settings;
        }
    }

    @Schema(description = "The value in effect, and whether a client set it.")
    public record OptionReply(
            @Schema(example = "persisted") String value,

            @Schema(description = "string, bool, uint32 or uint64.", example = "string")
            String kind,

            boolean explicit,

            @Schema(
                    description =
                            "Only for an option of a group that a worker's code or a definitions file has set: code or file.")
            @JsonInclude(JsonInclude.Include.NON_NULL)
            @Nullable
            String declaredBy) {
        /** By key, in the order of GET /options. */
        public static Map<String, OptionReply> of(List<OptionValue> options) {
            Map<String, OptionReply> replies = new LinkedHashMap<>();
            options.forEach(
                    o -> replies.put(o.key(), new OptionReply(o.value(), o.kind(), o.explicit(), o.declaredBy())));
            return replies;
        }
    }

    public record TopicReply(
            int id,

            @Schema(description = "Microseconds since the epoch.")
            U64 createdAt,

            @Schema(example = "events") String name,

            @Schema(description = "As stored.", example = "1.2 MB")
            String size,

            @Schema(description = "What the size would be without stored_compression.", example = "1.2 MB")
            String originalSize,

            @Schema(description = "Retention in microseconds. 18446744073709551615: unlimited.")
            U64 messageExpiry,

            @Schema(example = "none") String compressionAlgorithm,

            @Schema(description = "Bytes. 18446744073709551615: unlimited.")
            U64 maxTopicSize,

            @Schema(description = "Copies of each message: 1 on a single node, the stream's write_quorum in a cluster.")
            int replicationFactor,

            U64 messagesCount,

            @JsonInclude(JsonInclude.Include.NON_NULL)
            @Schema(
                    description =
                            "Of the jobs that have outlived retention, because they wait or have a result. Absent if there are none. size and messages_count leave them out.",
                    example = "1.2 MB")
            @Nullable
            String carriedSize,

            int partitionsCount,

            @Schema(description = "All options in effect, by key.")
            Map<String, OptionReply> options) {
        public static TopicReply of(TopicView view) {
            return new TopicReply(
                    view.entry().id(),
                    new U64(view.entry().createdAtMicros()),
                    view.entry().name(),
                    WireValues.size(view.sizeBytes()),
                    WireValues.size(view.originalSizeBytes()),
                    new U64(view.entry().options().messageExpiryMicros()),
                    view.entry().options().compression().wireName(),
                    new U64(view.entry().options().maxTopicSizeBytes()),
                    view.copies(),
                    new U64(view.messages()),
                    view.carriedBytes() == 0 ? null : WireValues.size(view.carriedBytes()),
                    view.partitions().size(),
                    OptionReply.of(view.options()));
        }
    }
}
