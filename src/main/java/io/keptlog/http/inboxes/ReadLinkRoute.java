// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.inboxes;

import io.keptlog.access.AccessControl;
import io.keptlog.access.Caller;
import io.keptlog.access.ReadLinks;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.edge.Admission;
import io.keptlog.http.edge.FastRoute;
import io.keptlog.http.edge.SecretRoute;
import io.keptlog.http.read.ReadEventsHandler;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Objects;
import org.springframework.stereotype.Component;

/** Handles the requests to a read link as reads of its topic's events. */
@Component
class ReadLinkRoute implements SecretRoute {
    private final ReadLinks links;
    private final ReadEventsHandler reader;
    private final ResourceAccess resources;

    ReadLinkRoute(ReadLinks links, ReadEventsHandler reader, ResourceAccess resources) {
        this.links = links;
        this.reader = reader;
        this.resources = resources;
    }

    @Override
    public String prefix() {
        return READ_LINKS;
    }

    @Override
    public String methods() {
        return "GET, HEAD";
    }

    @Override
    public void serve(
            String secret, String below, HttpServletRequest request, HttpServletResponse response, Admission admission)
            throws IOException {
        Caller creator = links.verify(secret, request.getRemoteAddr());
        if (below.length() > 1) {
            throw new KeptlogException(ErrorCode.NOT_FOUND, "A read link has no paths below it.");
        }
        if (!request.getMethod().equals("GET") && !request.getMethod().equals("HEAD")) {
            throw notAllowed(response);
        }
        Caller.Url link = Objects.requireNonNull(creator.url());
        var at = new Topic(new Identifier.Numeric(link.streamId()), new Identifier.Numeric(link.topicId()));
        admission.admit(
                creator,
                FastRoute.Body.SMALL,
                (admitted, reply) -> reader.serve(resources.needs(at, AccessControl::readMessages), admitted, reply));
    }
}
