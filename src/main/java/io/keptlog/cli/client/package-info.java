// SPDX-License-Identifier: Apache-2.0
/** The HTTP client of the commands, and the options that name a server, a topic or a consumer. */
@NullMarked
package io.keptlog.cli.client;

import org.jspecify.annotations.NullMarked;
