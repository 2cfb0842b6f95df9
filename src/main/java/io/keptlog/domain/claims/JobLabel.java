// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.claims;

import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * What a result keeps of its job's message, so that retention can delete the message.
 *
 * @param appendMicros the Unix time at which the message was stored
 */
public record JobLabel(UUID id, long appendMicros, @Nullable String task) {}
