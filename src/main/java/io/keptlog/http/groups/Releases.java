// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.groups;

import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.claims.ClaimCall;
import io.keptlog.domain.claims.ClaimCall.Release.Outcome;
import io.keptlog.domain.claims.GroupOptions;
import io.keptlog.http.headers.Warning;
import io.keptlog.service.groups.GroupOption;
import jakarta.servlet.http.HttpServletResponse;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Reads the members with which a worker gives jobs up. */
final class Releases {
    static final String DELAY = "delay";
    static final String MIN_DELAY = "min_delay";

    private Releases() {}

    record Pause(@Nullable Long delayMillis, @Nullable Long minDelayMillis) {}

    /** Returns null if the text names no outcome of a release. */
    static @Nullable Outcome outcome(String text) {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "retry" -> Outcome.RETRY;
            case "return" -> Outcome.RETURN;
            case "unstarted" -> Outcome.UNSTARTED;
            case "reject" -> Outcome.REJECT;
            default -> null;
        };
    }

    static Pause pause(Outcome outcome, @Nullable String delay, @Nullable String minDelay) {
        var pause = new Pause(millis(delay, DELAY, outcome), millis(minDelay, MIN_DELAY, outcome));
        if (delay != null && minDelay != null) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "Send 'delay', which replaces the back-off, or 'min_delay', which can only lengthen it, but not both.",
                    MIN_DELAY);
        }
        return pause;
    }

    private static @Nullable Long millis(@Nullable String sent, String member, Outcome outcome) {
        if (sent == null) {
            return null;
        }
        if (outcome == Outcome.REJECT) {
            throw new KeptlogException(
                    ErrorCode.BAD_REQUEST,
                    "'" + member + "' cannot be combined with reject, which makes a dead letter at once.",
                    member);
        }
        return GroupOption.millis(sent, member, 0, GroupOptions.PAUSE_MAX_MILLIS, ErrorCode.INVALID_FORMAT);
    }

    /** A long reason is cut rather than refused: a worker that reports a stack trace must still get rid of its message. */
    static @Nullable String reason(@Nullable String sent, HttpServletResponse response) {
        return sent == null || sent.isEmpty() ? null : cut(sent, "reason", ClaimCall.REASON_MAX_BYTES, response);
    }

    /** Returns the text's beginning of at most so many bytes in UTF-8, and warns if that is not all. */
    static String cut(String sent, String member, int maxBytes, HttpServletResponse response) {
        CharBuffer rest = CharBuffer.wrap(sent);
        ByteBuffer kept = ByteBuffer.allocate(maxBytes);
        if (StandardCharsets.UTF_8
                .newEncoder()
                .onMalformedInput(CodingErrorAction.REPLACE)
                .encode(rest, kept, true)
                .isOverflow()) {
            Warning.REASON_CUT.add(response, "Only the first " + maxBytes + " bytes of '" + member + "' are kept.");
        }
        return new String(kept.array(), 0, kept.position(), StandardCharsets.UTF_8);
    }
}
