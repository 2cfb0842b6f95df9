// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.RecoveryReport.Found;

/** Ends an examination where the log stops being readable. */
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
