// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import io.keptlog.domain.Durability.Evidence;

/**
 * The receipt of an acknowledgement, an extension, a release or an operator's decision.
 *
 * @param messages how many messages the call was about
 * @param storedOffset the group's stored offset afterwards; -1 if it has none
 * @param leaseMillis after an extension the new lease, else 0
 */
public record Settled(int messages, long storedOffset, long leaseMillis, Evidence evidence) {}
