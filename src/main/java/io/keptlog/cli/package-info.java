// SPDX-License-Identifier: Apache-2.0
/** The commands of the jar. {@link io.keptlog.cli.Commands} lists them; each package below has the commands for one task, or what they share. */
@NullMarked
package io.keptlog.cli;

import org.jspecify.annotations.NullMarked;
