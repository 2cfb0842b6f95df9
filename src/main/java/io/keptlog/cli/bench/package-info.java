// SPDX-License-Identifier: Apache-2.0
/** The command that measures a running server. */
@NullMarked
package io.keptlog.cli.bench;

import org.jspecify.annotations.NullMarked;
