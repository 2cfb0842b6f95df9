// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.read;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ConsumerKey;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.PartitionContext;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.http.FindingReply;
import io.keptlog.http.LagReply;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.WireValues.U64;
import io.keptlog.http.catalog.PartitionController.ContextBody;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.RouteExtras;
import io.keptlog.http.extras.Setting;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.groups.ClaimService.GroupName;
import io.keptlog.service.groups.GroupService;
import io.keptlog.service.groups.LagService;
import io.keptlog.service.read.OffsetService;
import io.keptlog.service.status.GroupAttention;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.Valid;
import jakarta.validation.constraints.Max;
import jakarta.validation.constraints.Min;
import jakarta.validation.constraints.NotNull;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** Consumer offsets and lag. The default is consumer 1 and partition 0. */
@Tag(name = "Consumer offsets")
@RestController
@RequestMapping("/streams/{stream_id}/topics/{topic_id}")
public class OffsetController {
    private static final String CONSUMER_ID = "consumer_id";
    private static final String CONSUMER_KIND = "consumer_kind";
    private static final Identifier DEFAULT_CONSUMER = new Identifier.Numeric(1);

    private final OffsetService offsets;
    private final CatalogService catalog;
    private final GroupService groups;
    private final LagService lags;
    private final AccessControl access;
    private final ResourceAccess resources;

    OffsetController(
            OffsetService offsets,
            CatalogService catalog,
            GroupService groups,
            LagService lags,
            AccessControl access,
            ResourceAccess resources) {
        this.groups = groups;
        this.lags = lags;
        this.access = access;
        this.catalog = catalog;
        this.offsets = offsets;
        this.resources = resources;
    }

    @Operation(
            summary = "Store an offset",
            description = "Needs read_topic or poll_messages. 204 means that the offset is stored as the topic's"
                    + " consumer_offset_durability promises. A lower offset rewinds the consumer."
                    + " For a group that protects its jobs, it needs poll_messages, and manage_topic if the group has options."
                    + " A queue, or a group that has claimed, gets 409.")
    @CatalogUse.Declared(CatalogUse.READ)
    @PutMapping("/consumer-offsets")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    @ChecksExtras
    void storeConsumerOffset(
            HttpServletRequest http, HttpServletResponse response, @Valid @RequestBody StoreOffset request) {
        Identifier consumer = request.consumerId() == null
                ? DEFAULT_CONSUMER
                : request.consumerId().identifier();
        long partition = request.partitionId() == null ? 0 : request.partitionId();
        var place = place(
                http,
                response,
                request.consumerKind(),
                consumer,
                partition,
                request.context() == null ? null : request.context().context());

        offsets.store(place, request.offset().bits());
    }

    @Operation(
            summary = "Get a stored offset",
            description =
                    "Needs read_topic or poll_messages. 404 when this consumer has not stored an offset for this partition.")
    @GetMapping("/consumer-offsets")
    @ChecksExtras
    OffsetReply getConsumerOffset(
            HttpServletRequest http,
            HttpServletResponse response,
            @Parameter(description = "Number or name. Default 1.", example = "billing")
                    @RequestParam(name = CONSUMER_ID, required = false)
                    @Nullable
                    String consumerId,
            @Parameter(description = "consumer (default) or consumer_group.", example = "consumer")
                    @RequestParam(name = CONSUMER_KIND, required = false)
                    @Nullable
                    String consumerKind,
            @Parameter(description = "Default 0.", example = "0")
                    @RequestParam(name = "partition_id", required = false)
                    @Nullable
                    String partitionId) {
        Identifier consumer = consumerId == null ? DEFAULT_CONSUMER : Identifier.parse(consumerId, CONSUMER_ID);
        long partition = WireValues.u32(partitionId, "partition_id", 0);
        return OffsetReply.of(offsets.get(place(http, response, consumerKind, consumer, partition, null)));
    }

    @Operation(
            summary = "Delete a stored offset",
            description =
                    "Needs read_topic or poll_messages. 204 means that the deletion is as durable as the topic's"
                            + " consumer_offset_durability promises."
                            + " For a group that protects its jobs, it needs manage_topic. A queue, or a group that has claimed, gets 409.")
    @CatalogUse.Declared(CatalogUse.READ)
    @DeleteMapping("/consumer-offsets/{consumer_id}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    @ChecksExtras
    void deleteConsumerOffset(
            HttpServletRequest http,
            HttpServletResponse response,
            @PathVariable(CONSUMER_ID) String consumerId,
            @Parameter(description = "consumer (default) or consumer_group.", example = "consumer")
                    @RequestParam(name = CONSUMER_KIND, required = false)
                    @Nullable
                    String consumerKind,
            @Parameter(description = "Default 0.", example = "0")
                    @RequestParam(name = "partition_id", required = false)
                    @Nullable
                    String partitionId) {
        long partition = WireValues.u32(partitionId, "partition_id", 0);
        offsets.delete(place(http, response, consumerKind, Identifier.parse(consumerId, CONSUMER_ID), partition, null));
    }

    @Operation(
            summary = "List the consumers of a topic and their lag",
            description = "Needs read_topic. Lists every consumer that has a stored offset, with the number of"
                    + " messages it still has to read.")
    @GetMapping("/consumers")
    ConsumersReply listConsumers(HttpServletRequest http) {
        Topic at = resources.topic(http, AccessControl::readTopic);
        OffsetService.Positions positions = offsets.list(at.stream(), at.topic());
        List<ConsumerKey> consumers = positions.positions().stream()
                .map(OffsetService.Position::consumer)
                .distinct()
                .toList();
        return ConsumersReply.of(positions, lags.of(at.stream(), at.topic(), consumers));
    }

    /** Also checks the caller's permission, and the request's extras. */
    private OffsetService.Place place(
            HttpServletRequest http,
            HttpServletResponse response,
            @Nullable String consumerKind,
            Identifier consumer,
            long partition,
            @Nullable PartitionContext context) {
        Topic at = resources.topic(http, AccessControl::readMessages);
        ConsumerKey.Kind kind = kind(consumerKind);
        boolean changes = http.getMethod().equals("PUT") || http.getMethod().equals("DELETE");
        if (changes && kind == ConsumerKey.Kind.CONSUMER_GROUP) {
            int userId = access.caller().userId();
            var group = new GroupName(at.stream(), at.topic(), consumer);
            Runnable mayMove = http.getMethod().equals("PUT")
                    ? () -> groups.requireMayStoreOffset(group, userId)
                    : () -> groups.requireMayMove(group, userId);
            mayMove.run();
            CallerCheck.current().needs(mayMove);
        }
        RouteExtras.check(http, response, () -> {
            String where = http.getMethod().equals("PUT") ? "the member" : "the query parameter";
            var all = new ArrayList<>(
                    ConsumerExtras.of(where, partition, consumer, kind == ConsumerKey.Kind.CONSUMER_GROUP));
            if (changes) {
                all.add(Setting.of(
                        "durability",
                        "The topic's option consumer_offset_durability decides how durable an offset is.",
                        value -> Setting.isSame(
                                value,
                                catalog.topic(at.stream(), at.topic())
                                        .entry()
                                        .options()
                                        .consumerOffsetDurability()
                                        .wireName())));
            }
            return all;
        });
        return new OffsetService.Place(at.stream(), at.topic(), kind, consumer, partition, context);
    }

    private static ConsumerKey.Kind kind(@Nullable String text) {
        return switch (text) {
            case null -> ConsumerKey.Kind.CONSUMER;
            case "consumer" -> ConsumerKey.Kind.CONSUMER;
            case "consumer_group" -> ConsumerKey.Kind.CONSUMER_GROUP;
            case "external_group" ->
                throw new KeptlogException(
                        ErrorCode.FEATURE_UNAVAILABLE,
                        "Offsets of external groups are not available; use a consumer with the group's name.",
                        CONSUMER_KIND);
            default ->
                throw new KeptlogException(
                        ErrorCode.INVALID_COMMAND,
                        "'consumer_kind' must be consumer or consumer_group.",
                        CONSUMER_KIND);
        };
    }

    @Schema(example = "{\"consumer_id\": \"billing\", \"partition_id\": 0, \"offset\": 0}")
    public record StoreOffset(
            @Schema(description = "Number or name. Default 1.", example = "billing") @Nullable
            ConsumerId consumerId,

            @Schema(description = "consumer (default) or consumer_group.", example = "consumer") @Nullable
            String consumerKind,

            @Min(0) @Max(4294967295L) @Schema(description = "Default 0.", example = "0") @Nullable
            Long partitionId,

            @NotNull
            @Schema(
                    description = "At most the offset of the newest visible message; a lower offset rewinds"
                            + " the consumer.",
                    example = "0")
            U64 offset,

            @Valid @Schema(description = "The incarnation that was read; null or absent: the present one.") @Nullable
            ContextBody context) {}

    /** In JSON, a number or a string; a string of digits is a number. */
    @Schema(
            types = {"integer", "string"},
            description = "A number up to 4294967295, or a name.",
            example = "billing")
    public record ConsumerId(Identifier identifier) {
        @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
        public static ConsumerId of(Object value) {
            Identifier identifier = Identifier.parse(value.toString(), CONSUMER_ID);
            if (!(value instanceof String) && !(identifier instanceof Identifier.Numeric)) {
                throw new IllegalArgumentException("neither a u32 nor a name");
            }
            return new ConsumerId(identifier);
        }
    }

    @Schema(description = "The consumers of a topic that have a stored offset, and their lag.")
    public record ConsumersReply(
            List<Consumer> consumers,

            @Schema(description = "Whether some are missing: there are more than 10,000, or it took too long.")
            boolean more,

            @Schema(description = "The same consumers, each over all partitions.")
            List<Total> totals) {

        @Schema(
                name = "ConsumerLag",
                description = "The lag of one consumer, also counting the partitions in which it has no offset.")
        public record Total(
                long consumerId,

                @JsonInclude(JsonInclude.Include.NON_NULL) @Schema(example = "billing") @Nullable
                String consumerName,

                @Schema(example = "consumer") String consumerKind,
                int partitionsWithoutOffset,

                @Schema(description = "The problems of this reader. A group has more in its own reply.")
                List<FindingReply> attention,

                @JsonUnwrapped LagReply lag) {
            static Total of(LagService.ConsumerLag one) {
                return new Total(
                        Integer.toUnsignedLong(one.consumer().id()),
                        one.consumer().name(),
                        WireValues.word(one.consumer().kind()),
                        one.lag().partitionsWithoutOffset(),
                        FindingReply.ofAll(GroupAttention.ofConsumer(one.lag())),
                        LagReply.of(one.lag()));
            }
        }

        @Schema(name = "ConsumerPosition", description = "The position of one consumer in one partition.")
        public record Consumer(
                @Schema(description = "The consumer's number. For a name, this is its hash.")
                long consumerId,

                @JsonInclude(JsonInclude.Include.NON_NULL)
                @Schema(
                        description = "The name under which the consumer stored its offset. Absent if it used a"
                                + " number, or if it was last stored by a version that did not keep names.",
                        example = "billing")
                @Nullable
                String consumerName,

                @Schema(description = "consumer or consumer_group.", example = "consumer")
                String consumerKind,

                int partitionId,
                U64 storedOffset,

                @Schema(description = "Offset of the newest visible message, or 0 when there is none.")
                U64 currentOffset,

                @Schema(description = "Readable messages after the stored offset.")
                U64 lag) {
            static Consumer of(OffsetService.Position position) {
                return new Consumer(
                        Integer.toUnsignedLong(position.consumer().id()),
                        position.consumer().name(),
                        WireValues.word(position.consumer().kind()),
                        position.partitionId(),
                        new U64(position.storedOffset()),
                        new U64(position.currentOffset()),
                        new U64(position.lag()));
            }
        }

        public static ConsumersReply of(OffsetService.Positions positions, List<LagService.ConsumerLag> totals) {
            return new ConsumersReply(
                    positions.positions().stream().map(Consumer::of).toList(),
                    positions.more(),
                    totals.stream().map(Total::of).toList());
        }
    }

    public record OffsetReply(
            int partitionId,

            @Schema(description = "Offset of the newest visible message, or 0 when there is none.")
            U64 currentOffset,

            U64 storedOffset) {
        public static OffsetReply of(OffsetService.StoredOffset stored) {
            return new OffsetReply(
                    stored.partitionId(), new U64(stored.currentOffset()), new U64(stored.storedOffset()));
        }
    }
}
