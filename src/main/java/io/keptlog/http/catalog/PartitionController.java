// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.catalog;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.PartitionContext;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.WireValues;
import io.keptlog.http.WireValues.U64;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.RouteExtras;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.ChangeWarnings.Notice;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.catalog.CatalogService.PartitionView;
import io.keptlog.service.groups.UnfinishedJobs;
import io.keptlog.service.retention.RetentionService;
import io.keptlog.service.retention.UnprotectedConsumers;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.Valid;
import jakarta.validation.constraints.NotNull;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** Partitions of a topic, and deletion of their oldest segments. */
@Tag(name = "Partitions")
@RestController
@RequestMapping("/streams/{stream_id}/topics/{topic_id}/partitions")
public class PartitionController {
    private final CatalogService catalog;
    private final RetentionService retention;
    private final UnfinishedJobs jobs;
    private final UnprotectedConsumers consumers;
    private final ResourceAccess resources;

    PartitionController(
            CatalogService catalog,
            RetentionService retention,
            UnfinishedJobs jobs,
            UnprotectedConsumers consumers,
            ResourceAccess resources) {
        this.consumers = consumers;
        this.jobs = jobs;
        this.catalog = catalog;
        this.retention = retention;
        this.resources = resources;
    }

    @Operation(
            summary = "Add partitions",
            description =
                    "Needs manage_topic. Messages with the same key may go to a different partition afterwards, so the"
                            + " answer is 409 while an unfinished job's name would move, or its key in an ordered group. Sends wait"
                            + " for the change. A warning names the consumers for which retention will not wait in the new partitions.")
    @PostMapping
    void createPartitions(
            HttpServletRequest http, HttpServletResponse response, @Valid @RequestBody CreatePartitions request) {
        Topic at = resources.topic(http, AccessControl::manageTopic);
        TopicEntry before = catalog.entry(at.stream(), at.topic());
        List<Notice> notices = consumers.ofAddedPartitions(before, before.options());
        if (Boolean.TRUE.equals(request.dryRun())) {
            catalog.checkAddition(at.stream(), at.topic(), request.partitionsCount(), jobs.newCheck());
        } else {
            catalog.addPartitions(at.stream(), at.topic(), request.partitionsCount(), jobs.newCheck());
        }
        Warning.addEach(response, notices);
    }

    @Operation(
            summary = "Remove the last partitions",
            description =
                    "Needs manage_topic. Their messages and stored offsets have been deleted when the reply arrives. The answer is"
                            + " 409 while they have unfinished jobs, or while a job's key or name would move, as for adding partitions."
                            + " Only groups that protect their jobs count. Sends wait for the change.")
    @DeleteMapping
    @ResponseStatus(HttpStatus.NO_CONTENT)
    @ChecksExtras
    void deletePartitions(
            HttpServletRequest http,
            HttpServletResponse response,
            @Parameter(description = "1 to 1000.", example = "1") @RequestParam("partitions_count") String count) {
        Topic at = resources.topic(http, AccessControl::manageTopic);
        long last = WireValues.u32(count, "partitions_count");
        RouteExtras.check(
                http,
                response,
                () -> DeletionExtras.ofLastPartitions(
                        catalog.topic(at.stream(), at.topic()).entry(), last));
        catalog.removePartitions(at.stream(), at.topic(), last, jobs.newCheck());
    }

    @Operation(
            summary = "Delete a partition's oldest segments",
            description = "Needs manage_topic. Deletes only full segments that every consumer with a stored offset has"
                    + " read. The offsets of the other messages stay the same.")
    @DeleteMapping("/{partition_id}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void deleteSegments(
            HttpServletRequest http,
            @PathVariable("partition_id") String partition,
            @Parameter(example = "1") @RequestParam("segments_count") String count) {
        Topic at = resources.topic(http, AccessControl::manageTopic);
        retention.deleteOldest(
                at.stream(),
                at.topic(),
                WireValues.u32(partition, "partition_id"),
                WireValues.u32(count, "segments_count"));
    }

    public record CreatePartitions(
            @NotNull @Schema(description = "1 to 1000.", example = "2")
            Long partitionsCount,

            @Schema(description = "Changes nothing, but gets the same refusal or warning.", example = "false") @Nullable
            Boolean dryRun) {}

    /** Only the incarnation tells anything here; Iggy's clients need all three members. */
    @Schema(
            name = "PartitionContext",
            description = "Names one incarnation of a partition. A request that sends it back is refused with"
                    + " history_unavailable if the partition has been purged, or deleted and created again, since.")
    public record ContextBody(
            @NotNull @Schema(example = "7") U64 incarnation,

            @NotNull @Schema(description = "Always 0.", example = "0")
            U64 ownerGeneration,

            @NotNull @Schema(description = "Always 0.", example = "0")
            U64 metadataOp) {
        private static final U64 ZERO = new U64(0);

        static ContextBody of(PartitionContext context) {
            return new ContextBody(new U64(context.incarnation()), ZERO, ZERO);
        }

        public PartitionContext context() {
            return new PartitionContext(incarnation.bits());
        }
    }

    public record PartitionReply(
            int id,

            @Schema(description = "Microseconds since the epoch.")
            U64 createdAt,

            int segmentsCount,

            @Schema(description = "Offset of the newest visible message, or 0 when there is none.")
            U64 currentOffset,

            @Schema(example = "1.2 MB") String size,
            U64 messagesCount,

            @JsonInclude(JsonInclude.Include.NON_NULL)
            @Schema(
                    description =
                            "Of the jobs that have outlived retention, because they wait or have a result. Absent if there are none. size and messages_count leave them out.",
                    example = "1.2 MB")
            @Nullable
            String carriedSize,

            ContextBody context) {
        static PartitionReply of(PartitionView view) {
            return new PartitionReply(
                    view.id(),
                    new U64(view.createdAtMicros()),
                    view.segments(),
                    new U64(view.currentOffset()),
                    WireValues.size(view.sizeBytes()),
                    new U64(view.messages()),
                    view.carriedBytes() == 0 ? null : WireValues.size(view.carriedBytes()),
                    ContextBody.of(view.context()));
        }
    }
}
