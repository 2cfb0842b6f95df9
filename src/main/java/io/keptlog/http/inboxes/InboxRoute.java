// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.inboxes;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.base.Strings;
import io.keptlog.access.AccessControl;
import io.keptlog.access.InboxAccess;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.Identifier;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.Secrets;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.InboxEntry.Settings;
import io.keptlog.domain.message.EventAttributes;
import io.keptlog.domain.message.EventAttributes.Header;
import io.keptlog.http.ResourceAccess;
import io.keptlog.http.ResourceAccess.Topic;
import io.keptlog.http.edge.Admission;
import io.keptlog.http.edge.ErrorWriter;
import io.keptlog.http.edge.FastRoute;
import io.keptlog.http.edge.SecretRoute;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.http.send.EventRules;
import io.keptlog.http.send.SendEventsHandler;
import io.keptlog.service.inboxes.InboxActivity;
import io.keptlog.service.inboxes.InboxService.Inbox;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.springframework.stereotype.Component;

/** Handles the requests to an inbox's URL. It never parses the query, so that nothing a sender puts there can make a request fail. */
@Component
class InboxRoute implements SecretRoute {
    private static final String QUERY_HEADER = "keptlog-query";
    private static final String PATH_HEADER = "keptlog-path";
    /** CloudEvents and OAuth send {@code access_token}; others send {@code webhook_secret}, {@code hub.verify_token} and the like. */
    private static final Pattern CREDENTIAL = Pattern.compile("(?i)((?:^|&)(?:[^&=]*(?:token|secret|passw(?:or)?d"
            + "|(?:api|access|secret)[-_]?key)|auth|authorization)=)[^&]++");

    private final InboxAccess access;
    private final InboxActivity activity;
    private final SendEventsHandler sender;
    private final ResourceAccess resources;

    InboxRoute(InboxAccess access, InboxActivity activity, SendEventsHandler sender, ResourceAccess resources) {
        this.access = access;
        this.activity = activity;
        this.sender = sender;
        this.resources = resources;
    }

    @Override
    public String prefix() {
        return INBOXES;
    }

    @Override
    public String methods() {
        return "POST, PUT, GET, HEAD, OPTIONS";
    }

    @Override
    public void serve(
            String secret, String below, HttpServletRequest request, HttpServletResponse response, Admission admission)
            throws IOException {
        Inbox inbox = access.find(secret, request.getRemoteAddr());
        // Before the reply, so that whoever gets it finds the call in the list.
        activity.called(inbox, null);
        ErrorWriter.observe(request, error -> activity.called(inbox, error));
        if (isEvent(request, below)) {
            admission.admit(
                    access.caller(inbox, secret),
                    FastRoute.Body.EVENTS,
                    (admitted, reply) -> send(inbox, below, admitted, reply));
            return;
        }
        switch (request.getMethod()) {
            case "GET", "HEAD" -> response.setContentLength(0);
            case "OPTIONS" -> {
                // The handshake of CloudEvents' webhooks.
                ReplyHeader.ALLOW.set(response, methods());
                ReplyHeader.WEBHOOK_ALLOWED_ORIGIN.set(response, "*");
                ReplyHeader.WEBHOOK_ALLOWED_RATE.set(response, "*");
                response.setContentLength(0);
            }
            default -> throw notAllowed(response);
        }
    }

    /** Some senders deliver by GET, with everything in the URL. A GET that adds nothing to the inbox's URL only checks that it works. */
    private static boolean isEvent(HttpServletRequest request, String below) {
        return switch (request.getMethod()) {
            case "POST", "PUT" -> true;
            case "GET" ->
                below.length() > 1
                        || !Strings.isNullOrEmpty(request.getQueryString())
                        || SendEventsHandler.hasBody(request);
            default -> false;
        };
    }

    private void send(Inbox inbox, String below, HttpServletRequest request, HttpServletResponse response)
            throws IOException {
        var at = new Topic(new Identifier.Numeric(inbox.streamId()), new Identifier.Numeric(inbox.topicId()));
        List<Header> added = new ArrayList<>();
        String query = request.getQueryString();
        if (query != null && !query.isEmpty()) {
            added.add(header(QUERY_HEADER, withoutCredentials(query)));
        }
        if (below.length() > 1) {
            added.add(header(PATH_HEADER, below));
        }
        CallerCheck.current().onNewerCatalog(CallerCheck.current()::now);
        resources.needs(at, AccessControl::sendMessages);
        sender.serveInbox(
                at,
                inbox.entry().name(),
                rules(inbox.entry().settings()),
                added,
                count -> activity.storedWithoutKey(inbox, count),
                request,
                response);
    }

    static String withoutCredentials(String query) {
        return CREDENTIAL.matcher(query).replaceAll("$1***");
    }

    /** @throws KeptlogException BAD_REQUEST */
    static EventRules rules(Settings settings) {
        return EventRules.parse(
                settings.split(), settings.keyFrom(), settings.idFrom(), String.join(",", settings.keepHeaders()));
    }

    private static Header header(String name, String partOfUrl) {
        String value = Secrets.hidden(partOfUrl);
        if (value.length() > EventAttributes.VALUE_MAX_BYTES) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "The query and the path can each have at most " + EventAttributes.VALUE_MAX_BYTES
                            + " bytes, because they are stored as headers. Send longer data in the body.",
                    name);
        }
        return new Header(name.getBytes(ISO_8859_1), value.getBytes(ISO_8859_1));
    }
}
