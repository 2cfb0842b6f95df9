// SPDX-License-Identifier: Apache-2.0
package io.keptlog.claims.state;

import com.google.common.collect.Maps;
import io.keptlog.domain.claims.ExpiredLease;
import java.util.List;
import java.util.Map;

/**
 * Why a job last failed. The rules look at the cause, and users see the text. Only the text is stored, and a replay
 * derives the cause from it, so the server's own texts must never change.
 */
public record Reason(Cause cause, String text) {
    public enum Cause {
        NONE,
        RELEASED,
        LEASE_EXPIRED,
        DAMAGED,
        UNSENT
    }

    public static final Reason NONE = new Reason(Cause.NONE, "");
    public static final Reason LEASE_EXPIRED = new Reason(Cause.LEASE_EXPIRED, ExpiredLease.REASON);
    public static final Reason DAMAGED = new Reason(Cause.DAMAGED, "its message is damaged");
    public static final Reason UNSENT = new Reason(Cause.UNSENT, "the server could not send it");

    private static final Map<String, Reason> OF_SERVER =
            Maps.uniqueIndex(List.of(NONE, LEASE_EXPIRED, DAMAGED, UNSENT), Reason::text);

    static Reason ofStored(String text) {
        Reason own = OF_SERVER.get(text);
        return own != null ? own : new Reason(Cause.RELEASED, text);
    }

    /**
     * Returns the reason for a worker's release. If the worker's text equals one of the server's own texts, a full stop
     * is appended, so that a replay does not mistake it for the server's reason.
     */
    public static Reason ofRelease(String text) {
        return text.isEmpty() ? NONE : new Reason(Cause.RELEASED, OF_SERVER.containsKey(text) ? text + "." : text);
    }

    public boolean is(Cause other) {
        return cause == other;
    }
}
