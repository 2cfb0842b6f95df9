// SPDX-License-Identifier: Apache-2.0
/** Errors and a priority executor that the other cluster packages share. */
@NullMarked
package io.keptlog.cluster.support;

import org.jspecify.annotations.NullMarked;
