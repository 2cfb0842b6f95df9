// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sns;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.domain.catalog.SnsTopicEntry.Subscription;
import io.keptlog.domain.claims.QueueEntry;
import io.keptlog.http.Preconditions;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.WireValues.OptionText;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.RouteExtras;
import io.keptlog.service.sns.SnsActivity;
import io.keptlog.service.sns.SnsTopics;
import io.keptlog.service.sqs.QueueLifecycle;
import io.keptlog.service.sqs.QueueViews;
import io.keptlog.service.sqs.SqsException;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.validation.Valid;
import jakarta.validation.constraints.NotNull;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/** The SNS topics of a stream and their subscriptions, for callers without an AWS client. */
@Tag(name = "SNS topics")
@RestController
@RequestMapping("/streams/{stream_id}/sns-topics")
public class SnsTopicController {
    private static final String STREAM = "stream_id";
    private static final String SUBSCRIPTION = "/{name}/subscriptions/{queue}";
    private static final int LISTED_MAX = 100;

    private final SnsTopics topics;
    private final SnsActivity activity;
    private final QueueLifecycle queues;
    private final QueueViews streams;
    private final ResourceAccess resources;

    SnsTopicController(
            SnsTopics topics,
            SnsActivity activity,
            QueueLifecycle queues,
            QueueViews streams,
            ResourceAccess resources) {
        this.topics = topics;
        this.activity = activity;
        this.queues = queues;
        this.streams = streams;
        this.resources = resources;
    }

    @Operation(summary = "List a stream's SNS topics", description = "Needs read_topics. They are sorted by name.")
    @GetMapping
    SnsTopicList listSnsTopics(
            @PathVariable(STREAM) String stream,
            @Parameter(description = "The last name of the previous page.")
                    @RequestParam(name = "after", required = false)
                    @Nullable
                    String after,
            @Parameter(description = "Lists only the topics that feed this queue.")
                    @RequestParam(name = "queue", required = false)
                    @Nullable
                    String queue) {
        int streamId = readable(stream);
        List<SnsTopicEntry> found = topics.list(streamId).stream()
                .filter(topic -> after == null || topic.name().compareTo(after) > 0)
                .filter(topic -> queue == null || topic.subscriptions().containsKey(queue))
                .toList();
        return new SnsTopicList(
                replies(streamId, found.stream().limit(LISTED_MAX).toList()), found.size() > LISTED_MAX);
    }

    @Operation(summary = "Create an SNS topic", description = "Needs manage_topics. Repeating the call succeeds.")
    @PostMapping
    @ChecksExtras
    SnsTopicReply createSnsTopic(
            @PathVariable(STREAM) String stream, @Valid @RequestBody CreateSnsTopic request, HttpServletRequest http) {
        int streamId = managed(stream);
        refuseExtras(http, List.of("name", "attributes", "tags"));
        var attributes = new HashMap<>(OptionText.texts(request.attributes()));
        if (QueueEntry.isFifo(request.name())) {
            attributes.putIfAbsent("FifoTopic", "true");
        }
        return reply(streamId, topics.create(streamId, request.name(), attributes, OptionText.texts(request.tags())));
    }

    @Operation(summary = "Get an SNS topic with its subscriptions and counts", description = "Needs read_topics.")
    @GetMapping("/{name}")
    SnsTopicReply getSnsTopic(
            @PathVariable(STREAM) String stream, @Parameter(example = "news") @PathVariable("name") String name) {
        int streamId = readable(stream);
        return reply(streamId, topics.get(streamId, name));
    }

    @Operation(
            summary = "Delete an SNS topic",
            description = "Needs manage_topics. Its subscriptions end, and their queues keep their messages.")
    @DeleteMapping("/{name}")
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void deleteSnsTopic(
            @PathVariable(STREAM) String stream, @Parameter(example = "news") @PathVariable("name") String name) {
        int streamId = managed(stream);
        topics.delete(streamId, topics.get(streamId, name).name());
    }

    @Operation(
            summary = "Subscribe a queue to an SNS topic",
            description =
                    "Needs manage_topics. The queue must exist. If it is subscribed already, the given attributes change and the others stay.")
    @PutMapping(SUBSCRIPTION)
    @ChecksExtras
    SnsTopicReply subscribeQueue(
            @PathVariable(STREAM) String stream,
            @Parameter(example = "news") @PathVariable("name") String name,
            @Parameter(example = "mails") @PathVariable("queue") String queue,
            @Parameter(description = Preconditions.IF_NONE_MATCH)
                    @RequestHeader(name = HttpHeaders.IF_NONE_MATCH, required = false)
                    @Nullable
                    String ifNoneMatch,
            @Valid @RequestBody SubscribeQueue request,
            HttpServletRequest http) {
        int streamId = managed(stream);
        refuseExtras(http, List.of("attributes"));
        Map<String, String> attributes = OptionText.texts(request.attributes());
        Subscription present = topics.get(streamId, name).subscriptions().get(queue);
        // If the queue is subscribed after this check, subscribe() refuses to change that subscription.
        new Preconditions(null, ifNoneMatch).require("subscription", present);
        if (present != null) {
            topics.setSubscriptionAttributes(streamId, name, present.id(), attributes);
        } else if (queues.find(streamId, queue) != null) {
            topics.subscribe(streamId, name, queue, attributes);
        } else {
            throw notFound("The stream has no queue named ", queue);
        }
        return reply(streamId, topics.get(streamId, name));
    }

    @Operation(
            summary = "End a queue's subscription",
            description = "Needs manage_topics. The queue keeps its messages.")
    @DeleteMapping(SUBSCRIPTION)
    @ResponseStatus(HttpStatus.NO_CONTENT)
    void unsubscribeQueue(
            @PathVariable(STREAM) String stream,
            @Parameter(example = "news") @PathVariable("name") String name,
            @Parameter(example = "mails") @PathVariable("queue") String queue) {
        int streamId = managed(stream);
        Subscription present = topics.get(streamId, name).subscriptions().get(queue);
        if (present == null) {
            throw notFound("The topic has no subscription of the queue ", queue);
        }
        topics.unsubscribe(streamId, name, present.id());
    }

    private int readable(String stream) {
        return streams.streamId(resources.stream(stream, AccessControl::readTopics));
    }

    private int managed(String stream) {
        return streams.streamId(resources.stream(stream, AccessControl::createTopic));
    }

    /** A filter in the wrong place would otherwise let every message pass. */
    private static void refuseExtras(HttpServletRequest http, List<String> members) {
        Extras.refuseAll(http, new Extras.Known(Set.of(), List.of()));
        Extras.refuseMembers(RouteExtras.body(http).propertyNames(), members, List.of());
    }

    private static KeptlogException notFound(String text, String queue) {
        return new KeptlogException(ErrorCode.RESOURCE_NOT_FOUND, text + SqsException.quoted(queue) + ".", "queue");
    }

    private SnsTopicReply reply(int streamId, SnsTopicEntry topic) {
        return replies(streamId, List.of(topic)).getFirst();
    }

    /** The page of every queue asks for its topics, so the other brokers are asked for their counts only if there are any. */
    private List<SnsTopicReply> replies(int streamId, List<SnsTopicEntry> found) {
        if (found.isEmpty()) {
            return List.of();
        }
        SnsActivity.Report report = activity.of(streamId);
        return found.stream()
                .map(topic -> SnsTopicReply.of(topic, report, queue -> queues.find(streamId, queue)))
                .toList();
    }

    @Schema(example = "{\"name\": \"news\"}")
    public record CreateSnsTopic(
            @NotNull
            @Schema(
                    description = "Letters, digits, '-' and '_'. The name of a FIFO topic ends in .fifo.",
                    example = "news")
            String name,

            @Nullable @Schema(description = "By their names in SNS, such as ContentBasedDeduplication.")
            Map<String, @Nullable OptionText> attributes,

            @Nullable Map<String, @Nullable OptionText> tags) {}

    @Schema(example = "{\"attributes\": {\"RawMessageDelivery\": \"true\"}}")
    record SubscribeQueue(
            @Nullable
            @Schema(
                    description =
                            "RawMessageDelivery, FilterPolicyScope, and FilterPolicy as a string of JSON. An empty policy removes the filter.")
            Map<String, @Nullable OptionText> attributes) {}

    record SnsTopicList(
            List<SnsTopicReply> topics,

            @Schema(description = "Whether there are more than these 100.")
            boolean more) {}
}
