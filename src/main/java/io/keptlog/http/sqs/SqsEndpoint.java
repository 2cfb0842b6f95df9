// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import com.google.common.base.Strings;
import io.keptlog.access.SignatureV4;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.aws.AuditedChanges;
import io.keptlog.http.aws.AwsCall;
import io.keptlog.http.aws.AwsService;
import io.keptlog.service.sqs.QueueAttribute;
import io.keptlog.service.sqs.SqsError;
import io.keptlog.service.sqs.SqsException;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import org.springframework.stereotype.Component;

/** Passes a request for SQS to its action, which is the same for JSON and for a form. */
@Component
class SqsEndpoint implements AwsService {
    /** JSON may escape each byte of a message with six, and the rest of the request needs some room too. */
    private static final int SEND_BODY_MAX_BYTES = 6 * QueueAttribute.MESSAGE_MAX_BYTES + (256 << 10);

    private final AuditedChanges changes;
    private final QueueActions queues;
    private final SendActions sends;
    private final ReceiveActions receives;
    private final MoveActions moves;

    SqsEndpoint(
            AuditedChanges changes,
            QueueActions queues,
            SendActions sends,
            ReceiveActions receives,
            MoveActions moves) {
        this.changes = changes;
        this.queues = queues;
        this.sends = sends;
        this.receives = receives;
        this.moves = moves;
    }

    @Override
    public SignatureV4.Service service() {
        return SignatureV4.Service.SQS;
    }

    @Override
    public String namespace() {
        return SqsReplies.NAMESPACE;
    }

    @Override
    public boolean sends(String name) {
        Action action = Action.named(name);
        return action != null && action.kind() == Action.Kind.SEND;
    }

    @Override
    public int sendMaxBytes() {
        return SEND_BODY_MAX_BYTES;
    }

    /** Only the actions on messages have their own. */
    @Override
    public String meterName(String name) {
        Action action = Action.named(name);
        return action != null && (action.kind() == Action.Kind.SEND || action.kind() == Action.Kind.POLL)
                ? action.target()
                : "AmazonSQS";
    }

    @Override
    public boolean mayChangeCatalog(String name) {
        Action action = Action.named(name);
        return action != null && action.manages();
    }

    @Override
    public void serve(AwsCall aws) throws IOException {
        Action action = Action.named(aws.action());
        if (action == null) {
            throw new SqsException(
                    SqsError.INVALID_ACTION,
                    aws.form()
                            ? "The parameter Action must name an action of SQS, such as SendMessage."
                            : "The header X-Amz-Target must name an action of SQS, such as AmazonSQS.SendMessage.");
        }
        if (aws.form()) {
            FormNames.renameAsInJson(action, aws.parameters().json());
        }
        var call = new SqsCall(action, aws);
        if (action.manages()) {
            changes.run(aws, subject(call), () -> act(call));
        } else {
            act(call);
        }
    }

    private void act(SqsCall call) throws IOException {
        switch (call.action()) {
            case SEND_MESSAGE -> sends.send(call);
            case SEND_MESSAGE_BATCH -> sends.sendBatch(call);
            case RECEIVE_MESSAGE -> receives.receive(call);
            case DELETE_MESSAGE -> receives.delete(call);
            case DELETE_MESSAGE_BATCH -> receives.deleteBatch(call);
            case CHANGE_MESSAGE_VISIBILITY -> receives.changeVisibility(call);
            case CHANGE_MESSAGE_VISIBILITY_BATCH -> receives.changeVisibilityBatch(call);
            case GET_QUEUE_URL -> queues.url(call);
            case GET_QUEUE_ATTRIBUTES -> queues.attributes(call);
            case LIST_QUEUES -> queues.list(call);
            case LIST_QUEUE_TAGS -> queues.tags(call);
            case LIST_DEAD_LETTER_SOURCE_QUEUES -> queues.listDeadLetterSources(call);
            case CREATE_QUEUE -> queues.create(call);
            case DELETE_QUEUE -> queues.delete(call);
            case PURGE_QUEUE -> queues.purge(call);
            case SET_QUEUE_ATTRIBUTES -> queues.setAttributes(call);
            case TAG_QUEUE -> queues.tag(call);
            case UNTAG_QUEUE -> queues.untag(call);
            case ADD_PERMISSION, REMOVE_PERMISSION ->
                throw new SqsException(
                        SqsError.UNSUPPORTED_OPERATION,
                        "Queues have no policies. An access key has the permissions of its user.");
            case START_MESSAGE_MOVE_TASK -> moves.start(call);
            case LIST_MESSAGE_MOVE_TASKS -> moves.list(call);
            case CANCEL_MESSAGE_MOVE_TASK -> moves.cancel(call);
        }
    }

    private static String subject(SqsCall call) {
        String member = switch (call.action()) {
            case CREATE_QUEUE -> "QueueName";
            case START_MESSAGE_MOVE_TASK -> MoveActions.SOURCE;
            case CANCEL_MESSAGE_MOVE_TASK -> MoveActions.HANDLE;
            default -> "QueueUrl";
        };
        String queue = Strings.nullToEmpty(
                call.parameters().json().path(member).stringValue(call.request().getRequestURI()));
        return queue.substring(Math.max(queue.lastIndexOf('/'), queue.lastIndexOf(':')) + 1);
    }

    @Override
    public void refuse(String action, boolean form, HttpServletResponse response, KeptlogException failure)
            throws IOException {
        SqsReplies.refuse(response, Action.named(action), form, failure);
    }
}
