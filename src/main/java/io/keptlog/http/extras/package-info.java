// SPDX-License-Identifier: Apache-2.0
/**
 * What a request says besides the members, query parameters and {@code Keptlog-*} headers that its route reads.
 * {@link io.keptlog.http.extras.Extras} has the rule.
 */
@NullMarked
package io.keptlog.http.extras;

import org.jspecify.annotations.NullMarked;
