// SPDX-License-Identifier: Apache-2.0
/** The command that sends messages. */
@NullMarked
package io.keptlog.cli.produce;

import org.jspecify.annotations.NullMarked;
