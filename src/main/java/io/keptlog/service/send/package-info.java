// SPDX-License-Identifier: Apache-2.0
/** Sending messages and events. */
@NullMarked
package io.keptlog.service.send;

import org.jspecify.annotations.NullMarked;
