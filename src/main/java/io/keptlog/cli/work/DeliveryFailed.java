// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.work;

/** A delivery that counts, and is retried after the group's back-off. */
final class DeliveryFailed extends Exception {
    private static final long serialVersionUID = 1;

    DeliveryFailed(String reason) {
        super(reason);
    }

    /** The library stores this as the reason of a dead letter, where the name of a class would not help. */
    @Override
    @SuppressWarnings("OverrideThrowableToString")
    public String toString() {
        return String.valueOf(getMessage());
    }
}
