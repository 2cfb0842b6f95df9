// SPDX-License-Identifier: Apache-2.0
/** The commands that manage and inspect a running server. */
@NullMarked
package io.keptlog.cli.admin;

import org.jspecify.annotations.NullMarked;
