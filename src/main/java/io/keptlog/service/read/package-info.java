// SPDX-License-Identifier: Apache-2.0
/** Reading: polls, events, live readers and consumer offsets. */
@NullMarked
package io.keptlog.service.read;

import org.jspecify.annotations.NullMarked;
