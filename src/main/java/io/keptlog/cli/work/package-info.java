// SPDX-License-Identifier: Apache-2.0
/** {@code keptlog work}: hands the events of a group's claims to a command or to an HTTP endpoint. */
@NullMarked
package io.keptlog.cli.work;

import org.jspecify.annotations.NullMarked;
