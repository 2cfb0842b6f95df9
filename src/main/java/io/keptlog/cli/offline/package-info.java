// SPDX-License-Identifier: Apache-2.0
/** The commands that work on the files of a data directory. */
@NullMarked
package io.keptlog.cli.offline;

import org.jspecify.annotations.NullMarked;
