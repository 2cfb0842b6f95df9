// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.status;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.Finding;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.http.FindingReply;
import io.keptlog.http.WireValues;
import io.keptlog.http.edge.CatalogUse;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.status.AttentionService;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Lists the current problems of the server. */
@Tag(name = "System")
@RestController
class AttentionController {
    private final AttentionService attention;
    private final AccessControl access;

    AttentionController(AttentionService attention, AccessControl access) {
        this.attention = attention;
        this.access = access;
    }

    @Operation(
            summary = "List what needs attention",
            description =
                    "Needs read_servers. Covers the storage of the server that answers, the archive, the cluster, and the groups for which the caller has read_topic.")
    @CatalogUse.Declared(CatalogUse.IN_OUTAGE)
    @GetMapping("/attention")
    AttentionReply getAttention() {
        access.readServers();
        return new AttentionReply(attention.list(access.caller().userId()).stream()
                .map(AttentionItem::of)
                .toList());
    }

    record AttentionReply(
            @Schema(description = "The worst first. Empty if all is well.")
            List<AttentionItem> findings) {}

    @Schema(description = "A finding, with the group, the bookie or the other subject that it is about, if any.")
    @JsonInclude(JsonInclude.Include.NON_NULL)
    record AttentionItem(
            @JsonUnwrapped FindingReply finding,
            @Nullable AffectedGroup group,
            @Nullable String bookie,
            @Nullable FindingSubject subject) {
        static AttentionItem of(AttentionService.Item item) {
            GroupView group = item.group();
            Finding.Subject subject = item.finding().subject();
            return new AttentionItem(
                    FindingReply.of(item.finding()),
                    group == null ? null : AffectedGroup.of(group),
                    item.finding().bookie(),
                    subject == null ? null : FindingSubject.of(subject));
        }
    }

    @Schema(
            description =
                    "The kind of thing that a finding is about, and the stream, the topic or the user that has it.")
    @JsonInclude(JsonInclude.Include.NON_NULL)
    record FindingSubject(
            @Schema(
                    description =
                            "inbox, schedule, group, sns_topic, token or access_key. Later releases may add kinds.",
                    example = "schedule")
            String kind,

            @Nullable Integer streamId,
            @Nullable Integer topicId,
            @Nullable Integer userId) {
        static FindingSubject of(Finding.Subject subject) {
            return new FindingSubject(
                    WireValues.word(subject.kind()), subject.streamId(), subject.topicId(), subject.userId());
        }
    }

    @JsonInclude(JsonInclude.Include.NON_NULL)
    record AffectedGroup(
            int streamId,
            String streamName,
            int topicId,
            String topicName,
            int id,
            String name,

            @Nullable @Schema(description = "The group's name as an SQS queue, if it is one.")
            String queue) {
        static AffectedGroup of(GroupView group) {
            QueueEntry queue = group.entry().options().queue();
            return new AffectedGroup(
                    group.topic().streamId(),
                    group.stream(),
                    group.topic().id(),
                    group.topic().name(),
                    group.id(),
                    group.name(),
                    queue == null ? null : queue.name());
        }
    }
}
