// SPDX-License-Identifier: Apache-2.0
/** Waiting for the archive, and its state. */
@NullMarked
package io.keptlog.service.archive;

import org.jspecify.annotations.NullMarked;
