// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.access.AccessControl;
import io.keptlog.access.Authenticator;
import io.keptlog.access.Caller;
import io.keptlog.access.OutsideLogins;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.Permissions;
import jakarta.servlet.http.HttpServletRequest;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;

/**
 * Ends a request whose caller loses access while its body arrives. A request is authenticated before its body is read, and
 * many handlers also check their permission first. A request without a caller, such as a login, only gets a current catalog.
 * Used by one thread.
 */
final class CallerWatch implements BoundedRequest.Watch {
    /** A body that arrives faster costs no second check, unless a cluster's catalog has changed. */
    private static final long FRESH_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final HttpServletRequest request;
    private final Authenticator authenticator;
    private final AccessControl access;
    private final CatalogLease lease;
    private final CatalogUse use;
    private final @Nullable Caller caller;
    private final @Nullable Permissions permissions;
    private long checkedNanos = System.nanoTime();
    private long checkedRevision;

    CallerWatch(
            HttpServletRequest request,
            Authenticator authenticator,
            AccessControl access,
            CatalogLease lease,
            @Nullable Caller caller) {
        this.request = request;
        this.authenticator = authenticator;
        this.access = access;
        this.lease = lease;
        this.caller = caller;
        use = CatalogUse.of(request);
        checkedRevision = use.require(lease, request);
        permissions = caller == null ? null : access.permissionsOf(caller);
    }

    @Override
    public void arrived(byte[] buffer, int offset, int length) {
        checkIfOld();
    }

    /** The empty last chunk of a body can come long after its last byte. */
    @Override
    public void ended() {
        checkIfOld();
    }

    private void checkIfOld() {
        // This broker may have been paused, or cut off from ZooKeeper, since the request began.
        long revision = use.require(lease, request);
        if (caller == null || (revision == checkedRevision && System.nanoTime() - checkedNanos < FRESH_NANOS)) {
            return;
        }
        Caller now = authenticator.authenticate(
                request.getHeader(HttpHeaders.AUTHORIZATION),
                request.getHeader(OutsideLogins.USER_HEADER),
                request.getRemoteAddr());
        // Only the handler knows which permission it needs, so the retry decides.
        if (now.userId() != caller.userId() || !access.permissionsOf(now).equals(permissions)) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED,
                    "Your permissions changed while the request's body arrived. Send the request again.",
                    1);
        }
        checkedNanos = System.nanoTime();
        checkedRevision = revision;
    }
}
