// SPDX-License-Identifier: Apache-2.0
package io.keptlog.storage.log.recovery;

import io.keptlog.domain.RecoveryReport.Found;

/**
 * Damage in a log that makes it refuse writes.
 *
 * @param toOffset exclusive end of the messages that existed as far as anything on disk shows, or −1
 * @param position of the damage in the last readable segment's file, or −1
 * @param reason a sentence for the operator
 */
public record Damage(Found found, long fromOffset, long toOffset, long position, String reason) {}
