// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.audit;

import io.keptlog.access.AccessControl;
import io.keptlog.access.AuditLog;
import io.keptlog.http.catalog.StreamController.StreamRequest;
import io.keptlog.http.catalog.TopicController.CreateTopic;
import io.keptlog.http.catalog.TopicController.UpdateTopic;
import io.keptlog.http.declarations.DeclarationController;
import io.keptlog.http.edge.RequestId;
import io.keptlog.http.groups.GroupController.CreateGroup;
import io.keptlog.http.groups.JobController;
import io.keptlog.http.groups.QueueController.CreateQueue;
import io.keptlog.http.inboxes.InboxController.CreateInbox;
import io.keptlog.http.inboxes.ReadLinkController;
import io.keptlog.http.read.OffsetController;
import io.keptlog.http.sns.SnsTopicController.CreateSnsTopic;
import io.keptlog.http.users.AccessKeyController.CreateAccessKey;
import io.keptlog.http.users.LoginController;
import io.keptlog.http.users.LoginController.LoginRequest;
import io.keptlog.http.users.TokenController.CreateTokenRequest;
import io.keptlog.http.users.UserController.ChangeIdentitiesRequest;
import io.keptlog.http.users.UserController.CreateUserRequest;
import io.keptlog.http.users.UserController.UpdateUserRequest;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.lang.reflect.Type;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.core.MethodParameter;
import org.springframework.http.HttpInputMessage;
import org.springframework.http.converter.HttpMessageConverter;
import org.springframework.web.bind.annotation.RestControllerAdvice;
import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.RequestContextHolder;
import org.springframework.web.method.HandlerMethod;
import org.springframework.web.servlet.HandlerInterceptor;
import org.springframework.web.servlet.mvc.method.annotation.RequestBodyAdviceAdapter;

/**
 * Writes the audit log's entry for every request that tries to change something, successful or not, except produce requests, consumer
 * offsets, read links and the repeats of a declaration that change nothing. Of a request body, only the name of the resource is kept.
 */
@RestControllerAdvice
class AuditTrail extends RequestBodyAdviceAdapter implements HandlerInterceptor {
    private static final String SUBJECT = AuditTrail.class.getName() + ".subject";
    private static final String BARRIER = "flushPartition";
    private static final int FIRST_FAILURE = 400;

    private final AccessControl access;

    AuditTrail(AccessControl access) {
        this.access = access;
    }

    @Override
    public boolean supports(
            MethodParameter parameter, Type target, Class<? extends HttpMessageConverter<?>> converterType) {
        return true;
    }

    @Override
    public Object afterBodyRead(
            Object body,
            HttpInputMessage message,
            MethodParameter parameter,
            Type target,
            Class<? extends HttpMessageConverter<?>> converterType) {
        String subject = subject(body);
        RequestAttributes request = RequestContextHolder.getRequestAttributes();
        if (subject != null && request != null) {
            request.setAttribute(SUBJECT, subject, RequestAttributes.SCOPE_REQUEST);
        }
        return body;
    }

    /** A body that is JSON's null is refused later. */
    private static @Nullable String subject(@Nullable Object body) {
        return switch (body) {
            case null -> null;
            case StreamRequest stream -> stream.name();
            case CreateTopic topic -> topic.name();
            case UpdateTopic topic -> topic.name();
            case CreateGroup group -> group.name();
            case CreateInbox inbox -> inbox.name();
            case CreateUserRequest user -> user.username();
            case UpdateUserRequest user -> user.username();
            case CreateTokenRequest token -> owned(token.user(), token.name());
            case CreateAccessKey key -> owned(key.user(), key.name());
            case CreateQueue queue -> queue.name();
            case CreateSnsTopic topic -> topic.name();
            case ChangeIdentitiesRequest change -> String.valueOf(change.identities());
            case LoginRequest login -> login.username();
            default -> null;
        };
    }

    private static String owned(@Nullable String user, String name) {
        return user == null ? name : user + "/" + name;
    }

    @Override
    public boolean preHandle(HttpServletRequest request, HttpServletResponse response, Object handler) {
        if (isAudited(request, handler)) {
            RequestId.ensure(response);
        }
        return true;
    }

    private static boolean isAudited(HttpServletRequest request, Object handler) {
        return !request.getMethod().equals("GET")
                && !request.getMethod().equals("HEAD")
                && handler instanceof HandlerMethod method
                && method.getBeanType() != OffsetController.class
                && method.getBeanType() != ReadLinkController.class
                && !method.getMethod().getName().equals(BARRIER);
    }

    @Override
    public void afterCompletion(
            HttpServletRequest request, HttpServletResponse response, Object handler, @Nullable Exception unhandled) {
        int status = response.getStatus();
        if (!isAudited(request, handler) || !(handler instanceof HandlerMethod method)) {
            return;
        }
        if (request.getAttribute(DeclarationController.ROUTINE) != null) {
            return;
        }
        // PasswordCheck logs wrong passwords itself, and the throttle limits how many.
        if (method.getBeanType() == LoginController.class && status >= FIRST_FAILURE) {
            return;
        }
        Map<String, Object> entry = new LinkedHashMap<>();
        // The operation id in the API documentation.
        entry.put("event", method.getMethod().getName());
        entry.put("result", status < FIRST_FAILURE ? "done" : "refused");
        entry.put("status", status);
        access.current().ifPresent(caller -> AuditLog.putCaller(entry, caller));
        entry.put("address", request.getRemoteAddr());
        entry.put("method", request.getMethod());
        entry.put("path", request.getRequestURI());
        if (request.getAttribute(SUBJECT) instanceof String subject) {
            entry.put("subject", subject);
        } else if (request.getAttribute(JobController.DECISION) instanceof String decision) {
            entry.put("subject", decision);
        }
        entry.put("request_id", RequestId.ensure(response));
        AuditLog.write(entry);
    }
}
