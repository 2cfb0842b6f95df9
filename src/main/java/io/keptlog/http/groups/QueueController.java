// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.catalog.TopicEntry;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.ServerUrl;
import io.keptlog.http.WireValues.OptionText;
import io.keptlog.http.catalog.TopicController.OptionReply;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.RouteExtras;
import io.keptlog.http.groups.GroupReplies.GroupReply;
import io.keptlog.service.groups.GroupService.GroupView;
import io.keptlog.service.groups.Queue;
import io.keptlog.service.send.ProduceService;
import io.keptlog.service.sqs.QueueLifecycle;
import io.keptlog.service.sqs.QueueViews;
import io.keptlog.service.sqs.QueueViews.QueueSettings;
import io.keptlog.service.sqs.QueueViews.QueueView;
import io.keptlog.service.status.GroupAttention;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.responses.ApiResponse;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.Valid;
import jakarta.validation.constraints.NotNull;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** The queues of a stream, for callers without an SQS client. */
@Tag(name = "Queues")
@RestController
@RequestMapping("/streams/{stream_id}/queues")
public class QueueController {
    private static final String STREAM = "stream_id";
    private static final int LISTED_MAX = 1_000;
    private static final List<String> MEMBERS = List.of("name", "topic", "options", "tags");

    private final QueueLifecycle queues;
    private final QueueViews views;
    private final NamedQueues named;
    private final GroupAttention attention;
    private final AccessControl access;
    private final ResourceAccess resources;

    QueueController(
            QueueLifecycle queues,
            QueueViews views,
            NamedQueues named,
            GroupAttention attention,
            AccessControl access,
            ResourceAccess resources) {
        this.queues = queues;
        this.views = views;
        this.named = named;
        this.attention = attention;
        this.access = access;
        this.resources = resources;
    }

    @Operation(
            summary = "List a stream's queues",
            description = "Lists the queues for whose topics the caller has read_topic or manage_jobs, sorted by name.")
    @GetMapping
    QueueList listQueues(
            @PathVariable(STREAM) String stream,
            @Parameter(description = "The last name of the previous page.")
                    @RequestParam(name = "after", required = false)
                    @Nullable
                    String after,
            HttpServletRequest http) {
        int streamId = named.streamId(stream);
        List<QueueView> found = views.list(
                streamId,
                queue -> (after == null || queue.entry().name().compareTo(after) > 0)
                        && access.mayReadGroups(streamId, queue.topic().id()),
                LISTED_MAX + 1);
        GroupAttention.Check check = attention.check();
        return new QueueList(
                found.stream()
                        .limit(LISTED_MAX)
                        .map(view -> QueueReply.of(view, check, access, http))
                        .toList(),
                found.size() > LISTED_MAX);
    }

    @Operation(
            summary = "Create a queue",
            description =
                    "Needs manage_topics; on an existing topic, manage_topic, unless the name is subscribed to an SNS topic. A new topic has the defaults of SQS's CreateQueue.")
    @PostMapping
    @ChecksExtras
    QueueReply createQueue(
            @PathVariable(STREAM) String stream,
            @Valid @RequestBody CreateQueue request,
            HttpServletRequest http,
            HttpServletResponse response) {
        int streamId = named.streamId(stream);
        Extras.refuseAll(http, new Extras.Known(Set.of(), List.of()));
        Extras.refuseMembers(RouteExtras.body(http).propertyNames(), MEMBERS, GroupController.misplaced(Map.of()));
        QueueView created = views.of(create(streamId, request));
        GroupController.warnOfNew(created.lag().group(), response);
        return QueueReply.of(created, attention.check(), access, http);
    }

    private Queue create(int streamId, CreateQueue request) {
        Map<String, String> options = OptionText.texts(request.options());
        Map<String, String> tags = OptionText.texts(request.tags());
        int userId = access.caller().userId();
        if (request.topic() == null) {
            access.createTopic(streamId);
            return queues.create(streamId, request.name(), options, tags, userId);
        }
        var topic = new Topic(new Identifier.Numeric(streamId), Identifier.parse(request.topic(), "topic"));
        Topic at = resources.topic(topic, AccessControl::manageTopic);
        return queues.createOn(streamId, at.topic(), request.name(), options, tags, userId);
    }

    @Operation(
            summary = "Get a queue by name",
            description =
                    "Needs any permission on its topic. Without read_topic or manage_jobs, the reply has only name, url,"
                            + " topic_id, topic_name, durability, dead_letter_queue, and the group's id, name, partitions_count, options and paused.",
            responses =
                    @ApiResponse(
                            responseCode = "200",
                            description = "OK",
                            content =
                                    @Content(
                                            mediaType = "application/json",
                                            schema = @Schema(implementation = QueueReply.class))))
    @GetMapping("/{name}")
    Record getQueue(
            @PathVariable(STREAM) String stream,
            @Parameter(example = "mails") @PathVariable("name") String name,
            HttpServletRequest http) {
        Queue queue = named.queue(stream, name, AccessControl::sendOrPoll);
        return access.mayReadGroups(queue.topic().streamId(), queue.topic().id())
                ? QueueReply.of(views.of(queue), attention.check(), access, http)
                : QueueSettingsReply.of(views.settings(queue), http);
    }

    @Operation(
            summary = "Delete a queue",
            description =
                    "Needs manage_topic. Also deletes the topic with its messages, if that was made for a queue and has no other group.")
    @DeleteMapping("/{name}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void deleteQueue(
            @PathVariable(STREAM) String stream, @Parameter(example = "mails") @PathVariable("name") String name) {
        queues.delete(named.queue(stream, name, AccessControl::manageTopic));
    }

    @Schema(example = "{\"name\": \"mails\", \"options\": {\"lease\": \"1m\"}}")
    public record CreateQueue(
            @NotNull
            @Schema(
                    description = "1 to 80 letters, digits, '-' and '_'. The name of a FIFO queue ends in .fifo.",
                    example = "mails")
            String name,

            @Nullable
            @Schema(
                    description =
                            "The name or the id of an existing topic. Default: a new topic with the queue's name.")
            String topic,

            @Nullable @Schema(description = "The options of a group, except queue.")
            Map<String, @Nullable OptionText> options,

            @Nullable
            @Schema(
                    description =
                            "Tags, as SQS has them. With keptlog-task-payload set to json-object, a job that names a task is refused unless its payload is a JSON object.")
            Map<String, @Nullable OptionText> tags) {}

    public record QueueList(
            List<QueueReply> queues,

            @Schema(description = "Whether there are more than these 1,000.")
            boolean more) {}

    public record SourceQueue(String name, int topicId, int groupId) {}

    /** A queue for a caller who may only send or poll. It has no counts, and no reasons, which can quote other users' jobs. */
    record QueueSettingsReply(
            String name,
            String url,
            int topicId,
            String topicName,
            String durability,
            @Nullable String deadLetterQueue,
            GroupSettingsReply group) {
        static QueueSettingsReply of(QueueSettings settings, HttpServletRequest http) {
            String name = settings.queue().entry().name();
            TopicEntry topic = settings.queue().topic();
            Queue dead = settings.deadLetterQueue();
            GroupView group = settings.group();
            return new QueueSettingsReply(
                    name,
                    queueUrl(http, settings.accountId(), name),
                    topic.id(),
                    topic.name(),
                    ProduceService.leastDurability(topic).wireName(),
                    dead == null ? null : dead.entry().name(),
                    new GroupSettingsReply(
                            group.id(),
                            group.name(),
                            topic.partitions().size(),
                            OptionReply.of(group.options()),
                            group.entry().options().paused()));
        }
    }

    record GroupSettingsReply(
            int id, String name, int partitionsCount, Map<String, OptionReply> options, boolean paused) {}

    private static String queueUrl(HttpServletRequest http, String accountId, String name) {
        return ServerUrl.of(http) + "/" + accountId + "/" + name;
    }

    public record QueueReply(
            String name,

            @Schema(description = "The QueueUrl for SQS clients.")
            String url,

            int topicId,
            String topicName,

            @Schema(description = "Whether deleting the queue deletes its topic too.")
            boolean deletesTopic,

            @Schema(description = "What a send to the queue waits for.", example = "persisted")
            String durability,

            @Nullable
            @Schema(
                    description = "The name of the queue that gets the dead letters, or null.",
                    types = {"string", "null"})
            String deadLetterQueue,

            @Schema(description = "Whether another queue has this one as its dead letter queue.")
            boolean getsDeadLetters,

            @Schema(description = "Those other queues, if the caller has read_topic or manage_jobs for them.")
            List<SourceQueue> deadLetterSources,

            GroupReply group) {
        static QueueReply of(
                QueueView view, GroupAttention.Check attention, AccessControl access, HttpServletRequest http) {
            String name = view.queue().entry().name();
            TopicEntry topic = view.queue().topic();
            Queue dead = view.deadLetterQueue();
            return new QueueReply(
                    name,
                    queueUrl(http, view.accountId(), name),
                    topic.id(),
                    topic.name(),
                    topic.soleQueue() != null,
                    ProduceService.leastDurability(topic).wireName(),
                    dead == null ? null : dead.entry().name(),
                    !view.deadLetterSources().isEmpty(),
                    view.deadLetterSources().stream()
                            .filter(source -> access.mayReadGroups(
                                    topic.streamId(), source.topic().id()))
                            .map(source -> new SourceQueue(
                                    source.entry().name(),
                                    source.topic().id(),
                                    source.group().id()))
                            .toList(),
                    GroupReply.of(view.lag(), attention));
        }
    }
}
