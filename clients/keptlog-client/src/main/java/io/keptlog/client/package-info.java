// SPDX-License-Identifier: Apache-2.0
/** The Java client of Keptlog. Start with {@link io.keptlog.client.KeptlogClient}. */
@NullMarked
package io.keptlog.client;

import org.jspecify.annotations.NullMarked;
