// SPDX-License-Identifier: Apache-2.0
/** The commands that read messages and manage stored offsets. */
@NullMarked
package io.keptlog.cli.consume;

import org.jspecify.annotations.NullMarked;
