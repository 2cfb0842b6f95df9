// SPDX-License-Identifier: Apache-2.0
/** How the server starts and stops, and the one lifecycle of its background work. */
@NullMarked
package io.keptlog.lifecycle;

import org.jspecify.annotations.NullMarked;
