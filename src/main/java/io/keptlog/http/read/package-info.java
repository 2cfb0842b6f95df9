// SPDX-License-Identifier: Apache-2.0
/** Reading: polls, events, live readers and consumer offsets. */
@NullMarked
package io.keptlog.http.read;

import org.jspecify.annotations.NullMarked;
