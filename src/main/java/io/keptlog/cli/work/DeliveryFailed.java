// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

import io.keptlog.client.internal.Detailed;

/** A delivery that counts, and is retried after the group's back-off. */
final class DeliveryFailed extends Exception implements Detailed {
    private static final long serialVersionUID = 1;

    private final String detail;

    DeliveryFailed(String reason) {
        this(reason, "");
    }

    DeliveryFailed(String reason, String detail) {
        super(reason);
        this.detail = detail;
    }

    @Override
    public String detail() {
        return detail;
    }

    /** The library stores this as the reason of a dead letter, where the name of a class would not help. */
    @Override
    @SuppressWarnings("OverrideThrowableToString")
    public String toString() {
        return String.valueOf(getMessage());
    }
}
