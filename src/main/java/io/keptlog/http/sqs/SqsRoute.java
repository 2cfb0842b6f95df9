// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.sqs;

import io.keptlog.access.AuditLog;
import io.keptlog.access.SignatureCheck;
import io.keptlog.access.SignatureCheck.Signer;
import io.keptlog.access.SignatureV4;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.AccessKeyEntry;
import io.keptlog.http.ServerUrl;
import io.keptlog.http.edge.Admission;
import io.keptlog.http.edge.FastRoute;
import io.keptlog.http.edge.HttpSettings;
import io.keptlog.http.edge.MessageBody;
import io.keptlog.http.edge.RequestId;
import io.keptlog.http.edge.SignedRoute;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.service.sqs.Account;
import io.keptlog.service.sqs.QueueAttribute;
import io.keptlog.service.sqs.SqsError;
import io.keptlog.service.sqs.SqsException;
import io.keptlog.service.status.ClientRegistry;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletRequestWrapper;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Pattern;
import org.apache.commons.codec.digest.DigestUtils;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.http.MediaType;
import org.springframework.stereotype.Component;
import tools.jackson.databind.JsonNode;

/** Handles a request of the SQS protocol: finds its key, reads its body, checks its signature, and calls its action. */
@Component
class SqsRoute implements SignedRoute {
    /** That of an account or of a queue. */
    private static final Pattern ACCOUNT_PATH = Pattern.compile("/[0-9]{12}(/[^/]+)?/?");

    private static final Pattern QUERY_WITH_ACTION = Pattern.compile("(^|&)Action=");

    /** JSON may escape each byte of a message with six, and the rest of the request needs some room too. */
    private static final int SEND_BODY_MAX_BYTES = 6 * QueueAttribute.MESSAGE_MAX_BYTES + (256 << 10);

    private final SignatureCheck signatures;
    private final ClientRegistry clients;
    private final HttpSettings settings;
    private final QueueActions queues;
    private final SendActions sends;
    private final ReceiveActions receives;
    private final MoveActions moves;

    SqsRoute(
            SignatureCheck signatures,
            ClientRegistry clients,
            HttpSettings settings,
            QueueActions queues,
            SendActions sends,
            ReceiveActions receives,
            MoveActions moves) {
        this.signatures = signatures;
        this.clients = clients;
        this.settings = settings;
        this.queues = queues;
        this.sends = sends;
        this.receives = receives;
        this.moves = moves;
    }

    @Override
    public @Nullable String name(HttpServletRequest request) {
        if (!(isEndpoint(request.getRequestURI()) || isSigned(request))
                || !(isJsonProtocol(request) || isQueryProtocol(request))) {
            return null;
        }
        // Each name costs several meters, so only the actions on messages have their own.
        Action action = Action.of(request);
        return action != null && (action.kind() == Action.Kind.SEND || action.kind() == Action.Kind.POLL)
                ? action.target()
                : "AmazonSQS";
    }

    /** Every request comes by here, so a look at one character spares most of them the pattern. */
    private static boolean isEndpoint(String path) {
        return path.equals("/")
                || (path.length() > 1
                        && Character.isDigit(path.charAt(1))
                        && ACCOUNT_PATH.matcher(path).matches());
    }

    private static boolean isSigned(HttpServletRequest request) {
        String authorization = request.getHeader(HttpHeaders.AUTHORIZATION);
        return authorization != null && authorization.startsWith(SignatureV4.ALGORITHM);
    }

    private static boolean isJsonProtocol(HttpServletRequest request) {
        return request.getMethod().equals("POST")
                && (request.getHeader(Action.TARGET_HEADER) != null || hasType(request, SqsReplies.CONTENT_TYPE));
    }

    private static boolean isQueryProtocol(HttpServletRequest request) {
        String query = request.getQueryString();
        return (request.getMethod().equals("POST") && hasType(request, MediaType.APPLICATION_FORM_URLENCODED_VALUE))
                || (query != null && QUERY_WITH_ACTION.matcher(query).find());
    }

    private static boolean hasType(HttpServletRequest request, String type) {
        String sent = request.getContentType();
        return sent != null && sent.regionMatches(true, 0, type, 0, type.length());
    }

    @Override
    public void serve(HttpServletRequest request, HttpServletResponse response, Admission admission)
            throws IOException {
        ReplyHeader.SQS_REQUEST_ID.set(response, RequestId.ensure(response));
        if (!isEndpoint(request.getRequestURI())) {
            throw new SqsException(
                    SqsError.INVALID_ADDRESS,
                    "SQS is not served at this path. Set the client's endpoint to " + ServerUrl.of(request) + ".");
        }
        if (!isJsonProtocol(request)) {
            serveQueryProtocol(request, admission);
            return;
        }
        Signer signer = signatures.identify(request.getHeader(HttpHeaders.AUTHORIZATION), request.getRemoteAddr());
        admission.admit(signer.caller(), FastRoute.Body.SIGNED, (admitted, reply) -> {
            SqsCall call = read(signer, admitted, reply);
            clients.seen(call.account().userId(), request.getRemoteAddr());
            if (call.action().kind() == Action.Kind.MANAGE) {
                change(call);
            } else {
                act(call);
            }
        });
    }

    private void serveQueryProtocol(HttpServletRequest request, Admission admission) throws IOException {
        if (!QueryProtocol.isForSts(request)) {
            throw QueryProtocol.notOffered(request);
        }
        Signer signer = signatures.identify(request.getHeader(HttpHeaders.AUTHORIZATION), request.getRemoteAddr());
        admission.admit(signer.caller(), FastRoute.Body.SIGNED, (admitted, reply) -> {
            byte[] body = MessageBody.of(admitted).readSigned(settings.plainBodyBytes(), false);
            verify(signer, SignatureV4.Service.STS, admitted, DigestUtils.sha256Hex(body));
            QueryProtocol.answerSts(
                    admitted, body, signer.key().user(), signer.key().stream().accountId(), reply);
        });
    }

    private SqsCall read(Signer signer, HttpServletRequest request, HttpServletResponse response) throws IOException {
        Action action = Action.of(request);
        boolean sendsMessages = action != null && action.kind() == Action.Kind.SEND;
        byte[] body = MessageBody.of(request)
                .readSigned(sendsMessages ? SEND_BODY_MAX_BYTES : settings.plainBodyBytes(), sendsMessages);
        String digest = DigestUtils.sha256Hex(body);
        verify(signer, SignatureV4.Service.SQS, request, digest);
        if (action == null) {
            throw new SqsException(
                    SqsError.INVALID_ACTION,
                    "The header " + Action.TARGET_HEADER + " must name an action of SQS, such as "
                            + Action.SEND_MESSAGE.target() + ".");
        }
        AccessKeyEntry key = signer.key().entry();
        var account = new Account(
                key.streamId(),
                signer.key().stream().accountId(),
                signer.signature().region(),
                signer.key().user().id());
        return new SqsCall(action, signer, account, Parameters.parse(body), digest, request, response);
    }

    private void verify(Signer signer, SignatureV4.Service service, HttpServletRequest request, String bodyDigest) {
        signatures.verify(
                signer,
                new SignatureV4.SignedRequest(
                        service,
                        request.getMethod(),
                        pathAsSent(request),
                        request.getQueryString(),
                        name -> Collections.list(request.getHeaders(name)),
                        bodyDigest),
                request.getRemoteAddr());
        // A body may take minutes to arrive.
        signatures.recheck(signer);
    }

    /** With the prefix that the server runs below. */
    private static String pathAsSent(HttpServletRequest request) {
        ServletRequest sent = request;
        while (sent instanceof ServletRequestWrapper wrapper) {
            sent = wrapper.getRequest();
        }
        return ((HttpServletRequest) sent).getRequestURI();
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

    private void change(SqsCall call) throws IOException {
        int status = HttpServletResponse.SC_INTERNAL_SERVER_ERROR;
        try {
            signatures.recheckForChange(call.signer());
            act(call);
            status = HttpServletResponse.SC_OK;
        } catch (KeptlogException e) {
            status = SqsReplies.status(SqsReplies.errorOf(call.action(), e), e);
            throw e;
        } finally {
            audit(call, status);
        }
    }

    private static void audit(SqsCall call, int status) {
        JsonNode given = call.parameters().json();
        String member =
                switch (call.action()) {
                    case CREATE_QUEUE -> "QueueName";
                    case START_MESSAGE_MOVE_TASK -> MoveActions.SOURCE;
                    case CANCEL_MESSAGE_MOVE_TASK -> MoveActions.HANDLE;
                    default -> "QueueUrl";
                };
        String queue = given.path(member).stringValue("");
        Map<String, Object> entry = new LinkedHashMap<>();
        entry.put("event", call.action().event());
        entry.put("result", status == HttpServletResponse.SC_OK ? "done" : "refused");
        entry.put("status", status);
        entry.put("user", call.signer().key().user().username());
        entry.put("user_id", call.account().userId());
        entry.put("access_key_id", call.signer().signature().keyId());
        entry.put("address", call.request().getRemoteAddr());
        entry.put("method", call.request().getMethod());
        entry.put("path", call.request().getRequestURI());
        entry.put("stream", call.signer().key().stream().name());
        entry.put("subject", queue.substring(Math.max(queue.lastIndexOf('/'), queue.lastIndexOf(':')) + 1));
        entry.put("request_id", RequestId.ensure(call.response()));
        AuditLog.write(entry);
    }

    @Override
    public void refuse(HttpServletRequest request, HttpServletResponse response, KeptlogException error)
            throws IOException {
        if (isJsonProtocol(request)) {
            SqsReplies.refuse(response, Action.of(request), error);
        } else {
            QueryProtocol.refuse(request, response, error);
        }
    }
}
