// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.RecoveryReport.Found;

/**
 * Describes damage that recovery has found in a log.
 *
 * @param found the kind of damage
 * @param fromOffset the first offset that is affected
 * @param toOffset the offset after the last message that any file shows to have existed, or −1 if that is unknown
 * @param position the byte at which the damage begins in the last readable segment file, or −1 if that is unknown
 * @param reason a sentence for the operator
 */
public record Damage(Found found, long fromOffset, long toOffset, long position, String reason) {}
