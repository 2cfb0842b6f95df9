// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import io.keptlog.access.Authenticator;
import io.keptlog.access.Caller;
import io.keptlog.domain.Deadline;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.domain.catalog.Permissions;
import jakarta.servlet.http.HttpServletRequest;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.web.util.UriUtils;

/**
 * The {@link CallerCheck} of an HTTP request. It also checks the caller while a body without messages arrives. A request
 * without a caller, such as a login, only waits for a current catalog.
 */
final class RequestCallerCheck implements CallerCheck, BoundedRequest.Watch {
    /** The request attribute in which this object passes through Spring's filters. */
    static final String ATTRIBUTE = RequestCallerCheck.class.getName();

    private static final long FRESH_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** The shortest timeout for the catalog before a call to an owner. With less, a healthy ZooKeeper could be reported as lost. */
    private static final long REFRESH_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private final Authenticator authenticator;
    private final ToLongFunction<Duration> catalog;
    private final @Nullable String credentials;
    private final String address;
    private @Nullable Caller caller;
    private @Nullable Runnable secretCheck;
    private @Nullable Runnable permission;
    private @Nullable Permissions earlierPermissions;
    private @Nullable Runnable onNewerCatalog;
    private long checkedNanos;
    private long checkedRevision;
    private boolean changesCatalog;

    /**
     * Waits for a current catalog, so create it before the request is authenticated.
     *
     * @param catalog waits for at most the given time until the catalog is current enough for the request, and
     *     returns its revision
     */
    RequestCallerCheck(HttpServletRequest request, Authenticator authenticator, ToLongFunction<Duration> catalog) {
        this.authenticator = authenticator;
        this.catalog = catalog;
        credentials = request.getHeader(HttpHeaders.AUTHORIZATION);
        address = request.getRemoteAddr();
        checkedRevision = catalog.applyAsLong(CatalogLease.PATIENCE);
    }

    void admit(@Nullable Caller authenticated) {
        caller = authenticated;
        secretCheck =
                caller == null || caller.url() == null ? null : caller.url().recheck();
        checkedNanos = System.nanoTime();
    }

    @Nullable
    Caller caller() {
        return caller;
    }

    /**
     * Saves the caller's present permissions. Later checks refuse the request if these have changed in any way, unless
     * the handler has named the permissions that matter with {@link #needs}.
     */
    void rememberPermissions() {
        if (caller != null && earlierPermissions == null) {
            earlierPermissions = authenticator.permissionsOf(caller);
        }
    }

    @Override
    public void needs(Runnable added) {
        Runnable earlier = permission;
        permission = earlier == null
                ? added
                : () -> {
                    earlier.run();
                    added.run();
                };
    }

    @Override
    public void isSignedWith(Runnable keyCheck) {
        secretCheck = keyCheck;
    }

    @Override
    public void onNewerCatalog(Runnable check) {
        onNewerCatalog = check;
    }

    @Override
    public void now() {
        long _ = catalog.applyAsLong(CatalogLease.PATIENCE);
        check(permission);
    }

    @Override
    public void ifOld() {
        if (isOld()) {
            now();
            checkedNanos = System.nanoTime();
        }
    }

    @Override
    public void beforeOwnerCall(Deadline deadline) {
        if (!isOld() || (changesCatalog && onNewerCatalog == null)) {
            return;
        }
        long latest = catalog.applyAsLong(Duration.ofNanos(Math.max(REFRESH_NANOS, deadline.remainingNanos())));
        if (onNewerCatalog != null) {
            long _ = catchUp(latest);
        } else {
            check(permission);
            checkedNanos = System.nanoTime();
        }
    }

    @Override
    public void beforeCatalogChange() {
        if (!changesCatalog) {
            ifOld();
            changesCatalog = true;
        }
    }

    @Override
    public synchronized long catchUp(long latest) {
        if (onNewerCatalog == null) {
            return CatalogLease.NO_REVISION;
        }
        if (checkedRevision < latest) {
            onNewerCatalog.run();
            checkedRevision = latest;
        }
        return checkedRevision;
    }

    @Override
    public void arrived(byte[] buffer, int offset, int length) {
        ended();
    }

    /** Checks the caller at the end of the body too, because the empty last chunk can come long after the last byte. */
    @Override
    public void ended() {
        // This broker may have been paused, or cut off from ZooKeeper, since the request began.
        long revision = catalog.applyAsLong(CatalogLease.PATIENCE);
        if (revision != checkedRevision || isOld()) {
            // Before it read the body, the handler may have checked permissions without passing them to needs(). So
            // refuse the request after any change of the caller's permissions.
            check(null);
            checkedNanos = System.nanoTime();
            checkedRevision = revision;
        }
    }

    private boolean isOld() {
        return System.nanoTime() - checkedNanos >= FRESH_NANOS;
    }

    private void check(@Nullable Runnable needed) {
        if (caller == null) {
            return;
        }
        Caller now = caller;
        if (secretCheck != null) {
            secretCheck.run();
        } else {
            // An outside token may match another user by now, who must not inherit this request.
            String user = caller.outside() == null ? null : UriUtils.encode(caller.username(), StandardCharsets.UTF_8);
            now = authenticator.authenticate(credentials, user, address);
        }
        boolean compares = needed == null && earlierPermissions != null;
        if (now.userId() != caller.userId()
                || (compares && !Objects.equals(earlierPermissions, authenticator.permissionsOf(now)))) {
            throw KeptlogException.retryable(
                    ErrorCode.TRANSIENT_NOT_ACCEPTED,
                    "Your permissions changed while the request was in progress. Send the request again.",
                    1);
        }
        if (needed != null) {
            now.run(needed);
        }
    }
}
