// SPDX-License-Identifier: Apache-2.0
/** Makes a data directory from an archive. Only a take-over writes to the archive. */
@NullMarked
package io.keptlog.archive.restore;

import org.jspecify.annotations.NullMarked;
