// SPDX-License-Identifier: Apache-2.0
/** The HTTP API. Each feature has a package with its controllers; this one has what they share. */
@NullMarked
package io.keptlog.http;

import org.jspecify.annotations.NullMarked;
