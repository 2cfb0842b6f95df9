// SPDX-License-Identifier: Apache-2.0
package io.keptlog.client.internal;

import java.io.IOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.UnknownHostException;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpTimeoutException;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertificateException;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** No server has answered a request. The cause is the last failure, if possible one that a retry can mend. */
public final class NoReply extends IOException {
    /** With TLS 1.3, the client gets such an alert only when it reads the first response. */
    private static final Pattern HANDSHAKE_REFUSED = Pattern.compile(
            "Received fatal alert: " + "(\\w*certificate|unknown_ca|access_denied|handshake_failure|protocol_version)");

    NoReply(String message, IOException cause) {
        super(message, cause);
    }

    /** No connection came about, so nothing was sent. */
    static final class NotConnected extends IOException {
        NotConnected(IOException cause) {
            super(cause.getMessage(), cause);
        }
    }

    /** Whether the request has certainly reached no server. */
    public boolean wasNotSent() {
        return wasNotSent(getCause());
    }

    static boolean wasNotSent(@Nullable Throwable e) {
        return e instanceof ConnectException
                || e instanceof HttpConnectTimeoutException
                || e instanceof NoRouteToHostException
                || e instanceof NotConnected
                || e instanceof Authenticator.LoginFailed
                || isTlsMismatch(e);
    }

    /** Whether one side has refused the other's handshake, or the server has no TLS. A retry does not help then. */
    public static boolean isTlsMismatch(@Nullable Throwable failure) {
        return anyCause(
                failure,
                cause -> cause instanceof CertificateException || isPlaintext(cause) || isHandshakeRefused(cause));
    }

    static boolean isRefused(IOException e) {
        return anyCause(e, ConnectException.class::isInstance)
                && !isUnknownHost(e)
                && !anyCause(e, HttpTimeoutException.class::isInstance);
    }

    /** Says in a sentence or two what went wrong with one server. */
    static String describe(String base, IOException e, String trustAdvice) {
        String notConnected = "Can't connect to " + base + ": ";
        if (isUnknownHost(e)) {
            return notConnected + "unknown host.";
        }
        if (isRefused(e)) {
            return notConnected + "connection refused.";
        }
        if (anyCause(e, CertPathBuilderException.class::isInstance)) {
            return notConnected + "its certificate is not signed by a trusted CA. " + trustAdvice;
        }
        if (anyCause(e, NoReply::isPlaintext)) {
            return notConnected + "the server uses http, not https.";
        }
        String reason = e.getMessage() == null ? e.getClass().getSimpleName() : e.getMessage();
        return "No reply from " + base + ": " + reason + ".";
    }

    private static boolean isUnknownHost(IOException e) {
        return anyCause(e, UnknownHostException.class::isInstance);
    }

    private static boolean isHandshakeRefused(Throwable failure) {
        return failure instanceof SSLException
                && HANDSHAKE_REFUSED
                        .matcher(String.valueOf(failure.getMessage()))
                        .find();
    }

    private static boolean isPlaintext(Throwable failure) {
        String reason = String.valueOf(failure.getMessage());
        return failure instanceof SSLException
                && (reason.contains("plaintext") || reason.contains("unrecognized SSL message"));
    }

    private static boolean anyCause(@Nullable Throwable failure, Predicate<Throwable> test) {
        return failure != null && (test.test(failure) || anyCause(failure.getCause(), test));
    }
}
