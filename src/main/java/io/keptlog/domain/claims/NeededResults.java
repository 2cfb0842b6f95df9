// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import org.jspecify.annotations.Nullable;

/**
 * The reply to {@link ClaimCall.KeepResults}.
 *
 * @param firstPosition retention must keep the result log from this position on
 * @param nextOffset where the next call goes on; null if this one has reached the last batch
 */
public record NeededResults(long firstPosition, @Nullable Long nextOffset) {}
