// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http;

import io.keptlog.access.AccessControl;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.service.catalog.CatalogService;
import jakarta.servlet.http.HttpServletRequest;
import java.util.Map;
import java.util.function.ObjIntConsumer;
import org.springframework.stereotype.Component;
import org.springframework.web.context.request.RequestContextHolder;
import org.springframework.web.context.request.ServletRequestAttributes;
import org.springframework.web.servlet.HandlerMapping;

/**
 * Finds the stream or topic that a path names, and checks the caller's permission for it. Controllers ask here before they look anything up,
 * so that a caller without permission gets 403 whether or not the resource exists. The result has the resource's number, because its name
 * could belong to another one a moment later.
 */
@Component
public class ResourceAccess {

    private final AccessControl access;
    private final CatalogService catalog;

    ResourceAccess(AccessControl access, CatalogService catalog) {
        this.access = access;
        this.catalog = catalog;
    }

    /** A topic that does not exist keeps its name. */
    public record Topic(Identifier stream, Identifier topic) {}

    /** A method of AccessControl, such as {@code AccessControl::readTopic}. */
    public interface TopicCheck {
        void check(AccessControl access, int streamId, int topicId);
    }

    /** Finds the topic that the path names, and checks the permission. The request's {@link CallerCheck} repeats that after waits. */
    public Topic topic(HttpServletRequest request, TopicCheck check) {
        Topic at = needs(topic(named(request), check), check);
        refuseAmbiguousNumbersIfAsked(request);
        return at;
    }

    /**
     * Works like {@link #topic}, and refuses an ambiguous number for every client. It is for the routes that Iggy lacks, and that read events
     * or set up a sender or a reader of them.
     */
    public Topic unambiguousTopic(HttpServletRequest request, TopicCheck check) {
        Topic at = needs(topic(named(request), check), check);
        AmbiguousNumbers.refuse(request, catalog.state());
        return at;
    }

    private void refuseAmbiguousNumbersIfAsked(HttpServletRequest request) {
        if (AmbiguousNumbers.asksForCheck(request)) {
            AmbiguousNumbers.refuse(request, catalog.state());
        }
    }

    /** Tells the request's {@link CallerCheck} which permission the request needs on the topic, and returns the topic. */
    public Topic needs(Topic at, TopicCheck check) {
        CallerCheck.current().needs(() -> topic(at, check));
        return at;
    }

    /** Returns the stream and the topic that the path names. It reads the path's variables directly, which is cheaper than Spring's conversion of parameters. */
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
        if (RequestContextHolder.getRequestAttributes() instanceof ServletRequestAttributes current) {
            refuseAmbiguousNumbersIfAsked(current.getRequest());
        }
        return numbered(number, stream);
    }

    private static Identifier numbered(int number, Identifier named) {
        return number == CatalogService.ABSENT || named instanceof Identifier.Numeric
                ? named
                : new Identifier.Numeric(number);
    }

    /** Works like {@link #topicToSendTo}, and refuses an ambiguous number for every client, because Iggy has no such route. */
    public Topic topicToSendEventsTo(HttpServletRequest request) {
        Topic at = topicToSendTo(request);
        AmbiguousNumbers.refuse(request, catalog.state());
        return at;
    }

    /** Works like {@link #topic}. If a cluster's catalog changes before an append, the caller and the topic's name are checked again. */
    public Topic topicToSendTo(HttpServletRequest request) {
        Topic named = named(request);
        Topic at = needs(topic(named, AccessControl::sendMessages), AccessControl::sendMessages);
        refuseAmbiguousNumbersIfAsked(request);
        CallerCheck caller = CallerCheck.current();
        caller.onNewerCatalog(() -> {
            caller.now();
            Topic now = topic(named, (access, streamId, topicId) -> {});
            if (now.topic() instanceof Identifier.Numeric
                    && now.stream() instanceof Identifier.Numeric
                    && !now.equals(at)) {
                throw KeptlogException.retryable(
                        ErrorCode.TRANSIENT_NOT_ACCEPTED, "The topic's name has just been given to another topic.", 1);
            }
        });
        return at;
    }
}
