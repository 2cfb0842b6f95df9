// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sns;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.SnsTopicEntry;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ServerUrl;
import io.keptlog.http.edge.FastRoute;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.StrictBody;
import io.keptlog.http.send.IdempotencyHeader;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.sns.Publication;
import io.keptlog.service.sns.Publication.Published;
import io.keptlog.service.sns.SnsException;
import io.keptlog.service.sns.SnsMessage;
import io.keptlog.service.sns.SnsPublisher;
import io.keptlog.service.sns.SnsPublisher.Match;
import io.keptlog.service.sns.SnsTopics;
import io.keptlog.service.sqs.Account;
import io.keptlog.service.sqs.Invocation;
import io.keptlog.service.sqs.MessageAttribute;
import io.keptlog.service.sqs.MessageMetadata;
import io.keptlog.service.sqs.QueueViews;
import io.keptlog.service.sqs.SqsException;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.enums.ParameterIn;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.parameters.RequestBody;
import io.swagger.v3.oas.annotations.responses.ApiResponse;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.apache.commons.codec.digest.DigestUtils;
import org.jspecify.annotations.Nullable;
import org.springframework.http.MediaType;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.servlet.HandlerMapping;
import tools.jackson.databind.json.JsonMapper;

/** Publishes to an SNS topic for callers without an AWS client. */
@Tag(name = "SNS topics")
@RestController
@ChecksExtras
class PublishController {
    /** An envelope has the topic's ARN, and this request is signed for no region. */
    private static final String REGION = "us-east-1";

    /** Room for the largest message with the escapes of JSON. */
    private static final int BODY_MAX_BYTES = 4 * SnsMessage.RAISED_MAX_BYTES;

    private static final List<String> MEMBERS =
            List.of("message", "subject", "attributes", "group_id", "deduplication_id", "dry_run");

    private final SnsPublisher publisher;
    private final SnsTopics topics;
    private final QueueViews streams;
    private final AccessControl access;
    private final ResourceAccess resources;
    private final JsonMapper mapper;

    PublishController(
            SnsPublisher publisher,
            SnsTopics topics,
            QueueViews streams,
            AccessControl access,
            ResourceAccess resources,
            JsonMapper mapper) {
        this.publisher = publisher;
        this.topics = topics;
        this.streams = streams;
        this.access = access;
        this.resources = resources;
        this.mapper = mapper;
    }

    /** As a fast route, it is treated like other sends: it is not audited, and checks its caller again after the body. */
    @Operation(
            summary = "Publish a message to an SNS topic, or see which subscriptions it matches",
            description = "Needs send_messages on the whole stream. It answers when every matching queue has its copy.",
            parameters = {
                @Parameter(
                        name = "stream_id",
                        in = ParameterIn.PATH,
                        required = true,
                        schema = @Schema(type = "string")),
                @Parameter(
                        name = "name",
                        in = ParameterIn.PATH,
                        required = true,
                        example = "news",
                        schema = @Schema(type = "string")),
                @Parameter(
                        name = IdempotencyHeader.NAME,
                        in = ParameterIn.HEADER,
                        description =
                                "A retry with the same key and message gets the same id, and stores only the missing copies."
                                        + " A FIFO topic uses deduplication_id instead.",
                        schema = @Schema(type = "string"))
            },
            requestBody =
                    @RequestBody(
                            required = true,
                            content =
                                    @Content(
                                            mediaType = "application/json",
                                            schema = @Schema(implementation = PublishMessage.class))),
            responses =
                    @ApiResponse(
                            responseCode = "200",
                            description = "OK",
                            content =
                                    @Content(
                                            mediaType = "application/json",
                                            schema = @Schema(implementation = PublishReply.class))))
    @FastRoute(body = FastRoute.Body.MESSAGES)
    @PostMapping("/streams/{stream_id}/sns-topics/{name}/publish")
    void publishToSnsTopic(HttpServletRequest request, HttpServletResponse response) throws IOException {
        int streamId = streams.streamId(resources.stream(
                variable(request, "stream_id"), (rights, id) -> rights.sendMessages(id, CatalogService.ABSENT)));
        if (request.getContentLengthLong() > BODY_MAX_BYTES) {
            throw new KeptlogException(
                    ErrorCode.PAYLOAD_TOO_LARGE, "A request to publish can have at most " + BODY_MAX_BYTES + " bytes.");
        }
        PublishMessage body = StrictBody.readLarge(request, mapper, PublishMessage.class, MEMBERS);
        CallerCheck.current().needs(() -> access.sendMessages(streamId, CatalogService.ABSENT));
        CallerCheck.current().now();
        Extras.refuseAll(request, new Extras.Known(Set.of(), List.of()));
        String name = variable(request, "name");
        PublishReply reply;
        if (Boolean.TRUE.equals(body.dryRun())) {
            SnsTopicEntry topic = topics.get(streamId, name);
            reply = new PublishReply(null, null, null, replies(publisher.match(streamId, topic, body.forTopic(topic))));
        } else {
            reply = publish(streamId, name, body, request);
        }
        response.setContentType(MediaType.APPLICATION_JSON_VALUE);
        response.getOutputStream().write(mapper.writeValueAsBytes(reply));
    }

    private PublishReply publish(int streamId, String name, PublishMessage body, HttpServletRequest request) {
        var account = new Account(
                streamId, streams.accountId(streamId), REGION, access.caller().userId());
        var matches = new ArrayList<Match>();
        Published published = publisher
                .publish(
                        streamId,
                        name,
                        topic -> {
                            SnsMessage message = body.forTopic(topic);
                            matches.addAll(publisher.match(streamId, topic, message));
                            return new Publication(
                                    streamId, name, SnsArn.of(account, name), ServerUrl.of(request), List.of(message));
                        },
                        invocation(request, account, body))
                .getFirst();
        return new PublishReply(
                published.id().toString(), published.sequenceNumber(), published.duplicate(), replies(matches));
    }

    private Invocation invocation(HttpServletRequest request, Account account, PublishMessage body) {
        String header = IdempotencyHeader.nameIn(request);
        if (header == null) {
            return Invocation.unknown();
        }
        String key = request.getHeader(header);
        if (key.isEmpty()) {
            throw new KeptlogException(ErrorCode.BAD_REQUEST, "The header " + header + " must not be empty.", header);
        }
        return new Invocation(
                DigestUtils.sha256Hex(mapper.writeValueAsBytes(List.of(account.userId(), key, body))), false);
    }

    private static List<SubscriptionMatch> replies(List<Match> matches) {
        return matches.stream()
                .map(one -> new SubscriptionMatch(one.queue(), one.matches(), one.queueExists()))
                .toList();
    }

    private static String variable(HttpServletRequest request, String name) {
        var variables = (Map<?, ?>) request.getAttribute(HandlerMapping.URI_TEMPLATE_VARIABLES_ATTRIBUTE);
        return String.valueOf(variables.get(name));
    }

    @Schema(example = "{\"message\": \"Order 7 was paid.\", \"attributes\": {\"kind\": \"paid\"}, \"dry_run\": true}")
    record PublishMessage(
            @Nullable @Schema(requiredMode = Schema.RequiredMode.REQUIRED, example = "Order 7 was paid.")
            String message,

            @Nullable @Schema(description = "Only envelopes have it.")
            String subject,

            @Nullable
            @Schema(
                    description =
                            "Each is a string, or an object with the strings 'type' and 'value'."
                                    + " The type is a DataType of SNS, such as Number or String.Array. A binary value is base64.")
            Map<String, @Nullable Object> attributes,

            @Nullable @Schema(description = "The MessageGroupId, which a FIFO topic needs.")
            String groupId,

            @Nullable @Schema(description = "The MessageDeduplicationId, for a FIFO topic.")
            String deduplicationId,

            @Nullable @Schema(description = "Only checks the message and lists the subscriptions.")
            Boolean dryRun) {

        SnsMessage forTopic(SnsTopicEntry topic) {
            if (message == null || message.isEmpty()) {
                throw new KeptlogException(ErrorCode.BAD_REQUEST, "'message' must not be empty.", "message");
            }
            if (!UTF_8.newEncoder().canEncode(message + " " + Objects.toString(subject, ""))) {
                throw SnsException.invalid("'message' and 'subject' must not contain half of a surrogate pair.");
            }
            var parsed = new TreeMap<String, MessageAttribute>();
            if (attributes != null) {
                attributes.forEach((name, value) -> parsed.put(name, attribute(name, value)));
            }
            return SnsMessage.of(
                    topic, message, null, subject, new MessageMetadata(parsed, groupId, deduplicationId, null));
        }

        private static MessageAttribute attribute(String name, @Nullable Object given) {
            if (given instanceof String text) {
                return MessageAttribute.parse(name, MessageAttribute.STRING, text, null);
            }
            if (given instanceof Map<?, ?> typed
                    && typed.size() == 2
                    && typed.get("type") instanceof String type
                    && typed.get("value") instanceof String value) {
                boolean binary = type.startsWith(MessageAttribute.BINARY);
                return MessageAttribute.parse(name, type, binary ? null : value, binary ? value : null);
            }
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "The attribute " + SqsException.quoted(name)
                            + " must be a string, or an object such as {\"type\": \"Number\", \"value\": \"5\"}.",
                    "attributes");
        }
    }

    @JsonInclude(JsonInclude.Include.NON_NULL)
    record PublishReply(
            @Nullable @Schema(description = "Absent after a dry run.")
            String messageId,

            @Nullable @Schema(description = "Only for a FIFO topic.")
            String sequenceNumber,

            @Nullable
            @Schema(
                    description =
                            "True if nothing was stored, because an earlier call with the same deduplication id or idempotency key had published the message. Absent after a dry run.")
            Boolean duplicate,

            @Schema(description = "All subscriptions of the topic, as they were when the call began.")
            List<SubscriptionMatch> subscriptions) {}

    record SubscriptionMatch(
            String queue,

            @Schema(description = "Whether the message passes the subscription's filter.")
            boolean matches,

            @Schema(description = "The copy for a queue that does not exist is dropped.")
            boolean queueExists) {}
}
