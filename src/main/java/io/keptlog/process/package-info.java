// SPDX-License-Identifier: Apache-2.0
/** The server's process and its machine: the log, the watchdog, crash reports, memory and the disk. */
@NullMarked
package io.keptlog.process;

import org.jspecify.annotations.NullMarked;
