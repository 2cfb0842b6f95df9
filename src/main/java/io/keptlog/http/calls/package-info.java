// SPDX-License-Identifier: Apache-2.0
/** One request that carries the sends, claims and acknowledgements of many topics. */
@NullMarked
package io.keptlog.http.calls;

import org.jspecify.annotations.NullMarked;
