// SPDX-License-Identifier: Apache-2.0
/** The commands that start servers as child processes. */
@NullMarked
package io.keptlog.cli.launch;

import org.jspecify.annotations.NullMarked;
