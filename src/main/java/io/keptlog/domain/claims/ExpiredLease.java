// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

/** The reason that the server gives a job whose lease has run out. */
public final class ExpiredLease {
    /**
     * Groups and dead letters store only this text, so it must never change. A worker cannot give the same reason, which
     * lets the server derive the fact from the text.
     */
    public static final String REASON = "the lease ran out";

    private ExpiredLease() {}
}
