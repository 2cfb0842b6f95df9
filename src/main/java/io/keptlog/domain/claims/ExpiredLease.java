// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/** The reason that the server gives a job whose lease has run out. */
public final class ExpiredLease {
    /**
     * This text is the only stored sign that a lease ran out, so it must never change. If a worker gives the same text
     * as its reason, the server appends a full stop, so that the two are never confused.
     */
    public static final String REASON = "the lease ran out";

    private ExpiredLease() {}
}
