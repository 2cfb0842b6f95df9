// SPDX-License-Identifier: Apache-2.0
/** The commands that work on an archive: {@code archive}, {@code restore} and {@code backup}. They need no server. */
@NullMarked
package io.keptlog.cli.archive;

import org.jspecify.annotations.NullMarked;
