// SPDX-License-Identifier: Apache-2.0
/** What commands print, ask and read from their arguments, and how they end. */
@NullMarked
package io.keptlog.cli.terminal;

import org.jspecify.annotations.NullMarked;
