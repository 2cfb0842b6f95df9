// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.RecoveryReport.Found;

/** Thrown during a {@link TailCheck} when it reaches damage, so that the check stops reading the log there. */
final class DamageFoundException extends Exception {
    private final transient Damage damage;

    DamageFoundException(Found found, long fromOffset, long toOffset, long position, String reason) {
        super(reason, null, false, false);
        this.damage = new Damage(found, fromOffset, toOffset, position, reason);
    }

    Damage damage() {
        return damage;
    }
}
