// SPDX-License-Identifier: Apache-2.0
/** Deleting old messages. */
@NullMarked
package io.keptlog.service.retention;

import org.jspecify.annotations.NullMarked;
