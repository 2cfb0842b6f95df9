// SPDX-License-Identifier: Apache-2.0
package io.keptlog.access;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.UserEntry;
import io.keptlog.service.inboxes.InboxService;
import io.keptlog.service.inboxes.InboxService.Inbox;
import io.keptlog.service.users.UserService;

/**
 * Authenticates the requests to inboxes by the secret in their URL. A request with a correct secret bypasses the login
 * throttle, so that requests with wrong secrets cannot lock it out. Thread-safe.
 */
public final class InboxAccess {
    /**
     * All inboxes of a user have one share of the request limits, separate from the user's own. The id of that share is
     * the user's id with these bits flipped. That makes it negative, and keeps it far from real user ids even in its
     * low 16 bits, by which requests are counted.
     */
    private static final int SHARE_BITS = 0x8000_8000;

    private final InboxService inboxes;
    private final UserService users;
    private final Authenticator authenticator;
    private final PasswordCheck logins;

    public InboxAccess(InboxService inboxes, UserService users, Authenticator authenticator, PasswordCheck logins) {
        this.inboxes = inboxes;
        this.users = users;
        this.authenticator = authenticator;
        this.logins = logins;
    }

    /** @throws KeptlogException UNAUTHENTICATED, TOO_MANY_LOGIN_ATTEMPTS, CATALOG_FENCED, QUORUM_UNAVAILABLE */
    public Inbox find(String secret, String address) {
        authenticator.requireCompleteCatalog();
        Inbox inbox = inboxes.find(secret);
        if (inbox == null) {
            logins.wrongSecret("(inbox)", address);
            throw unknown();
        }
        return inbox;
    }

    /**
     * Returns the caller for a request to an inbox, which acts as the user who created the inbox. The inbox must have
     * been found by this secret.
     *
     * @throws KeptlogException UNAUTHORIZED if the creator may no longer send messages to the topic
     */
    public Caller caller(Inbox inbox, String secret) {
        UserEntry creator = creator(inbox);
        Runnable recheck = () -> {
            Inbox now = inboxes.find(secret);
            // A definitions file can give the secret to an inbox of another topic.
            if (now == null || now.streamId() != inbox.streamId() || now.topicId() != inbox.topicId()) {
                throw unknown();
            }
            var _ = creator(inbox);
        };
        int part = inbox.entry().sha256Hex().hashCode() | Integer.MIN_VALUE;
        var url = new Caller.Url(
                inbox.streamId(), inbox.topicId(), creator.id() ^ SHARE_BITS, part, () -> Long.MAX_VALUE, recheck);
        return new Caller(creator.id(), creator.username(), null, null, url, null);
    }

    private UserEntry creator(Inbox inbox) {
        UserEntry user = users.find(inbox.entry().creatorId());
        if (user == null || !user.active()) {
            throw new KeptlogException(
                    ErrorCode.UNAUTHORIZED, "The user who created this inbox no longer exists or is not active.");
        }
        if (!user.effectivePermissions().on(inbox.streamId(), inbox.topicId()).sendMessages()) {
            throw new KeptlogException(
                    ErrorCode.UNAUTHORIZED,
                    "The user who created this inbox no longer has the permission send_messages.");
        }
        return user;
    }

    private static KeptlogException unknown() {
        return new KeptlogException(
                ErrorCode.UNAUTHENTICATED, "No inbox has this URL. It was deleted, or the URL is incomplete.");
    }
}
