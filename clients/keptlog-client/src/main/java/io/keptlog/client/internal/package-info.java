// SPDX-License-Identifier: Apache-2.0
/**
 * Internal: requests, retries and positions, shared with Keptlog's command line. Applications must not use this package; any release may
 * change it.
 */
@NullMarked
package io.keptlog.client.internal;

import org.jspecify.annotations.NullMarked;
