// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sns;

import io.keptlog.access.AccessControl;
import io.keptlog.access.SignatureV4;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.http.aws.AuditedChanges;
import io.keptlog.http.aws.AwsCall;
import io.keptlog.http.aws.AwsError;
import io.keptlog.http.aws.AwsService;
import io.keptlog.http.edge.ErrorWriter;
import io.keptlog.service.catalog.CatalogService;
import io.keptlog.service.sns.SnsError;
import io.keptlog.service.sns.SnsException;
import io.keptlog.service.sns.SnsMessage;
import io.keptlog.service.sns.SnsPublisher;
import io.keptlog.service.sns.SnsTopics;
import io.keptlog.service.sqs.QueueArn;
import io.keptlog.service.sqs.SqsError;
import io.keptlog.service.sqs.SqsException;
import java.io.IOException;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.stereotype.Component;
import tools.jackson.databind.JsonNode;

/**
 * Checks the permission for a call of SNS, and passes it to its action. A topic can feed any queue of its stream, so every permission must hold for the whole
 * stream. That way, neither publishing nor subscribing reaches a queue to which the caller could not send.
 */
@Component
class SnsEndpoint implements AwsService {
    /** A form needs three bytes for each byte of text, and four for each of a binary attribute. The names of the parameters need room too. */
    private static final int SEND_MAX_BYTES = 5 * SnsMessage.RAISED_MAX_BYTES;

    private final AccessControl access;
    private final AuditedChanges changes;
    private final TopicActions topics;
    private final SubscriptionActions subscriptions;
    private final PublishActions publishing;

    SnsEndpoint(AccessControl access, AuditedChanges changes, SnsTopics service, SnsPublisher publisher) {
        this.access = access;
        this.changes = changes;
        topics = new TopicActions(service);
        subscriptions = new SubscriptionActions(service);
        publishing = new PublishActions(publisher);
    }

    @Override
    public SignatureV4.Service service() {
        return SignatureV4.Service.SNS;
    }

    @Override
    public String namespace() {
        return "http://sns.amazonaws.com/doc/2010-03-31/";
    }

    @Override
    public boolean sends(String action) {
        SnsAction known = SnsAction.named(action);
        return known != null && known.kind() == SnsAction.Kind.SEND;
    }

    @Override
    public int sendMaxBytes() {
        return SEND_MAX_BYTES;
    }

    @Override
    public String meterName(String action) {
        return sends(action) ? "AmazonSNS." + action : "AmazonSNS";
    }

    @Override
    public boolean mayChangeCatalog(String name) {
        SnsAction action = SnsAction.named(name);
        return action != null && action.kind() == SnsAction.Kind.MANAGE;
    }

    @Override
    public void serve(AwsCall call) throws IOException {
        SnsAction action = SnsAction.named(call.action());
        if (action == null) {
            throw new SqsException(
                    SqsError.INVALID_ACTION,
                    "The action " + SqsException.quoted(call.action())
                            + " is not supported. This server has the actions of SNS for topics that feed SQS queues.");
        }
        int streamId = call.account().streamId();
        if (action.kind() == SnsAction.Kind.SEND) {
            access.sendMessages(streamId, CatalogService.ABSENT);
            CallerCheck.current().needs(() -> access.sendMessages(streamId, CatalogService.ABSENT));
            call.replyXml(act(action, call));
        } else if (action.kind() == SnsAction.Kind.DESCRIBE) {
            access.sendOrPoll(streamId, CatalogService.ABSENT);
            call.replyXml(act(action, call));
        } else if (action == SnsAction.CREATE_TOPIC
                && access.maySendOrPoll(streamId, CatalogService.ABSENT)
                && topics.exists(call)) {
            // SNS has no call like GetQueueUrl, so publishers look up a topic's ARN in this way.
            call.replyXml(TopicActions.created(call));
        } else {
            changes.run(
                    call,
                    "sns" + call.action(),
                    subject(action, call.parameters().json()),
                    () -> {
                        access.createTopic(streamId);
                        call.replyXml(act(action, call));
                    });
        }
    }

    private Map<String, ?> act(SnsAction action, AwsCall call) {
        return switch (action) {
            case PUBLISH -> publishing.publish(call);
            case PUBLISH_BATCH -> publishing.publishBatch(call);
            case LIST_TOPICS -> topics.list(call);
            case GET_TOPIC_ATTRIBUTES -> topics.attributes(call);
            case LIST_TAGS_FOR_RESOURCE -> topics.tags(call);
            case CREATE_TOPIC -> topics.create(call);
            case DELETE_TOPIC -> topics.delete(call);
            case SET_TOPIC_ATTRIBUTES -> topics.setAttribute(call);
            case TAG_RESOURCE -> topics.tag(call);
            case UNTAG_RESOURCE -> topics.untag(call);
            case LIST_SUBSCRIPTIONS -> subscriptions.listAll(call);
            case LIST_SUBSCRIPTIONS_BY_TOPIC -> subscriptions.listByTopic(call);
            case GET_SUBSCRIPTION_ATTRIBUTES -> subscriptions.attributes(call);
            case SUBSCRIBE -> subscriptions.subscribe(call);
            case UNSUBSCRIBE -> subscriptions.unsubscribe(call);
            case SET_SUBSCRIPTION_ATTRIBUTES -> subscriptions.setAttribute(call);
        };
    }

    /** For the audit log: the names, without the beginning that all ARNs of the account share. */
    private static String subject(SnsAction action, JsonNode given) {
        Stream<String> parameters = switch (action) {
            case CREATE_TOPIC -> Stream.of("Name");
            case TAG_RESOURCE, UNTAG_RESOURCE -> Stream.of("ResourceArn");
            // The endpoint of another protocol can be a URL with a secret.
            case SUBSCRIBE ->
                QueueArn.parse(given.path("Endpoint").stringValue("")).isPresent()
                        ? Stream.of("TopicArn", "Endpoint")
                        : Stream.of("TopicArn");
            case UNSUBSCRIBE, SET_SUBSCRIPTION_ATTRIBUTES -> Stream.of("SubscriptionArn");
            default -> Stream.of("TopicArn");
        };
        return parameters
                .map(name -> given.path(name).stringValue("").replaceFirst("^arn:([^:]*:){4}", ""))
                .collect(Collectors.joining(":"));
    }

    @Override
    public AwsError errorOf(String action, KeptlogException failure) {
        if (failure.code() == ErrorCode.NOT_FOUND && !(failure instanceof SqsException)) {
            return named(action.endsWith("Resource") ? SnsError.RESOURCE_NOT_FOUND : SnsError.NOT_FOUND);
        }
        if (failure instanceof SnsException own) {
            return named(own.error());
        }
        SqsError shared = AwsError.named(failure);
        return switch (shared) {
            case ACCESS_DENIED -> named(SnsError.AUTHORIZATION_ERROR);
            case INVALID_PARAMETER_VALUE, MISSING_PARAMETER -> named(SnsError.INVALID_PARAMETER);
            case QUEUE_DOES_NOT_EXIST -> named(SnsError.NOT_FOUND);
            default -> new AwsError(AwsError.of(failure).status(), shared.shape());
        };
    }

    private static AwsError named(SnsError error) {
        return new AwsError(ErrorWriter.status(error.kind()), error.code());
    }
}
