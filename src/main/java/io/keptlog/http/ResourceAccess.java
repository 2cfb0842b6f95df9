// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.access.AccessControl;
import io.keptlog.access.Authenticator;
import io.keptlog.access.Caller;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.RequestLookup;
import io.keptlog.service.catalog.CatalogService;
import jakarta.servlet.http.HttpServletRequest;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.ObjIntConsumer;
import org.springframework.http.HttpHeaders;
import org.springframework.stereotype.Component;
import org.springframework.web.servlet.HandlerMapping;
import org.springframework.web.util.UriUtils;

/**
 * Finds the stream or topic that a path names, and checks the caller's permission for it. Controllers ask here before they look anything up,
 * so that a caller without permission gets 403 whether or not the resource exists. The result has the resource's number, because its name
 * could belong to another one a moment later.
 */
@Component
public class ResourceAccess {
    /** A request that took no longer has not waited. */
    private static final long FRESH_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final AccessControl access;
    private final CatalogService catalog;
    private final Authenticator authenticator;
    private final CatalogLease lease;

    ResourceAccess(AccessControl access, CatalogService catalog, Authenticator authenticator, CatalogLease lease) {
        this.lease = lease;
        this.access = access;
        this.catalog = catalog;
        this.authenticator = authenticator;
    }

    /** A topic that does not exist keeps its name. */
    public record Topic(Identifier stream, Identifier topic) {}

    /** A method of AccessControl, such as {@code AccessControl::readTopic}. */
    public interface TopicCheck {
        void check(AccessControl access, int streamId, int topicId);
    }

    /** The variables of the path that Spring has matched are cheaper than converted parameters. */
    public Topic topic(HttpServletRequest request, TopicCheck check) {
        return topic(named(request), check);
    }

    private static Topic named(HttpServletRequest request) {
        if (request.getAttribute(HandlerMapping.URI_TEMPLATE_VARIABLES_ATTRIBUTE) instanceof Map<?, ?> variables
                && variables.get("stream_id") instanceof String stream
                && variables.get("topic_id") instanceof String topic) {
            return new Topic(Identifier.parse(stream, "stream_id"), Identifier.parse(topic, "topic_id"));
        }
        throw new IllegalStateException("the path of this request names no topic");
    }

    public Topic topic(Topic named, TopicCheck check) {
        int streamId = catalog.streamId(named.stream());
        int topicId = catalog.topicId(streamId, named.topic());
        check.check(access, streamId, topicId);
        return new Topic(numbered(streamId, named.stream()), numbered(topicId, named.topic()));
    }

    /** @param check a method of AccessControl, such as {@code AccessControl::readStream} */
    public Identifier stream(String text, ObjIntConsumer<AccessControl> check) {
        Identifier stream = Identifier.parse(text, "stream_id");
        int number = catalog.streamId(stream);
        check.accept(access, number);
        return numbered(number, stream);
    }

    private static Identifier numbered(int number, Identifier named) {
        return number == CatalogService.ABSENT || named instanceof Identifier.Numeric
                ? named
                : new Identifier.Numeric(number);
    }

    /**
     * For a request that has waited: checks its credentials and its permission as if it had just arrived. Meanwhile a token may have been
     * deleted, a permission withdrawn or a topic deleted.
     */
    public void again(HttpServletRequest request, Topic topic, TopicCheck check) {
        asCallerOf(request, () -> topic(topic, check)).run();
    }

    /** Returns what authenticates the request again and then runs the check. That works on any thread, also after the request has ended. */
    public Runnable asCallerOf(HttpServletRequest request, Runnable check) {
        Caller caller = access.current().orElse(null);
        Caller.Url url = caller == null ? null : caller.url();
        if (caller != null && url != null) {
            return () -> {
                long unused = lease.require();
                url.recheck().run();
                caller.run(check);
            };
        }
        String credentials = request.getHeader(HttpHeaders.AUTHORIZATION);
        String address = request.getRemoteAddr();
        // An outside token may match another user by then, who must not inherit this request.
        String user = caller == null || caller.outside() == null
                ? null
                : UriUtils.encode(caller.username(), StandardCharsets.UTF_8);
        return () -> {
            long unused = lease.require();
            authenticator.recheck(credentials, user, address, check);
        };
    }

    /**
     * Finds the topic of a poll and checks the permission, now and whenever the {@link RequestLookup} is repeated. A poll cannot be
     * checked after its read instead, because it may have stored an offset by then.
     */
    public Topic topicToPoll(HttpServletRequest request) {
        Topic at = topic(request, AccessControl::pollMessages);
        RequestLookup.repeatWith(asCallerOf(request, () -> topic(at, AccessControl::pollMessages)));
        return at;
    }

    /** Finds the topic of a send and checks the permission, now and whenever the {@link RequestLookup} is repeated. */
    public Topic topicToSendTo(HttpServletRequest request) {
        Topic named = named(request);
        Topic at = topic(named, AccessControl::sendMessages);
        RequestLookup.repeatWith(asCallerOf(request, () -> {
            var unused = topic(at, AccessControl::sendMessages);
            Topic now = topic(named, (access, streamId, topicId) -> {});
            if (now.topic() instanceof Identifier.Numeric
                    && now.stream() instanceof Identifier.Numeric
                    && !now.equals(at)) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The topic's name has just been given to another topic.", 1);
            }
        }));
        return at;
    }

    /**
     * For a request that may wait: returns what it must run before it goes on. That calls {@link #again} if the last check is old, and
     * otherwise only reads the clock. Used by one thread.
     */
    public Runnable afterWaits(HttpServletRequest request, Topic topic, TopicCheck check) {
        return new Runnable() {
            private long checkedNanos = System.nanoTime();

            @Override
            public void run() {
                if (System.nanoTime() - checkedNanos >= FRESH_NANOS) {
                    again(request, topic, check);
                    checkedNanos = System.nanoTime();
                }
            }
        };
    }
}
